//! What all tasks of the worker share.

use crate::catalog::Catalogs;
use crate::code::CodeCache;
use crate::cpu::TenantSlots;
use crate::region::Region;
use crate::settings::{Settings, is_id_char};
use crate::source_states::SourceStates;
use crate::stats::Registry;
use crate::table_reports::TableReports;
use crate::usage::UsageLog;
use client::exit::Failure;
use functions::placement::{Denials, WorkerView, stable_hash};
use functions::spec::Runtime;
use std::fs::{DirBuilder, File};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::sync::{Arc, Mutex};

pub(crate) struct Worker {
    pub identity: WorkerView,
    pub settings: Settings,
    pub region: Region,
    pub catalogs: Catalogs,
    pub denials: Mutex<Arc<Denials>>,
    pub code: CodeCache,
    pub processes: Option<runtimes::process::Runtime>,
    pub slots: TenantSlots,
    pub instances: Registry,
    pub sources: SourceStates,
    pub tables: TableReports,
    pub usage: UsageLog,
    pub queries: crate::sql::Accounts,
    _directory_lock: File,
}

impl Worker {
    pub(crate) fn new(settings: Settings) -> Result<Self, Failure> {
        let region = Region::new(settings.client_config()?);
        settings.check_warehouse().map_err(Failure::config)?;
        runtimes::memory::POOL.configure(settings.memory_bytes(), crate::settings::available_memory());
        let failed = |error| Failure::io(settings.data.display(), error);
        // The directory holds native code, so nobody else may write to it.
        DirBuilder::new().recursive(true).mode(0o700).create(settings.data.join("code")).map_err(failed)?;
        let data = settings.data.canonicalize().map_err(failed)?;
        settings.check_cache_is_private(&data).map_err(Failure::config)?;
        let lock = File::create(data.join("lock")).map_err(failed)?;
        if settings.supervised {
            // The worker of a server that was killed may still be stopping.
            lock.lock().map_err(failed)?;
        } else if lock.try_lock().is_err() {
            return Err(Failure::config(format!(
                "another worker uses {}; give this one its own --data",
                data.display()
            )));
        }
        let python = settings.python.clone();
        let java = settings.java.clone();
        let java_runtime = settings.java_runtime.clone();
        let runtimes = [
            (Runtime::Wasm, true),
            (Runtime::Source, true),
            (Runtime::Sink, true),
            (Runtime::Python, settings.process_functions),
            (Runtime::Java, java_runtime.is_some()),
        ];
        let processes = runtimes::process::Settings { python, java, java_runtime, directory: data.clone() };
        Ok(Self {
            identity: WorkerView {
                id: settings.id.clone().unwrap_or_else(|| default_id(&data)),
                runtimes: runtimes
                    .iter()
                    .filter(|(_, is_on)| *is_on)
                    .map(|(runtime, _)| runtime.as_str().to_owned())
                    .collect(),
            },
            region,
            catalogs: Catalogs::default(),
            denials: Mutex::default(),
            code: CodeCache::new(data.join("code")).map_err(Failure::config)?,
            processes: settings
                .process_functions
                .then(|| runtimes::process::Runtime::new(processes))
                .transpose()
                .map_err(Failure::config)?,
            slots: TenantSlots::default(),
            instances: Registry::default(),
            sources: SourceStates::default(),
            tables: TableReports::default(),
            usage: UsageLog::default(),
            queries: crate::sql::Accounts::new(settings.sql, settings.memory_bytes() / 2),
            settings,
            _directory_lock: lock,
        })
    }

    pub(crate) fn denials(&self) -> Arc<Denials> {
        Arc::clone(&client::task::lock(&self.denials))
    }
}

fn default_id(data: &Path) -> String {
    let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
    let hash = stable_hash(&format!("{host}{}", data.display())) as u32;
    format!("{}-{hash:08x}", host.chars().filter(|c| is_id_char(*c)).take(50).collect::<String>())
}
