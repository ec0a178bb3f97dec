//! The only place where a node reads the text of another node's error.
//!
//! There are two reasons to do so:
//! - An *older node* sends a general code, and only its text tells the exact kind. Current nodes send the kind, and their texts are
//!   not read. An older node reads those texts though, so they must keep these phrases as long as it can be in the same cluster.
//! - A *frame has no room* for a kind, because its decoder rejects additional bytes. Its text is then a part of the wire format,
//!   which this module both writes and parses.
//!
//! The decoder of each message calls this module, so that all other code sees kinds.

use crate::{NamespaceName, RegionName, TopicName};

// ── Client errors of an older node

/// The part of Pulsar's error for a topic of another broker that names the topic, if this is that error.
pub fn not_owned_subject(text: &str) -> Option<&str> {
    let (subject, _) = text.split_once(" not served by this instance.")?;
    Some(subject)
}

pub fn is_lookup_throttled(text: &str) -> bool {
    text.contains("limit lookupRate")
}

pub fn is_storage_slow(text: &str) -> bool {
    text.ends_with("its storage is slow or unavailable; try again, and check it with `meridian doctor`")
}

pub fn is_message_size_limit(text: &str) -> bool {
    text.contains(" exceeds the maximum message size")
}

pub fn is_subscription_limit(text: &str) -> bool {
    text.contains(" its limit of ") && text.ends_with(" subscriptions")
}

/// Whether a rejected producer or consumer is over a limit, and not in conflict with another one.
pub fn is_client_limit(text: &str) -> bool {
    text.contains(" limit")
}

// ── Admin failures of an older node

pub fn is_response_too_large(text: &str) -> bool {
    text.contains("above the forwarding limit")
}

pub fn is_tenant_suspended(text: &str) -> bool {
    text.contains("is suspended")
}

pub fn is_primary_elsewhere(text: &str) -> bool {
    text.contains("has its primary in region")
}

// ── Frames without room for a kind

/// How every version begins its error for a cluster call that it does not know.
pub const NOT_UNDERSTOOD: &str = "this node does not understand the request";

pub fn is_not_understood(text: &str) -> bool {
    text.contains(NOT_UNDERSTOOD)
}

/// Ends the rejection of a peer handshake by a node that has no id yet. Members see a new node's record, and dial it, before that
/// node learns its id.
pub const STILL_JOINING: &str = "it is still joining; the connection is retried";

pub fn is_still_joining(text: &str) -> bool {
    text.ends_with(STILL_JOINING)
}

/// The error for a metadata message of a node that a recovery of the region has given up.
pub const EXCLUDED: &str = "the region was recovered without this node";

pub fn is_excluded(text: &str) -> bool {
    text == EXCLUDED
}

/// The reason with which a region closes a replication link that it suspends.
pub const LINK_SUSPENDED: &str = "the topic is inactive in this region";

pub fn is_link_suspended(text: &str) -> bool {
    text == LINK_SUSPENDED
}

const CONFLICT: &str = "conflict: ";
const NOT_REPLICATED: &str = "does not replicate with";
const NO_OWNER: &str = "an owner for topic";

/// Why a region has refused to open a replication link.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkRefusal {
    /// The topics of the two regions differ as explained, until an operator acts.
    Conflict(String),
    /// The remote policies do not include this region, until an operator changes them.
    NotReplicated,
    /// The remote topic has no owner yet.
    NoOwner,
    Other,
}

impl LinkRefusal {
    pub fn parse(reason: &str) -> Self {
        if let Some(explanation) = reason.strip_prefix(CONFLICT) {
            Self::Conflict(explanation.to_owned())
        } else if reason.contains(NOT_REPLICATED) {
            Self::NotReplicated
        } else if reason.starts_with(NO_OWNER) {
            Self::NoOwner
        } else {
            Self::Other
        }
    }

    /// Whether the refusal lasts until an operator acts.
    pub fn needs_operator(&self) -> bool {
        match self {
            Self::Conflict(_) | Self::NotReplicated => true,
            Self::NoOwner | Self::Other => false,
        }
    }

    pub fn conflict_text(explanation: &str) -> String {
        format!("{CONFLICT}{explanation}")
    }

    /// `from` has asked for the link, and `own` refuses it.
    pub fn not_replicated_text(namespace: &NamespaceName, from: &RegionName, own: &RegionName) -> String {
        format!(
            "namespace {namespace} does not exist here or {NOT_REPLICATED} {from}, and neither does the topic: in region {own}, add \
             {from} with `meridian admin namespaces set-clusters`, or create the topic and use `topics set-replication-clusters`"
        )
    }

