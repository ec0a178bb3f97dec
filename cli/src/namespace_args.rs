//! The flags that `meridian topic` and `meridian group` share, and names relative to their namespace.

use crate::finding::one_line;
use base::{Domain, NamespaceName, TopicName};
use client::admin::api::Api;
use client::exit::Failure;
use client::http::{HttpClient, encode};
use client::node::{NodeClient, parse_topic};
use std::time::Duration;
use term::flags::AdminApiArgs;
use term::format::OutputArgs;

/// Many pages or topics can exceed the tenant's rate of admin requests.
const THROTTLE_WAIT: Duration = Duration::from_secs(10);

#[derive(Debug, clap::Args)]
pub(crate) struct NamespaceArgs {
    /// The namespace of names that have none
    #[arg(long, value_name = "TENANT/NAMESPACE", default_value = "public/default", value_parser = NamespaceName::parse)]
    pub(crate) namespace: NamespaceName,
    #[command(flatten)]
    connection: AdminApiArgs,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

impl NamespaceArgs {
    pub(crate) fn api(&self) -> Result<Api, Failure> {
        let access = self.connection.access()?;
        Ok(Api::new(HttpClient::new(access.web, access.caller)).with_throttle_retries(THROTTLE_WAIT))
    }

    pub(crate) fn node(&self) -> Result<NodeClient, Failure> {
        let access = self.connection.access()?;
        Ok(NodeClient::new(access.web, access.caller))
    }

    pub(crate) fn topic(&self, name: &str) -> Result<TopicName, Failure> {
        match name.contains('/') {
            true => parse_topic(name),
            false => TopicName::new(Domain::Persistent, self.namespace.clone(), name.trim()).map_err(Failure::usage),
        }
    }

    /// `tenant/namespace`, encoded for a path.
    pub(crate) fn path(namespace: &NamespaceName) -> String {
        [namespace.tenant().as_str(), namespace.local()].map(encode).join("/")
    }

    /// Adds the remedy to an error about the namespace.
    pub(crate) fn hint(failure: Failure, namespace: &NamespaceName) -> Failure {
        let is_denied = failure.status() == Some(403);
        match is_denied && namespace.to_string() == "public/default" {
            true => failure.hint("for another namespace than public/default, add --namespace TENANT/NAMESPACE"),
            false => crate::admin::name_missing(failure, &namespace.to_string()),
        }
    }
}

/// The shortest name that a command in `namespace` takes for the topic.
pub(crate) fn shown_name(topic: &TopicName, namespace: &NamespaceName) -> String {
    match topic.is_persistent() && topic.namespace() == namespace && !topic.local().contains('/') {
        true => one_line(topic.local()),
        false => one_line(&topic.to_string()),
    }
}
