//! The errors of client requests.

use base::error_text;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The kind of a client error. Each protocol maps it to its own codes, in a `match` without a wildcard.
///
/// The last kinds are special cases of [general](Self::general) ones, which are all that an older node knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub enum ErrorCode {
    /// The client repeats the lookup and tries again.
    NotReady,
    /// This node serves nothing now, or not on this address: the client must use another node.
    NodeUnavailable,
    /// Storage is full or unavailable.
    Storage,
    /// The broker, topic or policy does not allow or support the operation.
    NotAllowed,
    /// The request is inconsistent or refers to something that does not exist.
    Invalid,
    /// Invalid topic, namespace or tenant name.
    InvalidName,
    /// Checksum mismatch.
    Checksum,
    /// The client is not authenticated.
    Unauthenticated,
    /// The role lacks the permission.
    Unauthorized,
    TopicNotFound,
    SubscriptionNotFound,
    ConsumerNotFound,
    /// Another producer has the name or exclusive access.
    ProducerBusy,
    /// Another producer has permanently fenced this one.
    ProducerFenced,
    /// The backlog quota is exceeded and the producer must wait.
    BacklogQuotaHold,
    /// The backlog quota is exceeded and the producer must fail.
    BacklogQuotaExceeded,
    /// Other consumers hold the subscription.
    ConsumerBusy,
    /// The requested key hash ranges cannot be assigned.
    HashRangeConflict,
    /// The topic is terminated.
    Terminated,
    /// Over a limit.
    TooMany,
    /// The schema is incompatible with the topic's.
    IncompatibleSchema,
    /// The transaction coordinator does not run on this node now.
    CoordinatorNotFound,
    /// The transaction is unknown, or another role's.
    TxnNotFound,
    /// The transaction's status does not allow the request.
    InvalidTxnStatus,
    /// Another transaction has acknowledged the message.
    TxnConflict,
    /// An idempotent producer has skipped sequence numbers.
    OutOfOrderSequence,
    /// The message is larger than the topic allows.
    TooLarge,
    /// A record's timestamp is outside the range that the topic allows.
    InvalidTimestamp,
    /// Fewer nodes are writable than the topic's `min.insync.replicas`.
    NotEnoughReplicas,
    /// No other kind fits.
    Failed,

    /// `NotReady`, because this node does not own the topic.
    #[serde(skip)]
    NotOwned,
    /// `NotReady`, because the tenant has exceeded its lookup rate. The same node accepts the request a little later.
    #[serde(skip)]
    LookupThrottled,
    /// `NotReady`, because the topic's storage has not responded in time.
    #[serde(skip)]
    StorageSlow,
    /// A limit for which Pulsar has no code of its own.
    #[serde(skip)]
    LimitReached(Limit),
}

/// A limit of the broker, a tenant, a topic or a subscription.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// For a message in Kafka's format, the kind is [`ErrorCode::TooLarge`] instead.
    MessageSize,
    Subscriptions,
    Producers,
    Consumers,
}

/// A kind, and a message that names the object, the rule and the remedy. The message is only for people.
pub type BrokerError = (ErrorCode, String);

impl ErrorCode {
    /// Every kind, for the tests that pin the codes of each protocol.
    pub const ALL: [Self; 37] = [
        Self::NotReady,
        Self::NodeUnavailable,
        Self::Storage,
        Self::NotAllowed,
        Self::Invalid,
        Self::InvalidName,
        Self::Checksum,
        Self::Unauthenticated,
        Self::Unauthorized,
        Self::TopicNotFound,
        Self::SubscriptionNotFound,
        Self::ConsumerNotFound,
        Self::ProducerBusy,
        Self::ProducerFenced,
        Self::BacklogQuotaHold,
        Self::BacklogQuotaExceeded,
        Self::ConsumerBusy,
        Self::HashRangeConflict,
        Self::Terminated,
        Self::TooMany,
        Self::IncompatibleSchema,
        Self::CoordinatorNotFound,
        Self::TxnNotFound,
        Self::InvalidTxnStatus,
        Self::TxnConflict,
        Self::OutOfOrderSequence,
        Self::TooLarge,
        Self::InvalidTimestamp,
        Self::NotEnoughReplicas,
        Self::Failed,
        Self::NotOwned,
        Self::LookupThrottled,
        Self::StorageSlow,
        Self::LimitReached(Limit::MessageSize),
        Self::LimitReached(Limit::Subscriptions),
        Self::LimitReached(Limit::Producers),
        Self::LimitReached(Limit::Consumers),
    ];