    /// From a topic whose settings differ from the policies that have admitted the link.
    pub fn no_longer_replicated_text(namespace: &NamespaceName, from: &RegionName) -> String {
        format!("namespace {namespace} {NOT_REPLICATED} region {from} here")
    }

    pub fn no_owner_text(topic: &TopicName, is_assigned: bool) -> String {
        let state = if is_assigned { "is being found" } else { "cannot be found: no node takes topics" };
        format!("{NO_OWNER} {topic} {state}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type Predicate = fn(&str) -> bool;

    /// The texts are those that version 0.4 writes. Do not update them when a message is reworded.
    #[test]
    fn each_text_of_an_older_node_is_recognized() {
        let texts: [(Predicate, &str); 14] = [
            (
                |text| not_owned_subject(text) == Some("Namespace bundle for topic (persistent://acme/orders/t)"),
                "Namespace bundle for topic (persistent://acme/orders/t) not served by this instance. Please redo the lookup. \
                 Request is denied: namespace=acme/orders",
            ),
            (
                is_lookup_throttled,
                "tenant acme has reached its limit lookupRate of 5 a second: try again, keep producers and consumers open, or \
                 have a super user raise it",
            ),
            (
                is_storage_slow,
                "topic persistent://acme/orders/t is still loading: its storage is slow or unavailable; try again, and check it \
                 with `meridian doctor`",
            ),
            (
                is_message_size_limit,
                "message of 9 bytes exceeds the maximum message size: maxMessageSize of the broker, the tenant or the topic is 8; \
                 send smaller messages or raise it",
            ),
            (is_subscription_limit, "topic persistent://acme/orders/t has reached its limit of 3 subscriptions"),
            (is_subscription_limit, "topic non-persistent://acme/orders/t has reached its limit of subscriptions"),
            (is_client_limit, "topic persistent://acme/orders/t has reached its limit of 3 producers"),
            (
                is_client_limit,
                "tenant acme has 2 consumers open, its limit maxConsumers is 2: close some or raise maxConsumers of the tenant",
            ),
            (
                is_response_too_large,
                "the response has 9000000 bytes, above the forwarding limit of 8388608: query this topic separately",
            ),
            (
                is_tenant_suspended,
                "tenant acme is suspended; a super user ends that with `meridian admin tenants resume acme`",
            ),
            (is_primary_elsewhere, "namespace acme/orders has its primary in region west: connect to that region"),
            (is_not_understood, "this node does not understand the request: unknown variant `JoinWithRole`"),
            (
                is_still_joining,
                "node 3 was dialled and a node at 10.0.0.1:6650 that has not joined answered: it is still joining; the connection \
                 is retried",
            ),
            (is_link_suspended, "the topic is inactive in this region"),
        ];
        for (is_recognized, text) in texts {
            assert!(is_recognized(text), "{text}");
            assert!(!is_recognized("the topic is closing; look it up again"), "{text}");
        }
    }

    #[test]
    fn link_refusals_keep_their_texts_and_round_trip() {
        let topic = TopicName::parse("acme/orders/t").unwrap();
        let east = RegionName::parse("east").unwrap();
        let west = RegionName::parse("west").unwrap();
        let cases = [
            (
                LinkRefusal::conflict_text("they differ"),
                "conflict: they differ",
                LinkRefusal::Conflict("they differ".to_owned()),
            ),
            (
                LinkRefusal::not_replicated_text(topic.namespace(), &west, &east),
                "namespace acme/orders does not exist here or does not replicate with west, and neither does the topic: in region \
                 east, add west with `meridian admin namespaces set-clusters`, or create the topic and use `topics \
                 set-replication-clusters`",
                LinkRefusal::NotReplicated,
            ),
            (
                LinkRefusal::no_longer_replicated_text(topic.namespace(), &west),
                "namespace acme/orders does not replicate with region west here",
                LinkRefusal::NotReplicated,
            ),
            (
                LinkRefusal::no_owner_text(&topic, true),
                "an owner for topic persistent://acme/orders/t is being found",
                LinkRefusal::NoOwner,
            ),
            (
                LinkRefusal::no_owner_text(&topic, false),
                "an owner for topic persistent://acme/orders/t cannot be found: no node takes topics",
                LinkRefusal::NoOwner,
            ),
        ];
        for (written, on_wire, kind) in cases {
            assert_eq!(written, on_wire);
            assert_eq!(LinkRefusal::parse(on_wire), kind);
        }
        assert_eq!(LinkRefusal::parse("the topic is unloaded"), LinkRefusal::Other);
    }
}
