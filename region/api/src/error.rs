//! The errors of client requests.

/// Why a request failed. Each protocol maps these to its own error codes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum ErrorCode {
    /// Retriable: the client repeats the lookup and tries again.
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
    /// Retriable: the transaction coordinator does not run on this node now.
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
    /// Retriable: fewer nodes are writable than the topic's `min.insync.replicas`.
    NotEnoughReplicas,
    /// None of the above.
    Failed,
}

/// An error code and a message that names the object, the rule and the remedy.
pub type BrokerError = (ErrorCode, String);
