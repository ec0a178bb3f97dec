//! `meridian admin`: a fast HTTP client with pulsar-admin's nouns and verbs.
//!
//! `command_line` finds the verb in the `verbs` tables, `request` parses its flags, `actions` calls the server, `show` prints.
//! `help` and `completions` use the same tables. `manifest` implements `export` and `apply`.

mod actions;
mod api;
mod command_line;
mod completions;
mod field;
mod help;
mod manifest;
mod messages;
mod nodes;
mod request;
mod show;
mod tenants;
#[cfg(test)]
mod tests;
mod usage;
mod verbs;
mod yaml;

pub(crate) use api::{Api, entries, strings};
pub(crate) use command_line::AdminArgs;
pub(crate) use completions::completions;
pub(crate) use manifest::setup;
pub(crate) use request::argument;
pub(crate) use show::escape_controls;

use crate::access::ClientSettings;
use crate::exit::Failure;
use crate::http::HttpClient;
use crate::runtime::block_on;
use crate::{clock, term};
use command_line::{CommandLine, Invocation};

/// Runs one command.
pub(crate) fn run(args: AdminArgs) -> Result<(), Failure> {
    CommandLine::of(args).and_then(execute).map_err(|failure| failure.map_reason(show::escape_controls))
}

fn execute(CommandLine { common, format, invocation }: CommandLine) -> Result<(), Failure> {
    let (noun, verb, words) = match invocation {
        Invocation::Help(page) => return term::output(&page),
        Invocation::Run { noun, verb, words } => (noun, verb, words),
    };
    let usage_error = |what| Failure::usage(format!("{what}\nusage: {}", help::usage(noun, &verb)));
    let request = request::read(&verb, &words, clock::wall_ms()).map_err(usage_error)?;
    let mut access =
        common.connection.access(ClientSettings { admin_url: common.admin_url, ..ClientSettings::default() })?;
    access.caller.timeout = common.request_timeout.filter(|time| !time.is_zero());
    let api = api::Api::new(HttpClient::new(access.web, access.caller));
    block_on(actions::perform(&api, verb.action, request, format))
}
