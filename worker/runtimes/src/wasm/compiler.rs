//! Validates WebAssembly and compiles it to a file of native code.

use crate::wasm::runtime::Runtime;
use functions::host::shortened;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::io::{self, Write};
use std::path::Path;
use wasmtime::Module;
use wasmtime::component::Component;

const RLIMITS: [(Resource, u64); 4] =
    [(Resource::Cpu, 600), (Resource::Data, 4 << 30), (Resource::Fsize, 1 << 30), (Resource::Core, 0)];

/// Limits the calling process for good, and compiles. A signal ends the process if it exceeds a limit.
///
/// # Errors
/// `source` is not a valid function, or a file cannot be read or written.
pub fn compile(source: &Path, target: &Path) -> Result<(), String> {
    for (resource, limit) in RLIMITS {
        let limit = Some(getrlimit(resource).current.map_or(limit, |inherited| inherited.min(limit)));
        setrlimit(resource, Rlimit { current: limit, maximum: limit })
            .map_err(|error| format!("cannot limit the WebAssembly compiler: {error}"))?;
    }
    compile_without_limits(source, target)
}

/// Compiles the caller's own code. `target` appears atomically.
///
/// # Errors
/// As for [`compile`].
pub fn compile_without_limits(source: &Path, target: &Path) -> Result<(), String> {
    let bytes = std::fs::read(source).map_err(|error| format!("cannot read {}: {error}", source.display()))?;
    let native = native_code(&Runtime::new()?, &bytes)
        .map_err(|cause| format!("{}; build the function with `meridian functions build`", shortened(&cause)))?;
    write(target, &native).map_err(|error| format!("cannot write {}: {error}", target.display()))
}

fn native_code(runtime: &Runtime, bytes: &[u8]) -> Result<Vec<u8>, String> {
    let invalid = |error: wasmtime::Error| format!("the WebAssembly is invalid or unsupported: {error:#}");
    // After the magic number come the version and the layer, which is 1 for a component.
    match bytes.strip_prefix(b"\0asm") {
        None => Err("the file is not WebAssembly in the binary format".to_owned()),
        Some([_, _, 1, 0, ..]) => {
            let component = Component::from_binary(runtime.engine(), bytes).map_err(invalid)?;
            runtime.link_component(&component)?;
            component.serialize().map_err(invalid)
        }
        Some(_) => {
            let module = Module::from_binary(runtime.engine(), bytes).map_err(invalid)?;
            runtime.link_module(&module)?;
            module.serialize().map_err(invalid)
        }
    }
}

fn write(target: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = tempfile::NamedTempFile::new_in(target.parent().unwrap_or(target))?;
    file.write_all(bytes)?;
    // The file is executed without further checks, so a power cut must not leave a part of it.
    file.as_file().sync_all()?;
    file.persist(target)?;
    Ok(())
}
