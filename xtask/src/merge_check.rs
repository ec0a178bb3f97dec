//! `cargo xtask merge-check`: the tests that a merge needs beyond `quick_tests`, and with `--all` every other test.
//!
//! A failing test step does not stop later ones, and a step that cannot run says what is missing. With `CI=true` the linters run
//! too, and a skipped scenario fails the run (`skips`).

use crate::build::Build;
use crate::harnesses::{Job, Selection};
use crate::python::{self, Packages};
use crate::steps::{self, Outcome, Priority, Steps};
use crate::{clients, harnesses, lint, old_versions, skips, slow_tests, worker};
use std::process::Command;
use std::thread;

/// In the target directory: the live scenarios that this machine could not run, one per line.
const NOT_RUN: &str = "live-not-run";

/// Which tests run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Suite {
    MergeCheck,
    All,
}

impl Suite {
    /// The scripts in `.ci` that fetch the tools of its scenarios into the target directory.
    fn tools(self) -> &'static [&'static str] {
        match self {
            Self::MergeCheck => &["wasm"],
            Self::All => &[
                "wasm",
                "prometheus",
                "helm",
                "mdbook",
                "haproxy",
                "podman",
                "s3",
                "offload",
                "rabbitmq",
                "java-functions",
                "postgres-versions",
            ],
        }
    }

    /// The arguments of `sim campaign`.
    fn campaign(self) -> [&'static str; 4] {
        match self {
            Self::MergeCheck => ["--seeds=120", "--geo-seeds=20", "--cluster-seeds=40", "--protocol-seeds=24"],
            Self::All => ["--seeds=1900", "--geo-seeds=200", "--cluster-seeds=360", "--protocol-seeds=500"],
        }
    }

    /// The arguments of the runner of live scenarios.
    fn scenarios(self) -> &'static [&'static str] {
        match self {
            Self::MergeCheck => &["--merge-check"],
            Self::All => &["--merge-check", "--extended"],
        }
    }
}

pub(crate) fn run(build: &Build<'_>, steps: &Steps, suite: Suite) {
    let run = Run { build, steps, suite };
    let (scenarios, mut skipped) = thread::scope(|scope| {
        let prepared = scope.spawn(|| run.prepare_scenarios());
        if skips::is_ci() {
            scope.spawn(|| lint::sources(build.root, steps));
        }
        let worker_tests = scope.spawn(|| {
            steps.produce("build of the worker (in the background)", || {
                worker::build(build.root, &build.binary("meridian"))
            })
        });
        let scenarios = run.build_and_test_server();
        if let Some(worker_tests) = steps::join(worker_tests) {
            let jobs = worker_tests.into_iter().map(|harness| Job { harness, selection: Selection::All });
            steps.run("unit tests of the worker", || harnesses::run(build.root, jobs.collect()));
        }
        (scenarios, steps::join(prepared))
    });

    // Most scenarios need no worker, so they run even if its build has failed.
    if let Some(scenarios) = scenarios {
        skipped.extend(run.run_scenarios_and_campaign(scenarios));
    }
    if skips::is_ci() {
        if suite == Suite::All {
            lint::shipped_features(build.root, steps);
        }
        steps.run("skipped tests", || skips::check(&skipped));
    }
    for what in &skipped {
        steps.record_skip(what);
    }
}

struct Run<'a> {
    build: &'a Build<'a>,
    steps: &'a Steps,
    suite: Suite,
}

impl Run<'_> {
    /// Fetches and builds clients and tools, and returns those that this machine cannot get.
    fn prepare_scenarios(&self) -> Vec<String> {
        let Self { build, steps, suite } = self;
        let root = build.root;
        let mut skipped = Vec::new();
        let python = steps.run("Python clients and linters", || python::prepare(root, Packages::All));
        steps.run("Java and Go clients", || clients::prepare(root, &build.clients(), &mut skipped));
        steps.run("tools of scenarios", || {
            for tool in suite.tools() {
                let fetch = || steps::execute(&mut Command::new(root.join(".ci").join(tool))) == Outcome::Passed;
                // A second attempt covers a download that timed out.
                if !(0..2).any(|_| fetch()) {
                    skipped.push(format!(".ci/{tool} could not fetch its tools"));
                }
            }
            Outcome::Passed
        });
        if skips::is_ci() {
            lint::scripts(root, steps, python);
            steps.run("lint of the function SDKs", || steps::execute(&mut Command::new(root.join("worker/sdk/check"))));
        }
        skipped
    }

    /// Returns the runner of live scenarios, unless a build has failed. After `cargo xtask test --optimized`, only the examples
    /// remain to be built.
    fn build_and_test_server(&self) -> Option<Command> {
        let Self { build, steps, suite } = self;
        let scenarios = steps.produce("build of the server", || build.server_and_scenario_runner())?;
        let built = steps.produce("build of the tests and the simulator", || build.harnesses(Priority::Normal))?;
        steps.run("build of the examples", || steps::execute(build.cargo("build").arg("--examples")));

        let mut tests = slow_tests::slow_part(built);
        if *suite == Suite::MergeCheck {
            tests.retain(|job| job.harness.target != slow_tests::SEEDED_BUGS);
        }
        steps.run("slow unit tests, model checker and pinned seeds", || harnesses::run(build.root, tests));
        if *suite == Suite::All {
            steps.run("documentation tests", || steps::execute(build.cargo("test").arg("--doc")));
            steps.run("the oldest version", || old_versions::build(build.root, &build.metadata, old_versions::OLDEST));
        }
        Some(scenarios)
    }

    /// Returns the scenarios that this machine could not run.
    fn run_scenarios_and_campaign(&self, mut scenarios: Command) -> Vec<String> {
        let Self { build, steps, suite } = self;
        let not_run = build.metadata.target_directory.join(NOT_RUN);
        // Left by an earlier run; if removal fails, the list only has stale extra entries.
        let _ = std::fs::remove_file(&not_run);
        scenarios.args(suite.scenarios()).env("MERIDIAN_NOT_RUN", &not_run);

        let mut campaign = Command::new(build.binary("sim"));
        campaign.arg("campaign").args(suite.campaign());
        let mut campaign = steps::with_priority(campaign, Priority::Idle);
        thread::scope(|scope| {
            scope.spawn(|| steps.run("simulator campaign (in the background)", || steps::execute(&mut campaign)));
            steps.run("further live scenarios", || steps::execute(&mut scenarios));
        });
        std::fs::read_to_string(&not_run).unwrap_or_default().lines().map(str::to_owned).collect()
    }
}
