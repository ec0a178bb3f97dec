//! `cargo xtask test`: unit tests, a few simulator seeds of every kind, and the quick live scenarios.
//!
//! They need only what the README names, so nothing may be skipped. `merge_check` has all other tests. Work that the running step
//! does not need is done beside it at idle priority, so that no core waits. A failing test does not stop later ones.

use crate::build::Build;
use crate::python::{self, Packages};
use crate::steps::{self, Outcome, Priority, Steps};
use crate::{harnesses, prerequisites, slow_tests};
use std::process::Command;
use std::thread;

/// The arguments of `sim campaign`.
const CAMPAIGN: [&str; 4] = ["--seeds=20", "--geo-seeds=2", "--cluster-seeds=4", "--protocol-seeds=2"];

pub(crate) fn run(build: &Build<'_>, steps: &Steps) {
    if steps.run("prerequisites", prerequisites::check) != Outcome::Passed {
        return;
    }
    // Before the build, so that a machine that cannot get the clients fails at once.
    if steps.run("Python clients", || python::prepare(build.root, Packages::Quick)) != Outcome::Passed {
        return;
    }
    let Some(mut scenarios) = steps.produce("build of the server", || build.server_and_scenario_runner()) else {
        return;
    };

    scenarios.arg("--quick").env("MERIDIAN_LIVE_STRICT", "1");
    let built = thread::scope(|scope| {
        let name = "build of the unit tests and the simulator (in the background)";
        let built = scope.spawn(|| steps.produce(name, || build.harnesses(Priority::Idle)));
        steps.run("live scenarios", || steps::execute(&mut scenarios));
        steps::join(built)
    });
    let Some(built) = built else { return };

    let unit_tests = slow_tests::quick_part(built);
    let mut campaign = Command::new(build.binary("sim"));
    campaign.arg("campaign").args(CAMPAIGN);
    let mut campaign = steps::with_priority(campaign, Priority::Idle);
    thread::scope(|scope| {
        scope.spawn(|| steps.run("simulator seeds (in the background)", || steps::execute(&mut campaign)));
        steps.run("unit and property tests", || harnesses::run(build.root, unit_tests));
    });
}
