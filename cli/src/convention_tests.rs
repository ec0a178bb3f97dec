//! Checks every command against the conventions in `docs/guides/admin-cli.md`. A new command is covered without being listed.

use super::Cli;
use clap::{Arg, Args, Command, CommandFactory};
use std::any::TypeId;
use std::time::Duration;
use term::flags::ConnectionArgs;

/// Commands that print no result. An entry does not cover its subcommands.
const WITHOUT_RESULT: [&str; 9] = [
    "server",
    "witness",
    "playground",
    "completions",
    "man",
    "functions",
    "context add",
    "context use",
    "context remove",
];
/// Commands that contact no region. An entry covers its subcommands.
const WITHOUT_REGION: [&str; 16] = [
    "server",
    "witness",
    "functions",
    "playground",
    "completions",
    "man",
    "context",
    "token",
    "password",
    "identity",
    "master-key",
    "backup list",
    "backup verify",
    "backup prune",
    "bench probe",
    "bench cost",
];
/// A flag with one of these words in its name or value name takes a duration.
const DURATION_WORDS: [&str; 12] = [
    "duration", "timeout", "interval", "pause", "delay", "expiry", "ttl", "seconds", "secs", "minutes", "millis", "ms",
];

/// Every visible command that can be run, with its path.
fn commands() -> Vec<(String, Command)> {
    let mut root = Cli::command().disable_help_subcommand(true);
    root.build();
    let mut pending = vec![(String::new(), root)];
    let mut found = Vec::new();
    while let Some((path, command)) = pending.pop() {
        let visible = command.get_subcommands().filter(|sub| !sub.is_hide_set());
        pending.extend(visible.map(|sub| (format!("{path} {}", sub.get_name()).trim().to_owned(), sub.clone())));
        if !command.is_subcommand_required_set() {
            found.push((path, command));
        }
    }
    for expected in ["produce", "consume", "admin", "backup", "geo status"] {
        assert!(found.iter().any(|(path, _)| path == expected), "{expected}");
    }
    found
}

/// Fails with all violations at once.
fn check(violations: impl Fn(&str, &Command) -> Vec<String>) {
    let of_command = |(path, command): &(String, Command)| {
        violations(path, command).iter().map(|violation| format!("{path}: {violation}")).collect::<Vec<_>>()
    };
    let all: Vec<String> = commands().iter().flat_map(of_command).collect();
    assert!(all.is_empty(), "\n{}", all.join("\n"));
}

fn names(arg: &Arg) -> Vec<&str> {
    arg.get_long().into_iter().chain(arg.get_all_aliases().unwrap_or_default()).collect()
}

fn flag<'a>(command: &'a Command, name: &str) -> Option<&'a Arg> {
    command.get_arguments().find(|arg| names(arg).contains(&name))
}

fn accepts(arg: &Arg, value: &str) -> bool {
    let alone = Arg::new("value").value_parser(arg.get_value_parser().clone()).ignore_case(arg.is_ignore_case_set());
    Command::new("test").arg(alone).try_get_matches_from(["test", value]).is_ok()
}

#[test]
fn every_result_can_be_printed_as_json() {
    check(|path, command| {
        let has_output =
            flag(command, "output").is_some_and(|arg| arg.get_short() == Some('o') && accepts(arg, "JSON"));
        let has_json = flag(command, "json").is_some_and(|arg| arg.get_num_args().is_some_and(|n| !n.takes_values()));
        let is_met = WITHOUT_RESULT.contains(&path) || (has_output && has_json);
        (!is_met).then(|| "flatten term::format::OutputArgs".to_owned()).into_iter().collect()
    });
}

#[test]
fn every_duration_takes_units() {
    let violates = |arg: &&Arg| {
        let value_name = arg.get_value_names().unwrap_or_default().iter().map(ToString::to_string).collect::<String>();
        let words = format!("{}-{value_name}", arg.get_long().unwrap_or_default()).to_lowercase();
        let is_duration = arg.get_value_parser().type_id() == TypeId::of::<Duration>()
            || words.split(['-', '_']).any(|word| DURATION_WORDS.contains(&word));
        let takes_units = ["2", "2S", "2000ms"].iter().all(|value| accepts(arg, value)) && !accepts(arg, "soon");
        is_duration && arg.get_action().takes_values() && !(takes_units && value_name == "DURATION")
    };
    let remedy = |arg: &Arg| format!("{arg} needs the value name DURATION and a parser of term::duration");
    check(|_, command| command.get_arguments().filter(violates).map(remedy).collect());
}

#[test]
fn every_client_takes_the_same_connection_flags() {
    let shared = ConnectionArgs::augment_args(Command::new("shared"));
    check(|path, command| {
        if WITHOUT_REGION.iter().any(|exempt| format!("{path} ").starts_with(&format!("{exempt} "))) {
            return Vec::new();
        }
        let address = if flag(command, "service-url").is_some() { "service-url" } else { "admin-url" };
        let wanted = shared.get_arguments().flat_map(names).chain([address]);
        wanted.filter(|name| flag(command, name).is_none()).map(|name| format!("--{name} is missing")).collect()
    });
}

#[test]
fn every_argument_has_help() {
    check(|_, command| {
        let bare = command.get_arguments().filter(|arg| !arg.is_hide_set() && arg.get_help().is_none());
        bare.map(|arg| format!("{arg} has no help text")).collect()
    });
}
