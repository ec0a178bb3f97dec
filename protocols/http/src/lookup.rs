//! Topic lookup for a session: authentication, partitions and their owners.

use crate::handler::HandlerAction;
use crate::response::WebError;
use crate::route::{Request, RequestParams};
use crate::target::{PARTITIONS_MAX, Target, check_count};
use api::event::{ClientEvent, LookupResult};
use api::request::{ClientRequest, Credentials};
use base::{Effects, Mono, NodeId, TopicName};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Retry delay for throttled lookups: a client of several topics may need more than its tenant's rate allows at once.
const RETRY_EVERY: Duration = Duration::from_secs(1);
/// Maximum retries, which end before the session's timeout.
const RETRIES_MAX: u32 = 20;

/// The state of a lookup after an event.
#[derive(Debug)]
pub(crate) enum LookupProgress {
    Pending,
    Resolved(Placement),
    /// Another node serves the topics, at this URL.
    Redirect(String),
}

/// How another node of the region is reached.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Route {
    /// By a remote session (`api::remote`).
    Peer(NodeId),
    /// For a node of an older version: by a [`crate::Relay`] that logs in at this `pulsar://host:port`.
    Legacy(String),
}

/// The topic or its partitions, and their owners.
#[derive(Debug, Default)]
pub(crate) struct Placement {
    /// By producer or consumer id.
    pub topics: BTreeMap<u64, TopicName>,
    /// Each one's node index: [`LOCAL_NODE`], or higher for other nodes. A missing entry means this node.
    pub owners: BTreeMap<u64, usize>,
    /// The routes to the other nodes; `None` once that connection is lost.
    pub routes: Vec<Option<Route>>,
    /// Whether the client's credentials may be sent to an older node, in plaintext.
    pub may_log_in: bool,
    /// A Kafka client created the topic.
    pub is_kafka: bool,
}

impl Placement {
    /// The node index for an owner, assigned at first use; `None` if requests cannot be relayed to it.
    pub(crate) fn index_of(&mut self, owner: &LookupResult) -> Option<usize> {
        if owner.is_local {
            return Some(LOCAL_NODE);
        }
        // Never relay to another region: it is far away, and the credentials would travel in plaintext.
        let url = owner.urls.plain.as_ref().filter(|_| self.may_log_in && owner.region.is_none());
        let peer = owner.relay_to.map(|target| Route::Peer(target.node()));
        let route = Some(peer.or_else(|| url.cloned().map(Route::Legacy))?);
        let known = self.routes.iter().position(|other| *other == route).unwrap_or_else(|| {
            self.routes.push(route);
            self.routes.len() - 1
        });
        Some(LOCAL_NODE + 1 + known)
    }
}

/// The lookup of a client's topics.
#[derive(Debug)]
pub(crate) struct TopicLookup {
    wanted: Target,
    create: bool,
    /// Path and query, for a redirect.
    target: String,
    tls: bool,
    /// Whether the client presented credentials.
    has_credentials: bool,
    is_socket: bool,
    /// See [`Placement::may_log_in`].
    may_log_in: bool,
    is_kafka: bool,
    /// The partitions of each named topic whose response has come.
    counts: BTreeMap<u64, u32>,
    topics: Vec<TopicName>,
    /// By partition, since responses may arrive out of order.
    owners: BTreeMap<u64, LookupResult>,
    /// Lookups to repeat at `retry_at`.
    throttled: Vec<u64>,
    retry_at: Option<Mono>,
    retries_left: u32,
}

impl TopicLookup {
    pub(crate) fn new(request: &Request, credentials: &Credentials, params: &RequestParams) -> Self {
        let has_secret = !credentials.data.is_empty();
        Self {
            wanted: params.target().clone(),
            create: params.may_create_topic(),
            target: request.target(),
            tls: request.tls,
            has_credentials: !credentials.method.is_empty(),
            is_socket: params.is_socket(),
            may_log_in: credentials.method != "tls" && !(request.tls && has_secret),
            is_kafka: false,
            topics: Vec::new(),
            owners: BTreeMap::new(),
            counts: BTreeMap::new(),
            throttled: Vec::new(),
            retry_at: None,
            retries_left: if matches!(params.target(), Target::Topic(..)) { 0 } else { RETRIES_MAX },
        }
    }

