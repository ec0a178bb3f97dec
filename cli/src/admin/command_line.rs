//! Command-line parsing: separates connection flags, noun and verb, and the verb's arguments.

use super::help;
use super::show::OutputFormat;
use super::verbs::{NOUNS, Noun, UNSUPPORTED_NOUNS, Verb, files, first, is_among};
use clap::{Args, FromArgMatches};
use client::admin::value::suggestion;
use client::exit::Failure;
use std::time::Duration;
use term::flags::ConnectionArgs;
use term::format::OutputArgs;

#[derive(Debug, Default, clap::Args)]
#[command(after_help = help::of_nouns())]
pub(crate) struct AdminArgs {
    #[command(flatten)]
    pub(super) common: CommonArgs,
    /// A noun, a verb and its arguments
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    pub(super) words: Vec<String>,
}

/// Flags that may also follow the verb.
#[derive(Clone, Debug, Default, clap::Args)]
pub(super) struct CommonArgs {
    /// Address of the admin API, http://host:port or https://host:port [default: http://127.0.0.1:8080]
    #[arg(long, value_name = "URL")]
    pub(super) admin_url: Option<String>,
    #[command(flatten)]
    pub(super) connection: ConnectionArgs,
    #[command(flatten)]
    output: OutputArgs<OutputFormat>,
    /// Request timeout [default: 35s]
    #[arg(long, value_name = "DURATION", value_parser = term::duration::seconds)]
    pub(super) request_timeout: Option<Duration>,
    /// Ignored; accepted for compatibility with pulsar-admin
    #[arg(long = "tls-provider", value_name = "NAME", hide_short_help = true)]
    _tls_provider: Option<String>,
}

/// The parsed command line, independent of flag order.
#[derive(Debug)]
pub(super) struct CommandLine {
    pub(super) common: CommonArgs,
    pub(super) format: OutputFormat,
    pub(super) invocation: Invocation,
}

#[derive(Debug)]
pub(super) enum Invocation {
    Help(String),
    Run { noun: &'static str, verb: Box<Verb>, words: Vec<String> },
}

/// Flags of both the connection and a cluster record. The first of a pair goes to the record if the second is present.
const SHARED: [(&str, &str); 2] = [("--auth-plugin", "--auth-parameters"), ("--tls-allow-insecure", "--tls-enable")];

fn flag_of(word: &str) -> &str {
    word.split('=').next().unwrap_or_default()
}

impl CommandLine {
    pub(super) fn of(AdminArgs { mut common, words }: AdminArgs) -> Result<Self, Failure> {
        let known = CommonArgs::augment_args_for_update(clap::Command::new("meridian admin").no_binary_name(true));
        let (flags, invocation) = split_args(&known, &words)?;
        let given = known.try_get_matches_from(flags).and_then(|given| common.update_from_arg_matches(&given));
        given.map_err(|error| Failure::usage(error.to_string().trim_start_matches("error: ").trim_end()))?;
        let format = common.output.format();
        Ok(Self { common, format, invocation })
    }
}

/// Returns the common flags with their values, and the invocation that the other arguments describe.
fn split_args(known: &clap::Command, all: &[String]) -> Result<(Vec<String>, Invocation), Failure> {
    let mut flags = Vec::new();
    let mut words = Vec::new();
    let mut wants_help = false;
    let mut noun = None::<&Noun>;
    let mut verb = None::<Verb>;
    let mut rest = all.iter().cloned();
    while let Some(word) = rest.next() {
        let name = flag_of(&word);
        let is_alone =
            |&(flag, companion): &(&str, &str)| flag == name && !all.iter().any(|word| flag_of(word) == companion);
        let own = verb.as_ref().and_then(|verb| verb.field(name)).filter(|_| !SHARED.iter().any(is_alone));
        let (list, values) = if let Some(field) = own {
            (&mut words, usize::from(field.takes_value() && name == word))
        } else if let Some(flag) = known.get_arguments().find(|flag| matches_flag(flag, name)) {
            let takes_value = flag.get_num_args().is_none_or(|range| range.min_values() > 0);
            (&mut flags, usize::from(takes_value && name == word))
        } else if word == "--help" || word == "-h" || (word == "help" && verb.is_none()) {
            wants_help = true;
            continue;
        } else if verb.is_some() {
            (&mut words, if word == "--" { all.len() } else { 0 })
        } else {
            match NOUNS.iter().find(|own| noun.is_none() && is_among(own.names, &word)) {
                Some(found) => noun = Some(found),
                None => verb = Some(find(noun, &word)?),
            }
            continue;
        };
        list.push(word);
        list.extend(rest.by_ref().take(values));
    }
    let name = noun.map_or("", |noun| first(noun.names));
    let invocation = match (noun, verb) {
        (_, Some(verb)) if wants_help => Invocation::Help(help::of_verb(name, &verb)),
        (_, Some(verb)) => Invocation::Run { noun: name, verb: Box::new(verb), words },
        (Some(noun), None) => Invocation::Help(help::of_noun(noun)),
        (None, None) => Invocation::Help(help::of_nouns()),
    };
    Ok((flags, invocation))
}

fn matches_flag(flag: &clap::Arg, word: &str) -> bool {
    let mut long = flag.get_long().into_iter().chain(flag.get_all_aliases().into_iter().flatten());
    long.any(|own| word.strip_prefix("--") == Some(own))
        || flag.get_short().is_some_and(|short| word == format!("-{short}"))
}

fn find(noun: Option<&Noun>, word: &str) -> Result<Verb, Failure> {
    let mut verbs = noun.map_or_else(files, |noun| (noun.verbs)());
    if let Some(at) = verbs.iter().position(|verb| is_among(&verb.names, word)) {
        return Ok(verbs.swap_remove(at));
    }
    let names = verbs.iter().flat_map(|verb| verb.names.split('|'));
    Err(match noun.map(|noun| first(noun.names)) {
        Some(noun) => {
            let meant = suggestion(word, names);
            Failure::usage(format!("`{noun} {word}` is unknown{meant}; `meridian admin {noun}` lists the commands"))
        }
        None if is_among(UNSUPPORTED_NOUNS, word) => Failure::unsupported(&format!("meridian admin {word}")),
        None => {
            let meant = suggestion(word, names.chain(NOUNS.iter().map(|noun| first(noun.names))));
            Failure::usage(format!("'{word}' is unknown{meant}; `meridian admin` lists the commands"))
        }
    })
}
