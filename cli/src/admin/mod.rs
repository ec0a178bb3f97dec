//! `meridian admin`: pulsar-admin's nouns and verbs over HTTP, in milliseconds.
//!
//! **What**  `line` finds the verb in the tables of `verbs`, `request` reads its flags, `deeds` asks the server, `show` prints.
//! `help` and `completions` are made from the same tables. `manifest` is `export` and `apply`.

mod api;
mod completions;
mod deeds;
mod field;
mod help;
mod line;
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

pub(crate) use api::{Api, entries, texts};
pub(crate) use completions::completions;
pub(crate) use line::AdminArgs;
pub(crate) use manifest::setup;
pub(crate) use request::argument;
pub(crate) use show::harmless;

use crate::access::Words;
use crate::exit::Failure;
use crate::http::HttpClient;
use crate::runtime::block_on;
use crate::{clock, term};
use line::{Line, Wish};

/// Runs one command.
pub(crate) fn run(args: AdminArgs) -> Result<(), Failure> {
    Line::of(args).and_then(fulfil).map_err(|failure| failure.reworded(show::harmless))
}

fn fulfil(Line { common, form, wish }: Line) -> Result<(), Failure> {
    let (noun, verb, words) = match wish {
        Wish::Help(page) => return term::answer(&page),
        Wish::Run { noun, verb, words } => (noun, verb, words),
    };
    let misuse = |what| Failure::usage(format!("{what}\nusage: {}", help::usage(noun, &verb)));
    let request = request::read(&verb, &words, clock::wall_ms()).map_err(misuse)?;
    let mut access = common.door.access(Words { admin_url: common.admin_url, ..Words::default() })?;
    access.caller.patience = common.request_timeout.filter(|time| !time.is_zero());
    let api = api::Api::new(HttpClient::new(access.web, access.caller));
    block_on(deeds::perform(&api, verb.deed, request, form))
}
