//! One client: from its request to its end.
//!
//! **States**  finding (who asks, which partitions, who serves them) → fetching (the request's body, if it matters) → serving (a [`Role`] does what the client wants) → over.
//!
//! **Invariants**
//! - I1  a client gets one answer: a refusal before it is let in, or [`Effect::Begin`] and later one end.
//! - I2  it waits for no answer longer than [`ANSWER_MAX`], whatever has become of the broker's.
//!
//! **Not here**  What each kind of client is served (`socket`, `post`, `stream`, `settle`).

use crate::answer::{Answer, CLOSE_DONE, Refusal};
use crate::find::{Finding, Found, Places};
use crate::moves::Moves;
use crate::route::{Request, Wish};
use base::{Effects, Mono, Now, TopicName, earliest};
use broker::ask::{Ask, Credentials};
use broker::fact::Fact;
use bytes::Bytes;
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::time::Duration;

/// The node that a session speaks to first; others have higher numbers.
pub const HERE: usize = 0;

/// So long the broker may take to find the topic, and then to let the client in or to do what it wants.
const ANSWER_MAX: Duration = Duration::from_secs(30);

/// What a session wants done.
#[derive(Debug)]
pub enum Effect {
    /// Another node serves some of the topics: from now on it is spoken to under this number, by a [`crate::Relay`].
    Connect {
        node: usize,
        /// `pulsar://host:port`.
        url: String,
    },
    Ask {
        node: usize,
        ask: Ask,
    },
    /// So many bytes of what this node told are dealt with: `ClientInput::Written`.
    Took {
        node: usize,
        bytes: u64,
    },
    /// The client is let in: from now on it is told what [`Session::next_text`] gives.
    Begin,
    /// What came with the request is wanted now: [`Session::bring`].
    Fetch,
    End(End),
}

/// How a client is let go.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum End {
    /// It was not let in, or wanted nothing but this.
    Answer(Answer),
    /// After [`Effect::Begin`]: what waits is written first. The code is a WebSocket's.
    Close { code: u16, reason: String },
}

/// What a role wants of the broker, whichever node that is.
#[derive(Debug)]
pub(crate) enum Want {
    Ask(Ask),
    /// So many bytes of what this consumer was sent are dealt with.
    Took {
        consumer_id: u64,
        bytes: u64,
    },
}

/// The producer or consumer that an ask is about: they are numbered by partition.
fn lane_of(ask: &Ask) -> Option<u64> {
    match ask {
        Ask::Produce(ask) => Some(ask.producer_id),
        Ask::Publish(ask) => Some(ask.producer_id),
        Ask::CloseProducer { producer_id, .. } => Some(*producer_id),
        Ask::Subscribe(ask) => Some(ask.consumer_id),
        Ask::Flow { consumer_id, .. }
        | Ask::CloseConsumer { consumer_id, .. }
        | Ask::Unsubscribe { consumer_id, .. } => Some(*consumer_id),
        Ask::Ack(ask) => Some(ask.consumer_id),
        Ask::AckFor(ask) => Some(ask.request_id),
        Ask::GiveBack(ask) => Some(ask.consumer_id),
        Ask::Fail(ask) => Some(ask.consumer_id),
        Ask::Seek(ask) => Some(ask.consumer_id),
        Ask::Login(_) | Ask::Here | Ask::Partitions { .. } | Ask::Owner { .. } | Ask::Topics(_) => None,
    }
}

/// What a role wants beside its asks.
#[derive(Debug)]
pub(crate) enum Next {
    Wait,
    Begin,
    /// This partition is lost, and is to be opened again where it is now.
    Lost(u64),
    /// These topics are wanted too, and are to be opened where they are, under these numbers.
    Opens(Vec<(u64, TopicName)>),
    Answer(Answer),
    Done(&'static str),
}

/// What comes of something that a client or the broker said.
pub(crate) type Outcome = Result<Next, Refusal>;

/// Serves one kind of client.
pub(crate) trait Role: Debug + Send {
    /// The broker tells something; what concerns nobody is told to all.
    fn hear(&mut self, now: Now, fact: Fact, fx: &mut Effects<Want>) -> Outcome;

