//! Region addresses and HTTP clients for the `geo` commands.
//!
//! **Invariants**
//! - R1  credentials used over TLS are sent in plaintext only to an address that the user gave.

use super::scope::namespace_path;
use crate::access::{ClientConfig, Security, WebUrl};
use crate::admin::api;
use crate::exit::Failure;
use crate::geo::scope::Scope;
use crate::http::{HttpClient, HttpResponse, encode};
use base::{Backoff, NamespaceName, RegionName};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Attempts on 503, and the delay before the second one.
const TRIES_MAX: u32 = 6;
const BACKOFF: Backoff = Backoff::from_millis(200, 30_000);

/// The first region contacted, and all regions that it or the user names.
#[derive(Debug)]
pub struct Regions {
    pub(super) own: RegionName,
    first: ClientConfig,
    /// Those that were looked up, or named by the user.
    known: BTreeMap<RegionName, HttpClient>,
}

/// `NAME=URL` or `NAME=CONTEXT`.
pub fn parse_region_arg(text: &str) -> Result<(RegionName, String), Failure> {
    let pair = text.split_once('=').filter(|(_, location)| !location.is_empty());
    let (name, location) = pair.ok_or_else(|| {
        Failure::usage(format!("--region {text}: use NAME=URL, or NAME=CONTEXT for different credentials"))
    })?;
    Ok((RegionName::parse(name).map_err(Failure::usage)?, location.to_owned()))
}

pub(super) fn client(first: &ClientConfig, location: &str) -> Result<HttpClient, Failure> {
    if location.contains(':') {
        return Ok(HttpClient::new(WebUrl::parse(location)?, first.caller.clone()));
    }
    let access = ClientConfig::of_context(location)?;
    Ok(HttpClient::new(access.web, access.caller))
}

impl Regions {
    /// `overrides` holds the user's `--region` flags.
    pub async fn find(first: ClientConfig, path: &str, overrides: &[(RegionName, String)]) -> Result<Self, Failure> {
        let http = HttpClient::new(first.web.clone(), first.caller.clone());
        let status = read(&http, &format!("/admin/v2/meridian/geo/status{path}?topics=0")).await?;
        let own = status["region"].as_str().unwrap_or_default();
        let own = RegionName::parse(own).map_err(|_| {
            Failure::refused("the server did not report its region; check that it runs this version of Meridian")
        })?;
        let mut known = BTreeMap::from([(own.clone(), http)]);
        for (name, location) in overrides {
            known.insert(name.clone(), client(&first, location)?);
        }
        Ok(Self { own, first, known })
    }

    /// Like [`Regions::find`], but tries the regions that the user named if the first is unreachable.
    pub(super) async fn find_any(
        first: ClientConfig,
        path: &str,
        overrides: &[(RegionName, String)],
    ) -> Result<Self, Failure> {
        let lost = match Self::find(first.clone(), path, overrides).await {
            Err(lost) if lost.is_unreachable() => lost,
            found => return found,
        };
        for (_, location) in overrides {
            let next = match location.contains(':') {
                true => ClientConfig { web: WebUrl::parse(location)?, ..first.clone() },
                false => ClientConfig::of_context(location)?,
            };
            match Self::find(next, path, overrides).await {
                Err(lost) if lost.is_unreachable() => (),
                found => return found,
            }
        }
        Err(lost.hint("name a healthy region: --admin-url URL, or --region NAME=URL"))
    }

    pub fn own(&self) -> Result<&HttpClient, Failure> {
        self.known.get(&self.own).ok_or_else(|| Failure::refused("the region of the admin URL is no longer available"))
    }

    /// The regions among which a namespace is replicated, this one, and the `others`.
    pub async fn of(
        &mut self,
        namespace: &NamespaceName,
        others: BTreeSet<RegionName>,
    ) -> Result<Vec<(RegionName, HttpClient)>, Failure> {
        let path = format!("/admin/v2/namespaces/{}/replication", namespace_path(namespace));
        let names = strings(&read(self.own()?, &path).await?);
        let mut names = names
            .iter()
            .map(|name| RegionName::parse(name).map_err(Failure::refused))
            .collect::<Result<BTreeSet<_>, _>>()?;
        names.insert(self.own.clone());
        names.extend(others);
        let mut regions = Vec::new();
        for name in names {
            let http = match self.known.get(&name) {
                Some(http) => http.clone(),
                None => self.look_up(&name).await?,
            };
            regions.push((name, http));
        }
        Ok(regions)
    }

