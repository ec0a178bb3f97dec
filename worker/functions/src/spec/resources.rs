//! A function's limits, the access that it requests, and its secrets.

use super::fields::Fields;
use super::{Runtime, Secret};
use crate::guest::Limits;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Component, PathBuf};
use std::time::Duration;

pub(super) fn default_memory_bytes(runtime: Runtime) -> u64 {
    match runtime {
        Runtime::Wasm => Limits::default().memory_bytes,
        Runtime::Python | Runtime::Source | Runtime::Sink => 256 << 20,
        Runtime::Java => 1 << 30,
    }
}

pub(super) fn limits(fields: &mut Fields) -> Result<Limits, String> {
    let mut limits = Limits::default();
    fields.nested("resources", |fields| {
        let cores = |value: &Value| value.as_f64().filter(|cores| (0.01..=64.0).contains(cores));
        limits.cpu_millis =
            (fields.take("cpu", "from 0.01 to 64 cores", cores)?.unwrap_or(1.0) * 1000.0).round() as u32;
        limits.memory_bytes = fields.number("ram", 1 << 20..=64 << 30)?.unwrap_or(limits.memory_bytes);
        limits.disk_bytes = fields.number("disk", 1..=1 << 40)?.unwrap_or(limits.disk_bytes);
        Ok(())
    })?;
    limits.timeout = fields.number("timeoutMs", 1..=3_600_000)?.map_or(limits.timeout, Duration::from_millis);
    fields.nested("customRuntimeOptions", |fields| {
        if fields.runtime == Runtime::Wasm {
            limits.fuel = fields.number("fuel", 1..=1 << 50)?.unwrap_or(limits.fuel);
        }
        let directories = |value: &Value| {
            let is_plain =
                |path: &PathBuf| path.is_absolute() && path.components().all(|part| part != Component::ParentDir);
            serde_json::from_value::<Vec<PathBuf>>(value.clone()).ok().filter(|paths| paths.iter().all(is_plain))
        };
        limits.directories = fields.take("directories", "a list of absolute paths", directories)?.unwrap_or_default();
        let addresses = |value: &Value| serde_json::from_value(value.clone()).ok();
        limits.network = fields.take("network", "a list of IP:PORT", addresses)?.unwrap_or_default();
        Ok(())
    })?;
    Ok(limits)
}

pub(super) fn secrets(fields: &mut Fields) -> Result<BTreeMap<String, Secret>, String> {
    let read = |(name, value): (String, Value)| match (value.as_str(), value["path"].as_str(), value["key"].as_str()) {
        (Some(text), _, _) => Ok((name, Secret::Literal(text.to_owned()))),
        (_, Some(path), Some(key)) => {
            crate::name::check("secret path", path).and_then(|()| crate::name::check("secret key", key))?;
            Ok((name, Secret::File { path: path.to_owned(), key: key.to_owned() }))
        }
        _ => Err(format!("secret '{name}' must be a string, or an object with path and key")),
    };
    fields.object("secrets")?.into_iter().map(read).collect()
}