    /// The client says something.
    fn read(&mut self, _now: Now, _message: &[u8], _fx: &mut Effects<Want>) -> Outcome {
        Ok(Next::Wait)
    }

    /// The client takes more; it has taken all that it was given before.
    fn next_text(&mut self, _now: Now, _fx: &mut Effects<Want>) -> Option<String> {
        None
    }

    /// Whether something waits for the client.
    fn has_text(&self) -> bool {
        false
    }

    /// Whether the client may say more.
    fn may_read(&self) -> bool {
        true
    }

    /// The client has left: it takes no more messages.
    fn leave(&mut self) {}

    /// Whether the broker has been asked for everything that the client wanted.
    fn is_settled(&self) -> bool {
        true
    }

    /// Whether it goes on when a topic moves.
    fn can_move(&self) -> bool {
        false
    }

    /// Nothing more comes from this partition, until it is opened again.
    fn lose(&mut self, _lane: u64, _fx: &mut Effects<Want>) {}

    fn reopen(&mut self, _lane: u64, _fx: &mut Effects<Want>) {}

    fn next_deadline(&self) -> Option<Mono> {
        None
    }

    fn on_deadline(&mut self, _now: Now, _fx: &mut Effects<Want>) -> Outcome {
        Ok(Next::Wait)
    }

    /// The broker says nothing more, for this reason: what the client is answered.
    fn give_up(&mut self, refusal: Refusal) -> Outcome {
        Err(refusal)
    }
}

mod follow;

#[derive(Debug)]
enum Phase {
    Finding(Box<Finding>),
    /// On these topics.
    Fetching(Vec<TopicName>),
    Serving(Box<dyn Role>),
    Over,
}

/// One client's session.
#[derive(Debug)]
pub struct Session {
    wish: Option<Wish>,
    content_type: Option<String>,
    credentials: Credentials,
    /// The topic, or its partitions, and who serves them.
    places: Places,
    /// Other nodes that are spoken to.
    connected: BTreeSet<usize>,
    moves: Moves,
    phase: Phase,
    /// It was let in.
    begun: bool,
    /// Until then: when it is told that no answer comes.
    give_up_at: Mono,
}

impl Session {
    /// Begins with the credentials of the request.
    pub fn open(now: Now, request: &Request, wish: Wish, fx: &mut Effects<Effect>) -> Self {
        let (credentials, content_type) = (request.credentials(), request.content_type.clone());
        fx.push(Effect::Ask { node: HERE, ask: Ask::Login(Box::new(credentials.clone())) });
        let phase = Phase::Finding(Box::new(Finding::new(request, &credentials, &wish)));
        Self {
            wish: Some(wish),
            content_type,
            credentials,
            places: Places::default(),
            connected: BTreeSet::new(),
            moves: Moves::default(),
            phase,
            begun: false,
            give_up_at: now.mono + ANSWER_MAX,
        }
    }

    /// Takes the body of the request.
    pub fn bring(&mut self, now: Now, body: Bytes, fx: &mut Effects<Effect>) {
        if let (Phase::Fetching(topics), Some(wish)) = (&mut self.phase, &mut self.wish) {
            let topics = std::mem::take(topics);
            let outcome = wish.set_body(body, self.content_type.as_deref());
            let outcome = outcome.and_then(|()| self.serve(now, &topics, fx));
            self.conclude(outcome, fx);
        }
    }

