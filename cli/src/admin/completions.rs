//! The nouns and verbs of `meridian admin` as clap commands, for shell completion.

use super::field::Field;
use super::verbs::{NOUNS, Verb, files, first};
use clap::{Arg, ArgAction, Args, Command, ValueHint};
use client::admin::value::Kind;

/// Replaces the free-form arguments of `admin` by its nouns and verbs.
pub(crate) fn with_verbs(program: Command) -> Command {
    // Clap needs `'static` names. Leaking is fine: the process exits right after this.
    let commands = |verbs: Vec<Verb>| verbs.leak().iter().map(command);
    let nouns = NOUNS.iter().map(|noun| {
        let command = Command::new(first(noun.names)).aliases(noun.names.split('|').skip(1));
        command.about(noun.help).subcommands(commands((noun.verbs)()))
    });
    let admin = super::command_line::CommonArgs::augment_args(Command::new("admin"))
        .subcommands(nouns)
        .subcommands(commands(files()));
    program.mut_subcommand("admin", |own| admin.about(own.get_about().cloned().unwrap_or_default()))
}

fn command(verb: &'static Verb) -> Command {
    let format = Arg::new("output").long("output").short('o').value_parser(["table", "json", "yaml"]);
    Command::new(first(&verb.names))
        .visible_aliases(verb.names.split('|').skip(1))
        .about(&verb.help)
        .args(verb.fields.iter().map(flag))
        .args(["context", "admin-url"].map(|name| Arg::new(name).long(name)))
        .args(verb.field("--output").is_none().then_some(format))
        .arg(Arg::new("json").long("json").action(ArgAction::SetTrue))
        .args(verb.arguments().map(Arg::new))
}

fn flag(field: &Field) -> Arg {
    let flag = Arg::new(field.name()).long(field.name().trim_start_matches('-')).help(field.help);
    // pulsar-admin has short flags of several letters, which clap lacks.
    let flag = flag.aliases(field.flags.split(' ').skip(1).map(|name| name.trim_start_matches('-')));
    match field.kind {
        Kind::Choice(_) | Kind::Choices(_) => flag.value_parser(field.kind.choices()),
        Kind::File => flag.value_hint(ValueHint::FilePath),
        _ if field.takes_value() => flag,
        _ => flag.action(ArgAction::SetTrue),
    }
}
