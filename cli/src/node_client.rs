//! How the commands that look for faults ask a region: briefly, since whoever runs them may ask a node that hangs.
//!
//! **Invariants**
//! - I1  a login that came over TLS is never sent in clear to an address that a server has named.

use crate::access::{Caller, ClientConfig, ClientSettings, ConnectionArgs, Security, WebUrl};
use crate::exit::Failure;
use crate::http::{HttpClient, HttpResponse, encode};
use base::TopicName;
use serde::de::DeserializeOwned;
use std::time::Duration;

/// Seconds that each answer may take.
pub(crate) const TIMEOUT_S: u64 = 5;

/// Where the region is, and who asks.
#[derive(Debug, clap::Args)]
pub(crate) struct RegionArgs {
    /// Address of the admin API of any node, http://host:port or https://host:port [default: http://127.0.0.1:8080]
    #[arg(long, value_name = "URL")]
    pub(crate) admin_url: Option<String>,
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
    /// Seconds that each answer may take
    #[arg(long, value_name = "SECONDS", default_value_t = TIMEOUT_S, value_parser = clap::value_parser!(u64).range(1..=3600))]
    pub(crate) timeout: u64,
}

impl RegionArgs {
    pub(crate) fn node(&self) -> Result<NodeClient, Failure> {
        let ClientConfig { web, caller, .. } = self
            .connection
            .access(ClientSettings { admin_url: self.admin_url.clone(), ..ClientSettings::default() })?;
        Ok(NodeClient::new(web, caller.with_timeout(Duration::from_secs(self.timeout))))
    }
}

/// One that can be asked.
#[derive(Clone, Debug)]
pub(crate) struct NodeClient {
    http: HttpClient,
    pub(crate) security: Security,
    pub(crate) caller: Caller,
}

impl NodeClient {
    fn new(url: WebUrl, caller: Caller) -> Self {
        Self { security: url.security, http: HttpClient::new(url, caller.clone()).with_keep_alive(), caller }
    }

    /// Another one, whose address this one has told, asked with the same login.
    pub(crate) fn other(&self, url: &str) -> Result<Self, Failure> {
        match WebUrl::parse(url)? {
            next if self.security == Security::Tls && next.security == Security::Plaintext => {
                Err(Failure::refused(format!("{url} is not encrypted: ask it with --admin-url, if that is meant"))) // I1
            }
            next => Ok(Self::new(next, self.caller.clone())),
        }
    }

    /// The answer, whatever it says.
    pub(crate) async fn request(&self, path: &str) -> Result<HttpResponse, Failure> {
        Box::pin(self.http.send("GET", path, None)).await
    }

    pub(crate) async fn text(&self, path: &str) -> Result<String, Failure> {
        Ok(String::from_utf8_lossy(&ensure_success(self.request(path).await?)?.body).into_owned())
    }

    pub(crate) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Failure> {
        read(self.request(path).await?)
    }
}

fn ensure_success(response: HttpResponse) -> Result<HttpResponse, Failure> {
    if response.is_success() {
        return Ok(response);
    }
    match response.reason() {
        reason if response.status == 404 && reason.starts_with("no such path: /admin/v2/meridian/") => {
            Err(Failure::refused("the node is of an older version, which does not know this question: upgrade it"))
        }
        reason => Err(Failure::refused(reason)),
    }
}

/// What an answer says, unless it is a refusal.
pub(crate) fn read<T: DeserializeOwned>(response: HttpResponse) -> Result<T, Failure> {
    let response = ensure_success(response)?;
    let parse_error = |error| Failure::refused(format!("the answer is not one of Meridian's admin API ({error})"));
    serde_json::from_slice(&response.body).map_err(parse_error)
}

/// `domain/tenant/namespace/topic`, as paths have it.
pub(crate) fn topic_path(topic: &TopicName) -> String {
    [topic.domain().as_str(), topic.tenant().as_str(), topic.namespace().local(), topic.local()].map(encode).join("/")
}

/// A topic as somebody has typed it.
pub(crate) fn parse_topic(text: &str) -> Result<TopicName, Failure> {
    TopicName::parse(text.trim()).map_err(Failure::usage)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i1_credentials_used_over_tls_are_never_sent_in_plaintext() {
        let first = NodeClient::new(WebUrl::parse("https://127.0.0.1:1").unwrap(), Caller::anonymous());
        assert!(first.other("https://127.0.0.1:2").is_ok());
        assert!(first.other("http://127.0.0.1:2").unwrap_err().reason().contains("not encrypted"));
    }
}
