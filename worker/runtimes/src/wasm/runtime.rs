//! The engine that all functions share, which loads compiled functions and links them to the host.

use crate::wasm::instance::{Linked, Program};
use crate::wasm::sandbox::Sandbox;
use crate::wasm::ticker::Ticker;
use crate::wasm::{component, module};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;
use std::sync::Arc;
use wasmtime::component::Component;
use wasmtime::{Config, Engine, Module, Precompiled};

const STACK_BYTES: usize = 1 << 20;

pub struct Runtime {
    modules: wasmtime::Linker<Sandbox>,
    components: wasmtime::component::Linker<Sandbox>,
    ticker: Arc<Ticker>,
}

impl Runtime {
    /// # Errors
    /// The processor is not supported, or a thread cannot be started.
    pub fn new() -> Result<Self, String> {
        let mut config = Config::new();
        config.consume_fuel(true).epoch_interruption(true).wasm_memory64(false);
        config.max_wasm_stack(STACK_BYTES).async_stack_size(2 * STACK_BYTES);
        config.wasm_backtrace_max_frames(None).generate_address_map(false).native_unwind_info(false);
        let runtime = Engine::new(&config).and_then(|engine| {
            let modules = module::linker(&engine)?;
            let components = component::linker(&engine)?;
            Ok(Self { modules, components, ticker: Arc::new(Ticker::start(engine)?) })
        });
        runtime.map_err(|error| format!("cannot start the WebAssembly runtime: {error:#}"))
    }

    /// 16 hexadecimal digits that change when compiled files become incompatible.
    pub fn cache_tag(&self) -> String {
        let mut hasher = DefaultHasher::new();
        self.engine().precompile_compatibility_hash().hash(&mut hasher);
        format!("{:016x}", hasher.finish())
    }

    /// Maps a file that [`crate::wasm::compile`] wrote. It is native code, so tenants must not be able to write it. It may be deleted or
    /// replaced while it is in use, but not modified.
    ///
    /// # Errors
    /// The file is missing or incompatible.
    #[expect(unsafe_code)]
    pub fn load(&self, compiled: &Path) -> Result<Program, String> {
        let failed =
            |error: wasmtime::Error| format!("cannot load the compiled function {}: {error:#}", compiled.display());
        if matches!(Engine::detect_precompiled_file(compiled).map_err(failed)?, Some(Precompiled::Component)) {
            // SAFETY: the file is the compiler's output, and is never modified in place.
            self.link_component(&unsafe { Component::deserialize_file(self.engine(), compiled) }.map_err(failed)?)
        } else {
            // SAFETY: as above.
            self.link_module(&unsafe { Module::deserialize_file(self.engine(), compiled) }.map_err(failed)?)
        }
    }

    pub(crate) fn engine(&self) -> &Engine {
        self.modules.engine()
    }

    pub(crate) fn link_module(&self, code: &Module) -> Result<Program, String> {
        module::check_exports(code)?;
        let linked = Linked::Module(self.modules.instantiate_pre(code).map_err(unknown_import)?);
        Ok(Program { linked, may_use_state: module::imports_state(code), ticker: self.ticker.clone() })
    }

    pub(crate) fn link_component(&self, code: &Component) -> Result<Program, String> {
        let linked = component::FunctionPre::new(self.components.instantiate_pre(code).map_err(unknown_import)?)
            .map_err(|error| {
                format!("the component must export `process` of the world meridian:function: {error:#}")
            })?;
        let linked = Linked::Component(linked);
        let may_use_state = component::imports_state(code);
        Ok(Program { linked, may_use_state, ticker: self.ticker.clone() })
    }
}

fn unknown_import(error: wasmtime::Error) -> String {
    format!("a function can import only WASI and Meridian's host calls: {error:#}")
}
