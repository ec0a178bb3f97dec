//! The test build of the server's workspace.
//!
//! Every command selects the whole workspace. A smaller selection would enable fewer features, and compile dependencies again.

use crate::artifacts::{self, Executable};
use crate::metadata::{Metadata, Scope};
use crate::steps::{self, Outcome, Priority};
use crate::{old_versions, python, skips};
use anyhow::{Context, Result};
use std::path::{Path, PathBuf};
use std::process::Command;

/// Makes `cargo meridian` enable the features that the workspace's tests enable, so that both use one build.
pub(crate) const SHARED_FEATURES: &str = "meridian/test-build";
/// The test target that runs the live scenarios.
const SCENARIO_RUNNER: &str = "scenarios";

/// A cargo profile in which tests run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Profile {
    /// Quick to compile. `cargo meridian` and plain `cargo test` use it too.
    Dev,
    /// Fast enough for thousands of simulator seeds.
    Ci,
}

impl Profile {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Dev => "dev",
            Self::Ci => "ci",
        }
    }

    /// Its directory inside a target directory.
    pub(crate) fn directory(self) -> &'static str {
        match self {
            Self::Dev => "debug",
            Self::Ci => "ci",
        }
    }
}

/// The workspace in one profile.
pub(crate) struct Build<'a> {
    pub(crate) root: &'a Path,
    pub(crate) metadata: Metadata,
    profile: Profile,
}

impl<'a> Build<'a> {
    /// # Errors
    /// If cargo cannot describe the workspace.
    pub(crate) fn new(root: &'a Path, profile: Profile) -> Result<Self> {
        let metadata = Metadata::read(root, Scope::Workspace)?;
        Ok(Self { root, metadata, profile })
    }

    pub(crate) fn cargo(&self, verb: &str) -> Command {
        let mut command = steps::cargo(self.root);
        command.args([verb, "--profile", self.profile.name(), "--workspace", "--features", SHARED_FEATURES]);
        // A wrapper is part of a crate's fingerprint. `cargo meridian` has none, so the dev profile must have none either.
        if self.profile == Profile::Ci {
            let wrapper = if skips::is_ci() { "xtask/clippy-wrapper" } else { "xtask/rustc-wrapper" };
            command.env("RUSTC_WORKSPACE_WRAPPER", self.root.join(wrapper));
        }
        command
    }

    pub(crate) fn binary(&self, name: &str) -> PathBuf {
        self.metadata.target_directory.join(self.profile.directory()).join(name)
    }

    /// The directory of the official clients of other languages than Python.
    pub(crate) fn clients(&self) -> PathBuf {
        self.metadata.target_directory.join("live-clients")
    }

    /// Builds `meridian` and the runner of live scenarios. Returns the runner, ready for its arguments.
    ///
    /// # Errors
    /// If the build fails.
    pub(crate) fn server_and_scenario_runner(&self) -> Result<Command> {
        let mut cargo = self.cargo("build");
        cargo.args(["--bin", "meridian", "--test", SCENARIO_RUNNER]);
        let built = artifacts::build(cargo, Priority::Normal)?;
        let runner = built.iter().find(|executable| executable.target == SCENARIO_RUNNER);
        let runner = runner.context("cargo built no runner of scenarios")?;

        let mut command = Command::new(&runner.path);
        command.current_dir(&runner.package_directory);
        command.env("MERIDIAN_BIN", self.binary("meridian"));
        command.env("MERIDIAN_PYTHON", python::tool(self.root, "python"));
        command.env("MERIDIAN_CLIENTS", self.clients());
        command.env("MERIDIAN_OLDEST_BIN", old_versions::binary(&self.metadata, old_versions::OLDEST));
        Ok(command)
    }

    /// Builds the simulator and all test harnesses, and returns the harnesses.
    ///
    /// # Errors
    /// If the build fails.
    pub(crate) fn harnesses(&self, priority: Priority) -> Result<Vec<Executable>> {
        let mut cargo = self.cargo("build");
        cargo.args(["--bins", "--tests"]);
        let mut built = artifacts::build(cargo, priority)?;
        built.retain(|executable| executable.is_harness);
        Ok(built)
    }

    /// Regenerates the reference pages by running the tests that check them.
    pub(crate) fn regenerate_docs(&self) -> Outcome {
        let mut command = self.cargo("test");
        command.args(["--bin", "meridian", "reference_tests::"]);
        command.env("UPDATE_DOCS", "1");
        steps::execute(&mut command)
    }
}
