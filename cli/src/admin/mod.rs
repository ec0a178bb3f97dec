//! `meridian admin`: a fast HTTP client with pulsar-admin's nouns and verbs.
//!
//! `command_line` finds the verb in the `verbs` tables, `request` parses its flags, `actions` calls the server, `show` prints.
//! `help`, `man` and `completions` use the same tables. `manifest` implements `export` and `apply`.

mod actions;
mod command_line;
mod completions;
mod field;
mod functions;
mod help;
mod kafka_groups;
mod listings;
mod lost_majority;
pub(crate) mod man;
pub(crate) mod manifest;
mod messages;
mod nodes;
mod offload;
mod recovery;
#[cfg(test)]
pub(crate) mod reference;
mod request;
mod role_quotas;
mod services;
pub(crate) mod show;
pub(crate) mod stats;
mod tenant_views;
mod tenants;
#[cfg(test)]
mod tests;
mod usage;
mod verbs;

pub(crate) use command_line::AdminArgs;
pub(crate) use completions::with_verbs;

use client::access::ClientSettings;
use client::admin::api::Api;
use client::admin::request::Request;
use client::cause::Cause;
use client::clock;
use client::exit::Failure;
use client::http::HttpClient;
use client::runtime::block_on;
use command_line::{CommandLine, Invocation};

/// The noun or top-level verb of `meridian admin` that `word` names, also in the singular.
pub(crate) fn find_command(word: &str) -> Option<String> {
    let nouns = verbs::NOUNS.iter().map(|noun| noun.names.to_owned());
    let all: Vec<String> = nouns.chain(verbs::files().into_iter().map(|verb| verb.names)).collect();
    [word.to_owned(), format!("{word}s")].into_iter().find(|word| all.iter().any(|names| verbs::is_among(names, word)))
}

pub(crate) fn has_verb(noun: &str, word: &str) -> bool {
    let nouns = verbs::NOUNS.iter().filter(|own| verbs::is_among(own.names, noun));
    nouns.flat_map(|noun| (noun.verbs)()).any(|verb| verbs::is_among(&verb.names, word))
}

/// Runs one command.
pub(crate) fn run(args: AdminArgs) -> Result<(), Failure> {
    CommandLine::of(args).and_then(execute).map_err(|failure| failure.map_reason(term::escape_controls))
}

fn execute(CommandLine { common, format, invocation }: CommandLine) -> Result<(), Failure> {
    let (noun, verb, words) = match invocation {
        Invocation::Help(page) => return term::output(&page),
        Invocation::Run { noun, verb, words } => (noun, verb, words),
    };
    // Before parsing, since the tables omit the flags of such verbs.
    if let verbs::Action::Unsupported(reason) = verb.action {
        return Err(Failure::with_code(64, reason));
    }
    let usage_error = |what| Failure::usage(format!("{what}\nusage: {}", help::usage(noun, &verb)));
    let request = request::read(&verb, &words, clock::wall_ms()).map_err(usage_error)?;
    let mut access =
        common.connection.access(ClientSettings { admin_url: common.admin_url, ..ClientSettings::default() })?;
    access.caller.timeout = common.request_timeout.filter(|time| !time.is_zero());
    let mut api = Api::new(HttpClient::new(access.web, access.caller));
    if matches!(verb.action, verbs::Action::Export | verbs::Action::Apply) {
        api = api.with_throttle_retries(manifest::THROTTLE_WAIT);
    }
    let namespace = namespace_of(&request);
    let topic = crate::finding::quoted(&request.text("topic"));
    let done = block_on(actions::perform(&api, verb.action, request, format));
    done.map_err(|failure| refer_to_topic(name_missing(failure, &namespace), &topic))
}

/// Pulsar's verbs for a partitioned topic differ, which those of `meridian topic` do not.
fn refer_to_topic(failure: Failure, topic: &str) -> Failure {
    let verb = match failure.cause() {
        Some(Cause::DeletionOfPartitionedTopic) => "delete",
        Some(Cause::QueryOfPartitionedTopic) => "describe",
        _ => return failure,
    };
    failure.hint(&format!("`meridian topic {verb} {topic}` covers all its partitions"))
}

/// `TENANT/NAMESPACE`, or only the tenant, that a request addresses; empty if it has neither.
fn namespace_of(request: &Request) -> String {
    let topic = ["topic", "subject"].into_iter().find_map(|key| base::TopicName::parse(request.text(key)).ok());
    let given = ["ns", "tenant"].into_iter().find_map(|key| request.local[key].as_str().map(str::to_owned));
    topic.filter(|_| !request.is("list")).map(|topic| topic.namespace().to_string()).or(given).unwrap_or_default()
}

/// The server omits the name from these two errors, because Pulsar's clients compare their text.
pub(crate) fn name_missing(failure: Failure, namespace: &str) -> Failure {
    let tenant = namespace.split('/').next().unwrap_or_default();
    match failure.cause() {
        Some(Cause::TenantMissing) if !tenant.is_empty() => {
            failure.hint(&format!("there is no tenant '{tenant}'; `meridian admin tenants list` lists them"))
        }
        Some(Cause::NamespaceMissing) if namespace.contains('/') => failure.hint(&format!(
            "there is no namespace '{namespace}'; `meridian admin namespaces list {tenant}` lists them"
        )),
        _ => failure,
    }
}
