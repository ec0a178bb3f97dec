//! Confluent's schema registry API: runs `registry` in the thread pool, on a snapshot of a namespace's records.
//!
//! The records are stored as the schema versions of a system topic. So every node has them, and they are replicated, counted and
//! deleted with the namespace's other schemas.
//!
//! **Invariants**
//! - I1  a request sees every record that was acknowledged in this region before, unless the metadata store is unavailable.
//! - I2  records are appended only to the list that they were computed from; after a conflict the request starts over.

mod store;

use crate::HttpResponse;
use crate::handler::call::Call;
use crate::handler::record::meta_error;
use crate::handler::step::{Context, Next, Prepare, Step};
use crate::http::response::{ApiError, bare};
use crate::registry::{Endpoint, Outcome, Request};
use base::{Domain, Mono, TopicName};
use meta_api::MetaResponse;
use std::time::Duration;
use store::{Position, Store};
use tenancy::keys;

/// How long a request starts over after conflicts.
const RETRY_TIME_MAX: Duration = Duration::from_secs(20);
const TOPICS_PER_STEP: usize = 500;

struct Pending {
    request: Request,
    store: Store,
    gives_up: Mono,
}

pub(crate) fn serve(context: &Context<'_>, call: Call, endpoint: Endpoint) -> Next {
    let namespace = call.known_namespace(context)?;
    let first_key = keys::schemas_prefix(&namespace);
    let [subject, version, id] = ["subject", "version", "id"].map(|name| call.param(name).to_owned());
    let topic = call.subject_topic().filter(|_| subject.ends_with("-value"));
    let store = Store { log: TopicName::new(Domain::Persistent, namespace, TopicName::SCHEMA_REGISTRY)?, topic };
    let request =
        Request { endpoint, subject, version, id, query: call.query, body: call.body, topic_subjects: Vec::new() };
    let pending = Pending { request, store, gives_up: context.now.mono + RETRY_TIME_MAX };
    if endpoint == Endpoint::Subjects { pending.list_topics(context, first_key) } else { pending.catch_up(context) }
}

impl Pending {
    fn list_topics(mut self, context: &Context<'_>, first_key: String) -> Next {
        for (index, (topic, versions)) in context.core.schemas.topics_from(first_key).enumerate() {
            if topic.namespace() != self.store.log.namespace() {
                break;
            }
            if index == TOPICS_PER_STEP {
                return Step::queue(move |context| self.list_topics(context, keys::schema_key(&topic)));
            }
            if !topic.is_system()
                && versions.values().next_back().is_some_and(|latest| crate::registry::is_adoptable(&latest.schema))
            {
                self.request.topic_subjects.push(format!("{}-value", topic.local()));
            }
        }
        self.catch_up(context)
    }

    /// I1
    fn catch_up(self, context: &Context<'_>) -> Next {
        Step::meta(self.store.read_unseen(context.core), move |_, response| {
            let MetaResponse::Range { items, more } = response else { return self.run() };
            let revision = items.iter().map(|(_, item)| item.version).max().unwrap_or(0);
            Step::at_revision(revision, move |context| if more { self.retry(context) } else { self.run() })
        })
    }

    fn retry(self, context: &Context<'_>) -> Next {
        if context.now.mono >= self.gives_up {
            return Err(ApiError::retry_later(Duration::from_secs(1), "the schema registry keeps changing: try again"));
        }
        self.catch_up(context)
    }

    fn run(self) -> Next {
        let namespace = self.store.log.namespace().clone();
        let prepare: Prepare = Box::new(move |context, registry| {
            let (snapshot, position) = self.store.snapshot(context.core, registry.last_record());
            Box::new(move |registry| match crate::registry::handle(registry, &snapshot, &self.request) {
                Some(outcome) => Box::new(move |context, ()| self.commit(context, &position, outcome)),
                None => Box::new(move |context, ()| self.retry(context)),
            })
        });
        Ok(Step::Job { namespace, prepare })
    }

    fn commit(mut self, context: &Context<'_>, position: &Position, outcome: Outcome) -> Next {
        if outcome.records.is_empty() {
            return Ok(Step::Reply(render(outcome.response)));
        }
        let erased = self.store.erasable(context, &outcome);
        match (self.store.check_limits(context.core, &outcome, &erased), self.request.endpoint) {
            (Ok(()), _)
            | (_, Endpoint::DeleteSubject | Endpoint::DeleteVersion | Endpoint::DeleteConfig | Endpoint::DeleteMode) => {
            }
            // A read must not fail because the topic's schemas cannot be adopted.
            (Err(_), endpoint) if endpoint != Endpoint::Register && self.store.topic.take().is_some() => {
                return self.run();
            }
            (Err(error), _) => return Err(error),
        }
        let transaction = self.store.append(context, position, &outcome, &erased);
        Step::meta(transaction, move |context, response| match response {
            MetaResponse::Committed { revision } => {
                Step::reply_when(move |core| core.revision() >= revision, render(outcome.response))
            }
            MetaResponse::Conflict { actual: Some(other), .. } => {
                Step::at_revision(other.version, move |context| self.retry(context)) // I2
            }
            MetaResponse::Conflict { .. } => {
                Err(crate::handler::record::no_namespace(context, self.store.log.namespace()))
            }
            other => Err(meta_error("the schema registry", other)),
        })
    }
}

fn render(response: Result<String, crate::registry::Error>) -> HttpResponse {
    let failure = |error: crate::registry::Error| {
        // The audit log gets `reason`, which therefore quotes no schema.
        let reason = format!("schema registry error {}", error.code);
        let body = serde_json::json!({ "error_code": error.code, "message": error.message, "reason": reason });
        HttpResponse { status: error.status(), ..bare(body.to_string()) }
    };
    response.map_or_else(failure, bare)
}
