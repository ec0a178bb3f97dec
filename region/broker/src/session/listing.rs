//! Listing the topics of a namespace, spread over as many steps as needed (`queue`).

mod name_scan;
pub(crate) mod pattern;
mod queue;
mod topic_list;
mod watch_topics;
mod watchers;

use crate::session::env::SessionEnv;
use crate::session::listing::name_scan::NameScan;
use crate::session::listing::pattern::{PatternError, TopicPattern};
use crate::session::listing::queue::ListingQueue;
use crate::session::listing::topic_list::TopicList;
use crate::session::listing::watchers::Watchers;
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::ConnId;
use api::request::{ListNamespaceRequest, ListTopicsRequest, ListingStyle, WatchTopicsRequest};
use base::{Domain, Mono, NamespaceName, TopicName};
use std::collections::BTreeSet;
use std::sync::Arc;
use tenancy::{Object, Operation};

/// Encoding overhead of one name in a command.
const NAME_START_BYTES: usize = 4;
/// Size limit for the names in the response to a [`ListTopicsRequest`]; fits over a thousand of the longest.
const MATCHED_BYTES_MAX: usize = 2 << 20;
/// Work units for compiling a pattern.
pub(super) const PATTERN_UNITS: u64 = 2048;

/// An authorized request that is queued or running.
#[derive(Debug)]
pub(crate) struct ListingJob {
    pub(super) conn: ConnId,
    pub(super) namespace: NamespaceName,
    pub(super) kind: JobKind,
}

#[derive(Debug)]
pub(super) enum JobKind {
    List(ListNamespaceRequest, Option<Box<NameCollector>>),
    Match(ListTopicsRequest, Option<Box<NameCollector>>),
    Watch { request: WatchTopicsRequest, is_closed: bool },
}

/// The names that a listing has found so far.
#[derive(Debug)]
pub(super) struct NameCollector {
    scan: NameScan,
    pattern: Option<TopicPattern>,
    style: ListingStyle,
    names: BTreeSet<Arc<str>>,
    bytes: usize,
}

impl NameCollector {
    fn start(namespace: &NamespaceName, request: &ListNamespaceRequest) -> Result<Self, BrokerError> {
        let pattern = match request.pattern.as_deref().map(|text| (text, TopicPattern::parse(text))) {
            Some((_, Ok(pattern))) => Some(pattern),
            Some((text, Err(PatternError::Invalid(reason)))) => {
                return Err((
                    ErrorCode::InvalidName,
                    format!("the topic pattern '{text}' is not a regular expression: {reason}"),
                ));
            }
            // The client filters the list itself.
            Some((_, Err(PatternError::Unsupported(_)))) | None => None,
        };
        let mut collector = Self { style: request.style, ..Self::new(namespace, request.domains, pattern) };
        if request.style == ListingStyle::LocalTopics {
            collector.scan = collector.scan.with_first_partitions();
        }
        Ok(collector)
    }

    fn new(namespace: &NamespaceName, domains: &[Domain], pattern: Option<TopicPattern>) -> Self {
        Self {
            scan: NameScan::new(namespace, domains),
            pattern,
            style: ListingStyle::Partitions,
            names: BTreeSet::new(),
            bytes: 0,
        }
    }

    /// Collects names until the budget is spent; returns true when done or over `bytes_max`.
    fn advance(&mut self, conn: ConnId, env: &mut SessionEnv<'_>, bytes_max: usize) -> bool {
        let sees_all = env.is_permitted(conn, Operation::ListTopics, Object::Namespace(self.scan.namespace()));
        while !env.router.out.work.is_spent() {
            let wanted = |name: &str| {
                let local = name.rsplit('/').next().filter(|_| self.style == ListingStyle::LocalTopics);
                self.pattern.as_ref().is_none_or(|pattern| pattern.matches(local.unwrap_or(name)))
                    && (sees_all
                        || TopicName::parse(name)
                            .is_ok_and(|topic| env.is_permitted(conn, Operation::Lookup, Object::Topic(&topic))))
            };
            let batch = self.scan.next_batch(&env.router.core.directory, wanted);
            let Some((names, units)) = batch.filter(|_| self.bytes <= bytes_max) else { return true };
            env.router.out.work.add(units * if sees_all { 1 } else { 2 });
            for name in names {
                let name = match self.style {
                    ListingStyle::Partitions => name,
                    ListingStyle::LocalTopics => local_topic(&name).unwrap_or(name),
                };
                let bytes = name.len() + NAME_START_BYTES;
                self.bytes += if self.names.insert(name) { bytes } else { 0 };
            }
        }
        false
    }
}

