//! `meridian functions init`, `build` and `test`: a WebAssembly function from an empty directory to a tested file, without a server.
//!
//! **Tests**  `chaos/live/python/functions/sdks.py` runs the commands for every language.

mod build;
mod cases;
mod expect;
mod language;
mod local;
mod scaffold;
mod test_command;

use client::exit::Failure;
use std::io::Write;
use std::path::PathBuf;

pub(crate) use language::Language;
pub(crate) use test_command::TestArgs;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Create a project with an example function, its test cases and the SDK.
    Init {
        /// The directory of the new project.
        directory: PathBuf,
        /// The language of the function.
        #[arg(long, short, ignore_case = true)]
        language: Language,
    },
    /// Compile a project to function.wasm.
    Build {
        /// The project.
        #[arg(default_value = ".")]
        directory: PathBuf,
    },
    /// Run a function without a server, on the cases of tests.json or on --input. Builds the project if it has changed.
    Test(TestArgs),
}

/// # Errors
/// Exit code 1 for a failed build or case, 2 for invalid arguments or cases, 70 for I/O errors, and 78 for a missing compiler.
pub(crate) fn run(command: Command) -> Result<(), Failure> {
    // A closed pipe does not change the exit code.
    let print = |line: String| drop(writeln!(std::io::stdout(), "{line}"));
    match command {
        Command::Init { directory, language } => {
            let source = scaffold::create(&directory, language)?;
            print(format!("Created {}\nNext: meridian functions test {}", source.display(), directory.display()));
        }
        Command::Build { directory } => print(format!("Built {}", build::build(&directory)?.display())),
        Command::Test(args) => test_command::run(&args, print)?,
    }
    Ok(())
}
