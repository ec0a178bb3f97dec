//! Java functions. Pulsar's runtime consumes and publishes by itself; the worker serves its state, and gets its status and log.

use crate::process::child::{Child, Program};
use crate::process::frame::{Frame, protocol_error};
use crate::process::launch::{
    CODE, LOAD_TIMEOUT, Launch, SCRATCH, Settings, file_error, load_timeout_error, run_tool, write_sources,
};
use crate::process::monitor::process_error;
use functions::abi;
use functions::guest::Usage;
use functions::host::{InstanceInfo, Level, shortened};
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tempfile::TempDir;
use tokio::process::Command;
use tokio::time::{Instant, timeout, timeout_at};

const SOURCES: &[(&str, &str)] = &[
    ("Channel.java", include_str!("../../java/meridian/Channel.java")),
    ("Logs.java", include_str!("../../java/meridian/Logs.java")),
    ("Main.java", include_str!("../../java/meridian/Main.java")),
    ("WorkerState.java", include_str!("../../java/meridian/WorkerState.java")),
];
const JVM_OPTIONS: &str = "-XX:-UsePerfData -XX:+DisableAttachMechanism -XX:+ExitOnOutOfMemoryError -Xms16m \
    -Dlog4j2.disableJmx=true -Dlog4j2.shutdownHookEnabled=false -Dio.netty.tryReflectionSetAccessible=true \
    -Dlog4j2.contextSelector=org.apache.logging.log4j.core.selector.BasicContextSelector \
    --add-opens=java.base/java.nio=ALL-UNNAMED --add-opens=java.base/jdk.internal.misc=ALL-UNNAMED \
    --add-opens=java.base/sun.net=ALL-UNNAMED --add-opens=java.base/java.util.zip=ALL-UNNAMED";
const MEMORY_MIB_MIN: u64 = 256;
/// Set aside for classes, compiled code and stacks.
const JVM_MIB: u64 = 176;
/// Channel.java keeps to it.
const PENDING_CALLS_MAX: usize = 64;
const LATEST_ERRORS_MAX: usize = 10;
/// Pulsar's runtime reports six values for each user metric, and adds to its name.
const METRICS_MAX: usize = 600;
const METRIC_NAME_BYTES_MAX: usize = 150;
const STOP_TIMEOUT: Duration = Duration::from_secs(3);

/// How Pulsar's client reaches the region.
#[derive(Clone)]
pub struct Broker {
    pub region: String,
    pub service_url: String,
    pub token: Option<String>,
    pub trust_certs: Option<PathBuf>,
}

#[derive(Debug)]
pub enum JavaEvent {
    /// A request for `abi::call` that uses the state. Each needs a [`JavaInstance::respond`], in order.
    Call(Vec<u8>),
    /// Every second, once the function runs.
    Status(JavaStatus),
    Log(Level, String),
    /// The last event.
    Exited(String),
}

/// Totals since the process started, as the process itself reports them.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct JavaStatus {
    pub received: u64,
    pub processed: u64,
    pub user_errors: u64,
    pub system_errors: u64,
    pub last_invocation_ms: u64,
    pub average_latency_ms: f64,
    /// With their times in Unix milliseconds.
    pub latest_user_errors: Vec<(u64, String)>,
    pub latest_system_errors: Vec<(u64, String)>,
    pub metrics: BTreeMap<String, f64>,
}

impl JavaStatus {
    fn bounded(mut self) -> Self {
        for errors in [&mut self.latest_user_errors, &mut self.latest_system_errors] {
            *errors =
                errors.iter().take(LATEST_ERRORS_MAX).map(|(time, text)| (*time, shortened(text).to_owned())).collect();
        }
        let metrics = self.metrics.into_iter().filter(|(name, _)| name.len() <= METRIC_NAME_BYTES_MAX);
        Self { metrics: metrics.take(METRICS_MAX).collect(), ..self }
    }
}

pub(crate) struct Jvm {
    executable: PathBuf,
    class_path: String,
    readable: Vec<PathBuf>,
}

