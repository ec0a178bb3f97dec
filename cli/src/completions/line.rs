//! An unfinished command line: its commands and arguments so far, and what may come next.

use clap::{Arg, Command};

/// A word and its description.
pub(super) type Candidate = (String, String);

/// The objects whose names the server lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Tenant,
    Namespace,
    Topic,
    Group,
}

/// Where the candidates for a word come from.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Source {
    Fixed(Vec<Candidate>),
    Server(Kind),
    Files,
}

/// The complete words before the cursor.
pub(super) struct Line<'a> {
    /// The program and its subcommands.
    path: Vec<&'a Command>,
    /// The arguments that have a value.
    pub(super) values: Vec<(&'a Arg, &'a str)>,
    /// The flag whose value is the next word.
    pending: Option<&'a Arg>,
    positionals: usize,
    /// After `--`.
    has_ended_flags: bool,
}

impl<'a> Line<'a> {
    pub(super) fn parse(program: &'a Command, words: &'a [String]) -> Self {
        let mut line =
            Self { path: vec![program], values: Vec::new(), pending: None, positionals: 0, has_ended_flags: false };
        for word in words {
            if let Some(flag) = line.pending.take() {
                line.values.push((flag, word));
            } else if word == "--" {
                line.has_ended_flags = true;
            } else if line.is_flag(word) && word != "-" {
                match word.split_once('=') {
                    Some((name, value)) => line.values.extend(line.flag(name).map(|flag| (flag, value))),
                    None => {
                        let takes_word =
                            |flag: &&Arg| flag.get_action().takes_values() && !flag.is_require_equals_set();
                        line.pending = line.flag(word).filter(takes_word);
                    }
                }
            } else if let Some(command) = line.command().find_subcommand(word).filter(|_| line.positionals == 0) {
                line.path.push(command);
            } else {
                line.values.extend(line.positional().map(|argument| (argument, word.as_str())));
                line.positionals += 1;
            }
        }
        line
    }

    fn command(&self) -> &'a Command {
        self.path[self.path.len() - 1]
    }

    fn is_under(&self, names: &[&str]) -> bool {
        self.path.iter().any(|command| names.contains(&command.get_name()))
    }

    fn is_flag(&self, word: &str) -> bool {
        word.starts_with('-') && !self.has_ended_flags
    }

    /// Also of an outer command, since the flags of `meridian admin` may follow the verb.
    pub(super) fn flag(&self, word: &str) -> Option<&'a Arg> {
        let name = word.trim_start_matches('-');
        self.path.iter().rev().flat_map(|command| command.get_arguments()).find(|flag| {
            flag.get_long().into_iter().chain(flag.get_all_aliases().unwrap_or_default()).any(|long| long == name)
                || flag.get_short().is_some_and(|short| word == format!("-{short}"))
        })
    }

    /// The positional argument that the next word belongs to.
    fn positional(&self) -> Option<&'a Arg> {
        let repeated =
            self.command().get_positionals().last().filter(|last| matches!(last.get_action(), clap::ArgAction::Append));
        self.command().get_positionals().nth(self.positionals).or(repeated)
    }

    /// The namespace that an argument has named.
    pub(super) fn namespace(&self) -> Option<&'a str> {
        self.values
            .iter()
            .rev()
            .find(|(argument, _)| self.kind(argument) == Some(Kind::Namespace))
            .map(|(_, value)| *value)
    }

    /// The part of `typed` that candidates must start with, and their source.
    pub(super) fn source<'t>(&self, typed: &'t str) -> (&'t str, Source) {
        if let Some(flag) = self.pending {
            return (typed, self.values_of(flag));
        }
        if self.is_flag(typed) {
            return match typed.split_once('=') {
                Some((name, value)) => (value, self.flag(name).map_or(Source::Files, |flag| self.values_of(flag))),
                None => (typed, self.flags()),
            };
        }
        if self.command().has_subcommands() && self.positionals == 0 {
            let visible = self.command().get_subcommands().filter(|command| !command.is_hide_set());
            let names = visible.flat_map(|command| {
                let names = std::iter::once(command.get_name()).chain(command.get_visible_aliases());
                names.map(|name| (name.to_owned(), first_line(command.get_about())))
            });
            return (typed, Source::Fixed(names.collect()));
        }
        (typed, self.positional().map_or_else(|| self.flags(), |argument| self.values_of(argument)))
    }

    fn flags(&self) -> Source {
        let visible = self.command().get_arguments().filter(|flag| !flag.is_hide_set());
        let own = visible.filter_map(|flag| Some((format!("--{}", flag.get_long()?), first_line(flag.get_help()))));
        let version = self.command().get_version().map(|_| ("--version", "Print version"));
        let built_in = version.into_iter().chain([("--help", "Print help")]);
        Source::Fixed(own.chain(built_in.map(|(flag, help)| (flag.to_owned(), help.to_owned()))).collect())
    }

    fn values_of(&self, argument: &Arg) -> Source {
        let choices =
            argument.get_value_parser().possible_values().into_iter().flatten().filter(|choice| !choice.is_hide_set());
        let choices: Vec<Candidate> = choices.map(|choice| (choice.get_name().to_owned(), String::new())).collect();
        match self.kind(argument) {
            Some(kind) => Source::Server(kind),
            None if choices.is_empty() => Source::Files,
            None => Source::Fixed(choices),
        }
    }

    /// Decided by the argument's name, so that a new command needs no entry here.
    fn kind(&self, argument: &Arg) -> Option<Kind> {
        // These name the objects of another cluster or of a backup.
        if self.is_under(&["migrate", "restore"])
            || self.flag("--admin-url").or_else(|| self.flag("--service-url")).is_none()
        {
            return None;
        }
        let name = match self.path[1..] {
            [noun, verb] if argument.is_positional() && matches!(noun.get_name(), "topic" | "group") => {
                match verb.get_name() {
                    "create" => return None,
                    "list" => "namespace",
                    _ => noun.get_name(),
                }
            }
            _ => argument.get_long().unwrap_or_else(|| argument.get_id().as_str()),
        };
        match name {
            "tenant" => Some(Kind::Tenant),
            // Functions and connectors take it without its tenant.
            "namespace" if self.is_under(&["admin"]) && self.flag("--tenant").is_some() => None,
            "namespace" | "ns" | "grant" => Some(Kind::Namespace),
            "topic" | "topics" | "subject" => Some(Kind::Topic),
            "group" if self.is_under(&["group", "kafka-groups", "explain"]) => Some(Kind::Group),
            _ => None,
        }
    }
}

