//! The server's own worker: a child process that is restarted until the server stops.
//!
//! The worker reads its token from standard input, and stops when that pipe closes, so it also ends if the server is killed.

use crate::clock::Clock;
use crate::config::{ConfigError, ServerConfig};
use crate::task;
use crate::urls::Urls;
use auth::{InternalIdentity, InternalKey};
use base::NodeId;
use std::ffi::OsString;
use std::io;
use std::path::PathBuf;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{ChildStderr, Command};
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

const BINARY: &str = "meridian-worker";
/// The default of the worker's `--tables`.
const TABLES_VARIABLE: &str = "MERIDIAN_TABLES";
const STOP_TIME_MAX: Duration = Duration::from_secs(5);
const BACKOFF_MIN: Duration = Duration::from_millis(250);
const BACKOFF_MAX: Duration = Duration::from_secs(30);
/// Longer lines of the worker's log are split.
const LINE_BYTES_MAX: u64 = 16 << 10;

/// The worker's binary; `None` if the server runs no worker.
pub(crate) fn binary(config: &ServerConfig) -> Result<Option<PathBuf>, ConfigError> {
    if !config.worker.is_enabled() {
        return Ok(None);
    }
    let path = std::env::current_exe().unwrap_or_default().with_file_name(BINARY);
    let rule = format!("{} does not exist: install {BINARY} in the same directory as meridian", path.display());
    if path.is_file() { Ok(Some(path)) } else { Err(ConfigError::new("--worker", rule)) }
}

/// The command that starts the worker of this node.
pub(crate) fn command(binary: PathBuf, config: &ServerConfig, urls: &Urls, node: NodeId) -> Command {
    // With a CA for all nodes, TLS is known to work, and keeps the token off the network.
    let choose = |plain: Option<String>, tls: Option<String>| {
        if config.tls.server_trust.is_some() { tls.or(plain) } else { plain.or(tls) }.map(OsString::from)
    };
    let own_ca = config.generated_certificate_dir().map(|dir| dir.join("ca.pem"));
    let worker = &config.worker;
    let number = |number: u64| OsString::from(number.to_string());
    let options = [
        ("--admin-url", choose(urls.http_url(), urls.https_url())),
        ("--service-url", choose(urls.broker().plain, urls.broker().tls)),
        ("--data", Some(config.data.join("worker").into())),
        ("--id", Some(format!("node-{node}").into())),
        ("--tls-trust-certs", config.tls.server_trust.clone().or(own_ca).map(OsString::from)),
        ("--secrets-dir", worker.secrets_dir.clone().map(OsString::from)),
        ("--tables", worker.tables.clone().map(OsString::from)),
        ("--tables-endpoint", worker.tables_endpoint.clone().map(OsString::from)),
        ("--tables-region", worker.tables_region.clone().map(OsString::from)),
        ("--sql-memory", worker.sql_memory_bytes.map(number)),
        ("--sql-timeout", worker.sql_timeout_seconds.map(number)),
    ];
    let mut command = Command::new(binary);
    command.arg("run");
    for (flag, value) in options {
        let is_overridden = config.worker.args.iter().any(|arg| arg.split('=').next() == Some(flag));
        if let Some(value) = value.filter(|_| !is_overridden) {
            command.arg(flag).arg(value);
        }
    }
    command.args(worker.allow_hosts.iter().map(|grant| format!("--allow-host={grant}")));
    command.args(worker.allow_dirs.iter().map(|grant| format!("--allow-dir={grant}")));
    if std::env::var_os(TABLES_VARIABLE).is_none() {
        let tables = config.data.join("tables");
        command.env(TABLES_VARIABLE, std::path::absolute(&tables).unwrap_or(tables));
    }
    command.arg("--supervised").args(config.worker.process_functions.then_some("--process-functions"));
    command.args(&config.worker.args).env_remove("NOTIFY_SOCKET");
    for setting in crate::config::Setting::all() {
        command.env_remove(setting.variable()); // Some hold keys.
    }
    // In a process group of its own, so that Ctrl-C reaches only the server, which then stops it.
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped()).process_group(0).kill_on_drop(true);
    command
}

/// A handle to the task that keeps the worker running.
#[derive(Debug)]
pub(crate) struct Supervisor(watch::Sender<()>);

impl Supervisor {
    /// `key` is `None` without authentication.
    pub(crate) fn start(mut command: Command, key: Option<InternalKey>, clock: Clock, pool: &Handle) -> Self {
        let (sender, mut stop) = watch::channel(());
        task::spawn(pool, "worker", async move {
            let mut backoff = BACKOFF_MIN;
            loop {
                let token = key.as_ref().map(|key| key.issue(InternalIdentity::Worker, clock.now().wall_ms, None));
                let since = Instant::now();
                let outcome = match run(&mut command, token.unwrap_or_default(), &mut stop).await {
                    Ok(None) => return,
                    Ok(Some(status)) => format!("exited ({status})"),
                    Err(error) => format!("cannot be started ({error})"),
                };
                backoff = if since.elapsed() > BACKOFF_MAX { BACKOFF_MIN } else { BACKOFF_MAX.min(backoff * 2) };
                tracing::warn!("{BINARY} {outcome}; restarting it in {backoff:?}");
                if timeout(backoff, stop.changed()).await.is_ok() {
                    return;
                }
            }
        });
        Self(sender)
    }

    /// Returns when the worker has exited, or was killed after [`STOP_TIME_MAX`].
    pub(crate) async fn stop(self) {
        self.0.send_replace(());
        self.0.closed().await;
    }
}

/// Runs the worker once; `None` if the server stopped it.
async fn run(command: &mut Command, token: String, stop: &mut watch::Receiver<()>) -> io::Result<Option<ExitStatus>> {
    let mut child = command.spawn()?;
    let (mut stdin, stderr) = child.stdin.take().zip(child.stderr.take()).ok_or(io::ErrorKind::BrokenPipe)?;
    tracing::info!(pid = child.id(), "{BINARY} started");
    task::spawn(&Handle::current(), "worker-log", forward_log(stderr));
    // If this fails, the worker has exited, and its status says more.
    let _ = stdin.write_all((token + "\n").as_bytes()).await;
    tokio::select! {
        status = child.wait() => return status.map(Some),
        _ = stop.changed() => drop(stdin),
    }
    if timeout(STOP_TIME_MAX, child.wait()).await.is_err() {
        tracing::warn!("{BINARY} did not stop within {STOP_TIME_MAX:?}, and is killed");
    }
    Ok(None)
}

async fn forward_log(stderr: ChildStderr) {
    let mut reader = BufReader::new(stderr);
    let mut line = Vec::new();
    while let Ok(1..) = (&mut reader).take(LINE_BYTES_MAX).read_until(b'\n', &mut line).await {
        log_line(String::from_utf8_lossy(&line).trim_end());
        line.clear();
    }
}

/// A JSON line keeps its level and its message. Other text is a startup error or a panic.
fn log_line(line: &str) {
    let Ok(serde_json::Value::Object(mut fields)) = serde_json::from_str(line) else {
        return tracing::warn!(target: "worker", "{line}");
    };
    let [level, message, ..] =
        ["level", "message", "timestamp", "target"].map(|name| fields.remove(name).unwrap_or_default());
    let mut text = message.as_str().unwrap_or_default().to_owned();
    text.extend(fields.iter().map(|(name, value)| format!(" {name}={value}")));
    match level.as_str() {
        Some("ERROR") => tracing::error!(target: "worker", "{text}"),
        Some("WARN") => tracing::warn!(target: "worker", "{text}"),
        _ => tracing::info!(target: "worker", "{text}"),
    }
}