    /// A node tells something.
    pub fn hear(&mut self, now: Now, node: usize, fact: Fact, fx: &mut Effects<Effect>) {
        let (bytes, is_entry) = (fact.bytes(), matches!(fact, Fact::Entry(_)));
        if fact == Fact::Ping {
            fx.push(Effect::Ask { node, ask: Ask::Here });
        }
        let mut wants = Effects::new();
        let is_of_a_move = self.is_of_a_move(now, &fact);
        let outcome = match &mut self.phase {
            _ if is_of_a_move => self.follow(now, fact, fx),
            Phase::Fetching(_) | Phase::Over => Ok(Next::Wait),
            Phase::Serving(role) => role.hear(now, fact, &mut wants),
            Phase::Finding(finding) => match finding.hear(now.mono, fact, &mut wants) {
                Ok(Found::NotYet) => Ok(Next::Wait),
                Ok(Found::Elsewhere(location)) => Ok(Next::Answer(Answer::redirect(location))),
                Ok(Found::Known(places)) => self.go_there(now, places, fx),
                Err(refusal) => Err(refusal),
            },
        };
        self.pass_on(wants, fx);
        match &outcome {
            Ok(Next::Lost(lane)) => self.moves.lose(now.mono, *lane),
            Ok(Next::Opens(topics)) => {
                topics.iter().for_each(|(lane, _)| self.moves.lose(now.mono, *lane));
                self.places.topics.extend(topics.iter().cloned());
            }
            _ => (),
        }
        // An entry is held until its messages are taken.
        if !is_entry || matches!(self.phase, Phase::Over) {
            fx.push(Effect::Took { node, bytes });
        }
        self.conclude(outcome, fx);
    }

    /// It is known who serves the topics.
    fn go_there(&mut self, now: Now, places: Places, fx: &mut Effects<Effect>) -> Outcome {
        self.places = places;
        let topics: Vec<TopicName> = self.places.topics.values().cloned().collect();
        if self.wish.as_ref().is_some_and(Wish::has_body) {
            self.phase = Phase::Fetching(topics);
            fx.push(Effect::Fetch);
            return Ok(Next::Wait);
        }
        self.serve(now, &topics, fx)
    }

    /// Before another node is asked for the first time.
    fn connect(&mut self, node: usize, fx: &mut Effects<Effect>) {
        if node == HERE || !self.connected.insert(node) {
            return;
        }
        fx.push(Effect::Connect { node, url: self.places.others[node - HERE - 1].clone() });
        fx.push(Effect::Ask { node, ask: Ask::Login(Box::new(self.credentials.clone())) });
    }

    fn serve(&mut self, now: Now, topics: &[TopicName], fx: &mut Effects<Effect>) -> Outcome {
        let Some(wish) = self.wish.take() else { return Ok(Next::Wait) };
        let mut wants = Effects::new();
        let (role, next) = wish.serve(now, topics, &mut wants)?;
        self.phase = Phase::Serving(role);
        self.give_up_at = now.mono + ANSWER_MAX;
        self.pass_on(wants, fx);
        Ok(next)
    }

    /// Has each node do what it is to do.
    fn pass_on(&mut self, mut wants: Effects<Want>, fx: &mut Effects<Effect>) {
        for want in wants.drain() {
            match want {
                Want::Ask(ask) => {
                    let node = self.home(lane_of(&ask));
                    self.connect(node, fx);
                    fx.push(Effect::Ask { node, ask });
                }
                Want::Took { consumer_id, bytes } => {
                    fx.push(Effect::Took { node: self.home(Some(consumer_id)), bytes });
                }
            }
        }
    }

    /// The node of a producer or consumer.
    fn home(&self, lane: Option<u64>) -> usize {
        lane.and_then(|lane| self.places.homes.get(&lane).copied()).unwrap_or(HERE)
    }

    /// The client says something over its WebSocket.
    pub fn read(&mut self, now: Now, message: &[u8], fx: &mut Effects<Effect>) {
        if let Phase::Serving(role) = &mut self.phase {
            let mut wants = Effects::new();
            let outcome = role.read(now, message, &mut wants);
            self.pass_on(wants, fx);
            self.conclude(outcome, fx);
        }
    }

