//! Decides whether two regions may be connected, and which record each one gets of the other.

use crate::exit::Failure;
use crate::geo::protect::refuse;
use crate::geo::registration::hosts_of;
use base::{RegionId, RegionName};
use net::identity::Trust;
use std::collections::BTreeMap;
use std::net::IpAddr;
use tenancy::ClusterData;

const ADDRESS_REMEDY: &str =
    "restart it with --bind and --advertised set to an address that the other region can reach";

/// What a region knows of itself and of the others.
#[derive(Clone, Debug)]
pub(super) struct RegionRecords {
    pub name: RegionName,
    pub own: ClusterData,
    /// The registered regions and witnesses.
    pub others: BTreeMap<RegionName, ClusterData>,
    /// The regions that `geo remove-region` has removed here.
    pub removed: BTreeMap<RegionName, RegionId>,
}

/// # Errors
/// With the first conflict and its remedy.
pub(super) fn check(own: &RegionRecords, peer: &RegionRecords) -> Result<(), Failure> {
    require_different_names(own, peer)?;
    for (region, other) in [(own, peer), (peer, own)] {
        region.require_free_number(other)?;
        match region.others.get(&other.name) {
            Some(registered) => region.require_same_region(other, registered)?,
            None => region.require_not_removed(other)?,
        }
        region.require_no_wildcard()?;
    }
    require_no_lone_loopback(own, peer)
}

/// Loopback addresses pass if both regions have them, because they may run on one machine.
fn require_no_lone_loopback(own: &RegionRecords, peer: &RegionRecords) -> Result<(), Failure> {
    let (local, host, remote) = match (own.find_host(is_loopback), peer.find_host(is_loopback)) {
        (Some(host), None) => (&own.name, host, &peer.name),
        (None, Some(host)) => (&peer.name, host, &own.name),
        _ => return Ok(()),
    };
    let reason = format!("region {local} advertises the loopback address {host}, which region {remote} may not reach");
    Err(refuse("everything", reason, ADDRESS_REMEDY))
}

fn require_different_names(own: &RegionRecords, peer: &RegionRecords) -> Result<(), Failure> {
    let name = &own.name;
    if *name != peer.name {
        return Ok(());
    }
    if own.own.replicator_trust == peer.own.replicator_trust {
        let reason = format!("--admin-url and --peer-admin-url both lead to region {name}");
        return Err(refuse("everything", reason, "give the other region's admin API as --peer-admin-url"));
    }
    let reason = format!("both regions are named {name}");
    Err(refuse("everything", reason, "start one with an empty data directory and another --region"))
}

fn trust_of(record: &ClusterData) -> Option<Trust> {
    Trust::parse(record.replicator_trust.as_deref()?).ok()
}

fn ip_of(host: &str) -> Option<IpAddr> {
    let ip: IpAddr = host.trim_matches(['[', ']']).parse().ok()?;
    Some(ip.to_canonical())
}

fn is_wildcard(host: &str) -> bool {
    ip_of(host).is_some_and(|ip| ip.is_unspecified())
}

fn is_loopback(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost") || ip_of(host).is_some_and(|ip| ip.is_loopback())
}

impl RegionRecords {
    /// The record that this region needs of `other`. It keeps the operator's other fields, and a trust that may name several CAs.
    pub(super) fn record_for(&self, other: &Self) -> ClusterData {
        let registered = self.others.get(&other.name).cloned().unwrap_or_default();
        let advertised = other.own.clone();
        let has_trust = trust_of(&registered).is_some();
        ClusterData {
            service_url: advertised.service_url,
            service_url_tls: advertised.service_url_tls,
            broker_service_url: advertised.broker_service_url,
            broker_service_url_tls: advertised.broker_service_url_tls,
            replicator_url: advertised.replicator_url,
            replicator_trust: if has_trust { registered.replicator_trust.clone() } else { advertised.replicator_trust },
            number: advertised.number,
            ..registered
        }
    }

    fn number(&self) -> RegionId {
        self.own.number.unwrap_or_default()
    }

    fn require_free_number(&self, other: &Self) -> Result<(), Failure> {
        let name = &other.name;
        let number = other.number();
        let mut known = self.others.iter().chain([(&self.name, &self.own)]);
        let Some((owner, _)) = known.find(|(known, record)| *known != name && record.number == Some(number)) else {
            return Ok(());
        };
        let reason = format!("region {name} has number {number}, which region {} knows as that of {owner}", self.name);
        Err(refuse(
            "everything",
            reason,
            "start one of the two with an empty data directory and another --region-number",
        ))
    }

