//! The imports and exports of a core module, which exchanges bytes in the encoding of `functions::abi`.

use crate::wasm::sandbox::{CALL_BYTES_MAX, Sandbox};
use functions::abi;
use functions::host::LOG_LINE_BYTES_MAX;
use wasmtime::{Caller, Engine, ExternType, InstancePre, Linker, Module, Result, Store, TypedFunc, format_err};

const IMPORTS: &str = "meridian_v1";
const PROCESS: &str = "meridian_process";
/// The buffer that an idle instance keeps.
const RESPONSE_BYTES_KEPT: usize = 64 << 10;

pub(crate) type Process = TypedFunc<u32, ()>;

pub(crate) fn linker(engine: &Engine) -> Result<Linker<Sandbox>> {
    let mut linker = Linker::new(engine);
    wasmtime_wasi::p1::add_to_linker_async(&mut linker, Sandbox::enter_wasi)?;
    linker.func_wrap(IMPORTS, "read", read)?.func_wrap(IMPORTS, "fail", fail)?;
    linker.func_wrap(IMPORTS, "call", call::<false>)?.func_wrap(IMPORTS, "state", call::<true>)?;
    Ok(linker)
}

pub(crate) fn imports_state(module: &Module) -> bool {
    module.imports().any(|import| (import.module(), import.name()) == (IMPORTS, "state"))
}

pub(crate) fn check_exports(module: &Module) -> Result<(), String> {
    let has_process = matches!(module.get_export(PROCESS), Some(ExternType::Func(process))
        if process.params().map(|kind| kind.is_i32()).eq([true]) && process.results().len() == 0);
    if !has_process {
        return Err(format!("the module must export the function `{PROCESS}`, with one i32 parameter and no result"));
    }
    match module.get_export("memory") {
        Some(ExternType::Memory(_)) => Ok(()),
        _ => Err("the module must export its memory as `memory`".to_owned()),
    }
}

pub(crate) async fn instantiate(linked: &InstancePre<Sandbox>, store: &mut Store<Sandbox>) -> Result<Process> {
    let instance = linked.instantiate_async(&mut *store).await?;
    store.data_mut().memory = instance.get_memory(&mut *store, "memory");
    if let Some(initialize) = instance.get_func(&mut *store, "_initialize") {
        initialize.call_async(&mut *store, &[], &mut []).await?;
    }
    instance.get_typed_func(store, PROCESS)
}

pub(crate) async fn invoke(process: &Process, store: &mut Store<Sandbox>) -> Result<()> {
    let Sandbox { host, response, .. } = store.data_mut();
    response.clear();
    abi::encode_input(host, response);
    let length = u32::try_from(response.len())?;
    process.call_async(&mut *store, length).await?;
    let response = &mut store.data_mut().response;
    response.clear();
    response.shrink_to(RESPONSE_BYTES_KEPT);
    Ok(())
}

/// Starts a host call with its range of the guest's memory.
fn enter<'a>(
    caller: &'a mut Caller<'_, Sandbox>,
    pointer: u32,
    length: usize,
) -> Result<(&'a mut [u8], &'a mut Sandbox)> {
    caller.data_mut().enter_host()?;
    let memory = caller.data().memory;
    let memory = memory.ok_or_else(|| format_err!("its start section made a host call; move that to `_initialize`"))?;
    let (bytes, sandbox) = memory.data_and_store_mut(caller);
    let range = bytes.get_mut(pointer as usize..).and_then(|rest| rest.get_mut(..length));
    let outside =
        || format_err!("it passed {length} bytes at address {pointer} to the host, which is outside its memory");
    Ok((range.ok_or_else(outside)?, sandbox))
}

fn read(mut caller: Caller<'_, Sandbox>, pointer: u32) -> Result<()> {
    let length = caller.data().response.len();
    let (target, sandbox) = enter(&mut caller, pointer, length)?;
    target.copy_from_slice(&sandbox.response);
    Ok(())
}

fn fail(mut caller: Caller<'_, Sandbox>, pointer: u32, length: u32) -> Result<()> {
    let (text, sandbox) = enter(&mut caller, pointer, LOG_LINE_BYTES_MAX.min(length as usize))?;
    sandbox.error = Some(String::from_utf8_lossy(text).into_owned());
    Ok(())
}

/// Returns the length of the response, -1 for none, or -2 minus the length of an error.
fn call<const IS_STATE: bool>(mut caller: Caller<'_, Sandbox>, pointer: u32, length: u32) -> Result<i32> {
    let (request, sandbox) = enter(&mut caller, pointer, length as usize)?;
    let result = if request.len() > CALL_BYTES_MAX {
        Err(format!("the arguments of a host call have at most {} MiB; split the value", CALL_BYTES_MAX >> 20))
    } else if !IS_STATE && request.first().is_some_and(|&code| code >= abi::GET) {
        Err(format!("host calls from {} on use the state; make them through the import `state`", abi::GET))
    } else {
        abi::call(&mut sandbox.host, request)
    };
    let (status, response) = match &result {
        Ok(Some(value)) => (i32::try_from(value.len())?, value.as_slice()),
        Ok(None) => (-1, &[][..]),
        Err(error) => (-2 - i32::try_from(error.len())?, error.as_bytes()),
    };
    response.clone_into(&mut sandbox.response);
    Ok(status)
}