fn first_line(help: Option<&clap::builder::StyledStr>) -> String {
    help.and_then(|help| help.to_string().lines().next().map(str::to_owned)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    fn source(text: &str) -> Source {
        let program = crate::admin::with_verbs(crate::Cli::command());
        let words: Vec<String> = text.split(' ').map(str::to_owned).collect();
        let (typed, before) = words.split_last().unwrap();
        Line::parse(&program, before).source(typed).1
    }

    #[test]
    fn arguments_are_recognised_among_flags_and_their_values() {
        for (text, kind) in [
            ("produce -m hello --ids ", Kind::Topic),
            ("consume orders --tls-allow-insecure ", Kind::Topic),
            ("get --admin-url=http://localhost:1 pri", Kind::Topic),
            ("user list --tenant=a", Kind::Tenant),
            ("topic ls ", Kind::Namespace),
            ("topic delete --force a ", Kind::Topic),
            ("group reset --to 1h ", Kind::Group),
            ("group describe billing --topic ", Kind::Topic),
            ("admin --context prod topics create-partitioned-topic -p 3 ", Kind::Topic),
            ("admin namespaces set-retention --auth-token t ", Kind::Namespace),
            ("admin groups describe a/b ", Kind::Group),
        ] {
            assert_eq!(source(text), Source::Server(kind), "{text}");
        }
        for text in
            ["get prices ", "produce orders --file ", "admin functions list --namespace ", "admin resourcegroups get "]
        {
            assert_eq!(source(text), Source::Files, "{text}");
        }
    }

    #[test]
    fn hidden_commands_and_flags_are_not_offered() {
        for (text, shown, hidden) in [("", "server", "__complete"), ("server --", "--data", "--stop-with-stdin")] {
            let Source::Fixed(candidates) = source(text) else { panic!("{text}") };
            let has = |word| candidates.iter().any(|(name, _)| name == word);
            assert!(has(shown) && !has(hidden), "{text}");
        }
    }
}
