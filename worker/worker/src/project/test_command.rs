//! `meridian functions test`: its arguments and its report.

use crate::project::cases::{self, Case, Suite, Window};
use crate::project::expect::{Outcome, summary};
use crate::project::{build, local};
use client::exit::Failure;
use serde_json::{Map, Value};
use std::path::PathBuf;

#[derive(Debug, clap::Args)]
pub(crate) struct TestArgs {
    /// The project.
    #[arg(default_value = ".")]
    directory: PathBuf,
    /// Run this file instead of the project's function.
    #[arg(long, value_name = "FILE")]
    wasm: Option<PathBuf>,
    /// The file with the settings and cases [default: the project's tests.json].
    #[arg(long, value_name = "FILE")]
    cases: Option<PathBuf>,
    /// Process this value instead of the cases, and print the results. Repeat it for more messages.
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    input: Vec<String>,
    /// Pass all values of --input as one window.
    #[arg(long, requires = "input")]
    window: bool,
    /// A JSON object that is merged into the user config of the file.
    #[arg(long, value_name = "JSON")]
    user_config: Option<Map<String, Value>>,
}

impl TestArgs {
    fn suite(&self) -> Result<Suite, Failure> {
        let file = self.cases.clone().unwrap_or_else(|| self.directory.join("tests.json"));
        let is_optional = self.cases.is_none() && !self.input.is_empty();
        let mut suite = if is_optional && !file.exists() { Suite::default() } else { Suite::read(&file)? };
        suite.user_config.extend(self.user_config.clone().unwrap_or_default());
        if !self.input.is_empty() {
            let inputs: Result<_, _> = self.input.iter().map(|text| cases::message(text.as_str().into())).collect();
            let window = self.window.then_some(Window { start: 0, end: self.input.len() as u64 });
            suite.cases = vec![Case { inputs: inputs.map_err(Failure::usage)?, window, ..Case::default() }];
        }
        if suite.cases.is_empty() || suite.cases.iter().any(|case| case.inputs.is_empty()) {
            return Err(Failure::usage(format!(
                "{} needs `cases`, each with at least one of `inputs`",
                file.display()
            )));
        }
        Ok(suite)
    }

    fn program(&self) -> Result<runtimes::wasm::Program, Failure> {
        let Some(file) = &self.wasm else {
            return local::load(&build::build_if_changed(&self.directory)?, &self.directory.join("target/meridian"));
        };
        let temporary =
            tempfile::tempdir().map_err(|error| Failure::io("cannot create a temporary directory", error))?;
        local::load(file, &temporary.path().join("cache"))
    }
}

pub(crate) fn run(args: &TestArgs, print: impl Fn(String)) -> Result<(), Failure> {
    let suite = args.suite()?;
    let program = args.program()?;
    let tokio = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let tokio = tokio.map_err(|error| Failure::io("cannot start the async runtime", error))?;
    let total = suite.cases.len();
    let mut failed = 0;
    for (number, case) in (1..).zip(&suite.cases) {
        let outcome = tokio.block_on(local::run(&program, &suite, case))?;
        if !args.input.is_empty() {
            return show(&outcome, print);
        }
        let name = case.name.clone().unwrap_or_else(|| format!("case {number}"));
        let mismatches = case.expect.mismatches(&outcome);
        if mismatches.is_empty() {
            print(format!("ok      {name}"));
        } else {
            failed += 1;
            print(format!("FAILED  {name}"));
            mismatches
                .iter()
                .chain(&outcome.logs)
                .flat_map(|text| text.lines())
                .for_each(|line| print(format!("        {line}")));
        }
    }
    if failed > 0 {
        return Err(Failure::refused(format!("{failed} of {total} cases failed")));
    }
    print(format!("{total} passed"));
    Ok(())
}

fn show(outcome: &Outcome, print: impl Fn(String)) -> Result<(), Failure> {
    outcome.logs.iter().for_each(|line| print(format!("log     {line}")));
    outcome.outputs.iter().for_each(|output| print(format!("output  {}", summary(output))));
    outcome.state.iter().for_each(|(key, value)| print(format!("state   {key} = {value}")));
    outcome.metrics.iter().for_each(|(name, value)| print(format!("metric  {name} = {value}")));
    if outcome.errors.is_empty() { Ok(()) } else { Err(Failure::refused(outcome.errors.join("\n"))) }
}
