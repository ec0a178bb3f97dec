//! Topic list watchers, which Pulsar clients use for pattern subscriptions.
//!
//! A client sends a pattern and receives the matching topics, then every creation and deletion anywhere in the region. It assumes
//! that every name it receives matches, so a pattern that cannot be evaluated here is rejected; the client then polls the topic
//! list and filters it itself.
//!
//! **Out of scope**  Watcher state (`watchers`), listing without watching (`listing`).

use super::pattern::{PatternError, TopicPattern};
use crate::session::env::SessionEnv;
use crate::session::listing::{JobKind, ListingJob, Listings, PATTERN_UNITS, parse_namespace, require_sendable};
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::ConnId;
use api::request::WatchTopicsRequest;
use base::NamespaceName;
use std::collections::BTreeSet;
use std::sync::Arc;
use tenancy::{Object, Operation};

/// Names per update; even with the longest names an update fits in the largest message.
const UPDATE_NAMES_MAX: usize = 4_000;

impl Listings {
    pub(crate) fn add_watcher(&mut self, conn: ConnId, request: WatchTopicsRequest, env: &mut SessionEnv<'_>) {
        let bytes = request.pattern.len() + request.known_hash.as_ref().map_or(0, String::len);
        let request_id = request.request_id;
        let namespace = parse_namespace(&request.namespace);
        let job = namespace.map(|namespace| ListingJob {
            conn,
            namespace,
            kind: JobKind::Watch { request, is_closed: false },
        });
        if let Err(error) = job.and_then(|job| self.queue_listing(job, bytes, env)) {
            env.router.out.reject(conn, request_id, error);
        }
    }

    /// `None`: the namespace's names are still being loaded, and it continues in a later step.
    pub(super) fn watch_topics(
        &mut self,
        conn: ConnId,
        namespace: &NamespaceName,
        request: &WatchTopicsRequest,
        is_closed: bool,
        env: &mut SessionEnv<'_>,
    ) -> Result<Option<ClientEvent>, BrokerError> {
        let outcome = if is_closed || !env.router.out.is_open(conn) {
            Err((ErrorCode::NotAllowed, format!("watcher {} was closed before it was ready", request.watcher_id)))
        } else {
            let key = (conn, request.watcher_id);
            let text = request.pattern.as_str();
            match self.watchers.prepare(key, namespace, text, &env.router.core.directory, &mut env.router.out.work) {
                Ok(true) => self.start_watching(conn, namespace, request, env).map(Some),
                Ok(false) => Ok(None),
                Err(limit) => Err((ErrorCode::NotAllowed, limit)),
            }
        };
        outcome.inspect_err(|_| self.watchers.forget_if_unwatched(namespace))
    }

    fn start_watching(
        &mut self,
        conn: ConnId,
        namespace: &NamespaceName,
        request: &WatchTopicsRequest,
        env: &mut SessionEnv<'_>,
    ) -> Result<ClientEvent, BrokerError> {
        env.router.out.work.add(PATTERN_UNITS);
        let text = request.pattern.as_str();
        let pattern = TopicPattern::parse(text).map_err(|error| match error {
            PatternError::Invalid(reason) => {
                (ErrorCode::InvalidName, format!("'{text}' is not a regular expression: {reason}"))
            }
            PatternError::Unsupported(reason) => {
                let remedy = "list the topics from time to time instead, as clients do by themselves";
                (ErrorCode::NotAllowed, format!("the pattern '{text}' cannot be watched: {reason}; {remedy}"))
            }
        })?;
        let key = (conn, request.watcher_id);
        let directory = &env.router.core.directory;
        let list = self.watchers.watch(key, namespace, (text, pattern), directory);
        let list = list.map_err(|limit| (ErrorCode::NotAllowed, limit))?;
        env.router.out.work.add(list.names().len() as u64);
        let is_known = request.known_hash.as_deref() == Some(list.hash());
        let names = if is_known { &[] } else { list.names() };
        if let Err(broker_error) = require_sendable(namespace, names, env.router.core.options.message_bytes_max) {
            self.watchers.close(key);
            return Err(broker_error);
        }
        let names = names.iter().map(ToString::to_string).collect();
        let hash = list.hash().to_owned();
        Ok(ClientEvent::WatchStarted { request_id: request.request_id, watcher_id: request.watcher_id, names, hash })
    }

    pub(crate) fn close_watcher(&mut self, conn: ConnId, request_id: u64, watcher_id: u64, env: &mut SessionEnv<'_>) {
        for job in self.queue.jobs_mut().filter(|job| job.conn == conn) {
            if let JobKind::Watch { request: waiting, is_closed } = &mut job.kind {
                *is_closed |= waiting.watcher_id == watcher_id;
            }
        }
        self.watchers.close((conn, watcher_id));
        env.router.out.emit(conn, ClientEvent::Success { request_id });
    }

    /// Sends updates to watchers when a round is due.
    pub(crate) fn notify_watchers(&mut self, env: &mut SessionEnv<'_>) {
        let mut explained = BTreeSet::new();
        for (key, namespace) in self.watchers.begin_round(env.now, &env.router.core.directory, &mut env.router.out.work)
        {
            let operation = Operation::ListTopics;
            match env.check_permission(key.0, operation, Object::Namespace(&namespace)) {
                Ok(()) if env.router.out.writable(key.0) => self.notify_watcher(key.0, key.1, env),
                Ok(()) => (), // It catches up when its connection becomes writable.
                Err(denied) => {
                    if self.watchers.deny(key) && explained.insert((key.0, namespace)) {
                        env.audit_denied(key.0, operation, &denied);
                        env.router.out.emit(
                            key.0,
                            ClientEvent::ConnectionError { code: ErrorCode::Unauthorized, text: denied.to_string() },
                        );
                    }
                }
            }
        }
    }

    fn notify_watcher(&mut self, conn: ConnId, watcher_id: u64, env: &mut SessionEnv<'_>) {
        let Some((diff, hash)) = self.watchers.catch_up((conn, watcher_id)) else { return };
        // Deletions come first and in their own updates, because a recreated topic is in both lists.
        let texts = |names: &[Arc<str>]| names.iter().map(ToString::to_string).collect();
        let deleted = diff.deleted.chunks(UPDATE_NAMES_MAX).map(|names| (Vec::new(), texts(names)));
        let new = diff.new.chunks(UPDATE_NAMES_MAX).map(|names| (texts(names), Vec::new()));
        let mut parts = deleted.chain(new).peekable();
        while let Some((new, deleted)) = parts.next() {
            // Clients compare the hash with what they know after each update, unless it is empty.
            let hash = if parts.peek().is_none() { hash.as_str() } else { "" };
            env.router.out.emit(conn, ClientEvent::WatchUpdate { watcher_id, new, deleted, hash: hash.to_owned() });
        }
    }
}