    /// Whether more may be read of what the client says.
    pub fn may_read(&self) -> bool {
        match &self.phase {
            Phase::Serving(role) => role.may_read(),
            Phase::Finding(_) | Phase::Fetching(_) | Phase::Over => false,
        }
    }

    /// The client has left. What it said before still counts: whoever reads that goes on until [`Session::is_settled`].
    pub fn leave(&mut self) {
        if let Phase::Serving(role) = &mut self.phase {
            role.leave();
        }
    }

    /// Whether everything that the client has said is on its way to the broker.
    pub fn is_settled(&self) -> bool {
        !matches!(&self.phase, Phase::Serving(role) if !role.is_settled())
    }

    /// The next message for the client, which has taken all of the earlier ones.
    pub fn next_text(&mut self, now: Now, fx: &mut Effects<Effect>) -> Option<String> {
        let Phase::Serving(role) = &mut self.phase else { return None };
        let mut wants = Effects::new();
        let text = if self.begun { role.next_text(now, &mut wants) } else { None };
        self.pass_on(wants, fx);
        text
    }

    /// Whether [`Session::next_text`] has something.
    pub fn has_text(&self) -> bool {
        matches!(&self.phase, Phase::Serving(role) if self.begun && role.has_text())
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        let give_up_at = Some(self.give_up_at).filter(|_| !self.begun);
        match &self.phase {
            Phase::Serving(role) => earliest(give_up_at, earliest(role.next_deadline(), self.moves.next_deadline())),
            Phase::Finding(finding) => earliest(give_up_at, finding.next_deadline()),
            // The listener waits for the body as long as it likes.
            Phase::Fetching(_) | Phase::Over => None,
        }
    }

    pub fn on_deadline(&mut self, now: Now, fx: &mut Effects<Effect>) {
        if !self.begun && self.give_up_at <= now.mono && !matches!(self.phase, Phase::Fetching(_)) {
            return self.break_off(&format!("no answer within {} s", ANSWER_MAX.as_secs()), fx); // I2
        }
        self.look_for_lost(now, fx);
        let mut wants = Effects::new();
        let outcome = match &mut self.phase {
            Phase::Serving(role) => role.on_deadline(now, &mut wants),
            Phase::Finding(finding) => {
                finding.on_deadline(now.mono, &mut wants);
                Ok(Next::Wait)
            }
            Phase::Fetching(_) | Phase::Over => return,
        };
        self.pass_on(wants, fx);
        self.conclude(outcome, fx);
    }

    /// The broker ended the connection, or cannot go on with it.
    pub fn break_off(&mut self, reason: &str, fx: &mut Effects<Effect>) {
        let refusal = Refusal::new(503, reason);
        let outcome = match &mut self.phase {
            Phase::Serving(role) => role.give_up(refusal),
            Phase::Finding(_) | Phase::Fetching(_) | Phase::Over => Err(refusal),
        };
        self.conclude(outcome, fx);
    }

    fn conclude(&mut self, outcome: Outcome, fx: &mut Effects<Effect>) {
        if matches!(self.phase, Phase::Over) {
            return; // I1
        }
        let end = match outcome {
            Ok(Next::Wait | Next::Lost(_) | Next::Opens(_)) => return,
            Ok(Next::Begin) => {
                assert!(!self.begun, "session I1: a client is let in once");
                self.begun = true;
                return fx.push(Effect::Begin);
            }
            Ok(Next::Answer(answer)) => End::Answer(answer),
            Ok(Next::Done(reason)) => End::Close { code: CLOSE_DONE, reason: reason.to_owned() },
            Err(refusal) if self.begun => End::Close { code: refusal.close_code(), reason: refusal.reason },
            Err(refusal) => End::Answer(refusal.into()),
        };
        self.phase = Phase::Over;
        fx.push(Effect::End(end));
    }
}
