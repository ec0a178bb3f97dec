//! Test fixture: a node whose topics are all owned by another node, for which the test supplies the replies.

use super::fixture::{Fixture, TestResponse};
use crate::state_machine::peer_requests::PeerRequest;
use crate::{AdminEffect, Method};
use api::admin_command::{AdminReply, TopicOp};
use base::{NamespaceName, NodeId};
use membership::OwnerRecord;
use tenancy::{BundleRange, keys};

const OWNER: NodeId = NodeId(2);

/// `acme/orders` has the topics `t` and `a+b`, and `p` with three partitions, of which the last was never used.
pub(super) fn remote_topics() -> Fixture {
    let mut fixture = Fixture::of_nodes(2).seed();
    fixture.ok(Method::Put, "/admin/v2/tenants/pulsar", r#"{"allowedClusters":["east"]}"#);
    fixture.ok(Method::Put, "/admin/v2/namespaces/pulsar/system", "");
    assign_all(&mut fixture, NodeId(1), 1);
    for topic in ["t", "a%2Bb"] {
        fixture.ok(Method::Put, &format!("/admin/v2/persistent/acme/orders/{topic}"), "");
    }
    fixture.ok(Method::Put, "/admin/v2/persistent/acme/orders/p/partitions", "3");
    fixture.ok(Method::Post, "/admin/v2/persistent/acme/orders/p/createMissedPartitions", "");
    fixture.ok(Method::Delete, "/admin/v2/persistent/acme/orders/p-partition-2", "");
    assign_all(&mut fixture, OWNER, 2);
    fixture.audited.clear();
    fixture
}

fn assign_all(fixture: &mut Fixture, node: NodeId, epoch: u64) {
    for (namespace, index) in
        ["acme/orders", "pulsar/system"].into_iter().flat_map(|name| (0..4).map(move |n| (name, n)))
    {
        let lower = index * 0x4000_0000_u32;
        let range = BundleRange { lower, upper: lower.saturating_add(0x4000_0000) };
        let record = OwnerRecord { node, incarnation: 1, epoch, moving_to: None };
        fixture.put(keys::owner_key(&NamespaceName::parse(namespace).unwrap(), range), record.encode());
    }
}

/// Sends a request. `owner` gets the local name of the topic and the operation of each command that is forwarded.
pub(super) fn exec(
    fixture: &mut Fixture,
    (method, path, body): (Method, &str, &str),
    mut owner: impl FnMut(&str, TopicOp) -> AdminReply,
) -> TestResponse {
    let request = fixture.start(method, path, body);
    while let Some(AdminEffect::PeerRequest { id, content, .. }) = fixture.out.pop() {
        let PeerRequest { topic, op, .. } = serde_json::from_slice(&content).unwrap();
        fixture.peer_response(OWNER, id, &serde_json::to_vec(&owner(topic.local(), op)).unwrap().into());
    }
    fixture.response_to(request).unwrap()
}

pub(super) fn get(fixture: &mut Fixture, path: &str, owner: impl FnMut(&str, TopicOp) -> AdminReply) -> TestResponse {
    exec(fixture, (Method::Get, path, ""), owner)
}

pub(super) fn header<'a>(response: &'a TestResponse, name: &str) -> Option<&'a str> {
    response.headers.iter().find(|(own, _)| own == name).map(|(_, value)| value.as_str())
}
