//! Names of tenants, namespaces, topics and groups, from the server that the command line would contact.

use super::line::{Kind, Line};
use base::{NamespaceName, TopicName};
use clap::{Args, Command, FromArgMatches};
use client::access::ClientConfig;
use client::admin::api::{Api, items, strings};
use client::exit::Failure;
use client::http::{HttpClient, encode};
use client::pulsar::Client;
use client::runtime::block_on;
use std::collections::BTreeSet;
use std::time::Duration;
use term::flags::{AdminApiArgs, ServiceArgs};

const WAIT_MAX: Duration = Duration::from_millis(700);
const DEFAULT_NAMESPACE: &str = "public/default";

/// Empty if the server is unreachable, slow or refuses (I2).
pub(super) fn fetch(line: &Line<'_>, kind: Kind, typed: &str) -> BTreeSet<String> {
    let admin = flags::<AdminApiArgs>(line);
    let service = flags::<ServiceArgs>(line);
    let uses_pulsar = line.flag("--service-url").is_some() && line.flag("--admin-url").is_none();
    // The admin API of the configuration may belong to another region than this address.
    let has_own_address = uses_pulsar && line.values.iter().any(|(flag, _)| flag.get_long() == Some("service-url"));
    let typed = typed.to_owned();
    let namespace = line.namespace().map(str::to_owned);
    let (sender, receiver) = std::sync::mpsc::sync_channel(1);
    // A thread, because reading a token file or resolving a host name cannot be cancelled.
    std::thread::spawn(move || {
        let names = block_on(async {
            let access = if uses_pulsar { service?.access()? } else { admin?.access()? };
            Box::pin(Server::new(access, uses_pulsar, has_own_address).names(kind, &typed, namespace.as_deref())).await
        });
        drop(sender.send(names));
    });
    let names = receiver.recv_timeout(WAIT_MAX).ok().and_then(Result::ok).unwrap_or_default();
    names.into_iter().filter(|name| !name.starts_with('-') && !name.contains(char::is_control)).collect() // I1
}

/// Those flags of the line that belong to `T`.
fn flags<T: Args + FromArgMatches>(line: &Line<'_>) -> Result<T, Failure> {
    let known = T::augment_args(Command::new("meridian").no_binary_name(true).args_override_self(true));
    let words = line.values.iter().filter_map(|(flag, value)| {
        let long = flag.get_long().filter(|long| known.get_arguments().any(|own| own.get_long() == Some(*long)))?;
        // The shell has not expanded the word yet.
        let in_home = value.strip_prefix("~/").and_then(|rest| Some(format!("{}/{rest}", std::env::var("HOME").ok()?)));
        Some(format!("--{long}={}", in_home.as_deref().unwrap_or(value)))
    });
    let words: Vec<String> = words.collect();
    known.try_get_matches_from(words).and_then(|given| T::from_arg_matches(&given)).map_err(Failure::usage)
}

struct Server {
    api: Option<Api>,
    /// For commands that may know only the Pulsar address.
    pulsar: Option<Client>,
}

impl Server {
    fn new(ClientConfig { service, web, caller }: ClientConfig, uses_pulsar: bool, is_pulsar_only: bool) -> Self {
        let pulsar = uses_pulsar.then(|| Client::new(&service, &caller));
        Self { api: (!is_pulsar_only).then(|| Api::new(HttpClient::new(web, caller))), pulsar }
    }

    async fn get(&self, path: &str) -> Result<serde_json::Value, Failure> {
        let api = self.api.as_ref().ok_or_else(|| Failure::usage("the address of the admin API is unknown"))?;
        api.get(&format!("/admin/v2/{path}")).await
    }

    /// A name with several levels is completed one level at a time.
    async fn names(&self, kind: Kind, typed: &str, given: Option<&str>) -> Result<Vec<String>, Failure> {
        let parse = |text: &str| NamespaceName::parse(text).map_err(Failure::usage);
        let (domain, name) = typed.split_at(typed.find("://").map_or(0, |at| at + 3));
        let wrap = |names: Vec<String>, before: &str, after: &str| -> Vec<String> {
            names.iter().map(|name| format!("{before}{name}{after}")).collect()
        };
        Ok(match (kind, &name.split('/').collect::<Vec<_>>()[..]) {
            (Kind::Tenant, _) => self.tenants().await?,
            (Kind::Group, _) => {
                let namespace = path_of(&parse(given.unwrap_or(DEFAULT_NAMESPACE))?);
                let listing = self.get(&format!("meridian/groups/{namespace}?lag=false")).await?;
                items(&listing["groups"]).filter_map(|group| group["name"].as_str()).map(str::to_owned).collect()
            }
            (Kind::Namespace, [tenant, _]) => self.namespaces(tenant).await?,
            (Kind::Topic, [tenant, _]) => wrap(self.namespaces(tenant).await?, domain, "/"),
            (Kind::Topic, [tenant, local, _]) => {
                let topics = self.topics(&parse(&format!("{tenant}/{local}"))?).await?;
                wrap(topics, &format!("{domain}{tenant}/{local}/"), "")
            }
            (Kind::Topic, [_]) if domain.is_empty() => {
                let topics = self.topics(&parse(given.unwrap_or(DEFAULT_NAMESPACE))?).await.unwrap_or_default();
                if given.is_some() || topics.iter().any(|topic| topic.starts_with(typed)) {
                    topics
                } else {
                    wrap(self.tenants().await?, "", "/")
                }
            }
            (Kind::Namespace | Kind::Topic, [_]) => wrap(self.tenants().await?, domain, "/"),
            (Kind::Namespace | Kind::Topic, _) => Vec::new(),
        })
    }

    /// Only a super user may list all tenants. Other callers get those in which they have a permission.
    async fn tenants(&self) -> Result<Vec<String>, Failure> {
        let caller = self.get("meridian/console/caller").await?;
        if caller["isOperator"] == true {
            return Ok(strings(&self.get("tenants").await?).map(str::to_owned).collect());
        }
        let names = strings(&caller["tenants"]).chain(strings(&caller["namespaces"]));
        Ok(names.filter_map(|name| name.split('/').next()).map(str::to_owned).collect())
    }

    async fn namespaces(&self, tenant: &str) -> Result<Vec<String>, Failure> {
        let caller = self.get("meridian/console/caller").await?;
        let names = if caller["isOperator"] == true || strings(&caller["tenants"]).any(|own| own == tenant) {
            self.get(&format!("namespaces/{}", encode(tenant))).await?
        } else {
            caller["namespaces"].clone()
        };
        Ok(strings(&names).map(str::to_owned).collect())
    }

    /// Local names; a partitioned topic is one topic.
    async fn topics(&self, namespace: &NamespaceName) -> Result<Vec<String>, Failure> {
        let topics = match &self.pulsar {
            Some(client) => client.topics(namespace).await?,
            None => {
                let names = self.get(&format!("namespaces/{}/topics", path_of(namespace))).await?;
                strings(&names).filter_map(|name| TopicName::parse(name).ok()).collect()
            }
        };
        Ok(topics
            .iter()
            .filter(|topic| !topic.is_system())
            .map(|topic| topic.partitioned().local().to_owned())
            .collect())
    }
}

fn path_of(namespace: &NamespaceName) -> String {
    [namespace.tenant().as_str(), namespace.local()].map(encode).join("/")
}
