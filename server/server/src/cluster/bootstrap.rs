//! Bootstrap decision for a node without an id: create the region, join it, or wait.
//!
//! A pure function of the responses from the other configured addresses (ADR 0009 §2).
//!
//! **Invariants**
//! - I1  only the first seed node creates a region, and only after every other seed node has reported that it is
//!   empty: a seed node whose disk was wiped finds the members and joins them as a new node.

use base::RegionName;
use serde::{Deserialize, Serialize};

const REMEDY: &str = "Start them, or correct [node] founders or join, and restart this node";

/// Whether a node has joined a region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum JoinStatus {
    /// The node has no id yet.
    Empty,
    /// It belongs to the region.
    Member,
    /// A member that stores nothing, and that this node's configuration does not list. No node reports this of itself.
    #[serde(skip)]
    Broker,
}

/// A failed call to a configured address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ProbeError {
    pub(crate) reason: String,
    /// Its certificates belong to a different region, so retrying cannot help.
    pub(crate) untrusted: bool,
}

impl From<String> for ProbeError {
    fn from(reason: String) -> Self {
        Self { reason, untrusted: false }
    }
}

/// An address and its response or error.
pub(crate) type ProbeResult = (String, Result<(RegionName, JoinStatus), ProbeError>);

/// The next step of a node without an id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum BootstrapAction {
    Create,
    /// Request a node id from this member.
    Join(String),
    /// Retry; the text names the nodes being waited for.
    Wait(String),
    /// A permanent error; the text gives the remedy.
    Fail(String),
}

/// `first`: this node is the first configured seed node. `others`: the results for all other configured addresses.
pub(crate) fn decide(region: &RegionName, first: bool, others: &[ProbeResult]) -> BootstrapAction {
    for (address, response) in others {
        match response {
            Ok((found, _)) if found != region => {
                return BootstrapAction::Fail(format!(
                    "{address} is a node of region {found}, and this one is of region {region}: correct [node] founders"
                ));
            }
            Ok((_, JoinStatus::Member)) => return BootstrapAction::Join(address.clone()),
            Ok((_, JoinStatus::Empty | JoinStatus::Broker)) | Err(_) => (),
        }
    }
    let failed = || others.iter().filter_map(|(address, response)| Some((address, response.as_ref().err()?)));
    if let Some((address, failed)) = failed().find(|(_, failed)| failed.untrusted) {
        return BootstrapAction::Fail(format!("{address} and this node cannot be of one region: {}", failed.reason));
    }
    if let Some((address, _)) = others.iter().find(|(_, response)| matches!(response, Ok((_, JoinStatus::Broker)))) {
        return BootstrapAction::Wait(format!(
            "the broker {address} shows that region {region} exists. Start a storage node that has its data. If there is \
             none, restart all brokers, and the founders create an empty region"
        ));
    }
    let missing: Vec<String> = failed().map(|(address, failed)| format!("{address} ({})", failed.reason)).collect();
    if first && missing.is_empty() {
        return BootstrapAction::Create; // I1
    }
    if missing.is_empty() {
        return BootstrapAction::Wait("the first node of [node] founders has not created the region yet".to_owned());
    }
    let missing = missing.join(", ");
    BootstrapAction::Wait(format!("these nodes do not answer: {missing}. {REMEDY}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn east() -> RegionName {
        RegionName::parse("east").unwrap()
    }

    fn probes(answers: &[(&str, Option<JoinStatus>)]) -> Vec<ProbeResult> {
        let response = |status: &Option<JoinStatus>| match status {
            Some(status) => Ok((east(), status.clone())),
            None => Err("connection refused".to_owned().into()),
        };
        answers.iter().map(|(address, status)| ((*address).to_owned(), response(status))).collect()
    }

    #[test]
    fn i1_only_the_first_seed_node_bootstraps_and_only_when_all_others_are_empty() {
        let all_empty = probes(&[("b:1", Some(JoinStatus::Empty)), ("c:1", Some(JoinStatus::Empty))]);
        assert_eq!(decide(&east(), true, &all_empty), BootstrapAction::Create);
        assert!(matches!(decide(&east(), false, &all_empty), BootstrapAction::Wait(_)));
        let one_silent = probes(&[("b:1", Some(JoinStatus::Empty)), ("c:1", None)]);
        assert_eq!(
            decide(&east(), true, &one_silent),
            BootstrapAction::Wait(format!("these nodes do not answer: c:1 (connection refused). {REMEDY}"))
        );
    }

    #[test]
    fn i1_a_wiped_first_seed_node_joins_the_existing_region() {
        let others = probes(&[("b:1", None), ("c:1", Some(JoinStatus::Member))]);
        assert_eq!(decide(&east(), true, &others), BootstrapAction::Join("c:1".to_owned()));
    }

    #[test]
    fn a_running_broker_keeps_empty_founders_from_creating_a_region() {
        let others = probes(&[("b:1", Some(JoinStatus::Empty)), ("d:1", Some(JoinStatus::Broker))]);
        let BootstrapAction::Wait(text) = decide(&east(), true, &others) else { panic!("it does not wait") };
        assert!(text.contains("the broker d:1") && text.contains("restart all brokers"), "{text}");
    }

    #[test]
    fn wrong_certificates_are_refused_unless_another_address_is_a_member() {
        let foreign = ProbeError { reason: "another authority".to_owned(), untrusted: true };
        let mut others = vec![("b:1".to_owned(), Err(foreign))];
        let BootstrapAction::Fail(text) = decide(&east(), true, &others) else { panic!("it waits") };
        assert_eq!(text, "b:1 and this node cannot be of one region: another authority");
        others.extend(probes(&[("c:1", Some(JoinStatus::Member))]));
        assert_eq!(decide(&east(), true, &others), BootstrapAction::Join("c:1".to_owned()));
    }

    #[test]
    fn a_node_of_another_region_is_refused_by_name() {
        let west = RegionName::parse("west").unwrap();
        let others = vec![("b:1".to_owned(), Ok((west, JoinStatus::Member)))];
        let BootstrapAction::Fail(text) = decide(&east(), true, &others) else { panic!("it was taken") };
        assert!(text.contains("b:1 is a node of region west"), "{text}");
    }
}
