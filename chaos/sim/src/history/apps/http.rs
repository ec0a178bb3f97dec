//! What the HTTP and WebSocket clients of a run did and saw. A message's number is its index in [`HttpHistory::messages`].

use std::collections::{BTreeMap, BTreeSet};

/// Where a message is stored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    pub region: usize,
    pub partition: i64,
    pub ledger: i64,
    pub entry: i64,
}

#[derive(Clone, Debug, Default)]
pub struct Message {
    pub producer: usize,
    pub key: String,
    /// It has a producer name and a sequence id.
    pub is_deduplicated: bool,
    /// Its producer has a name, and the server chooses the sequence ids.
    pub continues_sequence: bool,
    /// When it was created, before its first attempt.
    pub step: u64,
    /// The region of each attempt to publish it.
    pub attempts: Vec<usize>,
    pub is_confirmed: bool,
    /// From a response that names it.
    pub place: Option<Place>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Delivery {
    pub message: usize,
    pub place: Place,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    Subscription(&'static str),
    Earliest,
    Latest,
    After(Place),
}

/// One streamed response or WebSocket of a consumer or reader.
#[derive(Clone, Debug)]
pub struct Read {
    pub source: Source,
    /// When the client began to connect, and when it was accepted.
    pub request_step: u64,
    pub accept_step: u64,
    pub deliveries: Vec<Delivery>,
}

#[derive(Clone, Debug, Default)]
pub struct HttpHistory {
    pub messages: Vec<Message>,
    pub reads: Vec<Read>,
    /// When an acknowledgement on a subscription first got its 204.
    pub confirmed_acks: BTreeMap<(&'static str, Place), u64>,
    /// The messages that each subscription's clients have acknowledged, or found among its dead letters.
    pub processed: BTreeMap<&'static str, BTreeSet<usize>>,
    /// The whole topic in one region at the end.
    pub log: Option<BTreeMap<Place, usize>>,
}
