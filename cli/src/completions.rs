//! `meridian completions`: shell completion.
//!
//! The scripts for bash, zsh and fish only pass the command line to the hidden command `__complete`, which finds the candidates in
//! the clap definitions and asks the server for names. Other shells get a static script from `clap_complete`.
//!
//! **Invariants**
//! - I1  a name from the server is never evaluated by the shell, and never becomes a flag.
//! - I2  completion changes nothing, prints no error, and waits for the server for less than a second.
//!
//! **Tests**  `chaos/live/python/cli/completion.py`.

mod bash;
mod line;
mod names;

use crate::admin;
use clap::Command;
use clap_complete::Shell;
use client::exit::Failure;
use line::{Candidate, Line, Source};

/// The response is a line with `files` or `words`, then one line for each candidate.
#[derive(Debug, clap::Args)]
pub(crate) struct CompleteArgs {
    /// The arguments are bash's: the text that it replaces, and the line up to the cursor
    #[arg(long)]
    bash: bool,
    /// The words up to the cursor, without the program's name
    #[arg(last = true)]
    words: Vec<String>,
}

/// Prints the script for a shell.
pub(crate) fn script(program: Command, shell: Shell) -> Result<(), Failure> {
    let mut generated = Vec::new();
    let script = match shell {
        Shell::Bash => include_str!("completions/meridian.bash"),
        Shell::Zsh => include_str!("completions/meridian.zsh"),
        Shell::Fish => include_str!("completions/meridian.fish"),
        _ => {
            let mut program = admin::with_verbs(program).disable_help_subcommand(true);
            clap_complete::generate(shell, &mut program, "meridian", &mut generated);
            &String::from_utf8_lossy(&generated)
        }
    };
    term::output(script.trim_end())
}

/// Prints the candidates for the last word.
pub(crate) fn complete(program: Command, args: &CompleteArgs) -> Result<(), Failure> {
    let (words, replaced) = match &args.words[..] {
        [replaced, text] if args.bash => {
            let (words, quote) = bash::split(text);
            (words.into_iter().skip(1).collect(), Some((replaced, quote)))
        }
        words => (words.to_vec(), None),
    };
    let Some((typed, before)) = words.split_last() else { return Ok(()) };
    let program = if before.first().is_some_and(|word| word == "admin") { admin::with_verbs(program) } else { program };
    let line = Line::parse(&program, before);
    let (value, source) = line.source(typed);
    let candidates = match source {
        Source::Files => return term::output("files"),
        Source::Fixed(candidates) => candidates,
        // I2
        Source::Server(kind) => {
            names::fetch(&line, kind, value).into_iter().map(|name| (name, String::new())).collect()
        }
    };
    let format = |(name, help): &Candidate| {
        let rest = name.strip_prefix(value)?;
        match replaced {
            // I1. The other shells quote a candidate themselves.
            Some((replaced, quote)) => bash::extend(replaced, rest, quote),
            None if help.is_empty() => Some(format!("{typed}{rest}")),
            None => Some(format!("{typed}{rest}\t{help}")),
        }
    };
    let lines: Vec<String> = std::iter::once("words".to_owned()).chain(candidates.iter().filter_map(format)).collect();
    term::output(&lines.join("\n"))
}
