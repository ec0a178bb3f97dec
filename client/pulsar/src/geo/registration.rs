//! Reads and writes the cluster records with which regions and witnesses know each other.

use crate::exit::Failure;
use crate::geo::protect::require_success;
use crate::geo::regions::{read, send_with_retry};
use crate::http::{HttpClient, HttpResponse, encode};
use base::RegionName;
use serde_json::Value;
use std::collections::BTreeSet;
use tenancy::ClusterData;

fn path_of(name: &RegionName) -> String {
    format!("/admin/v2/clusters/{}", encode(name.as_str()))
}

pub(super) async fn read_record(http: &HttpClient, name: &RegionName) -> Result<ClusterData, Failure> {
    serde_json::from_value(read(http, &path_of(name)).await?)
        .map_err(|error| Failure::refused(format!("cannot parse the record of cluster {name}: {error}")))
}

/// Sets or removes the record of `name` in the region or witness `at`, and returns the former one.
pub(super) async fn register(
    http: &HttpClient,
    at: &RegionName,
    name: &RegionName,
    record: Option<&Value>,
) -> Result<Option<Value>, Failure> {
    let path = path_of(name);
    let former = Some(send_with_retry(http, "GET", &path, None).await?).filter(HttpResponse::is_success);
    let method = match (&former, record) {
        (_, None) => "DELETE",
        (Some(_), _) => "POST",
        (None, _) => "PUT",
    };
    require_success(at, &send_with_retry(http, method, &path, record).await?)?;
    Ok(former.map(|response| response.json()))
}

/// The hosts of a `replicatorUrl`.
pub(super) fn hosts_of(url: Option<&str>) -> BTreeSet<&str> {
    let addresses = url.unwrap_or_default().trim_start_matches("quic://").split(',');
    addresses.filter_map(|address| Some(address.rsplit_once(':')?.0)).collect()
}
