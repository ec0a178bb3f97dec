//! One playground server: a child process running the same binary.
//!
//! **States**  stopped → running ⇄ frozen → killed | stopped | crashed → running …
//!
//! **Invariants**
//! - I1  a child holds the read end of a pipe from the parent, and exits whenever and however the parent does.

use client::exit::Failure;
use client::task::lock;
use rustix::process::{Pid, Signal, kill_process};
use serde::Serialize;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, ChildStdin, Command};

/// Stands for the region of the witness.
pub(super) const WITNESS: &str = "witness";
/// Start timeout; allows for debug builds on a busy machine.
const START_MAX: Duration = Duration::from_secs(60);
/// Timeout of a graceful stop.
const STOP_MAX: Duration = Duration::from_secs(12);
/// How long a signal may take to have an effect.
const SIGNAL_MAX: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum NodeState {
    Running,
    Frozen,
    Killed,
    Stopped,
    /// Exited unexpectedly.
    Crashed,
}

impl NodeState {
    pub(super) fn label(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Frozen => "frozen",
            Self::Killed => "killed",
            Self::Stopped => "stopped",
            Self::Crashed => "crashed",
        }
    }
}

/// A node's name, ports and directory, fixed when the playground starts.
#[derive(Clone, Debug)]
pub(super) struct NodeSpec {
    /// `east-0`.
    pub(super) id: String,
    pub(super) region: String,
    pub(super) number: u8,
    pub(super) pulsar_port: u16,
    pub(super) http_port: u16,
    pub(super) kafka_port: u16,
    pub(super) mqtt_port: u16,
    pub(super) amqp_port: u16,
    pub(super) sql_port: u16,
    /// With `--tls`.
    pub(super) tls_ports: Option<TlsPorts>,
    pub(super) quic_port: u16,
    /// Where the other nodes of its region reach it.
    pub(super) peer_port: u16,
    /// Holds `node.toml`, `data/` and `server.log`.
    pub(super) dir: PathBuf,
}

/// A node's TLS ports.
#[derive(Clone, Copy, Debug)]
pub(super) struct TlsPorts {
    pub(super) pulsar: u16,
    pub(super) https: u16,
    pub(super) kafka: u16,
    pub(super) mqtt: u16,
    pub(super) amqp: u16,
}

impl NodeSpec {
    pub(super) fn is_witness(&self) -> bool {
        self.region == WITNESS
    }

    /// The service URL for the playground's own clients.
    pub(super) fn client_url(&self) -> String {
        self.tls_ports.map_or_else(|| self.pulsar_url(), |ports| format!("pulsar+ssl://127.0.0.1:{}", ports.pulsar))
    }

    /// The admin URL for the playground's own clients.
    pub(super) fn admin_url(&self) -> String {
        self.tls_ports.map_or_else(|| self.http_url(), |ports| format!("https://127.0.0.1:{}", ports.https))
    }

    pub(super) fn pulsar_url(&self) -> String {
        format!("pulsar://127.0.0.1:{}", self.pulsar_port)
    }

    pub(super) fn http_url(&self) -> String {
        format!("http://127.0.0.1:{}", self.http_port)
    }
}

/// A node's state and pid, readable without waiting for the node's lock.
pub(super) type SharedState = Arc<Mutex<(NodeState, Option<u32>)>>;

/// A node and its process.
#[derive(Debug)]
pub(super) struct Node {
    pub(super) spec: NodeSpec,
    shared: SharedState,
    process: Option<(Child, ChildStdin)>,
}

impl Node {
    pub(super) fn new(spec: NodeSpec) -> Self {
        Self { spec, shared: Arc::new(Mutex::new((NodeState::Stopped, None))), process: None }
    }

    pub(super) fn shared(&self) -> SharedState {
        Arc::clone(&self.shared)
    }

    fn set_state(&self, state: NodeState, pid: Option<u32>) {
        *lock(&self.shared) = (state, pid);
    }

    pub(super) fn state(&self) -> NodeState {
        lock(&self.shared).0
    }

    /// Detects a process that has exited unexpectedly.
    pub(super) fn refresh(&mut self) {
        if let Some((child, _)) = &mut self.process
            && let Ok(Some(status)) = child.try_wait()
        {
            tracing::error!("{} exited unexpectedly: {status}; its log is {}", self.spec.id, self.log().display());
            self.process = None;
            self.set_state(NodeState::Crashed, None);
        }
    }

    fn log(&self) -> PathBuf {
        self.spec.dir.join("server.log")
    }

