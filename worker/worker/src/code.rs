//! The local cache of functions' code: uploaded files, and WebAssembly compiled by a child process.

use crate::error::ApiError;
use crate::region::{Region, random_id, unless_missing};
use base::{Backoff, NamespaceName};
use bytes::Bytes;
use client::task::lock;
use functions::catalog::Code;
use functions::name::SystemTopic;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;
use tokio::sync::Semaphore;

const COMPILE_TIMEOUT: Duration = Duration::from_secs(240);
/// A tenant uses one at a time.
const COMPILERS_MAX: usize = 2;

pub(crate) struct CodeCache {
    directory: PathBuf,
    runtime: runtimes::wasm::Runtime,
    programs: Mutex<BTreeMap<String, Weak<runtimes::wasm::Program>>>,
    /// The files that are in use, by hash.
    files: Mutex<BTreeMap<String, Weak<CodeFile>>>,
    compilers: Semaphore,
}

/// Keeps a file in the cache.
pub(crate) struct CodeFile {
    pub path: PathBuf,
    pub code: Code,
    /// Held while the file is written or compiled.
    busy: tokio::sync::Mutex<()>,
}

impl CodeCache {
    pub(crate) fn new(directory: PathBuf) -> Result<Self, String> {
        let (programs, files) = Default::default();
        Ok(Self {
            directory,
            runtime: runtimes::wasm::Runtime::new()?,
            programs,
            files,
            compilers: Semaphore::new(COMPILERS_MAX),
        })
    }

    /// The cached file. If it is missing, `content` supplies it.
    pub(crate) async fn file(
        &self,
        code: &Code,
        content: impl Future<Output = Result<Bytes, ApiError>>,
    ) -> Result<Arc<CodeFile>, ApiError> {
        functions::name::check("hash", &code.sha256).map_err(ApiError::invalid)?;
        let file = {
            let mut files = lock(&self.files);
            let new = || {
                Arc::new(CodeFile {
                    path: self.directory.join(&code.sha256),
                    code: code.clone(),
                    busy: Default::default(),
                })
            };
            let file = files.get(&code.sha256).and_then(Weak::upgrade).unwrap_or_else(new);
            files.insert(code.sha256.clone(), Arc::downgrade(&file));
            file
        };
        let _busy = file.busy.lock().await;
        if !file.path.exists() {
            let content = content.await?;
            let temporary = file.path.with_extension(random_id());
            let write = async {
                tokio::fs::write(&temporary, content).await?;
                tokio::fs::File::open(&temporary).await?.sync_all().await?;
                tokio::fs::rename(&temporary, &file.path).await
            };
            write
                .await
                .map_err(|error| ApiError::unavailable(format!("the worker cannot write to its --data: {error}")))?;
        }
        Ok(Arc::clone(&file))
    }

    /// `tenant_slot` limits the compilers of the file's tenant.
    pub(crate) async fn program(
        &self,
        file: &CodeFile,
        tenant_slot: &Semaphore,
    ) -> Result<Arc<runtimes::wasm::Program>, String> {
        let _busy = file.busy.lock().await;
        if let Some(program) = lock(&self.programs).get(&file.code.sha256).and_then(Weak::upgrade) {
            return Ok(program);
        }
        let compiled = file.path.with_extension(self.runtime.cache_tag());
        let load = || tokio::task::block_in_place(|| self.runtime.load(&compiled));
        let program = Arc::new(match load() {
            Ok(program) => program,
            Err(_) => {
                let _slots = (tenant_slot.acquire().await, self.compilers.acquire().await);
                compile(&file.path, &compiled).await?;
                load()?
            }
        });
        lock(&self.programs).insert(file.code.sha256.clone(), Arc::downgrade(&program));
        Ok(program)
    }

    /// Removes the files that are neither in use nor `wanted`.
    pub(crate) fn evict(&self, wanted: &BTreeSet<String>) {
        lock(&self.programs).retain(|_, program| program.strong_count() > 0);
        let mut files = lock(&self.files);
        files.retain(|_, file| file.strong_count() > 0);
        for entry in std::fs::read_dir(&self.directory).into_iter().flatten().flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.get(..64).is_some_and(|hash| !wanted.contains(hash) && !files.contains_key(hash)) {
                drop(std::fs::remove_file(entry.path()));
            }
        }
    }
}

async fn compile(source: &Path, target: &Path) -> Result<(), String> {
    // This path names the running version, even after an upgrade has replaced the file.
    let mut command = tokio::process::Command::new("/proc/self/exe");
    command.arg("compile").args([source, target]).env_clear().stdin(Stdio::null()).kill_on_drop(true);
    let too_slow = |_| format!("the module did not compile within {} s; make it smaller", COMPILE_TIMEOUT.as_secs());
    let failed = |error: std::io::Error| format!("the worker cannot run its compiler: {error}");
    let child = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().map_err(failed)?;
    let too_large = runtimes::memory::POOL.compiler_exceeds_limit(child.id().unwrap_or_default());
    let output = tokio::select! {
        output = tokio::time::timeout(COMPILE_TIMEOUT, child.wait_with_output()) => output.map_err(too_slow)?.map_err(failed)?,
        () = too_large => {
            return Err("the worker has too little memory to compile the module; make it smaller, or give the worker more".to_owned());
        }
    };
    let errors = String::from_utf8_lossy(&output.stderr);
    match errors.trim().strip_prefix("meridian-worker: ") {
        _ if output.status.success() => Ok(()),
        Some(reason) => Err(functions::host::shortened(reason).to_owned()),
        None => Err(format!("compiling the module took too much memory or time ({}); make it smaller", output.status)),
    }
}

pub(crate) fn identify(content: &[u8]) -> Code {
    let digest = tokio::task::block_in_place(|| ring::digest::digest(&ring::digest::SHA256, content));
    Code { sha256: digest.as_ref().iter().map(|byte| format!("{byte:02x}")).collect(), bytes: content.len() }
}

/// Reads a file from the code topic.
pub(crate) async fn download(region: &Region, namespace: &NamespaceName, code: &Code) -> Result<Bytes, ApiError> {
    let mut content = Vec::new();
    for key in code.piece_keys() {
        let Some(piece) = unless_missing(piece(region, namespace, &key).await)? else { break };
        content.extend(piece);
    }
    if identify(&content) != *code {
        return Err(ApiError::unavailable("the code has not been replicated to this region; wait, or upload it again"));
    }
    Ok(content.into())
}

pub(crate) async fn piece(region: &Region, namespace: &NamespaceName, key: &str) -> Result<Vec<u8>, ApiError> {
    let path = format!("/topics/persistent/{}/keys/{}", SystemTopic::code(namespace), client::http::encode(key));
    let mut failures = 0;
    loop {
        match region.call("GET", &path, None).await {
            // The tenant's dispatch rate applies.
            Err(ApiError { status: 429, .. }) => {
                tokio::time::sleep(Backoff::from_millis(100, 250).record_failure(&mut failures)).await
            }
            other => return Ok(other?.body),
        }
    }
}
