//! `cargo meridian` and the tests must enable the same features, or the tests compile the server a second time.

use super::Finding;
use crate::build::SHARED_FEATURES;
use crate::steps;
use anyhow::{Context, Result, ensure};
use std::collections::BTreeSet;
use std::path::Path;

/// # Errors
/// If cargo cannot print the dependency trees.
pub(super) fn check(root: &Path) -> Result<Vec<Finding>> {
    let server = packages(root, &["--package", "meridian", "--edges", "normal,build"])?;
    let tests = packages(root, &["--workspace", "--edges", "normal,build,dev"])?;
    Ok(compare(&server, &tests))
}

/// One line for each package, with its features.
fn packages(root: &Path, selection: &[&str]) -> Result<String> {
    let mut command = steps::cargo(root);
    command.args(["tree", "--prefix", "none", "--format", "{p} [{f}]", "--features", SHARED_FEATURES]).args(selection);
    let output = command.output().context("cannot run cargo tree")?;
    ensure!(output.status.success(), "cargo tree failed: {}", String::from_utf8_lossy(&output.stderr).trim());
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

fn compare(server: &str, tests: &str) -> Vec<Finding> {
    let remedy = "the tests enable further features: add them to the feature `test-build` in cli/Cargo.toml";
    lines(server).difference(&lines(tests)).map(|package| Finding::new(*package, remedy)).collect()
}

fn lines(tree: &str) -> BTreeSet<&str> {
    // Cargo marks a package that it has listed before.
    tree.lines().map(|line| line.trim_end_matches(" (*)")).collect()
}

#[cfg(test)]
mod tests {
    use super::compare;

    #[test]
    fn a_package_of_the_server_with_further_features_in_tests_is_found() {
        let server = "bytes v1 [std] (*)\ntokio v1 [net]\n";
        let tests = "bytes v1 [std]\nproptest v1 []\ntokio v1 [net,test-util]\n";
        let found: Vec<_> = compare(server, tests).into_iter().map(|finding| finding.location).collect();
        assert_eq!(found, ["tokio v1 [net]"]);
    }
}
