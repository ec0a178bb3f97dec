//! The only place where the client, the tools and the worker read the text of a server's error.
//!
//! Pulsar's protocol and its admin API have only a code and a text, and they use one code for several causes. The server may also be
//! Pulsar itself. So each error is classified here as it arrives. Use the code or the status wherever that is enough.

use wire::pulsar::ServerError;

/// What a server's error says beyond its code or HTTP status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The server has no such route, as opposed to no such object.
    UnknownPath,
    /// The same under `/admin/v2/meridian/`, which means that the node is of an older version.
    UnknownMeridianPath,
    TenantMissing,
    NamespaceMissing,
    TenantSuspended,
    /// A query for a single topic has named a partitioned one.
    QueryOfPartitionedTopic,
    /// So has a deletion.
    DeletionOfPartitionedTopic,
    /// The topic has producers or subscriptions, and the deletion is not forced.
    TopicInUse,
    /// The tenant has exceeded its lookup rate.
    LookupQuota,
    /// The tenant has as many connections or consumers as it may have.
    ClientQuota,
    /// Another producer has this name, as opposed to exclusive access.
    ProducerNameTaken,
    SubscriptionTypeDisabled,
}

impl Cause {
    /// Classifies an error of the admin API.
    pub fn of_http(status: u16, text: &str) -> Option<Self> {
        let cause = match status {
            403 if text.contains("is suspended") => Self::TenantSuspended,
            404 if text.starts_with("no such path: /admin/v2/meridian/") => Self::UnknownMeridianPath,
            404 if text.starts_with("no such path") => Self::UnknownPath,
            404 if text == "Tenant does not exist" => Self::TenantMissing,
            404 if text == "Namespace does not exist" => Self::NamespaceMissing,
            404 if text.contains("it is partitioned") => Self::QueryOfPartitionedTopic,
            400.. if text.contains("is a partitioned topic: delete it") => Self::DeletionOfPartitionedTopic,
            400.. if text.contains("active producers") => Self::TopicInUse,
            _ => return None,
        };
        Some(cause)
    }

    /// Classifies an error of the binary protocol.
    pub fn of_pulsar(code: ServerError, text: &str) -> Option<Self> {
        let cause = match code {
            ServerError::MetadataError if text.contains("limit lookupRate") => Self::LookupQuota,
            ServerError::ProducerBusy if text.contains("already connected") => Self::ProducerNameTaken,
            _ if text.contains("its limit maxConnections is") => Self::ClientQuota,
            _ if text.contains("its limit maxConsumers is") => Self::ClientQuota,
            _ if text.contains("is not enabled") => Self::SubscriptionTypeDisabled,
            _ => return None,
        };
        Some(cause)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_of_the_admin_api_are_classified() {
        let cases = [
            (
                403,
                "role 'a' may not consume: tenant acme is suspended, and its data is kept",
                Some(Cause::TenantSuspended),
            ),
            (403, "role 'a' may not consume", None),
            (
                404,
                "no such path: /admin/v2/meridian/groups/a/b; after /admin/v2 comes",
                Some(Cause::UnknownMeridianPath),
            ),
            (404, "no such path: /topics/persistent/a/b/t/keys; a path begins with admin", Some(Cause::UnknownPath)),
            (404, "Tenant does not exist", Some(Cause::TenantMissing)),
            (404, "Namespace does not exist", Some(Cause::NamespaceMissing)),
            (404, "Topic t not found: it is partitioned, query its partitions", Some(Cause::QueryOfPartitionedTopic)),
            (404, "Topic t not found", None),
            (
                409,
                "t is a partitioned topic: delete it with DELETE …/t/partitions",
                Some(Cause::DeletionOfPartitionedTopic),
            ),
            (412, "Topic t has active producers/subscriptions; close them or use force", Some(Cause::TopicInUse)),
        ];
        for (status, text, cause) in cases {
            assert_eq!(Cause::of_http(status, text), cause, "{text}");
        }
    }

    #[test]
    fn errors_of_the_binary_protocol_are_classified() {
        use ServerError::{ConsumerBusy, MetadataError, NotAllowedError, ProducerBusy};
        let cases = [
            (MetadataError, "tenant acme has reached its limit lookupRate of 5 a second", Some(Cause::LookupQuota)),
            (ProducerBusy, "Producer with name 'p' is already connected to the topic", Some(Cause::ProducerNameTaken)),
            (ProducerBusy, "topic has an exclusive producer connected or waiting", None),
            (ConsumerBusy, "Exclusive consumer is already connected to subscription 's'", None),
            (ConsumerBusy, "tenant acme has 2 consumers open, its limit maxConsumers is 2", Some(Cause::ClientQuota)),
            (
                NotAllowedError,
                "tenant acme has 2 connections open, its limit maxConnections is 2",
                Some(Cause::ClientQuota),
            ),
            (
                NotAllowedError,
                "Subscription type Exclusive is not enabled on topic t",
                Some(Cause::SubscriptionTypeDisabled),
            ),
        ];
        for (code, text, cause) in cases {
            assert_eq!(Cause::of_pulsar(code, text), cause, "{text}");
        }
    }
}
