//! The reasons in `Refused` and `Close` frames on which the other region acts.
//!
//! These frames have a text and no code, and all versions recognise the phrases below in it. So the phrases are part of the
//! protocol. Only this module writes and reads them.

use base::{NamespaceName, RegionName, TopicName};

const CONFLICT_PREFIX: &str = "conflict: ";
const NO_OWNER_PREFIX: &str = "an owner for topic";
const NOT_REPLICATED_PHRASE: &str = "does not replicate with";

/// The text of [`CloseReason::Inactive`].
pub const INACTIVE: &str = "the topic is inactive in this region";

/// Why a receiver has refused to open a link.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RefusalReason {
    /// The two topics cannot be replicas of each other.
    Conflict {
        explanation: String,
    },
    /// The receiver's policies do not name the sender's region.
    NotReplicated,
    /// No node owns the topic yet, so the receiver has not looked at its replica.
    NoOwner,
    Other,
}

impl RefusalReason {
    pub fn decode(text: &str) -> Self {
        // The prefixes come first, because the rest of such a text has a topic's name, which may contain any phrase.
        if let Some(explanation) = text.strip_prefix(CONFLICT_PREFIX) {
            Self::Conflict { explanation: explanation.to_owned() }
        } else if text.starts_with(NO_OWNER_PREFIX) {
            Self::NoOwner
        } else if text.contains(NOT_REPLICATED_PHRASE) {
            Self::NotReplicated
        } else {
            Self::Other
        }
    }

    /// Whether the refusal lasts until an operator acts.
    pub fn needs_operator(&self) -> bool {
        match self {
            Self::Conflict { .. } | Self::NotReplicated => true,
            Self::NoOwner | Self::Other => false,
        }
    }
}

/// Why a sender has closed its link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CloseReason {
    /// The sender's region does not use the topic, and has suspended its links.
    Inactive,
    Other,
}

impl CloseReason {
    pub fn decode(text: &str) -> Self {
        if text == INACTIVE { Self::Inactive } else { Self::Other }
    }
}

/// The text of [`RefusalReason::Conflict`].
pub fn conflict(explanation: &str) -> String {
    format!("{CONFLICT_PREFIX}{explanation}")
}

/// The text of [`RefusalReason::NoOwner`].
pub fn no_owner(topic: &TopicName, is_being_assigned: bool) -> String {
    let outlook = if is_being_assigned { "is being found" } else { "cannot be found: no node takes topics" };
    format!("{NO_OWNER_PREFIX} {topic} {outlook}")
}

/// The text of [`RefusalReason::NotReplicated`], with the remedy in the `receiver`'s region.
pub fn not_replicated(namespace: &NamespaceName, sender: &RegionName, receiver: &RegionName) -> String {
    format!(
        "namespace {namespace} does not exist here or {NOT_REPLICATED_PHRASE} {sender}, and neither does the topic: in region \
         {receiver}, add {sender} with `meridian admin namespaces set-clusters`, or create the topic and use \
         `topics set-replication-clusters`"
    )
}

/// The text of [`RefusalReason::NotReplicated`] from a topic whose settings differ from those that admitted the link.
pub fn no_longer_replicated(namespace: &NamespaceName, sender: &RegionName) -> String {
    format!("namespace {namespace} {NOT_REPLICATED_PHRASE} region {sender} here")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_texts_are_those_that_older_versions_send_and_recognise() {
        let topic = TopicName::parse("persistent://acme/orders/new").unwrap();
        let east = RegionName::parse("east").unwrap();
        let west = RegionName::parse("west").unwrap();
        let cases = [
            (conflict("why"), "conflict: why", RefusalReason::Conflict { explanation: "why".to_owned() }),
            (
                no_owner(&topic, true),
                "an owner for topic persistent://acme/orders/new is being found",
                RefusalReason::NoOwner,
            ),
            (
                not_replicated(topic.namespace(), &east, &west),
                "namespace acme/orders does not exist here or does not replicate with east, and neither does the topic: in \
                 region west, add east with `meridian admin namespaces set-clusters`, or create the topic and use `topics \
                 set-replication-clusters`",
                RefusalReason::NotReplicated,
            ),
            (
                no_longer_replicated(topic.namespace(), &east),
                "namespace acme/orders does not replicate with region east here",
                RefusalReason::NotReplicated,
            ),
        ];
        for (text, expected, reason) in cases {
            assert_eq!(text, expected);
            assert_eq!(RefusalReason::decode(&text), reason);
        }
        assert_eq!(RefusalReason::decode("the topic reopens to start replication"), RefusalReason::Other);
        assert_eq!(CloseReason::decode("the topic is inactive in this region"), CloseReason::Inactive);
        assert_eq!(CloseReason::decode("the sender halted"), CloseReason::Other);
    }
}