    /// Starts the process and waits until it is ready.
    ///
    /// # Errors
    /// If it is already running or does not become ready; the error includes its last log line.
    pub(super) async fn start(&mut self) -> Result<(), Failure> {
        self.refresh();
        if self.process.is_some() {
            return Err(self.wrong_state("start"));
        }
        let binary =
            std::env::current_exe().map_err(|error| Failure::io("cannot find the current executable", error))?;
        let log = std::fs::File::options().create(true).append(true).open(self.log());
        let log = log.map_err(|error| Failure::io(format!("cannot write {}", self.log().display()), error))?;
        let mut command = Command::new(&binary);
        let is_witness = self.spec.is_witness();
        command
            .arg(if is_witness { "witness" } else { "server" })
            .arg("--config")
            .arg(self.spec.dir.join("node.toml"))
            .arg("--stop-with-stdin");
        command.args((!is_witness && binary.with_file_name("meridian-worker").is_file()).then_some("--worker"));
        // The playground's own settings must win over the user's environment.
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("MERIDIAN_")) {
            command.env_remove(name);
        }
        command.env("MERIDIAN_TABLES", self.spec.dir.with_file_name("tables"));
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log);
        // A separate process group: Ctrl-C reaches only the parent, which stops the children gracefully.
        command.process_group(0).kill_on_drop(true);
        let mut child =
            command.spawn().map_err(|error| Failure::io(format!("cannot start {}", self.spec.id), error))?;
        let (Some(stdin), Some(stdout)) = (child.stdin.take(), child.stdout.take()) else {
            return Err(Failure::io(format!("cannot start {}", self.spec.id), "no pipe to the process"));
        };
        let mut lines = BufReader::new(stdout).lines();
        let ready = async {
            while let Ok(Some(line)) = lines.next_line().await {
                if line.starts_with("ready ") {
                    return true;
                }
            }
            false
        };
        if tokio::time::timeout(START_MAX, ready).await != Ok(true) {
            // Dropping the child kills it.
            return Err(Failure::io(format!("{} did not get ready", self.spec.id), self.last_log_line()));
        }
        self.set_state(NodeState::Running, child.id());
        self.process = Some((child, stdin)); // I1
        Ok(())
    }

    fn last_log_line(&self) -> String {
        let log = std::fs::read_to_string(self.log()).unwrap_or_default();
        let last_line = log.lines().rev().find(|line| !line.trim().is_empty()).unwrap_or("its log is empty");
        format!("{last_line} (see {})", self.log().display())
    }

    /// SIGKILL.
    ///
    /// # Errors
    /// When there is no process.
    pub(super) async fn kill(&mut self) -> Result<(), Failure> {
        self.terminate(Signal::KILL, NodeState::Killed, "kill", SIGNAL_MAX).await
    }

    /// SIGTERM, after a frozen process is thawed; SIGKILL when it takes too long.
    ///
    /// # Errors
    /// When there is no process.
    pub(super) async fn stop(&mut self) -> Result<(), Failure> {
        if self.state() == NodeState::Frozen {
            self.thaw().await?;
        }
        self.terminate(Signal::TERM, NodeState::Stopped, "stop", STOP_MAX).await
    }

    async fn terminate(
        &mut self,
        signal: Signal,
        then: NodeState,
        verb: &str,
        timeout: Duration,
    ) -> Result<(), Failure> {
        self.refresh();
        self.signal(signal, verb)?;
        let Some((mut child, stdin)) = self.process.take() else { return Err(self.wrong_state(verb)) };
        if tokio::time::timeout(timeout, child.wait()).await.is_err() {
            tracing::warn!("{} did not end within {} s and is killed", self.spec.id, timeout.as_secs());
            // `kill` also waits; an error means that the process has just exited.
            let _ = child.kill().await;
        }
        drop(stdin);
        self.set_state(then, None);
        Ok(())
    }

    /// SIGSTOP.
    ///
    /// # Errors
    /// When it does not run.
    pub(super) async fn freeze(&mut self) -> Result<(), Failure> {
        self.refresh();
        if self.state() != NodeState::Running {
            return Err(self.wrong_state("freeze"));
        }
        self.signal(Signal::STOP, "freeze")?;
        self.until_stopped().await
    }

    /// SIGCONT.
    ///
    /// # Errors
    /// When it is not frozen.
    pub(super) async fn thaw(&mut self) -> Result<(), Failure> {
        self.refresh();
        if self.state() != NodeState::Frozen {
            return Err(self.wrong_state("thaw"));
        }
        self.signal(Signal::CONT, "thaw")?;
        self.set_state(NodeState::Running, self.pid());
        Ok(())
    }

    /// SIGSTOP takes effect thread by thread, so wait until /proc reports the process as stopped.
    async fn until_stopped(&mut self) -> Result<(), Failure> {
        let pid = self.pid();
        let file = format!("/proc/{}/stat", pid.unwrap_or(0));
        let stopped = async {
            loop {
                let stat = std::fs::read_to_string(&file).unwrap_or_default();
                if stat.rsplit_once(") ").is_none_or(|(_, rest)| rest.starts_with('T')) {
                    return;
                }
                tokio::time::sleep(Duration::from_millis(2)).await;
            }
        };
        if tokio::time::timeout(SIGNAL_MAX, stopped).await.is_err() {
            return Err(Failure::io(format!("{} does not freeze", self.spec.id), "the signal has no effect"));
        }
        self.set_state(NodeState::Frozen, pid);
        Ok(())
    }

    fn pid(&self) -> Option<u32> {
        self.process.as_ref().and_then(|(child, _)| child.id())
    }

    fn signal(&self, signal: Signal, verb: &str) -> Result<(), Failure> {
        let pid = self.pid().and_then(|pid| i32::try_from(pid).ok()).and_then(Pid::from_raw);
        let pid = pid.ok_or_else(|| self.wrong_state(verb))?;
        kill_process(pid, signal).map_err(|error| Failure::io(format!("cannot {verb} {}", self.spec.id), error))
    }

    fn wrong_state(&self, verb: &str) -> Failure {
        Failure::refused(format!("cannot {verb} {}: it is {}", self.spec.id, self.state().label()))
    }
}