impl Jvm {
    /// Finds the JDK, and compiles [`SOURCES`].
    pub(crate) async fn prepare(settings: &Settings) -> Result<Self, String> {
        let jars = settings.java_runtime.as_ref().and_then(|jars| jars.canonicalize().ok());
        let jars = jars.filter(|jars| !entries_with_prefix(jars, "pulsar-functions-instance").is_empty()).ok_or(
            "the worker lacks Pulsar's Java runtime; ask the operator to set --java-runtime to the directory of its jars",
        )?;
        let unusable = |error: String| {
            let java = settings.java.display();
            format!(
                "the worker cannot use {java} ({error}); ask the operator to set --java to that of a JDK 17 or later"
            )
        };
        let home = java_home(&settings.java).await.map_err(unusable)?;
        let executable = home.join("bin/java");
        let classes = settings.directory.join("java");
        let class_path = format!("{}:{}/*", classes.display(), jars.display());
        write_sources(&classes, SOURCES)?;
        let mut javac = Command::new(home.join("bin/javac"));
        javac.args(["-J-XX:TieredStopAtLevel=1", "-proc:none", "-nowarn", "-d", ".", "-cp", &class_path]);
        javac.args(SOURCES.iter().map(|(name, _)| name)).current_dir(&classes);
        run_tool(&mut javac).await.map_err(|error| unusable(format!("javac: {error}")))?;
        // Linux distributions move the JDK's configuration to /etc, and Conda its libraries to the parent directory.
        let mut readable = entries_with_prefix(Path::new("/etc"), "java");
        readable
            .extend(home.parent().filter(|parent| parent.with_file_name("conda-meta").is_dir()).map(Path::to_owned));
        readable.extend([home, jars, classes]);
        Ok(Self { executable, class_path, readable })
    }

    pub(crate) fn start(
        &self,
        directory: TempDir,
        launch: &Launch<'_>,
        info: &InstanceInfo,
        broker: &Broker,
    ) -> Result<JavaInstance, String> {
        let [code, scratch, token_file, trust_certs] =
            [CODE, SCRATCH, "token", "ca.pem"].map(|name| directory.path().join(name));
        if let Some(source) = &broker.trust_certs {
            let pem = std::fs::read_to_string(source).map_err(file_error)?;
            std::fs::write(&trust_certs, certificates(&pem)).map_err(file_error)?;
        }
        let setup = json!({
            "code": code.to_string_lossy(),
            "config": launch.config,
            "info": info,
            "region": broker.region,
            "serviceUrl": broker.service_url,
            "tokenFile": broker.token.as_ref().map(|_| token_file.to_string_lossy()),
            "trustCerts": broker.trust_certs.as_ref().map(|_| trust_certs.to_string_lossy()),
        });
        let program = Program {
            command_line: self.command_line(launch, &scratch)?,
            readable: self.readable.clone(),
            tcp_ports: None,
            startup_cpu: Duration::from_secs(10),
            frame_bytes_max: 2 * functions::state::VALUE_BYTES_MAX,
        };
        let child = Child::spawn(program, directory, launch.limits).map_err(process_error)?;
        let mut instance =
            JavaInstance { child, token_file, pending_calls: 0, load_deadline: Some(Instant::now() + LOAD_TIMEOUT) };
        if let Some(token) = &broker.token {
            instance.token_writer()(token)?;
        }
        instance.child.send(setup.to_string().as_bytes());
        Ok(instance)
    }

    fn command_line(&self, launch: &Launch<'_>, scratch: &Path) -> Result<Vec<OsString>, String> {
        let mib = launch.limits.memory_bytes >> 20;
        if mib < MEMORY_MIB_MIN {
            return Err(format!(
                "a Java function needs at least {MEMORY_MIB_MIN} MiB of memory, not {mib}; raise --ram"
            ));
        }
        let mut command_line = vec![OsString::from(&self.executable)];
        command_line.extend(JVM_OPTIONS.split_whitespace().map(OsString::from));
        let options = [
            format!("-Xmx{}m", (mib - JVM_MIB) * 2 / 3),
            format!("-XX:MaxDirectMemorySize={}m", (mib - JVM_MIB) / 3),
            format!("-XX:ActiveProcessorCount={}", launch.limits.cpu_millis.div_ceil(1000)),
            format!("-Djava.io.tmpdir={}", scratch.display()),
            format!("-Duser.home={}", scratch.display()),
        ];
        command_line.extend(options.map(OsString::from));
        // These come last and so take precedence. No flag can lift the limits of the sandbox.
        let flags = launch.config["runtimeFlags"].as_str().unwrap_or_default();
        if !flags.split_whitespace().any(|flag| flag.starts_with("-XX:+Use") && flag.ends_with("GC")) {
            command_line.push("-XX:+UseSerialGC".into());
        }
        command_line.extend(flags.split_whitespace().map(OsString::from));
        command_line.extend(["-cp", &self.class_path, "meridian.Main"].map(OsString::from));
        Ok(command_line)
    }
}

