//! Admin API client for the diagnostic commands, with a short timeout since the node may hang.
//!
//! **Invariants**
//! - I1  credentials used over TLS are never sent in plaintext to an address that a server supplied.

use crate::access::{Caller, Security, WebUrl};
use crate::cause::Cause;
use crate::exit::Failure;
use crate::http::{HttpClient, HttpResponse, encode};
use base::TopicName;
use serde::de::DeserializeOwned;

/// A client for one node.
#[derive(Clone, Debug)]
pub struct NodeClient {
    http: HttpClient,
    pub security: Security,
    pub caller: Caller,
}

impl NodeClient {
    pub fn new(url: WebUrl, caller: Caller) -> Self {
        Self { security: url.security, http: HttpClient::new(url, caller.clone()).with_keep_alive(), caller }
    }

    /// A client with the same credentials for another node of this region, whose address this node supplied.
    pub fn other(&self, url: &str) -> Result<Self, Failure> {
        let url = self.parse_supplied(url)?;
        Ok(Self { security: url.security, http: self.http.for_node(url), caller: self.caller.clone() })
    }

    /// Like [`Self::other`], for a node of another region.
    pub fn other_region(&self, url: &str) -> Result<Self, Failure> {
        Ok(Self::new(self.parse_supplied(url)?, self.caller.clone()))
    }

    fn parse_supplied(&self, url: &str) -> Result<WebUrl, Failure> {
        match WebUrl::parse(url)? {
            next if self.security == Security::Tls && next.security == Security::Plaintext => {
                Err(Failure::refused(format!("{url} is not encrypted: query it with --admin-url if that is intended"))) // I1
            }
            next => Ok(next),
        }
    }

    /// Sends a GET and returns the response whatever its status.
    pub async fn request(&self, path: &str) -> Result<HttpResponse, Failure> {
        Box::pin(self.http.send("GET", path, None)).await
    }

    pub async fn text(&self, path: &str) -> Result<String, Failure> {
        Ok(String::from_utf8_lossy(&ensure_success(self.request(path).await?)?.body).into_owned())
    }

    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Failure> {
        read(self.request(path).await?)
    }
}

fn ensure_success(response: HttpResponse) -> Result<HttpResponse, Failure> {
    if response.is_success() {
        return Ok(response);
    }
    match response.cause() {
        Some(Cause::UnknownMeridianPath) => {
            Err(Failure::refused("the node is of an older version, which does not support this request: upgrade it"))
        }
        _ => Err(response.failure()),
    }
}

/// Parses a successful response as JSON.
pub fn read<T: DeserializeOwned>(response: HttpResponse) -> Result<T, Failure> {
    let response = ensure_success(response)?;
    let parse_error = |error| Failure::refused(format!("the response is not from Meridian's admin API ({error})"));
    serde_json::from_slice(&response.body).map_err(parse_error)
}

/// `domain/tenant/namespace/topic`, encoded for a path.
pub fn topic_path(topic: &TopicName) -> String {
    [topic.domain().as_str(), topic.tenant().as_str(), topic.namespace().local(), topic.local()].map(encode).join("/")
}

/// Parses a topic name from the command line.
pub fn parse_topic(text: &str) -> Result<TopicName, Failure> {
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
