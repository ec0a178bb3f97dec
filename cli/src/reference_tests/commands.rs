//! The generated parts of docs/reference/cli.md, from the clap definitions. Hidden commands, options and aliases are left out.

use super::markdown::{OptionRow, code, codes, options_table, paragraphs, prose, shared, split_default, table};
use super::{Page, REGENERATE};
use crate::{Cli, admin};
use clap::{Arg, ArgAction, Command, CommandFactory};
use std::cell::RefCell;

/// An option is listed once if this many commands have it.
const USERS_MIN: usize = 3;

/// Options that are listed once, under a heading.
#[derive(Clone)]
struct SharedOptions {
    heading: String,
    options: Vec<OptionRow>,
}

fn subcommands(command: &Command) -> impl Iterator<Item = &Command> {
    command.get_subcommands().filter(|command| !command.is_hide_set() && command.get_name() != "help")
}

/// A command and all commands below it.
fn tree(command: &Command) -> Vec<&Command> {
    [command].into_iter().chain(subcommands(command).flat_map(tree)).collect()
}

fn full_name(command: &Command) -> &str {
    command.get_bin_name().unwrap_or_else(|| command.get_name())
}

fn about(command: &Command) -> String {
    let about = command.get_long_about().or_else(|| command.get_about());
    prose(&about.map(ToString::to_string).unwrap_or_default())
}

fn link(text: &str, heading: &str) -> String {
    format!("[{text}](#{})", heading.to_lowercase().replace(' ', "-"))
}

fn arguments(command: &Command) -> impl Iterator<Item = &Arg> {
    let is_built_in = |argument: &Arg| matches!(argument.get_action(), ArgAction::Help | ArgAction::Version);
    command.get_arguments().filter(move |argument| !argument.is_hide_set() && !is_built_in(argument))
}

fn option(argument: &Arg) -> OptionRow {
    let short = argument.get_short().filter(|_| argument.get_long().is_some()).map(|short| format!("-{short}, "));
    let aliases = argument.get_visible_aliases().into_iter().flatten().map(|alias| format!("--{alias}, "));
    let syntax = format!("{}{argument}", short.into_iter().chain(aliases).collect::<String>());
    let help = argument.get_long_help().or_else(|| argument.get_help()).map(ToString::to_string).unwrap_or_default();
    let help = prose(&help);
    let (help, in_words) = split_default(&help);
    let mut help = help.to_owned();
    let mut default = in_words.to_owned();
    if argument.get_action().takes_values() {
        let choices = argument.get_possible_values();
        let choices = codes(choices.iter().filter(|choice| !choice.is_hide_set()).map(|choice| choice.get_name()));
        if !choices.is_empty() && !argument.is_hide_possible_values_set() {
            help += &format!(" ({choices})");
        }
        if default.is_empty() && !argument.is_hide_default_value_set() {
            default = codes(argument.get_default_values().iter().map(|value| value.to_string_lossy()));
        }
    }
    if !default.is_empty() {
        help += &format!(" [default: {default}]");
    }
    OptionRow {
        name: argument.get_long().map_or_else(|| argument.to_string(), |long| format!("--{long}")),
        syntax,
        help,
    }
}

fn options(command: &Command) -> Vec<OptionRow> {
    arguments(command).map(option).collect()
}

