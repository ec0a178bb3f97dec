//! Registers a witness in all regions and them in it, or removes it (ADR 0044).

use crate::access::ClientConfig;
use crate::clock;
use crate::exit::Failure;
use crate::geo::auto_failover::{POLL_INTERVAL, VOTERS_PATH, VoterStatus, status};
use crate::geo::protect::{Regions, refuse};
use crate::geo::regions::{client, read, send_with_retry};
use crate::geo::registration::{hosts_of, read_record, register};
use crate::http::{HttpClient, encode};
use crate::notice::Notice;
use base::RegionName;
use net::identity::Trust;
use serde_json::{Value, json};
use std::time::Duration;

const CONNECT_TIME: Duration = Duration::from_secs(15);

/// Returns the witness's name, and the regions. With `trust`, the regions accept only that certificate authority, whatever the
/// witness reports over HTTP.
///
/// # Errors
/// If `location` is no witness, or a region is unreachable, of an older version, or cannot connect to it.
pub async fn add(
    first: ClientConfig,
    overrides: &[(RegionName, String)],
    location: &str,
    trust: Option<&str>,
) -> Result<(RegionName, Vec<RegionName>), Failure> {
    let wanted =
        trust.map(Trust::parse).transpose().map_err(|error| Failure::usage(format!("--trust: {}", error.rule)))?;
    let witness = client(&first, location)?;
    let name = name_of(&witness, location).await?;
    let mut record = replicator_of(&witness, &name).await?;
    record["witness"] = true.into();
    let reported = record["replicatorTrust"].as_str().and_then(|text| Trust::parse(text).ok());
    if wanted.zip(reported).is_some_and(|(wanted, reported)| !wanted.shares_authority_with(&reported)) {
        let reason = format!("{location} reports another certificate authority than --trust names");
        return Err(refuse(
            "everything",
            reason,
            "check --url, and compare --trust with the witness's DATA/identity/ca.pem",
        ));
    }
    if let Some(trust) = trust {
        record["replicatorTrust"] = trust.into();
    }
    let regions = Regions::discover(first, overrides).await?;
    let names: Vec<_> = regions.topology.known.keys().cloned().collect();
    let mut records: Vec<_> = Vec::new();
    for region in &names {
        require_no_replaced_primary(&regions, region).await?;
        let theirs = replicator_of(regions.http(region)?, region).await?;
        if *region == name || theirs["regionNumber"] == record["regionNumber"] {
            let reason = format!("the witness has the name or the number of region {region}");
            return Err(refuse(
                "everything",
                reason,
                "start it with an empty data directory, and another --name or --region-number",
            ));
        }
        let witness_hosts = hosts_of(record["replicatorUrl"].as_str());
        if let Some(host) = hosts_of(theirs["replicatorUrl"].as_str()).intersection(&witness_hosts).next() {
            Notice::InputWarning(&format!(
                "the witness and region {region} are both on {host}: if that fails, no majority is left. Run it in a third place"
            )).emit();
        }
        records.push(theirs);
    }
    let mut former = Vec::new();
    for (region, theirs) in names.iter().zip(&records) {
        register(&witness, &name, region, Some(theirs)).await?;
        former.push(register(regions.http(region)?, region, &name, Some(&record)).await?);
    }
    if let Err(failure) = await_connections(&regions, &names, (&name, &witness)).await {
        // The former registration may be that of a working voter.
        for (region, record) in names.iter().zip(former) {
            register(regions.http(region)?, region, &name, record.as_ref()).await?;
        }
        return Err(failure);
    }
    Ok((name, names))
}

/// Returns the regions that had the witness.
///
/// # Errors
/// If a region is unreachable, or the witness votes on a running automatic failover.
pub async fn remove(
    first: ClientConfig,
    overrides: &[(RegionName, String)],
    name: &RegionName,
) -> Result<Vec<RegionName>, Failure> {
    let regions = Regions::discover(first, overrides).await?;
    let mut having = Vec::new();
    for region in regions.topology.known.keys() {
        if status(&regions, region).await?.witnesses.contains_key(name) {
            having.push(region.clone());
        }
    }
    if having.is_empty() {
        return Err(Failure::refused(format!(
            "no region has a witness {name}: `meridian geo status` lists the witnesses"
        )));
    }
    for region in &having {
        regions.call(region, "DELETE", &format!("clusters/{}", encode(name.as_str())), None).await?;
    }
    super::disarming::warn_of_missing_voters(&regions, &having, name).await;
    Ok(having)
}

/// `None` if the node does not tell this caller.
pub async fn voter_status(http: &HttpClient) -> Option<VoterStatus> {
    serde_json::from_value(read(http, &format!("/admin/v2/{VOTERS_PATH}")).await.ok()?).ok()
}

/// A new witness knows of no election, and would give a lease to a primary that has not heard of its successor.
async fn require_no_replaced_primary(regions: &Regions, region: &RegionName) -> Result<(), Failure> {
    for namespace in status(regions, region).await?.fenced {
        let newest = super::primary::newest(&regions.topology.namespace_regions(&namespace).await?);
        if let Some(primary) = newest.home.filter(|primary| primary != region) {
            let reason = format!("region {region} does not know yet that region {primary} has taken over {namespace}");
            return Err(refuse("everything", reason, "connect the two regions, and run this again"));
        }
    }
    Ok(())
}

async fn name_of(witness: &HttpClient, location: &str) -> Result<RegionName, Failure> {
    let response = send_with_retry(witness, "GET", &format!("/admin/v2/{VOTERS_PATH}"), None).await?;
    let reason = match serde_json::from_slice::<VoterStatus>(&response.body) {
        Ok(status) if status.is_witness => return Ok(status.name),
        Ok(status) => format!("{location} is region {}, which has its own vote", status.name),
        Err(_) if matches!(response.status, 401 | 403) => {
            let reason = format!("{location} refuses the credentials: {}", response.reason());
            return Err(refuse(
                "everything",
                reason,
                "give those of one of its super users, with --url CONTEXT if they are not the regions'",
            ));
        }
        Err(_) => format!("{location} does not respond like a witness: {}", response.reason()),
    };
    Err(refuse(
        "everything",
        reason,
        "start `meridian witness` in a third place, and give the address of its HTTP port",
    ))
}

/// The part of a voter's own cluster record that others need to connect to it.
async fn replicator_of(http: &HttpClient, name: &RegionName) -> Result<Value, Failure> {
    let own = read_record(http, name).await?;
    Ok(
        json!({ "replicatorUrl": own.replicator_url, "replicatorTrust": own.replicator_trust, "regionNumber": own.number }),
    )
}

async fn await_connections(
    regions: &Regions,
    names: &[RegionName],
    (witness, http): (&RegionName, &HttpClient),
) -> Result<(), Failure> {
    let deadline = clock::now() + CONNECT_TIME;
    for region in names {
        loop {
            let link = status(regions, region).await?.witnesses.remove(witness).unwrap_or_default();
            // A region may not have noticed yet that a former witness of this name is gone.
            if link.is_up
                && voter_status(http).await.is_some_and(|own| own.regions.get(region).is_some_and(|back| back.is_up))
            {
                break;
            }
            if clock::now() >= deadline {
                return Err(Failure::refused(format!(
                    "witness {witness} is not added: region {region} cannot connect to it at {}: {}\n  what to do: check --trust, \
                     the witness's --advertised address and its UDP port, and run this again",
                    link.address.unwrap_or_default(),
                    link.reason.as_deref().unwrap_or("no response"),
                )));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    Ok(())
}