    /// # Errors
    /// When the client is rejected.
    pub(crate) fn handle_event(
        &mut self,
        now: Mono,
        event: ClientEvent,
        fx: &mut Effects<HandlerAction>,
    ) -> Result<LookupProgress, WebError> {
        match event {
            ClientEvent::Connected => match &self.wanted {
                Target::Pattern(pattern) => fx.push(pattern.request()),
                wanted => (0..wanted.named().len() as u64).for_each(|request_id| self.look_up(request_id, fx)),
            },
            ClientEvent::Topics(outcome) => {
                if let Target::Pattern(pattern) = &self.wanted {
                    return self.find_owners(pattern.topics(&outcome?)?, fx);
                }
            }
            ClientEvent::Partitions { request_id, outcome: Err((code, _)), .. }
            | ClientEvent::Lookup { request_id, outcome: Err((code, _)) }
                if code.is_not_ready() && self.retries_left > 0 =>
            {
                self.throttled.push(request_id);
                self.retry_at.get_or_insert(now + RETRY_EVERY);
            }
            ClientEvent::Partitions { request_id, outcome, is_kafka } => {
                self.is_kafka = is_kafka;
                let partitions = outcome.map_err(|(code, text)| (code, self.explain(request_id, text)))?;
                self.counts.insert(request_id, partitions);
                if self.counts.len() == self.wanted.named().len() {
                    return self.find_owners(self.partitions()?, fx);
                }
            }
            ClientEvent::Lookup { request_id, outcome } => {
                self.owners.insert(request_id, outcome?);
                if self.owners.len() == self.topics.len() {
                    return self.decide();
                }
            }
            ClientEvent::Rejected { code, text, .. } | ClientEvent::ConnectionError { code, text } => {
                return Err((code, text).into());
            }
            _ => (),
        }
        Ok(LookupProgress::Pending)
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.retry_at
    }

    pub(crate) fn on_deadline(&mut self, now: Mono, fx: &mut Effects<HandlerAction>) {
        if self.retry_at.take_if(|at| *at <= now).is_some() {
            self.retries_left = self.retries_left.saturating_sub(1);
            std::mem::take(&mut self.throttled).into_iter().for_each(|request_id| self.look_up(request_id, fx));
        }
    }

    /// Requests the partitions of a named topic or, once all of those are known, the owner of a partition.
    fn look_up(&self, request_id: u64, fx: &mut Effects<HandlerAction>) {
        let index = request_id as usize;
        if let Some(topic) = self.topics.get(index) {
            fx.push(HandlerAction::Request(ClientRequest::Lookup { request_id, topic: topic.to_string() }));
        } else if let Some(topic) = self.wanted.named().get(index) {
            fx.push(HandlerAction::Request(ClientRequest::GetPartitions {
                request_id,
                topic: topic.to_string(),
                create: self.create,
            }));
        }
    }

    /// The partitions of all named topics, each once.
    fn partitions(&self) -> Result<Vec<TopicName>, WebError> {
        let mut topics = Vec::new();
        let mut seen = BTreeSet::new();
        for (topic, &partitions) in self.wanted.named().iter().zip(self.counts.values()) {
            if let Target::Topic(_, Some(index)) = self.wanted {
                let text =
                    format!("topic {topic} has {partitions} partitions, counted from 0, and none with number {index}");
                return if index < partitions {
                    Ok(vec![topic.with_partition(index)])
                } else {
                    Err(WebError::new(404, text))
                };
            }
            if partitions > PARTITIONS_MAX {
                let text = format!(
                    "topic {topic} has {partitions} partitions, and a client over HTTP is served at most {PARTITIONS_MAX}: \
                     name one of them, or use a Pulsar client"
                );
                return Err(WebError::new(412, text));
            }
            let own = (0..partitions).map(|index| topic.with_partition(index));
            topics.extend(own.chain((partitions == 0).then(|| topic.clone())).filter(|one| seen.insert(one.clone())));
            check_count(topics.len())?;
        }
        Ok(topics)
    }

