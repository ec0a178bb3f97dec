//! Who asks, which topics and partitions it means, and which node serves them.

use crate::answer::Refusal;
use crate::route::{Request, Wish};
use crate::session::{HERE, Want};
use crate::target::{Target, check_count};
use base::{Effects, Mono, TopicName};
use broker::ask::{Ask, Credentials};
use broker::fact::{Fact, Home, Why};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Most partitions that one client is served.
pub(crate) const PARTITIONS_MAX: u32 = 1000;
/// A client of several topics may need more lookups than its tenant's rate allows at once. Refused ones are repeated this often …
const RETRY_EVERY: Duration = Duration::from_secs(1);
/// … and this many times, which ends before the session gives up.
const RETRIES_MAX: u32 = 20;

/// What has come of it.
#[derive(Debug)]
pub(crate) enum Found {
    NotYet,
    Known(Places),
    /// Another one does, at this URL.
    Elsewhere(String),
}

/// The topic, or its partitions, and who serves them.
#[derive(Debug, Default)]
pub(crate) struct Places {
    /// By the number of their producer or consumer.
    pub topics: BTreeMap<u64, TopicName>,
    /// The node of each: this one is [`HERE`], and the others follow. One that is missing is here.
    pub homes: BTreeMap<u64, usize>,
    /// URLs of the others.
    pub others: Vec<String>,
    /// Whether others may be asked in the client's name, over connections in clear.
    pub is_relayed: bool,
}

/// A client whose topic is being looked up.
#[derive(Debug)]
pub(crate) struct Finding {
    wanted: Target,
    create: bool,
    /// Path and query, for whoever is to be asked instead.
    target: String,
    tls: bool,
    /// Whether there is something to prove who asks.
    has_credentials: bool,
    is_socket: bool,
    /// Whether other nodes may be asked in its name, over connections in clear.
    is_relayed: bool,
    /// The partitions of each named topic whose response has come.
    counts: BTreeMap<u64, u32>,
    topics: Vec<TopicName>,
    /// By partition: they may be answered in another order.
    found: BTreeMap<u64, Home>,
    /// Lookups to repeat at `retry_at`.
    refused: Vec<u64>,
    retry_at: Option<Mono>,
    retries_left: u32,
}

impl Finding {
    pub(crate) fn new(request: &Request, credentials: &Credentials, wish: &Wish) -> Self {
        let has_secret = !credentials.data.is_empty();
        Self {
            wanted: wish.target().clone(),
            create: wish.creates(),
            target: request.target(),
            tls: request.tls,
            has_credentials: !credentials.method.is_empty(),
            is_socket: wish.is_socket(),
            is_relayed: credentials.method != "tls" && !(request.tls && has_secret),
            topics: Vec::new(),
            found: BTreeMap::new(),
            counts: BTreeMap::new(),
            refused: Vec::new(),
            retry_at: None,
            retries_left: if matches!(wish.target(), Target::Topic(..)) { 0 } else { RETRIES_MAX },
        }
    }

    /// # Errors
    /// Why the client is not let in.
    pub(crate) fn hear(&mut self, now: Mono, fact: Fact, fx: &mut Effects<Want>) -> Result<Found, Refusal> {
        match fact {
            Fact::Welcome => match &self.wanted {
                Target::Pattern(pattern) => fx.push(pattern.request()),
                wanted => (0..wanted.named().len() as u64).for_each(|request_id| self.look_up(request_id, fx)),
            },
            Fact::Topics(outcome) => {
                if let Target::Pattern(pattern) = &self.wanted {
                    return self.find_owners(pattern.topics(&outcome?)?, fx);
                }
            }
            Fact::Partitions { request_id, outcome: Err((Why::NotReady, _)) }
            | Fact::Owner { request_id, outcome: Err((Why::NotReady, _)) }
                if self.retries_left > 0 =>
            {
                self.refused.push(request_id);
                self.retry_at.get_or_insert(now + RETRY_EVERY);
            }
            Fact::Partitions { request_id, outcome } => {
                let partitions = outcome.map_err(|(why, text)| (why, self.explain(request_id, text)))?;
                self.counts.insert(request_id, partitions);
                if self.counts.len() == self.wanted.named().len() {
                    return self.find_owners(self.partitions()?, fx);
                }
            }
            Fact::Owner { request_id, outcome } => {
                self.found.insert(request_id, outcome?);
                if self.found.len() == self.topics.len() {
                    return self.decide();
                }
            }
            Fact::Refused { why, text, .. } | Fact::Trouble { why, text } => return Err((why, text).into()),
            _ => (),
        }
        Ok(Found::NotYet)
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.retry_at
    }

    pub(crate) fn on_deadline(&mut self, now: Mono, fx: &mut Effects<Want>) {
        if self.retry_at.take_if(|at| *at <= now).is_some() {
            self.retries_left = self.retries_left.saturating_sub(1);
            std::mem::take(&mut self.refused).into_iter().for_each(|request_id| self.look_up(request_id, fx));
        }
    }

