//! Checks what `cargo xtask test` needs, before the first long step. The README names the same things.
//!
//! Rust and a C compiler need no check: cargo cannot build xtask without them.

use crate::python::INTERPRETER;
use crate::steps::Outcome;
use std::process::{Command, Stdio};

/// A command that succeeds only if the machine has something.
struct Probe {
    command: &'static [&'static str],
    /// What is missing, and how to get it.
    remedy: &'static str,
}

/// Only the first failure of a list is reported, because its later probes fail for the same reason.
const PROBES: [&[Probe]; 2] = [
    &[
        Probe {
            command: &[INTERPRETER, "-c", ""],
            remedy: "python3.14 is not on the PATH: install Python 3.14, the latest version that has Pulsar's client",
        },
        Probe {
            command: &[INTERPRETER, "-c", "import ensurepip, venv"],
            remedy: "python3.14 cannot create a virtual environment: on Debian or Ubuntu, install python3.14-venv",
        },
    ],
    &[Probe { command: &["bash", "-c", ""], remedy: "bash is not on the PATH: install it" }],
];

pub(crate) fn check() -> Outcome {
    if !cfg!(target_os = "linux") {
        return Outcome::Missing("the tests run only on Linux".to_owned());
    }
    check_probes(&PROBES)
}

fn check_probes(lists: &[&[Probe]]) -> Outcome {
    let failed = lists.iter().filter_map(|probes| probes.iter().find(|probe| !succeeds(probe.command)));
    let remedies: Vec<&str> = failed.map(|probe| probe.remedy).collect();
    if remedies.is_empty() { Outcome::Passed } else { Outcome::Missing(remedies.join("; ")) }
}

fn succeeds(words: &[&str]) -> bool {
    let Some((program, arguments)) = words.split_first() else { return false };
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

#[cfg(test)]
mod tests {
    use super::{Outcome, Probe, check_probes};

    #[test]
    fn the_first_failure_of_each_list_is_reported() {
        let present = || Probe { command: &["true"], remedy: "present" };
        let absent = Probe { command: &["/nonexistent/tool"], remedy: "absent" };
        let consequence = Probe { command: &["false"], remedy: "consequence" };
        let too_old = Probe { command: &["false"], remedy: "too old" };
        assert_eq!(check_probes(&[&[present()]]), Outcome::Passed);
        let outcome = check_probes(&[&[absent, consequence], &[present(), too_old]]);
        assert_eq!(outcome, Outcome::Missing("absent; too old".to_owned()));
    }
}
