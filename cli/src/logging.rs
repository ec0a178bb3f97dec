//! Logging: one line per event on standard error, as text on a terminal and JSON otherwise; honors `RUST_LOG`.
//!
//! For long-running commands. Logging never blocks on the reader, and a write error never stops the process ([`lines`]). At exit,
//! buffered lines are flushed with a short timeout.

mod lines;

use client::exit::Failure;
use lines::LogWriter;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::fs::File;
use std::io;
use std::io::{IsTerminal, Write};
use std::os::fd::AsFd;
use std::panic::PanicHookInfo;
use std::sync::OnceLock;
use std::time::Duration;
use tracing_subscriber::EnvFilter;

/// openraft logs ten errors per second for each unresponsive node; `peer` reports such a node once. foyer logs its internals at `info`.
const DEFAULT_FILTER: &str = "info,openraft=off,foyer=warn";
/// Components that `RUST_LOG` may name without their crate, with their module paths.
const COMPONENTS: [(&str, &str); 7] = [
    ("peer", "net::peer"),
    ("tls", "net::tls"),
    ("transport", "net::transport"),
    ("identity", "net::identity"),
    ("http_client", "net::http_client"),
    ("disk", "storage_io::disk"),
    ("offload_io", "storage_io::tiered"),
];
/// How long the exit waits for buffered lines.
const FLUSH_TIMEOUT: Duration = Duration::from_millis(500);

static LINES: OnceLock<LogWriter> = OnceLock::new();

/// Starts logging; a second call does nothing.
///
/// # Errors
/// If no thread or file descriptor is available.
pub(crate) fn start() -> Result<(), Failure> {
    begin().map_err(|error| Failure::io("cannot start the log", error))
}

fn begin() -> io::Result<()> {
    if LINES.get().is_some() {
        return Ok(());
    }
    // Not `std::io::stderr`: its lock would be held as long as the pipe is full.
    let out = File::from(io::stderr().as_fd().try_clone_to_owned()?);
    let lines = LogWriter::start(out, |lost| {
        tracing::warn!(
            lost,
            "lines of this log were lost since the start: standard error was read too slowly, or not at all"
        );
    })?;
    let lines = LINES.get_or_init(|| lines);
    term::redirect_errors(line);
    std::panic::set_hook(Box::new(log_panic));

    let configured =
        std::env::var(EnvFilter::DEFAULT_ENV).ok().and_then(|text| EnvFilter::try_new(expand_components(&text)).ok());
    let filter = configured.unwrap_or_else(|| EnvFilter::new(DEFAULT_FILTER));
    let log = tracing_subscriber::fmt().with_env_filter(filter).with_writer(|| EventWriter(lines));
    // An error means that a subscriber is already installed, which is fine.
    let _ = if io::stderr().is_terminal() {
        let colour = std::env::var_os("NO_COLOR").is_none();
        log.with_ansi(colour).with_target(false).try_init()
    } else {
        log.json().flatten_event(true).with_current_span(false).try_init()
    };
    Ok(())
}

/// Replaces the names of [`COMPONENTS`] in a filter by their module paths.
fn expand_components(filter: &str) -> String {
    let expand = |directive: &str| {
        let (name, rest) = directive.split_at(directive.find([':', '=', '[']).unwrap_or(directive.len()));
        let path = COMPONENTS.iter().find(|(component, _)| *component == name).map_or(name, |(_, path)| path);
        format!("{path}{rest}")
    };
    filter.split(',').map(expand).collect::<Vec<_>>().join(",")
}

/// Writes a raw line to the log, once logging has started.
fn line(text: &str) {
    if let Some(lines) = LINES.get() {
        lines.push(format!("{text}\n").as_bytes());
    }
}

/// Waits briefly for buffered lines; call before exiting.
pub(crate) fn flush() {
    if let Some(lines) = LINES.get() {
        lines.flush(FLUSH_TIMEOUT);
    }
}

/// Writer for one event, which the subscriber writes in a single call.
struct EventWriter(&'static LogWriter);

impl Write for EventWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.0.push(line);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Logs the panic without blocking on a reader, and aborts. In a build that unwinds, the node would otherwise keep its topics
/// and its vote without the thread that serves them.
fn log_panic(panic: &PanicHookInfo<'_>) {
    let thread = std::thread::current();
    let thread = thread.name().unwrap_or("?");
    let place = panic.location().map(ToString::to_string).unwrap_or_default();
    let words = panic.payload_as_str().unwrap_or("?");
    let trace = Backtrace::capture();
    let trace = if trace.status() == BacktraceStatus::Captured { format!("\n{trace}") } else { String::new() };
    if tracing::enabled!(tracing::Level::ERROR) {
        tracing::error!(thread, place, "panicked: {words}{trace}");
    } else {
        line(&format!("thread '{thread}' panicked at {place}:\n{words}{trace}"));
    }
    flush();
    std::process::abort();
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt;
    use std::process::Command;

    /// Set in the process that is to panic.
    const CHILD_VARIABLE: &str = "MERIDIAN_TEST_OF_A_PANIC";

    #[test]
    fn a_filter_may_name_a_component_without_its_crate() {
        let expanded = super::expand_components("info,peer=debug,disk::writer=off,tls,diskette=warn");
        assert_eq!(expanded, "info,net::peer=debug,storage_io::disk::writer=off,net::tls,diskette=warn");
    }

    #[test]
    fn a_panic_is_in_the_log_before_the_process_ends_whatever_is_filtered() {
        if std::env::var_os(CHILD_VARIABLE).is_some() {
            super::start().unwrap();
            panic!("no way on");
        }
        let test = std::thread::current().name().unwrap().to_owned();
        for filter in ["info", "off"] {
            let mut child = Command::new(std::env::current_exe().unwrap());
            let ended =
                child.args([&test, "--exact"]).env(CHILD_VARIABLE, "").env("RUST_LOG", filter).output().unwrap();
            let stderr = String::from_utf8(ended.stderr).unwrap();
            let wanted = ["panicked", "no way on", "logging.rs:"];
            assert!(wanted.iter().all(|words| stderr.contains(words)), "{filter}: {stderr}");
            assert_eq!(ended.status.signal(), Some(6), "SIGABRT");
        }
    }
}
