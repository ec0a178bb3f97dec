//! `meridian functions`: hands over to `meridian-worker`, which has the SDKs and the runtime.

use client::exit::Failure;
use std::ffi::OsString;
use std::io::ErrorKind;
use std::os::unix::process::CommandExt;
use std::process::Command;

const WORKER: &str = "meridian-worker";
const HELP: &str = "Commands:\n  init   Create a project\n  build  Compile it to WebAssembly\n  test   Run it on sample \
    messages, without a server\n\n--help after a command explains it. They need meridian-worker, beside meridian or in \
    PATH.\n`meridian admin functions` deploys and manages functions.";

#[derive(Debug, clap::Args)]
#[command(after_help = HELP, arg_required_else_help = true)]
pub(crate) struct FunctionsArgs {
    /// A command and its arguments
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    words: Vec<OsString>,
}

/// Replaces this process, so it returns only on failure.
pub(crate) fn run(args: &FunctionsArgs) -> Result<(), Failure> {
    let verb = args.words.first().and_then(|word| word.to_str());
    if let Some(verb) = verb.filter(|verb| crate::admin::has_verb("functions", verb)) {
        return Err(Failure::usage(format!(
            "'{verb}' is unknown here; did you mean `meridian admin functions {verb}`?"
        )));
    }
    let beside = std::env::current_exe().ok().map(|own| own.with_file_name(WORKER)).filter(|path| path.is_file());
    let binary = beside.unwrap_or_else(|| WORKER.into());
    let error = Command::new(&binary).arg("functions").args(&args.words).exec();
    Err(match error.kind() {
        ErrorKind::NotFound if binary.is_relative() => Failure::config(format!(
            "{WORKER} is neither beside meridian nor in PATH: copy it there from the release archive, or build it with \
             `cargo build --release` in the source's worker directory"
        )),
        _ => Failure::io(format!("cannot run {}", binary.display()), error),
    })
}