/// The section of one command, without its subcommands.
fn section(level: &str, command: &Command, lists: &[SharedOptions]) -> String {
    let usage = command.clone().render_usage().to_string();
    let usage: Vec<&str> = usage.trim_start_matches("Usage:").lines().map(str::trim).collect();
    let aliases = codes(command.get_visible_aliases());
    let mut blocks = vec![
        format!("{level} {}", full_name(command)),
        format!("{}.", about(command).trim_end_matches('.')),
        if aliases.is_empty() { aliases } else { format!("Also: {aliases}.") },
        format!("```text\n{}\n```", usage.join("\n")),
    ];
    let mut own: Vec<_> = arguments(command).map(|it| (it.get_help_heading(), option(it))).collect();
    own.retain(|(_, option)| !lists.iter().any(|list| list.options.contains(option)));
    own.sort_by_key(|(heading, option)| (*heading, option.name.starts_with('-')));
    for group in own.chunk_by(|a, b| a.0 == b.0) {
        blocks.extend(group[0].0.map(|heading| format!("{heading}:")));
        blocks.push(options_table(group.iter().map(|(_, option)| option)));
    }
    for SharedOptions { heading, options: listed } in lists {
        let names = codes(options(command).iter().filter(|it| listed.contains(it)).map(|it| &it.name));
        blocks.extend((!names.is_empty()).then(|| format!("{}: {names}.", link(heading, heading))));
    }
    // The footer of `admin` lists its nouns, which get sections of their own.
    let footer = command.get_after_long_help().or_else(|| command.get_after_help());
    blocks.extend(footer.filter(|_| command.get_name() != "admin").map(|text| format!("```text\n{text}\n```")));
    paragraphs(blocks)
}

/// The sections of a top-level command and its subcommands.
fn chapter(command: &Command, global: &SharedOptions) -> String {
    let others = |command| options(command).into_iter().filter(|option| !global.options.contains(option)).collect();
    let local = SharedOptions {
        heading: format!("Shared options of {}", command.get_name()),
        options: shared(&tree(command).into_iter().map(others).collect::<Vec<_>>(), USERS_MIN),
    };
    let lists = [local.clone(), global.clone()];
    let mut blocks = vec![section("##", command, &lists)];
    if !local.options.is_empty() {
        blocks.extend([format!("### {}", local.heading), options_table(&local.options)]);
    }
    blocks.extend(subcommands(command).flat_map(tree).map(|command| section("###", command, &lists)));
    blocks.extend((command.get_name() == "admin").then(admin::reference::sections));
    paragraphs(blocks)
}

fn commands(program: &Command) -> String {
    let of_tree = |command| tree(command).into_iter().flat_map(options).collect();
    let options = shared(&subcommands(program).map(of_tree).collect::<Vec<_>>(), USERS_MIN);
    let global = SharedOptions { heading: "Shared options".to_owned(), options };
    let head = [
        format!("## {}", global.heading),
        "Each command below names those of these options that it accepts.".to_owned(),
        options_table(&global.options),
    ];
    paragraphs(head.into_iter().chain(subcommands(program).map(|command| chapter(command, &global))))
}

/// The variables that the client reads, and the flags that they are named after.
fn variables(program: &Command) -> String {
    let names = RefCell::new(Vec::new());
    let record = |name: &str| {
        names.borrow_mut().push(name.to_owned());
        None
    };
    client::access::environment(record).unwrap();
    let all: Vec<OptionRow> = tree(program).into_iter().flat_map(options).collect();
    let row = |name: String| {
        let flag = name.replace("MERIDIAN_", "--").replace('_', "-").to_lowercase();
        assert!(all.iter().any(|option| option.name == flag), "{name} is not named after a flag");
        [code(&name), code(&flag)]
    };
    table(["Variable", "Flag"], names.take().into_iter().map(row))
}

#[test]
fn the_command_line_page_is_current() {
    let mut program = Cli::command();
    program.build();
    let index_row = |command: &Command| [link(&code(command.get_name()), full_name(command)), about(command)];
    Page::read("docs/reference/cli.md").check(|part| match part {
        "index" => table(["Command", "Description"], subcommands(&program).map(index_row)),
        "variables" => variables(&program),
        "commands" => commands(&program),
        other => panic!("unknown generated part `{other}`"),
    });
}

#[test]
fn every_command_and_argument_has_a_description() {
    let mut program = Cli::command();
    program.build();
    let mut missing = Vec::new();
    for command in tree(&program) {
        missing.extend(about(command).is_empty().then(|| full_name(command).to_owned()));
        let undescribed = arguments(command).filter(|argument| argument.get_help().is_none());
        missing.extend(undescribed.map(|argument| format!("{} {argument}", full_name(command))));
    }
    assert!(missing.is_empty(), "write a doc comment for each of these, then {REGENERATE}: {missing:#?}");
}