    pub(super) fn set_own(&mut self, region: RegionName, http: HttpClient) {
        self.known.insert(region.clone(), http);
        self.own = region;
    }

    /// Looks up a region's registered address.
    async fn look_up(&mut self, name: &RegionName) -> Result<HttpClient, Failure> {
        let cluster = read(self.own()?, &format!("/admin/v2/clusters/{name}")).await;
        let http = self.client_for(name, &cluster.map_err(|error| unknown(name, &error))?)?;
        self.known.insert(name.clone(), http.clone());
        Ok(http)
    }

    /// The client for a region: at the user's address if given, otherwise at the registered one.
    pub(super) fn client_for(&self, name: &RegionName, cluster: &Value) -> Result<HttpClient, Failure> {
        if let Some(http) = self.known.get(name) {
            return Ok(http.clone());
        }
        let (key, what) = match self.first.web.security {
            Security::Tls => ("serviceUrlTls", "an https:// address"), // R1
            Security::Plaintext => ("serviceUrl", "an http:// address"),
        };
        let url = cluster[key].as_str().filter(|url| !url.is_empty());
        let url = url.ok_or_else(|| unknown(name, &format!("it is registered without {what}")))?;
        Ok(HttpClient::new(WebUrl::parse(url)?, self.first.caller.clone()))
    }
}

fn unknown(name: &RegionName, reason: &dyn std::fmt::Display) -> Failure {
    Failure::refused(format!("region {name} must be queried, but {reason}: give its address with --region {name}=URL"))
}

/// The strings of a JSON array.
pub(super) fn strings(value: &Value) -> Vec<String> {
    api::strings(value).map(str::to_owned).collect()
}

/// A GET that must succeed.
pub(super) async fn read(http: &HttpClient, path: &str) -> Result<Value, Failure> {
    Ok(api::ensure_success(send_with_retry(http, "GET", path, None).await?)?.json())
}

/// Retries on 503, which a region returns while a topic or a node is moving or starting.
pub(super) async fn send_with_retry(
    http: &HttpClient,
    method: &str,
    path: &str,
    body: Option<&Value>,
) -> Result<HttpResponse, Failure> {
    let mut failures = 0;
    for _ in 1..TRIES_MAX {
        let response = http.send(method, path, body).await?;
        if response.status != 503 {
            return Ok(response);
        }
        tokio::time::sleep(BACKOFF.record_failure(&mut failures)).await;
    }
    http.send(method, path, body).await
}

pub type RegionClients = Vec<(RegionName, HttpClient)>;

/// The namespaces in the scope, in order.
pub async fn namespaces(regions: &Regions, scope: &Scope) -> Result<BTreeSet<NamespaceName>, Failure> {
    let tenants = match scope {
        Scope::Namespace(namespace) => return Ok([namespace.clone()].into()),
        Scope::Topic(topic) => return Ok([topic.namespace().clone()].into()),
        Scope::Tenant(tenant) => vec![tenant.to_string()],
        Scope::All => strings(&read(regions.own()?, "/admin/v2/tenants").await?),
    };
    let mut all = BTreeSet::new();
    for tenant in tenants {
        let listed = read(regions.own()?, &format!("/admin/v2/namespaces/{}", encode(&tenant))).await?;
        for name in strings(&listed) {
            all.insert(NamespaceName::parse(&name).map_err(Failure::refused)?);
        }
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_region_is_named_with_its_address_or_context() {
        let (name, location) = parse_region_arg("west=https://west:8443").unwrap();
        assert_eq!((name.as_str(), location.as_str()), ("west", "https://west:8443"));
        for wrong in ["west", "west=", "=x", "we st=http://x"] {
            assert!(parse_region_arg(wrong).is_err(), "{wrong}");
        }
    }
}
