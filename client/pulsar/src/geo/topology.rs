//! Region topology: each region's address, reachability, and view of the namespaces' primary regions.
//!
//! **Invariants**
//! - A1  an unresponsive region is waited for once, not once per namespace.

use super::regions::{Regions, read, strings};
use super::scope::namespace_path;
use crate::access::ClientConfig;
use crate::exit::Failure;
use crate::http::{HttpClient, encode};
use base::{NamespaceName, RegionId, RegionName};
use parity::MoveRegion;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::PrimaryRecord;
use tokio::task::JoinSet;

/// Timeout of the first request to a region.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// Primary-region records per page.
const PAGE_SIZE: usize = 1_000;

const PRIMARIES_PATH: &str = "/admin/v2/meridian/geo/homes";

pub type Primaries = BTreeMap<NamespaceName, PrimaryRecord>;

/// One region.
#[derive(Clone, Debug)]
pub(super) struct KnownRegion {
    number: RegionId,
    /// Its client, with all its primary-region records if it lists them; or why it is unreachable.
    client: Result<(HttpClient, Option<Primaries>), String>,
}

#[derive(Debug)]
pub(super) struct Topology {
    /// The region queried for policies and for the other regions' addresses.
    pub(super) regions: Regions,
    pub(super) known: BTreeMap<RegionName, KnownRegion>,
}

#[derive(Deserialize)]
struct ListedRecord {
    namespace: NamespaceName,
    #[serde(flatten)]
    record: PrimaryRecord,
}

/// One region's view of the namespaces' primary regions.
pub async fn primaries(http: &HttpClient) -> Result<Primaries, Failure> {
    let mut records = Primaries::new();
    loop {
        let after = records.last_key_value().map(|(last, _)| encode(&last.to_string())).unwrap_or_default();
        let page = read(http, &format!("{PRIMARIES_PATH}?after={after}&limit={PAGE_SIZE}")).await?;
        let page: Vec<ListedRecord> = serde_json::from_value(page)
            .map_err(|error| Failure::refused(format!("cannot parse the list of primary regions: {error}")))?;
        let is_last = page.len() < PAGE_SIZE;
        records.extend(page.into_iter().map(|one| (one.namespace, one.record)));
        if is_last {
            return Ok(records);
        }
    }
}

impl Topology {
    /// Discovers all regions through the first one or, if that is unreachable, the next one that the user named.
    pub(super) async fn discover(
        first: ClientConfig,
        path: &str,
        places: &[(RegionName, String)],
    ) -> Result<Self, Failure> {
        let regions = Regions::find_any(first, path, places).await?;
        let mut tasks = JoinSet::new();
        for name in strings(&read(regions.own()?, "/admin/v2/clusters").await?) {
            let Ok(name) = RegionName::parse(&name) else { continue };
            let record = read(regions.own()?, &format!("/admin/v2/clusters/{}", encode(name.as_str()))).await?;
            let number = record["regionNumber"].as_u64().and_then(|number| u8::try_from(number).ok());
            let Some(number) = number.map(RegionId) else { continue };
            let http = regions.client_for(&name, &record);
            tasks.spawn(async move {
                let client = match http {
                    Ok(http) => probe(http).await, // A1
                    Err(failure) => Err(failure.reason().to_owned()),
                };
                (name, KnownRegion { number, client })
            });
        }
        let mut known = BTreeMap::new();
        while let Some(one) = tasks.join_next().await {
            let (name, one) = one.map_err(|error| Failure::io("looking for regions", error))?;
            known.insert(name, one);
        }
        Ok(Self { regions, known })
    }

    /// The regions among which a namespace is replicated.
    pub(super) async fn namespace_regions(&self, namespace: &NamespaceName) -> Result<Vec<MoveRegion>, Failure> {
        let path = format!("/admin/v2/namespaces/{}/replication", namespace_path(namespace));
        let names = strings(&read(self.regions.own()?, &path).await?);
        let mut places = Vec::new();
        for name in names.iter().filter_map(|name| RegionName::parse(name).ok()) {
            let known = self.known.get(&name);
            let number = known.map(|known| known.number).unwrap_or_default();
            let record = match known.map(|known| &known.client) {
                Some(Ok((_, Some(records)))) => Ok(records.get(namespace).cloned().unwrap_or_default()),
                Some(Ok((http, None))) => {
                    primary_record(http, namespace).await.map_err(|failure| failure.reason().to_owned())
                }
                Some(Err(reason)) => Err(reason.clone()),
                None => Err(format!("it is not registered in region {}", self.regions.own)),
            };
            places.push(MoveRegion { name, number, record });
        }
        Ok(places)
    }

    /// # Errors
    /// If the region is not registered.
    pub(super) fn require_known(&self, region: &RegionName) -> Result<(), Failure> {
        if self.known.contains_key(region) {
            return Ok(());
        }
        let known: Vec<&str> = self.known.keys().map(RegionName::as_str).collect();
        let own = &self.regions.own;
        let known = known.join(", ");
        Err(Failure::refused(format!(
            "region {region} is not registered in region {own}, which has {known}: see `meridian geo connect`"
        )))
    }

    pub(super) fn number_of(&self, region: &RegionName) -> Option<RegionId> {
        self.known.get(region).map(|known| known.number)
    }

    /// Makes a reachable region the one that is asked for namespaces and their regions.
    pub(super) fn ask_first(&mut self, region: &RegionName) {
        if let Ok(http) = self.http(region).cloned() {
            self.regions.set_own(region.clone(), http);
        }
    }

    /// From now on, reads each primary record anew instead of from the listing.
    pub(super) fn forget_records(&mut self) {
        self.known.values_mut().flat_map(|known| &mut known.client).for_each(|(_, records)| *records = None);
    }

    pub(super) fn http(&self, region: &RegionName) -> Result<&HttpClient, String> {
        match self.known.get(region).map(|known| &known.client) {
            Some(Ok((http, _))) => Ok(http),
            Some(Err(reason)) => Err(reason.clone()),
            None => Err(format!("region {region} is not registered")),
        }
    }
}

/// The record of one namespace.
async fn primary_record(http: &HttpClient, namespace: &NamespaceName) -> Result<PrimaryRecord, Failure> {
    let record = read(http, &format!("{PRIMARIES_PATH}/{}", namespace_path(namespace))).await?;
    serde_json::from_value(record)
        .map_err(|error| Failure::refused(format!("cannot parse the primary region of {namespace}: {error}")))
}

async fn probe(http: HttpClient) -> Result<(HttpClient, Option<Primaries>), String> {
    match tokio::time::timeout(PROBE_TIMEOUT, primaries(&http)).await {
        Ok(Ok(records)) => Ok((http, Some(records))),
        // Reachable, but records must be read one by one: a tenant admin may not list all of them.
        Ok(Err(failure)) if !failure.is_unreachable() => Ok((http, None)),
        Ok(Err(failure)) => Err(failure.reason().to_owned()),
        Err(_) => Err(format!("no response within {} s", PROBE_TIMEOUT.as_secs())),
    }
}
