//! The output flag of every command that prints a result: `-o FORMAT`, with `--json` as a synonym of `-o json`.

use clap::builder::{EnumValueParser, PossibleValue, TypedValueParser};
use clap::{Arg, ValueEnum};
use client::exit::Failure;
use std::ffi::OsStr;
use std::fmt::Display;

/// The output formats of most commands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Format {
    #[default]
    #[value(alias = "table")]
    Text,
    Json,
}

/// Flatten this into a command's arguments. A command with more formats passes its own enum, which must have a variant `Json`.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub struct OutputArgs<F: ValueEnum + Default + Send + Sync + 'static = Format> {
    /// Output format
    #[arg(short, long, value_name = "FORMAT", value_enum, ignore_case = true, overrides_with = "json")]
    output: Option<F>,
    /// Same as -o json
    // Not a `bool`, which `update_from_arg_matches` would reset when the flag is absent.
    #[arg(long, value_enum, num_args = 0, default_missing_value = "json")]
    json: Option<F>,
}

impl<F: ValueEnum + Default + Send + Sync + 'static> OutputArgs<F> {
    /// The format of the last of the two flags, or the default.
    pub fn format(&self) -> F {
        self.json.clone().or_else(|| self.output.clone()).unwrap_or_default()
    }
}

impl OutputArgs {
    pub fn is_json(&self) -> bool {
        self.format() == Format::Json
    }

    /// Prints a command's result in the selected format, with control characters escaped.
    ///
    /// # Errors
    /// If the write fails.
    pub fn print(&self, json: &impl Display, text: &str) -> Result<(), Failure> {
        let shown = if self.is_json() { &format!("{json:#}") } else { text };
        crate::output(&crate::escape_controls(shown))
    }
}

/// Makes an unknown format a warning, for commands whose released versions print text for it: `mut_arg("output", lenient::<F>)`.
pub fn lenient<F: ValueEnum + Default + Send + Sync + 'static>(output: Arg) -> Arg {
    output.value_parser(OrDefault(EnumValueParser::<F>::new()))
}

#[derive(Clone)]
struct OrDefault<P>(P);

impl<P: TypedValueParser<Value: Default>> TypedValueParser for OrDefault<P> {
    type Value = P::Value;

    fn parse_ref(&self, command: &clap::Command, arg: Option<&Arg>, value: &OsStr) -> Result<P::Value, clap::Error> {
        Ok(self.0.parse_ref(command, arg, value).unwrap_or_else(|_| {
            crate::error_line(&format!("meridian: unknown output format {value:?}, printing text; see --help"));
            P::Value::default()
        }))
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        self.0.possible_values()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    #[derive(Parser)]
    struct Command {
        #[command(flatten)]
        output: OutputArgs,
    }

    #[test]
    fn both_flags_select_json_and_the_last_one_wins() {
        let is_json = |flags: &str| {
            Command::try_parse_from(format!("x {flags}").split_whitespace()).ok().map(|parsed| parsed.output.is_json())
        };
        for flags in ["--json", "-o json", "-ojson", "--output=JSON", "-o text --json"] {
            assert_eq!(is_json(flags), Some(true), "{flags}");
        }
        for flags in ["", "-o text", "-o table", "--json -o text"] {
            assert_eq!(is_json(flags), Some(false), "{flags}");
        }
        assert_eq!(is_json("-o xml"), None);
    }
}
