//! Reads the output of `oracle/Verdicts.java` and lists the verdicts that differ from ours. See `oracle/README.md`.

#[path = "../oracle/compare.rs"]
mod compare;

use std::io::{Write, stdin, stdout};
use std::process::ExitCode;

fn main() -> std::io::Result<ExitCode> {
    let mut verdicts = 0;
    let mut differences = 0;
    for line in stdin().lines() {
        let compared = compare::differences(&serde_json::from_str(&line?)?);
        verdicts += compared.len();
        for difference in compared.into_iter().flatten() {
            differences += 1;
            writeln!(stdout(), "{difference}")?;
        }
    }
    writeln!(stdout(), "{differences} of {verdicts} verdicts differ")?;
    Ok(ExitCode::from(u8::from(differences > 0 || verdicts == 0)))
}