    fn find_owners(
        &mut self,
        topics: Vec<TopicName>,
        fx: &mut Effects<HandlerAction>,
    ) -> Result<LookupProgress, WebError> {
        self.topics = topics;
        (0..self.topics.len() as u64).for_each(|request_id| self.look_up(request_id, fx));
        if self.topics.is_empty() { self.decide() } else { Ok(LookupProgress::Pending) }
    }

    /// Pulsar's protocol sends no error text for a missing topic.
    fn explain(&self, request_id: u64, text: String) -> String {
        match self.wanted.named().get(request_id as usize).filter(|_| text.is_empty()) {
            Some(topic) => {
                format!("topic {topic} does not exist, and its namespace is missing or lets no client create it")
            }
            None => text,
        }
    }

    /// What the client named, for errors.
    fn subject(&self) -> String {
        match &self.wanted {
            Target::Topic(topic, _) => format!("topic {topic}"),
            Target::List(_) | Target::Pattern(_) => "these topics".to_owned(),
        }
    }

    fn decide(&mut self) -> Result<LookupProgress, WebError> {
        let topics = (0..).zip(std::mem::take(&mut self.topics)).collect();
        let local = Placement { topics, may_log_in: self.may_log_in, is_kafka: self.is_kafka, ..Placement::default() };
        let Some(other) = self.owners.values().find(|owner| !owner.is_local) else {
            return Ok(LookupProgress::Resolved(local));
        };
        let region = self.owners.values().find_map(|owner| owner.region.as_ref());
        let placement = self.placement(local);
        let is_one = self.owners.values().all(|owner| !owner.is_local && owner.urls == other.urls);
        let is_sibling_shard = other.http_url.is_none() && other.https_url.is_none() && other.relay_to.is_some();
        // Browsers follow no redirect of a WebSocket.
        match (placement, is_one) {
            (Some(placement), true) if self.is_socket || is_sibling_shard => Ok(LookupProgress::Resolved(placement)),
            (_, true) => self.redirect(other),
            (Some(placement), false) => Ok(LookupProgress::Resolved(placement)),
            (None, false) => {
                let text = match region.filter(|_| matches!(self.wanted, Target::List(_))) {
                    Some(region) => {
                        format!("region {region} serves some of these topics: read those with another WebSocket")
                    }
                    None => format!(
                        "several nodes serve the partitions of {}, and these credentials are not passed on between them \
                         until all are upgraded: name one partition, or use a Pulsar client",
                        self.subject()
                    ),
                };
                Err(WebError::new(501, text))
            }
        }
    }

    /// Maps each partition to its node; `None` if requests cannot be relayed to one of them.
    fn placement(&self, mut placement: Placement) -> Option<Placement> {
        for (id, owner) in self.owners.iter().filter(|(_, owner)| !owner.is_local) {
            let node = placement.index_of(owner)?;
            placement.owners.insert(*id, node);
        }
        Some(placement)
    }

    fn redirect(&self, other: &LookupResult) -> Result<LookupProgress, WebError> {
        // Never redirect a TLS client with credentials to a plaintext URL.
        let plaintext_url = other.http_url.as_ref().filter(|_| !(self.tls && self.has_credentials));
        let url = other.https_url.as_ref().filter(|_| self.tls).or(plaintext_url).ok_or_else(|| {
            let port = if self.tls { "HTTPS" } else { "HTTP" };
            let text = match &other.region {
                Some(region) => format!(
                    "region {region} serves {}, and no {port} URL of it is registered here: ask region {region} itself, or \
                     register one with `clusters update {region}`. If both regions advertise one load balancer, try again when \
                     that has followed",
                    self.subject()
                ),
                None => {
                    format!("another node serves {}, and its {port} port is off: use a Pulsar client", self.subject())
                }
            };
            WebError::new(503, text)
        })?;
        let url = url.trim_end_matches('/');
        Ok(LookupProgress::Redirect(match url.strip_prefix("http") {
            // `ws` or `wss`, which is what a WebSocket client takes.
            Some(rest) if self.is_socket => format!("ws{rest}{}", self.target),
            _ => format!("{url}{}", self.target),
        }))
    }
}

/// The index of this node; other nodes have higher indexes.
pub const LOCAL_NODE: usize = 0;
