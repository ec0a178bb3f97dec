//! The addresses and certificate authorities (CAs) that a region announces, and how another region's record of it follows them.
//!
//! The record keeps the last announcement, which tells the operator's values from the region's own (ADR 0069).
//!
//! **Invariants**
//! - I1  a URL follows only while it has exactly the addresses that the region announced last.
//! - I2  the trust gains the CAs that the region has added, and loses those that it has dropped. All others stay as they are.

use super::ClusterData;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

const PEM_BEGIN: &str = "-----BEGIN CERTIFICATE-----";
const PEM_END: &str = "-----END CERTIFICATE-----";

/// The fields of a [`ClusterData`] that follow from a region's nodes and its identity.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ClusterAnnouncement {
    pub service_url: Option<String>,
    pub service_url_tls: Option<String>,
    pub broker_service_url: Option<String>,
    pub broker_service_url_tls: Option<String>,
    pub replicator_url: Option<String>,
    /// PEM.
    pub replicator_trust: String,
}

impl ClusterData {
    /// Applies an announcement of the region that this record describes.
    pub fn follow(&mut self, new: ClusterAnnouncement) {
        let last = self.announced.take();
        if let Some(last) = &last {
            follow_url(&mut self.service_url, &last.service_url, &new.service_url);
            follow_url(&mut self.service_url_tls, &last.service_url_tls, &new.service_url_tls);
            follow_url(&mut self.broker_service_url, &last.broker_service_url, &new.broker_service_url);
            follow_url(&mut self.broker_service_url_tls, &last.broker_service_url_tls, &new.broker_service_url_tls);
            // Without this URL, the region would no longer be a peer.
            if new.replicator_url.is_some() {
                follow_url(&mut self.replicator_url, &last.replicator_url, &new.replicator_url);
            }
        }
        if let Some(trust) = &mut self.replicator_trust {
            follow_trust(trust, last.as_ref().map(|last| last.replicator_trust.as_str()), &new.replicator_trust);
        }
        self.announced = Some(Box::new(new));
    }
}

/// I1
fn follow_url(registered: &mut Option<String>, last: &Option<String>, new: &Option<String>) {
    if registered.as_deref().map(addresses) == last.as_deref().map(addresses) {
        registered.clone_from(new);
    }
}

/// The scheme and the addresses of `scheme://a:1,b:2`, in any order.
fn addresses(url: &str) -> (&str, BTreeSet<&str>) {
    let (scheme, list) = url.split_once("://").unwrap_or(("", url));
    (scheme, list.trim_end_matches('/').split(',').collect())
}

/// I2
fn follow_trust(registered: &mut String, last: Option<&str>, new: &str) {
    let announced = certificates(new);
    let known = certificates(registered);
    let former = match last {
        Some(last) => certificates(last),
        // A fingerprint has authenticated the region, so it stands for the only CA of a first announcement.
        None if known.is_empty() && announced.len() == 1 => return,
        None => Vec::new(),
    };
    if announced.is_empty() || announced == former {
        return;
    }

    let of_region = announced.iter().filter(|ca| known.contains(ca) || !former.contains(ca));
    let of_operator = known.iter().filter(|ca| !former.contains(ca) && !announced.contains(ca));
    let trusted: Vec<_> = of_region.chain(of_operator).collect();
    if known.is_empty() || trusted.is_empty() || trusted.iter().copied().eq(&announced) {
        // A fingerprint cannot name several CAs.
        new.clone_into(registered);
    } else {
        *registered =
            trusted.iter().map(|lines| [PEM_BEGIN, "\n", &lines.join("\n"), "\n", PEM_END, "\n"].concat()).collect();
    }
}

/// The base64 lines of each certificate. PEM fixes their length, so equal certificates have equal lines.
fn certificates(pem: &str) -> Vec<Vec<&str>> {
    let bodies = pem.split(PEM_BEGIN).skip(1).filter_map(|rest| Some(rest.split_once(PEM_END)?.0));
    bodies.map(|body| body.split_whitespace().collect()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pem(names: &str) -> String {
        names.split(' ').map(|name| [PEM_BEGIN, name, PEM_END, ""].join("\n")).collect()
    }

    /// The registered URL after the region has announced these lists of addresses.
    fn url_after(registered: &str, announcements: &[&str]) -> String {
        let url = |list: &str| Some(format!("quic://{list}"));
        let mut record = ClusterData { replicator_url: url(registered), ..ClusterData::default() };
        for list in announcements {
            record.follow(ClusterAnnouncement { replicator_url: url(list), ..ClusterAnnouncement::default() });
        }
        record.replicator_url.unwrap().replace("quic://", "")
    }

    fn trust_after(registered: &str, announcements: &[&str]) -> String {
        let mut record = ClusterData { replicator_trust: Some(registered.to_owned()), ..ClusterData::default() };
        for names in announcements {
            record.follow(ClusterAnnouncement { replicator_trust: pem(names), ..ClusterAnnouncement::default() });
        }
        record.replicator_trust.unwrap()
    }

    #[test]
    fn i1_only_the_regions_own_addresses_follow() {
        assert_eq!(url_after("b:1,a:1", &["a:1,b:1", "a:1,b:1,c:1"]), "a:1,b:1,c:1");
        assert_eq!(url_after("a:1", &["a:1", "a:1,b:1", "c:1"]), "c:1");
        for by_operator in ["balancer:1", "a:1", "a:1,b:1,relay:1"] {
            assert_eq!(url_after(by_operator, &["a:1,b:1", "a:1,b:1,c:1"]), by_operator);
        }
    }

    #[test]
    fn i2_the_trust_follows_and_keeps_the_operators_changes() {
        for (registered, announcements, expected) in [
            ("old", &["old", "new old"][..], "new old"),
            ("old", &["old", "new old", "new"], "new"),
            ("old", &["old", "new"], "new"),
            ("old", &["new old", "new"], "new"),
            ("old spare", &["old", "new old", "new"], "new spare"),
        ] {
            assert_eq!(trust_after(&pem(registered), announcements), pem(expected), "{announcements:?}");
        }

        let mut without_stolen = pem("second");
        follow_trust(&mut without_stolen, Some(&pem("second stolen")), &pem("third second stolen"));
        assert_eq!(without_stolen, pem("third second"));
    }

    #[test]
    fn a_fingerprint_stays_until_the_ca_changes() {
        assert_eq!(trust_after("00ff", &["old", "old"]), "00ff");
        assert_eq!(trust_after("00ff", &["old", "new old"]), pem("new old"));
        assert_eq!(trust_after("00ff", &["new old"]), pem("new old"));
    }
}