async fn java_home(java: &Path) -> Result<PathBuf, String> {
    let output = run_tool(Command::new(java).args(["-XshowSettings:properties", "-version"])).await?;
    let properties = String::from_utf8_lossy(&output.stderr);
    let home = properties.lines().find_map(|line| line.trim().strip_prefix("java.home = "));
    Ok(home.ok_or("it has no java.home")?.into())
}

fn entries_with_prefix(directory: &Path, prefix: &str) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(prefix)).map(|entry| entry.path()).collect()
}

/// Leaves out any private key that the file also holds.
fn certificates(pem: &str) -> String {
    let begin = "-----BEGIN CERTIFICATE-----";
    let end = "-----END CERTIFICATE-----";
    pem.split(begin).filter_map(|rest| rest.split_once(end)).flat_map(|(body, _)| [begin, body, end, "\n"]).collect()
}

/// A running JVM. Dropping it kills the process.
pub struct JavaInstance {
    child: Child,
    token_file: PathBuf,
    pending_calls: usize,
    /// Until the first status.
    load_deadline: Option<Instant>,
}

impl JavaInstance {
    /// Cancel-safe.
    pub async fn next_event(&mut self) -> JavaEvent {
        let frame = match self.load_deadline {
            Some(deadline) => timeout_at(deadline, self.child.receive()).await,
            None => Ok(self.child.receive().await),
        };
        match frame.unwrap_or_else(|_| Frame::Fatal(load_timeout_error())) {
            Frame::Call(call) if self.pending_calls < PENDING_CALLS_MAX && call.first() >= Some(&abi::GET) => {
                self.pending_calls += 1;
                JavaEvent::Call(call.to_vec())
            }
            Frame::Report(report) => match serde_json::from_slice::<JavaStatus>(&report) {
                Ok(status) => {
                    self.load_deadline = None;
                    JavaEvent::Status(status.bounded())
                }
                Err(_) => JavaEvent::Exited(protocol_error()),
            },
            Frame::Log(level, text) => JavaEvent::Log(level, text),
            Frame::Fatal(error) => JavaEvent::Exited(error),
            Frame::OutOfMemory => JavaEvent::Exited(self.child.memory_error()),
            Frame::Call(_) | Frame::OneWayCall(_) | Frame::Failed(_) => JavaEvent::Exited(protocol_error()),
        }
    }

    /// Responds to the oldest pending call. It does not wait for the process: [`Self::next_event`] writes what remains.
    pub async fn respond(&mut self, response: Result<Option<Vec<u8>>, String>) {
        self.pending_calls = self.pending_calls.saturating_sub(1);
        self.child.respond(&response);
    }

    /// Returns a function that replaces the token. The client uses it the next time that it authenticates.
    pub fn token_writer(&self) -> impl Fn(&str) -> Result<(), String> + Send + use<> {
        let file = self.token_file.clone();
        let temporary = self.token_file.with_extension("new");
        move |token| {
            std::fs::write(&temporary, token).and_then(|()| std::fs::rename(&temporary, &file)).map_err(file_error)
        }
    }

    pub fn usage(&self) -> Usage {
        self.child.usage()
    }

    /// Lets the function close and send its acknowledgements. Its calls to the state fail from now on.
    pub async fn stop(mut self) {
        let _ = timeout(STOP_TIMEOUT, self.child.close()).await;
    }
}
