//! The skipped tests that CI tolerates.
//!
//! A scenario that a machine cannot run reports `NOT RUN` and passes, so that a developer without root or Helm can still run the
//! tests. With `CI=true` every such skip fails the run, unless it is on the list below.

use crate::steps::Outcome;

/// Text in a skip's report, and why CI cannot be required to avoid it. A missing tool is never a reason: CI installs it.
const TOLERATED: [(&str, &str); 3] = [
    ("needs a system that mounts a file", "containers have no loop devices"),
    ("needs a system that allows network namespaces", "containers may not create them"),
    (
        "there is no program of the oldest version",
        "a shallow clone lacks that commit; a failed build of it fails its own step",
    ),
];

/// Whether the environment says that this is a CI run.
pub(crate) fn is_ci() -> bool {
    std::env::var("CI").is_ok_and(|value| value.eq_ignore_ascii_case("true") || value == "1")
}

/// Fails unless every skip is tolerated.
pub(crate) fn check(skips: &[String]) -> Outcome {
    let mut outcome = Outcome::Passed;
    for skip in skips {
        if let Some((_, reason)) = TOLERATED.iter().find(|(text, _)| skip.contains(text)) {
            eprintln!("    tolerated ({reason}): {skip}");
        } else {
            eprintln!("    not tolerated in CI: {skip}");
            outcome = Outcome::Failed(1);
        }
    }
    outcome
}

#[cfg(test)]
mod tests {
    use super::{Outcome, TOLERATED, check};

    #[test]
    fn every_tolerated_text_is_one_that_a_scenario_prints() {
        let sources = [
            include_str!("../../chaos/live/python/disks.py"),
            include_str!("../../chaos/live/python/netns.py"),
            include_str!("../../chaos/live/python/upgrade.py"),
        ];
        for (text, _) in TOLERATED {
            assert!(sources.iter().any(|source| source.contains(text)), "{text}");
        }
    }

    #[test]
    fn only_listed_skips_pass() {
        let listed = "power_cut.py: needs a system that mounts a file (loop device, ext4): denied".to_owned();
        assert_eq!(check(&[]), Outcome::Passed);
        assert_eq!(check(std::slice::from_ref(&listed)), Outcome::Passed);
        for other in
            ["power_cut.py: needs root", "backup_s3.py: there is no minio", "the Go client: needs the command go"]
        {
            assert_eq!(check(&[other.to_owned(), listed.clone()]), Outcome::Failed(1), "{other}");
        }
    }
}