fn local_topic(full_name: &str) -> Option<Arc<str>> {
    Some(TopicName::parse(full_name).ok()?.partitioned().local().into())
}

/// Continues a [`ListTopicsRequest`]; `None` when it needs another step. Its client cannot evaluate the pattern itself.
fn match_topics(
    request: &ListTopicsRequest,
    found: &mut Option<Box<NameCollector>>,
    conn: ConnId,
    env: &mut SessionEnv<'_>,
) -> Result<Option<Vec<String>>, BrokerError> {
    let ListTopicsRequest { namespace, domain, pattern } = request;
    if env.router.core.directory.namespace(namespace).is_none() {
        env.require_complete(namespace)?;
        return Err((ErrorCode::TopicNotFound, format!("namespace {namespace} does not exist; create it first")));
    }
    let found = match found {
        Some(found) => found,
        None => {
            env.router.out.work.add(PATTERN_UNITS);
            let pattern = TopicPattern::parse(pattern).map_err(|error| match error {
                PatternError::Invalid(reason) => {
                    (ErrorCode::InvalidName, format!("the topic pattern is not a regular expression: {reason}"))
                }
                PatternError::Unsupported(reason) => (
                    ErrorCode::NotAllowed,
                    format!("the topic pattern is not supported: {reason}; simplify it, or list the topics"),
                ),
            })?;
            found.insert(Box::new(NameCollector::new(namespace, &[*domain], Some(pattern))))
        }
    };
    if !found.advance(conn, env, MATCHED_BYTES_MAX) {
        return Ok(None);
    }
    if found.bytes > MATCHED_BYTES_MAX {
        return Err((
            ErrorCode::NotAllowed,
            format!("too many topics of namespace {namespace} match; use a narrower pattern"),
        ));
    }
    env.router.out.work.add(found.names.len() as u64);
    Ok(Some(found.names.iter().map(ToString::to_string).collect()))
}

/// Topic listings and watchers.
#[derive(Debug, Default)]
pub(crate) struct Listings {
    /// Requests that wait for the topics of a namespace.
    pub(super) queue: ListingQueue<ListingJob>,
    pub(crate) watchers: Watchers,
}

impl Listings {
    /// When to continue the listings that are in progress.
    pub(crate) fn queue_deadline(&self) -> Option<Mono> {
        self.queue.next_deadline()
    }

    /// When to notify the watchers.
    pub(crate) fn watchers_deadline(&self) -> Option<Mono> {
        self.watchers.next_deadline()
    }

    pub(crate) fn list_matching_topics(&mut self, conn: ConnId, request: ListTopicsRequest, env: &mut SessionEnv<'_>) {
        let bytes = request.pattern.len();
        let job = ListingJob { conn, namespace: request.namespace.clone(), kind: JobKind::Match(request, None) };
        if let Err(error) = self.queue_listing(job, bytes, env) {
            env.router.out.emit(conn, ClientEvent::Topics(Err(error)));
        }
    }

    pub(crate) fn list_namespace(&mut self, conn: ConnId, request: ListNamespaceRequest, env: &mut SessionEnv<'_>) {
        let bytes = request.pattern.iter().chain(&request.known_hash).map(String::len).sum();
        let request_id = request.request_id;
        let namespace = parse_namespace(&request.namespace);
        let job = namespace.map(|namespace| ListingJob { conn, namespace, kind: JobKind::List(request, None) });
        if let Err(error) = job.and_then(|job| self.queue_listing(job, bytes, env)) {
            env.router.out.reject(conn, request_id, error);
        }
    }

    /// Checks the permission and queues a job whose texts have `bytes`. A small one is finished at once.
    pub(super) fn queue_listing(
        &mut self,
        job: ListingJob,
        bytes: usize,
        env: &mut SessionEnv<'_>,
    ) -> Result<(), BrokerError> {
        // Watchers share their lists, so these are not filtered. A client that is refused one polls instead.
        let object = Object::Namespace(&job.namespace);
        let is_watch = matches!(job.kind, JobKind::Watch { .. });
        let is_filtered = !is_watch && env.is_permitted(job.conn, Operation::ListVisibleTopics, object);
        env.authorize(
            job.conn,
            if is_filtered { Operation::ListVisibleTopics } else { Operation::ListTopics },
            object,
        )?;
        let namespace = job.namespace.clone();
        let class = env.router.limits.classes.register(namespace.tenant(), &env.router.core.directory);
        if !self.queue.push(env.now.mono, class, job, bytes) {
            let text = format!("too many topic listings of tenant {} are waiting; try again later", namespace.tenant());
            return Err((ErrorCode::TooMany, text));
        }
        self.continue_listings(env);
        Ok(())
    }

