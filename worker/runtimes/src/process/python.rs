//! Python functions. An invocation takes one round trip to the runner, and one more for each read of the state.

use crate::process::child::{Child, Program};
use crate::process::frame::{Frame, protocol_error};
use crate::process::launch::{CODE, LOAD_TIMEOUT, Launch, Settings, load_timeout_error, run_tool, write_sources};
use crate::process::monitor::process_error;
use bytes::{BufMut, Bytes};
use functions::abi;
use functions::guest::{Fault, Guest, Invocation, Usage};
use functions::host::{Host, OUTPUT_BYTES_MAX};
use functions::message::Schema;
use serde::Deserialize;
use serde_json::json;
use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;
use tokio::process::Command;
use tokio::time::timeout;

const PROBE: &str = include_str!("../../python/probe.py");
const RUNNER: &[(&str, &str)] = &[
    ("__init__.py", include_str!("../../python/meridian_runner/__init__.py")),
    ("channel.py", include_str!("../../python/meridian_runner/channel.py")),
    ("context.py", include_str!("../../python/meridian_runner/context.py")),
    ("loader.py", include_str!("../../python/meridian_runner/loader.py")),
    ("main.py", include_str!("../../python/meridian_runner/main.py")),
    ("serialization.py", include_str!("../../python/meridian_runner/serialization.py")),
];
const MAIN: &str = "import sys; sys.path.append(sys.argv.pop()); from meridian_runner.main import main; main()";

/// What [`PROBE`] prints.
#[derive(Deserialize)]
pub(crate) struct Interpreter {
    executable: PathBuf,
    readable: Vec<PathBuf>,
    #[serde(skip)]
    runner: PathBuf,
}

impl Interpreter {
    pub(crate) async fn prepare(settings: &Settings) -> Result<Self, String> {
        let output = run_tool(Command::new(&settings.python).args(["-I", "-c", PROBE])).await;
        let found = output.and_then(|output| serde_json::from_slice(&output.stdout).map_err(|error| error.to_string()));
        let found: Self = found.map_err(|error| {
            let python = settings.python.display();
            format!("the worker cannot run {python} ({error}); ask the operator to set --python to Python 3.9 or later")
        })?;
        let runner = settings.directory.join("python");
        write_sources(&runner.join("meridian_runner"), RUNNER)?;
        Ok(Self { runner, ..found })
    }

    pub(crate) async fn start(
        &self,
        directory: TempDir,
        launch: &Launch<'_>,
        host: &mut Host,
    ) -> Result<Box<dyn Guest>, String> {
        let code = directory.path().join(CODE);
        let setup = json!({"code": code.to_string_lossy(), "fileName": launch.file_name, "config": launch.config, "info": host.info});
        let mut command_line = vec![OsString::from(&self.executable)];
        command_line.extend(["-I", "-B", "-X", "utf8", "-c", MAIN].map(OsString::from));
        command_line.push(self.runner.clone().into());
        let program = Program {
            command_line,
            readable: self.readable.iter().chain([&self.runner]).cloned().collect(),
            tcp_ports: Some(launch.limits.network.iter().map(|address| address.port()).collect()),
            startup_cpu: Duration::from_secs(1),
            frame_bytes_max: OUTPUT_BYTES_MAX,
        };
        let child = Child::spawn(program, directory, launch.limits).map_err(process_error)?;
        let mut guest =
            PythonGuest { child, timeout: launch.limits.timeout, loaded: Loaded::default(), input_schema: None };
        let report = timeout(LOAD_TIMEOUT, guest.exchange(setup.to_string().as_bytes(), host))
            .await
            .map_err(|_| load_timeout_error())?;
        let report = report.map_err(|(Fault::Error(error) | Fault::Crash(error))| error)?;
        guest.loaded = serde_json::from_slice(&report).map_err(|_| protocol_error())?;
        Ok(Box::new(guest))
    }
}

/// The runner's response to the setup.
#[derive(Default, Deserialize)]
struct Loaded {
    has_context: bool,
    output_schema: Option<Schema>,
}

struct PythonGuest {
    child: Child,
    timeout: Duration,
    loaded: Loaded,
    /// That of the last message that the runner got.
    input_schema: Option<Arc<Schema>>,
}

impl PythonGuest {
    /// The ABI's input, and then for each message its ordering key and whether its schema differs from the previous one.
    fn encode_input(&mut self, host: &Host) -> Vec<u8> {
        let mut input = Vec::with_capacity(host.messages.iter().map(|message| message.bytes()).sum());
        abi::encode_input(host, &mut input);
        for message in &host.messages {
            let ordering_key = message.ordering_key.as_deref().unwrap_or_default();
            input.put_u32_le(ordering_key.len() as u32);
            input.put_slice(ordering_key);
            input.put_u8((message.schema != self.input_schema).into());
            self.input_schema.clone_from(&message.schema);
        }
        input
    }

    /// Sends a request, and serves host calls until the runner reports its outcome.
    async fn exchange(&mut self, request: &[u8], host: &mut Host) -> Result<Bytes, Fault> {
        self.child.send(request);
        let mut one_way_calls = Ok(());
        loop {
            match self.child.receive().await {
                Frame::Call(call) => self.child.respond(&self.call(host, &call)),
                Frame::OneWayCall(call) => {
                    one_way_calls = one_way_calls.and_then(|()| self.call(host, &call).map(drop))
                }
                Frame::Log(level, text) => host.log(level, &text),
                Frame::Report(report) => return one_way_calls.map(|()| report).map_err(Fault::Error),
                Frame::Failed(error) => return Err(Fault::Error(one_way_calls.err().unwrap_or(error))),
                Frame::Fatal(error) => return Err(Fault::Crash(error)),
                Frame::OutOfMemory => return Err(Fault::Crash(self.child.memory_error())),
            }
        }
    }

    fn call(&self, host: &mut Host, call: &[u8]) -> Result<Option<Vec<u8>>, String> {
        if !self.may_use_state() && call.first() >= Some(&abi::GET) {
            return Err(protocol_error());
        }
        abi::call(host, call)
    }
}

impl Guest for PythonGuest {
    fn invoke<'a>(&'a mut self, host: &'a mut Box<Host>) -> Invocation<'a> {
        Box::pin(async move {
            let input = self.encode_input(host);
            let limit = self.timeout;
            let outcome = timeout(limit, self.exchange(&input, host)).await.map_err(|_| {
                let limit = limit.as_millis();
                Fault::Crash(format!(
                    "the function exceeded its time limit of {limit} ms; look for an endless loop, or raise --timeout-ms"
                ))
            })?;
            outcome.map(drop)
        })
    }

    fn may_use_state(&self) -> bool {
        self.loaded.has_context
    }

    fn output_schema(&self) -> Option<Schema> {
        self.loaded.output_schema.clone()
    }

    fn usage(&self) -> Usage {
        self.child.usage()
    }
}