    /// Whether the same request may succeed later, without a change of the client or of a setting.
    pub fn is_retriable(self) -> bool {
        match self {
            Self::NotReady
            | Self::NodeUnavailable
            | Self::Storage
            | Self::BacklogQuotaHold
            | Self::BacklogQuotaExceeded
            | Self::TooMany
            | Self::CoordinatorNotFound
            | Self::NotEnoughReplicas
            | Self::NotOwned
            | Self::LookupThrottled
            | Self::StorageSlow => true,
            Self::NotAllowed
            | Self::Invalid
            | Self::InvalidName
            | Self::Checksum
            | Self::Unauthenticated
            | Self::Unauthorized
            | Self::TopicNotFound
            | Self::SubscriptionNotFound
            | Self::ConsumerNotFound
            | Self::ProducerBusy
            | Self::ProducerFenced
            | Self::ConsumerBusy
            | Self::HashRangeConflict
            | Self::Terminated
            | Self::IncompatibleSchema
            | Self::TxnNotFound
            | Self::InvalidTxnStatus
            | Self::TxnConflict
            | Self::OutOfOrderSequence
            | Self::TooLarge
            | Self::InvalidTimestamp
            | Self::Failed
            | Self::LimitReached(Limit::MessageSize | Limit::Subscriptions | Limit::Producers | Limit::Consumers) => {
                false
            }
        }
    }

    /// Whether this is `NotReady` or one of its special cases.
    pub fn is_not_ready(self) -> bool {
        self.general() == Self::NotReady
    }

    /// The kind of which this one is a special case, or else itself.
    pub fn general(self) -> Self {
        match self {
            Self::NotOwned | Self::LookupThrottled | Self::StorageSlow => Self::NotReady,
            Self::LimitReached(Limit::MessageSize | Limit::Subscriptions) => Self::NotAllowed,
            Self::LimitReached(Limit::Producers) => Self::ProducerBusy,
            Self::LimitReached(Limit::Consumers) => Self::ConsumerBusy,
            general => general,
        }
    }

    /// The kind of an error of an older node, which sends only general kinds.
    pub fn from_older_node(general: Self, text: &str) -> Self {
        match general {
            Self::NotReady if error_text::not_owned_subject(text).is_some() => Self::NotOwned,
            Self::NotReady if error_text::is_lookup_throttled(text) => Self::LookupThrottled,
            Self::NotReady if error_text::is_storage_slow(text) => Self::StorageSlow,
            Self::NotAllowed if error_text::is_message_size_limit(text) => Self::LimitReached(Limit::MessageSize),
            Self::NotAllowed if error_text::is_subscription_limit(text) => Self::LimitReached(Limit::Subscriptions),
            Self::ProducerBusy if error_text::is_client_limit(text) => Self::LimitReached(Limit::Producers),
            Self::ConsumerBusy if error_text::is_client_limit(text) => Self::LimitReached(Limit::Consumers),
            other => other,
        }
    }
}

/// Transaction coordinators send errors as JSON, and an older node drops a message with a name that it does not know. No response to
/// a transactional request distinguishes the special cases.
impl Serialize for ErrorCode {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Self::serialize(&self.general(), serializer)
    }
}

impl<'de> Deserialize<'de> for ErrorCode {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::deserialize(deserializer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_has_only_the_names_of_general_kinds() {
        for code in ErrorCode::ALL {
            let json = serde_json::to_string(&code).unwrap();
            assert_eq!(json, format!("\"{:?}\"", code.general()));
            assert_eq!(serde_json::from_str::<ErrorCode>(&json).unwrap(), code.general());
        }
    }

    #[test]
    fn the_text_of_an_older_node_selects_only_special_cases_of_its_code() {
        let cases = [
            (
                ErrorCode::NotOwned,
                "Namespace bundle for topic (t) not served by this instance. Please redo the lookup.",
            ),
            (ErrorCode::LookupThrottled, "tenant acme has reached its limit lookupRate of 5 a second"),
            (
                ErrorCode::StorageSlow,
                "topic t cannot be read now: its storage is slow or unavailable; try again, and check it with `meridian doctor`",
            ),
            (ErrorCode::LimitReached(Limit::MessageSize), "message of 9 bytes exceeds the maximum message size"),
            (ErrorCode::LimitReached(Limit::Subscriptions), "topic t has reached its limit of 3 subscriptions"),
            (ErrorCode::LimitReached(Limit::Producers), "topic t has reached its limit of 3 producers"),
            (ErrorCode::LimitReached(Limit::Consumers), "topic t has reached its limit of consumers"),
            (ErrorCode::ConsumerBusy, "Exclusive consumer is already connected to subscription 's'"),
        ];
        for (code, text) in cases {
            assert_eq!(ErrorCode::from_older_node(code.general(), text), code);
            assert_eq!(ErrorCode::from_older_node(ErrorCode::Failed, text), ErrorCode::Failed);
        }
    }
}
