//! Refusals that may come from a stale view: another node may just have granted the permission or changed the policy.
//!
//! Clients do not repeat a request after such a refusal. So it is held until the view is current, and then decided again.
//!
//! **Out of scope**  Holding the request (`ownership::check`), and the refusal of a schema (`registrar`).
//!
//! **Tests**  `ownership/tests/stale_view.rs`, and `chaos/live/python/read_your_writes.py`.

use crate::ownership::check::OwnershipCheck;
use crate::session::authorization::consumed;
use crate::session::env::SessionEnv;
use api::client::{Durability, SubType};
use api::event::ErrorCode;
use api::io::ConnId;
use api::request::{ClientRequest, SubscribeRequest};
use base::{SubscriptionName, TopicName};
use tenancy::{Authorization, Object, Operation};

/// Whether a changed policy or quota could avert this refusal. Permissions are checked earlier, because a denial is audited.
pub(super) fn depends_on_settings(code: ErrorCode) -> bool {
    matches!(code, ErrorCode::LimitReached(_))
        || matches!(code.general(), ErrorCode::NotAllowed | ErrorCode::TopicNotFound | ErrorCode::IncompatibleSchema)
}

impl SessionEnv<'_> {
    pub(super) fn can_check(&self, check: OwnershipCheck) -> bool {
        self.router.bundles.can_check(self.router.core, check)
    }

    /// Call only if [`Self::can_check`] is true.
    pub(super) fn hold_until_current(&mut self, conn: ConnId, request: ClientRequest) {
        self.router.with_bundles(|bundles, env| bundles.begin_refresh(conn, request, env));
    }

    /// Whether this node's view denies the request, and can be brought up to date first.
    pub(super) fn may_lack_recent_permission(&self, conn: ConnId, request: &ClientRequest) -> bool {
        let can_check =
            || self.router.core.authorization != Authorization::Off && self.can_check(OwnershipCheck::NotDone);
        match request {
            ClientRequest::Lookup { topic, .. }
            | ClientRequest::LookupInListener { topic, .. }
            | ClientRequest::GetPartitions { topic, .. }
            | ClientRequest::CreateIfMissing { topic, .. } => {
                can_check() && self.denies(conn, Operation::Lookup, topic)
            }
            ClientRequest::CreateProducer(request) => {
                can_check() && self.denies(conn, Operation::Produce, &request.topic)
            }
            ClientRequest::Subscribe(request) => can_check() && self.denies_subscription(conn, request),
            _ => false,
        }
    }

    fn denies(&self, conn: ConnId, operation: Operation, topic: &str) -> bool {
        let Ok(topic) = TopicName::parse(topic) else { return false };
        self.check_permission(conn, operation, Object::Topic(&topic)).is_err()
    }

    fn denies_subscription(&self, conn: ConnId, request: &SubscribeRequest) -> bool {
        let Ok(topic) = TopicName::parse(&request.topic) else { return false };
        let Ok(subscription) = SubscriptionName::parse(&request.subscription) else { return false };
        let is_reader = request.durability == Durability::NonDurable && request.sub_type == SubType::Exclusive;
        self.check_permission(conn, Operation::Consume, consumed(&topic, &subscription, is_reader)).is_err()
    }
}