    /// Requests the partitions of a named topic or, once all of those are known, the owner of a partition.
    fn look_up(&self, request_id: u64, fx: &mut Effects<Want>) {
        let index = request_id as usize;
        if let Some(topic) = self.topics.get(index) {
            fx.push(Want::Ask(Ask::Owner { request_id, topic: topic.to_string() }));
        } else if let Some(topic) = self.wanted.named().get(index) {
            fx.push(Want::Ask(Ask::Partitions { request_id, topic: topic.to_string(), create: self.create }));
        }
    }

    /// The partitions of all named topics, each once.
    fn partitions(&self) -> Result<Vec<TopicName>, Refusal> {
        let (mut topics, mut seen) = (Vec::new(), BTreeSet::new());
        for (topic, &partitions) in self.wanted.named().iter().zip(self.counts.values()) {
            if let Target::Topic(_, Some(index)) = self.wanted {
                let text =
                    format!("topic {topic} has {partitions} partitions, counted from 0, and none with number {index}");
                return if index < partitions {
                    Ok(vec![topic.with_partition(index)])
                } else {
                    Err(Refusal::new(404, text))
                };
            }
            if partitions > PARTITIONS_MAX {
                let text = format!(
                    "topic {topic} has {partitions} partitions, and a client over HTTP is served at most {PARTITIONS_MAX}: \
                     name one of them, or use a Pulsar client"
                );
                return Err(Refusal::new(412, text));
            }
            let own = (0..partitions).map(|index| topic.with_partition(index));
            topics.extend(own.chain((partitions == 0).then(|| topic.clone())).filter(|one| seen.insert(one.clone())));
            check_count(topics.len())?;
        }
        Ok(topics)
    }

    fn find_owners(&mut self, topics: Vec<TopicName>, fx: &mut Effects<Want>) -> Result<Found, Refusal> {
        self.topics = topics;
        (0..self.topics.len() as u64).for_each(|request_id| self.look_up(request_id, fx));
        if self.topics.is_empty() { self.decide() } else { Ok(Found::NotYet) }
    }

    /// Pulsar's protocol has no words for a topic that is missing.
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

    fn decide(&mut self) -> Result<Found, Refusal> {
        let topics = (0..).zip(std::mem::take(&mut self.topics)).collect();
        let Some(other) = self.found.values().find(|owner| !owner.is_here) else {
            return Ok(Found::Known(Places { topics, is_relayed: self.is_relayed, ..Places::default() }));
        };
        // What another region serves is not passed on: the way there is long, and credentials would go it in clear.
        let region = self.found.values().find_map(|owner| owner.region.as_ref());
        let places = self.spread(topics).filter(|_| self.is_relayed && region.is_none());
        let is_one = self.found.values().all(|owner| !owner.is_here && owner.urls == other.urls);
        // Browsers follow no redirect of a WebSocket.
        match (places, is_one) {
            (Some(places), true) if self.is_socket => Ok(Found::Known(places)),
            (_, true) => self.redirect(other),
            (Some(places), false) => Ok(Found::Known(places)),
            (None, false) => {
                let text = match region.filter(|_| matches!(self.wanted, Target::List(_))) {
                    Some(region) => {
                        format!("region {region} serves some of these topics: read those with another WebSocket")
                    }
                    None => format!(
                        "several nodes serve the partitions of {}, and these credentials are not passed on between them: \
                         name one partition, or use a Pulsar client",
                        self.subject()
                    ),
                };
                Err(Refusal::new(501, text))
            }
        }
    }

    /// Which node has which partition; `None` when one of them cannot be reached in clear.
    fn spread(&self, topics: BTreeMap<u64, TopicName>) -> Option<Places> {
        let mut others: Vec<String> = Vec::new();
        let mut homes = BTreeMap::new();
        for (lane, owner) in self.found.iter().filter(|(_, owner)| !owner.is_here) {
            let url = owner.urls.plain.as_ref()?;
            let place = others.iter().position(|other| other == url).unwrap_or_else(|| {
                others.push(url.clone());
                others.len() - 1
            });
            homes.insert(*lane, HERE + 1 + place);
        }
        Some(Places { topics, homes, others, is_relayed: self.is_relayed })
    }

    fn redirect(&self, other: &Home) -> Result<Found, Refusal> {
        // The client would send its secret again, in clear then.
        let in_clear = other.http_url.as_ref().filter(|_| !(self.tls && self.has_credentials));
        let url = other.https_url.as_ref().filter(|_| self.tls).or(in_clear).ok_or_else(|| {
            let port = if self.tls { "HTTPS" } else { "HTTP" };
            let text = match &other.region {
                Some(region) => format!(
                    "region {region} serves {}, and no {port} URL of it is registered here: ask region {region} itself, or \
                     register one with `clusters update {region}`",
                    self.subject()
                ),
                None => {
                    format!("another node serves {}, and its {port} port is off: use a Pulsar client", self.subject())
                }
            };
            Refusal::new(503, text)
        })?;
        let url = url.trim_end_matches('/');
        Ok(Found::Elsewhere(match url.strip_prefix("http") {
            // `ws` or `wss`, which is what a WebSocket client takes.
            Some(rest) if self.is_socket => format!("ws{rest}{}", self.target),
            _ => format!("{url}{}", self.target),
        }))
    }
}