    /// Checks that `other` is the region that is registered here under its name.
    fn require_same_region(&self, other: &Self, registered: &ClusterData) -> Result<(), Failure> {
        let here = &self.name;
        let name = &other.name;
        let replace = format!(
            "If it is a new region, give it a new name and number, and retire the former one with `meridian geo remove-region {name}`"
        );
        if registered.witness {
            let reason = format!("region {here} has a witness named {name}");
            return Err(refuse(
                "everything",
                reason,
                "start the region with an empty data directory and another --region",
            ));
        }
        if let Some(number) = registered.number.filter(|number| *number != other.number()) {
            let reason =
                format!("region {name} has number {}, but region {here} has registered it as {number}", other.number());
            let remedy =
                format!("if it has lost its disks, start it on empty ones with --region-number {number}. {replace}");
            return Err(refuse("everything", reason, &remedy));
        }
        if let (Some(expected), Some(reported)) = (trust_of(registered), trust_of(&other.own))
            && !expected.shares_authority_with(&reported)
        {
            let reason =
                format!("region {name} has another certificate authority than region {here} has registered for it");
            let remedy = format!(
                "check the admin URLs. If it has lost its disks, start it on empty ones with its former identity directory. {replace}"
            );
            return Err(refuse("everything", reason, &remedy));
        }
        Ok(())
    }

    /// Message IDs contain the region's number, and a removed region has missed deletions and moves.
    fn require_not_removed(&self, other: &Self) -> Result<(), Failure> {
        let here = &self.name;
        let name = &other.name;
        let number = other.number();
        let reason = if self.removed.contains_key(name) {
            format!("region {name} was removed from region {here}")
        } else if let Some((former, _)) = self.removed.iter().find(|(_, removed)| **removed == number) {
            format!("region {name} has number {number}, as had region {former}, which was removed from region {here}")
        } else {
            return Ok(());
        };
        Err(refuse("everything", reason, "start a region with an empty data directory, and a new name and number"))
    }

    fn require_no_wildcard(&self) -> Result<(), Failure> {
        let Some(host) = self.find_host(is_wildcard) else { return Ok(()) };
        Err(refuse(
            "everything",
            format!("region {} advertises the wildcard address {host}", self.name),
            ADDRESS_REMEDY,
        ))
    }

    /// The first of its replication hosts that matches.
    fn find_host(&self, matches: fn(&str) -> bool) -> Option<&str> {
        hosts_of(self.own.replicator_url.as_deref()).into_iter().find(|host| matches(host))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn region(name: &str, number: u8, host: &str) -> RegionRecords {
        let own = ClusterData {
            replicator_url: Some(format!("quic://{host}:6660")),
            replicator_trust: Some(format!("{number:02x}").repeat(32)),
            number: Some(RegionId(number)),
            ..ClusterData::default()
        };
        RegionRecords { name: RegionName::parse(name).unwrap(), own, others: BTreeMap::new(), removed: BTreeMap::new() }
    }

    #[test]
    fn an_address_that_the_other_region_cannot_reach_is_refused_in_both_directions() {
        let east = region("east", 1, "east.example.com");
        for (host, kind) in [
            ("0.0.0.0", "wildcard"),
            ("[::]", "wildcard"),
            ("127.0.0.2", "loopback"),
            ("[::1]", "loopback"),
            ("[::ffff:127.0.0.1]", "loopback"),
            ("localhost", "loopback"),
        ] {
            let west = region("west", 2, host);
            for failure in [check(&east, &west).unwrap_err(), check(&west, &east).unwrap_err()] {
                assert!(failure.reason().contains(&format!("west advertises the {kind}")), "{}", failure.reason());
            }
        }
        assert!(check(&region("east", 1, "localhost"), &region("west", 2, "127.0.0.1")).is_ok());
    }

    #[test]
    fn a_record_keeps_the_operators_fields_and_trust() {
        let mut east = region("east", 1, "east");
        let west = region("west", 2, "west");
        let registered = ClusterData {
            proxy_service_url: Some("pulsar+ssl://proxy:443".to_owned()),
            replicator_url: Some("quic://former:6660".to_owned()),
            replicator_trust: Some(format!("sha256:{}", "02".repeat(32))),
            ..west.own.clone()
        };
        east.others.insert(west.name.clone(), registered.clone());
        assert!(check(&east, &west).is_ok());
        assert_eq!(
            east.record_for(&west),
            ClusterData { replicator_url: west.own.replicator_url.clone(), ..registered }
        );
    }
}
