//! `meridian completions`: the tables as a tree of clap's, of which `clap_complete` writes a shell's script.

use super::field::{Field, Kind};
use super::verbs::{NOUNS, Verb, files, first};
use crate::exit::Failure;
use crate::term;
use clap::{Arg, ArgAction, Args, Command, ValueHint};

/// Prints the script for the whole program.
pub(crate) fn completions(program: Command, shell: clap_complete::Shell) -> Result<(), Failure> {
    // Clap wants names that live as long as the program, which ends after this.
    let commands = |verbs: Vec<Verb>| verbs.leak().iter().map(command);
    let nouns =
        NOUNS.iter().map(|noun| Command::new(first(noun.names)).about(noun.help).subcommands(commands((noun.verbs)())));
    let admin = super::command_line::CommonArgs::augment_args(Command::new("admin"))
        .subcommands(nouns)
        .subcommands(commands(files()));
    let program = program.mut_subcommand("admin", |own| admin.about(own.get_about().cloned().unwrap_or_default()));
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut program.disable_help_subcommand(true), "meridian", &mut script);
    term::output(&String::from_utf8_lossy(&script))
}

fn command(verb: &'static Verb) -> Command {
    Command::new(first(&verb.names))
        .visible_aliases(verb.names.split('|').skip(1))
        .about(&verb.help)
        .args(verb.fields.iter().map(flag))
        .args(["context", "admin-url"].map(|name| Arg::new(name).long(name)))
        .arg(Arg::new("output").long("output").short('o').value_parser(["table", "json", "yaml"]))
        .args(verb.arguments().map(Arg::new))
}

fn flag(field: &Field) -> Arg {
    let flag = Arg::new(field.name()).long(field.name().trim_start_matches('-')).help(field.help);
    match field.kind {
        Kind::Choice(_) | Kind::Choices(_) => flag.value_parser(field.kind.choices()),
        Kind::File => flag.value_hint(ValueHint::FilePath),
        _ if field.takes_value() => flag,
        _ => flag.action(ArgAction::SetTrue),
    }
}