    pub(crate) fn continue_listings(&mut self, env: &mut SessionEnv<'_>) {
        while !env.router.out.work.is_spent()
            && let Some(mut turn) = self.queue.pop()
        {
            let ListingJob { conn, namespace, kind } = &mut turn.job;
            let (request_id, outcome) = match kind {
                JobKind::List(..) | JobKind::Match(..) if !env.router.out.is_open(*conn) => continue,
                JobKind::Match(request, found) => {
                    match match_topics(request, found, *conn, env).transpose() {
                        Some(outcome) => env.router.out.emit(*conn, ClientEvent::Topics(outcome)),
                        None => self.queue.put_back(env.now.mono, turn),
                    }
                    continue;
                }
                JobKind::List(request, found) => {
                    (request.request_id, Self::list_topics(*conn, namespace, request, found, env))
                }
                JobKind::Watch { request, is_closed } => {
                    (request.request_id, self.watch_topics(*conn, namespace, request, *is_closed, env))
                }
            };
            match outcome {
                Ok(Some(response)) => env.router.out.emit(*conn, response),
                Ok(None) => self.queue.put_back(env.now.mono, turn),
                Err(error) => env.router.out.reject(*conn, request_id, error),
            }
        }
    }

    /// `None`: continues in a later step.
    fn list_topics(
        conn: ConnId,
        namespace: &NamespaceName,
        request: &ListNamespaceRequest,
        found: &mut Option<Box<NameCollector>>,
        env: &mut SessionEnv<'_>,
    ) -> Result<Option<ClientEvent>, BrokerError> {
        let found = match found {
            Some(found) => found,
            None => {
                env.router.out.work.add(if request.pattern.is_some() { PATTERN_UNITS } else { 0 });
                found.insert(Box::new(NameCollector::start(namespace, request)?))
            }
        };
        let request_id = request.request_id;
        let is_filtered = found.pattern.is_some();
        if request.style == ListingStyle::LocalTopics {
            if !found.advance(conn, env, usize::MAX) {
                return Ok(None);
            }
            let names = std::mem::take(&mut found.names);
            return Ok(Some(ClientEvent::LocalTopics { request_id, names, is_filtered }));
        }
        // A client's list may have grown through a watcher; it can be confirmed as unchanged even if it is too long to send.
        let sendable = env.router.core.options.message_bytes_max;
        let bytes_max = sendable as usize * if request.known_hash.is_some() { 2 } else { 1 };
        if !found.advance(conn, env, bytes_max) {
            return Ok(None);
        }
        env.router.out.work.add(found.names.len() as u64);
        let list = TopicList::new(std::mem::take(&mut found.names).into_iter().collect());
        let hash = list.hash().to_owned();
        if found.bytes <= bytes_max && request.known_hash.as_deref() == Some(list.hash()) {
            return Ok(Some(ClientEvent::NamespaceTopics { request_id, names: None, hash, is_filtered }));
        }
        require_sendable(namespace, list.names(), sendable)?;
        let names = list.names().iter().map(ToString::to_string).collect();
        Ok(Some(ClientEvent::NamespaceTopics { request_id, names: Some(names), hash, is_filtered }))
    }
}

pub(super) fn parse_namespace(namespace: &str) -> Result<NamespaceName, BrokerError> {
    NamespaceName::parse(namespace).map_err(|error| (ErrorCode::InvalidName, error.to_string()))
}

/// The protocol has no pages, and clients take no frame that is larger than the largest message.
pub(super) fn require_sendable(
    namespace: &NamespaceName,
    names: &[Arc<str>],
    bytes_max: u32,
) -> Result<(), BrokerError> {
    let bytes: usize = names.iter().map(|name| name.len() + NAME_START_BYTES).sum();
    if u64::try_from(bytes).is_ok_and(|bytes| bytes <= u64::from(bytes_max)) {
        return Ok(());
    }
    let text = format!(
        "the names of {} topics of namespace {namespace} have {bytes} bytes, more than the {bytes_max} of one answer; use a \
         narrower pattern",
        names.len()
    );
    Err((ErrorCode::TooMany, text))
}
