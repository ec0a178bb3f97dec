//! How the commands that look for faults ask a region: briefly, since whoever runs them may ask a node that hangs.
//!
//! **Invariants**
//! - I1  a login that came over TLS is never sent in clear to an address that a server has named.

use crate::access::{Access, Caller, DoorArgs, WebUrl, Wire, Words};
use crate::exit::Failure;
use crate::http::{Answer, HttpClient, encode};
use base::TopicName;
use serde::de::DeserializeOwned;
use std::time::Duration;

/// Seconds that each answer may take.
pub(crate) const PATIENCE_S: u64 = 5;

/// Where the region is, and who asks.
#[derive(Debug, clap::Args)]
pub(crate) struct RegionArgs {
    /// Address of the admin API of any node, http://host:port or https://host:port [default: http://127.0.0.1:8080]
    #[arg(long, value_name = "URL")]
    pub(crate) admin_url: Option<String>,
    #[command(flatten)]
    pub(crate) door: DoorArgs,
    /// Seconds that each answer may take
    #[arg(long, value_name = "SECONDS", default_value_t = PATIENCE_S, value_parser = clap::value_parser!(u64).range(1..=3600))]
    pub(crate) timeout: u64,
}

impl RegionArgs {
    pub(crate) fn node(&self) -> Result<Node, Failure> {
        let Access { web, caller, .. } =
            self.door.access(Words { admin_url: self.admin_url.clone(), ..Words::default() })?;
        Ok(Node::new(web, caller.with_patience(Duration::from_secs(self.timeout))))
    }
}

/// One that can be asked.
#[derive(Clone, Debug)]
pub(crate) struct Node {
    http: HttpClient,
    pub(crate) wire: Wire,
    pub(crate) caller: Caller,
}

impl Node {
    fn new(url: WebUrl, caller: Caller) -> Self {
        Self { wire: url.wire, http: HttpClient::new(url, caller.clone()).keeping(), caller }
    }

    /// Another one, whose address this one has told, asked with the same login.
    pub(crate) fn other(&self, url: &str) -> Result<Self, Failure> {
        match WebUrl::parse(url)? {
            next if self.wire == Wire::Tls && next.wire == Wire::Clear => {
                Err(Failure::refused(format!("{url} is not encrypted: ask it with --admin-url, if that is meant"))) // I1
            }
            next => Ok(Self::new(next, self.caller.clone())),
        }
    }

    /// The answer, whatever it says.
    pub(crate) async fn ask(&self, path: &str) -> Result<Answer, Failure> {
        Box::pin(self.http.send("GET", path, None)).await
    }

    pub(crate) async fn text(&self, path: &str) -> Result<String, Failure> {
        Ok(String::from_utf8_lossy(&granted(self.ask(path).await?)?.body).into_owned())
    }

    pub(crate) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Failure> {
        read(self.ask(path).await?)
    }
}

fn granted(answer: Answer) -> Result<Answer, Failure> {
    if answer.is_success() {
        return Ok(answer);
    }
    match answer.reason() {
        reason if answer.status == 404 && reason.starts_with("no such path: /admin/v2/meridian/") => {
            Err(Failure::refused("the node is of an older version, which does not know this question: upgrade it"))
        }
        reason => Err(Failure::refused(reason)),
    }
}

/// What an answer says, unless it is a refusal.
pub(crate) fn read<T: DeserializeOwned>(answer: Answer) -> Result<T, Failure> {
    let answer = granted(answer)?;
    let unread = |error| Failure::refused(format!("the answer is not one of Meridian's admin API ({error})"));
    serde_json::from_slice(&answer.body).map_err(unread)
}

/// `domain/tenant/namespace/topic`, as paths have it.
pub(crate) fn topic_path(topic: &TopicName) -> String {
    [topic.domain().as_str(), topic.tenant().as_str(), topic.namespace().local(), topic.local()].map(encode).join("/")
}

/// A topic as somebody has typed it.
pub(crate) fn topic_named(text: &str) -> Result<TopicName, Failure> {
    TopicName::parse(text.trim()).map_err(Failure::usage)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i1_a_login_under_tls_goes_to_no_plain_address() {
        let first = Node::new(WebUrl::parse("https://127.0.0.1:1").unwrap(), Caller::nobody());
        assert!(first.other("https://127.0.0.1:2").is_ok());
        assert!(first.other("http://127.0.0.1:2").unwrap_err().reason().contains("not encrypted"));
    }
}
