//! Selects groups by name, kind and topic.

use crate::finding::{quoted, short_list};
use crate::namespace_args::NamespaceArgs;
use crate::{lag, topic};
use api::lag::{GroupKind, GroupLag, GroupList};
use base::NamespaceName;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use client::admin::api::Api;
use client::admin::value::suggestion;
use client::cause::Cause;
use client::exit::Failure;
use std::collections::BTreeSet;

#[derive(Debug, clap::Args)]
pub(crate) struct Filter {
    /// Only on this topic: NAME or TENANT/NAMESPACE/NAME
    #[arg(short, long, value_name = "TOPIC")]
    pub(super) topic: Option<String>,
    /// Only of this kind
    #[arg(long, value_name = "KIND", ignore_case = true, value_parser = kinds())]
    kind: Option<GroupKind>,
    #[command(flatten)]
    pub(super) common: NamespaceArgs,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Named {
    /// The name of a subscription or a queue, a Kafka group.id, or an MQTT client id
    pub(super) name: String,
    #[command(flatten)]
    pub(super) filter: Filter,
}

fn kinds() -> impl TypedValueParser<Value = GroupKind> {
    let of_name = |name: String| GroupKind::ALL.into_iter().find(|kind| kind.name().eq_ignore_ascii_case(&name));
    PossibleValuesParser::new(GroupKind::ALL.map(GroupKind::name))
        .try_map(move |name| of_name(name).ok_or("unknown kind"))
}

impl Filter {
    pub(super) async fn fetch(
        &self,
        api: &Api,
        namespace: &NamespaceName,
        name: Option<&str>,
    ) -> Result<GroupList, Failure> {
        let qualified = |name: &String| if name.contains('/') { name.clone() } else { format!("{namespace}/{name}") };
        let topic = self.topic.as_ref().map(|name| self.common.topic(&qualified(name))).transpose()?;
        let namespace = topic.as_ref().map_or(namespace, |topic| topic.namespace());
        if let Some(topic) = topic.as_ref().filter(|topic| !topic.is_persistent()) {
            return Err(Failure::usage(format!(
                "{topic} keeps no messages, so it has no lag: see `meridian topic describe`"
            )));
        }
        let mut list = match (lag::fetch(api, namespace, topic.as_ref(), name).await, &topic) {
            (Ok(list), _) => list,
            (Err(failure), Some(topic)) if is_topic_missing(&failure) => {
                return Err(topic::require_existing(api, topic).await.err().unwrap_or(failure));
            }
            (Err(failure), _) => return Err(NamespaceArgs::hint(failure, namespace)),
        };
        list.groups.retain(|group| self.kind.is_none_or(|kind| kind == group.kind));
        Ok(list)
    }
}

fn is_topic_missing(failure: &Failure) -> bool {
    failure.status() == Some(404) && !matches!(failure.cause(), Some(Cause::TenantMissing | Cause::NamespaceMissing))
}

impl Named {
    /// The groups with this name; at least one.
    pub(super) async fn find(&self, api: &Api) -> Result<GroupList, Failure> {
        let filter = &self.filter;
        let name = quoted(&self.name);
        let namespace = &filter.common.namespace;
        let list = filter.fetch(api, namespace, Some(&self.name)).await?;
        if !list.groups.is_empty() {
            return Ok(list);
        }
        if let Some(error) = list.errors.first() {
            return Err(Failure::refused(format!("group {name} was not found, but {error}")));
        }
        let known = filter.fetch(api, namespace, None).await.unwrap_or_default().groups;
        let similar = suggestion(&self.name, known.iter().map(|group| group.name.as_str()));
        let place =
            filter.topic.as_ref().map_or_else(|| format!("in {namespace}"), |topic| format!("on topic {topic}"));
        let kind = filter.kind.map(|kind| format!(" of kind {}", kind.name())).unwrap_or_default();
        Err(Failure::refused(format!("there is no group {name}{kind} {place} that you may see{similar}"))
            .hint("`meridian group list TENANT/NAMESPACE` lists the groups; --namespace selects one's namespace"))
    }

    /// The rows of the one group that a change applies to. Subscriptions on different topics are different groups.
    pub(super) async fn find_one(&self, api: &Api, all_topics: bool) -> Result<Vec<GroupLag>, Failure> {
        let GroupList { groups, errors, .. } = self.find(api).await?;
        let name = quoted(&self.name);
        let kinds: BTreeSet<_> = groups.iter().map(|group| group.kind.name()).collect();
        let is_exact = self.filter.kind.is_some() && self.filter.topic.is_some();
        let problem = match errors.first().filter(|_| !is_exact) {
            Some(error) => format!("{error}; try again, or select the group with --kind and --topic"),
            None if kinds.len() > 1 => {
                format!("groups of several kinds are named {name}: add --kind with one of {}", short_list(kinds))
            }
            None if groups.len() > 1 && groups[0].kind == GroupKind::Subscription && !all_topics => {
                let topics = short_list(groups.iter().map(|group| group.topic.local()));
                format!("several topics have a subscription {name}: add --all-topics, or --topic with one of {topics}")
            }
            None => return Ok(groups),
        };
        Err(Failure::refused(format!("{problem}. Nothing was changed")))
    }
}
