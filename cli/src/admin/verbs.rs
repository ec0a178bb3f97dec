//! Admin command tables: pulsar-admin's nouns and verbs, and the request for each.
//!
//! `{…}` in a path is a command argument or a flag's key. `{ns}` is `tenant/namespace`; `{topic}` and `{subject}` are a topic
//! name in any form, the latter sent without its domain. Among paths separated by `|`, the one with exactly the given parameters
//! is used. Only the verbs of the requested noun are built.

/// A row: names, request, flags, permission, help, example flags, `->` output, `=>` action if more than one plain request.
macro_rules! verbs {
    ($($names:literal $method:ident $path:literal $fields:tt $permission:ident $help:literal $($example:literal)?
        $(-> $prints:literal)? $(=> $action:expr)?;)*) => {
        vec![$(Verb {
            names: $names.to_owned(),
            group: "Commands",
            method: stringify!($method),
            path: $path.to_owned(),
            fields: $fields.to_vec(),
            permission: super::Permission::$permission,
            help: $help.to_owned(),
            example: concat!($($example)?),
            prints: concat!($($prints)?).to_owned(),
            action: verbs!(@ $($action)?),
        }),*]
    };
    (@) => { super::Action::Send };
    (@ $action:expr) => { $action };
}

mod connectors;
mod encryption;
pub(super) mod flags;
mod functions;
mod kafka_groups;
mod namespaces;
mod policies;
mod region;
mod services;
mod topics;
mod transactions;

use super::field::{Field, Target};
use client::admin::functions::Component;
pub(super) use region::files;

/// A group of commands.
#[derive(Debug)]
pub(super) struct Noun {
    /// Spellings, separated by `|`.
    pub(super) names: &'static str,
    pub(super) help: &'static str,
    pub(super) verbs: fn() -> Vec<Verb>,
}

const fn noun(names: &'static str, verbs: fn() -> Vec<Verb>, help: &'static str) -> Noun {
    Noun { names, help, verbs }
}

pub(super) const NOUNS: &[Noun] = &[
    noun("tenants|properties", tenants, "Tenants, their admin roles and their regions"),
    noun("namespaces", namespaces::all, "Groups of topics, with their policies and permissions"),
    noun("topics|persistent|non-persistent", topics::all, "Topics, subscriptions and messages"),
    noun("topicPolicies|topic-policies", topics::policies, "Topic-level policies"),
    noun("schemas", topics::schemas, "Message schemas of topics"),
    noun("transactions", transactions::all, "Open transactions and their coordinators"),
    noun("kafka-groups|groups", kafka_groups::all, "Groups of Kafka consumers, with their offsets and lag"),
    noun("mqtt", services::mqtt, "MQTT sessions, retained messages and permissions by topic filter"),
    noun("amqp", services::amqp, "AMQP queues, exchanges, bindings and connections"),
    noun("functions", functions::functions, "Functions that process messages, and their state"),
    noun("sources|source", connectors::sources, "Connectors that read other systems into topics"),
    noun("sinks|sink", connectors::sinks, "Connectors that write topics to other systems"),
    noun("packages", functions::packages, "Versioned code for functions"),
    noun("functions-worker", functions::workers, "The workers that run functions"),
    noun("resourcegroups", region::resource_groups, "Rates that several namespaces share"),
    noun("resource-quotas", region::resource_quotas, "Expected load of bundles"),
    noun("ns-isolation-policy", region::isolation, "Which nodes serve which namespaces"),
    noun("clusters", region::clusters, "Regions known to this region"),
    noun("cluster", region::nodes, "The nodes of this region"),
    noun("brokers", region::brokers, "Health and settings of servers"),
    noun("broker-stats", region::broker_stats, "Statistics of the contacted node"),
    noun("bookies", region::bookies, "The nodes that store entries, and their racks"),
    noun("master-keys", encryption::master_keys, "Master keys for encryption at rest"),
    noun("tokens", region::tokens, "Token revocation"),
];

fn tenants() -> Vec<Verb> {
    grouped([
        ("Tenants", region::tenants()),
        ("Quotas of roles", region::role_quotas()),
        ("Encryption at rest", encryption::of_tenants()),
    ])
}

/// The group whose verbs are listed by policy, not one by one.
pub(super) const POLICIES: &str = "Policies (set-NAME, get-NAME, remove-NAME)";

fn grouped<const N: usize>(groups: [(&'static str, Vec<Verb>); N]) -> Vec<Verb> {
    groups.into_iter().flat_map(|(group, verbs)| verbs.into_iter().map(move |verb| Verb { group, ..verb })).collect()
}

/// pulsar-admin nouns for features that Meridian does not have.
pub(super) const UNSUPPORTED_NOUNS: &str = "proxy-stats";

/// One command.
#[derive(Debug)]
pub(super) struct Verb {
    /// Spellings, separated by `|`.
    pub(super) names: String,
    /// Its heading in the noun's help.
    pub(super) group: &'static str,
    pub(super) method: &'static str,
    /// Below `/admin/v2/`, unless it begins with `/`.
    pub(super) path: String,
    pub(super) fields: Vec<Field>,
    pub(super) permission: Permission,
    pub(super) help: String,
    /// The flags in the example.
    pub(super) example: &'static str,
    /// Empty when it prints nothing.
    pub(super) prints: String,
    pub(super) action: Action,
}

/// The minimum permission that the server requires.
#[derive(Clone, Copy, Debug)]
pub(super) enum Permission {
    Anybody,
    Role,
    Client,
    Producer,
    Consumer,
    Functions,
    Packages,
    Sources,
    Sinks,
    Admin,
    Super,
    /// Depends on the scope of the file.
    Owner,
}

/// What a command does with its request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Send,
    /// Prints this key of the response.
    Pick(&'static str),
    /// Sends this as the body.
    Switch(bool),
    /// Not supported, for this reason.
    Unsupported(&'static str),
    WriteRoleQuota,
    WriteTenant,
    Suspend(bool),
    Usage,
    TenantMetrics,
    TenantAudit,
    Nodes,
    ListClusters,
    DeleteCluster,
    ClearBacklog,
    Offload,
    OffloadStatus,
    /// Searches for lost data, and records it after a confirmation.
    Recover,
    /// Shows what a recovery from a lost majority loses, and applies it after a confirmation.
    RecoverRegion,
    OffloadThresholds,
    ListTopics,
    CreatePartitions,
    DeleteTopics,
    LookUpPartitions,
    Progress,
    Schemas,
    SendSchema,
    Stats,
    Peek,
    Entry,
    Transactions,
    Delayed,
    ListGroups,
    DescribeGroup,
    ResetOffsets,
    /// Prints the `items` of all pages. A table has these columns, each as `TITLE=key`.
    List(&'static str),
    DeleteRetained,
    Export,
    Apply,
    Worker(WorkerAction),
    Connector(Component, WorkerAction),
}

/// What a command does with a request that a worker serves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WorkerAction {
    Send,
    /// Sends it to the function or connector that the flags name.
    Call,
    List,
    Deploy,
    /// Creates or updates a source whose topics are mirrored in tables.
    Mirror,
    Logs,
    Trigger,
    QueryState,
    PutState,
    Download,
    UploadPackage,
    DownloadPackage,
    Builtins,
    SetPositions,
    ResetPositions,
}

/// Whether `word` is one of `a|b`.
pub(super) fn is_among(names: &str, word: &str) -> bool {
    names.split('|').any(|own| own == word)
}

/// The first of `a|b`.
pub(super) fn first(names: &str) -> &str {
    names.split('|').next().unwrap_or_default()
}

/// The names in braces.
pub(super) fn placeholders(path: &str) -> impl Iterator<Item = &str> {
    path.split('{').skip(1).filter_map(|rest| rest.split('}').next())
}

impl Verb {
    /// The placeholders that are positional arguments, not flags.
    pub(super) fn arguments(&self) -> impl Iterator<Item = &str> {
        let is_flag = |name: &str| self.fields.iter().any(|field| field.target == Target::Path && field.key == name);
        placeholders(first(&self.path)).filter(move |name| !is_flag(name))
    }

    /// Whether every path of the verb needs this argument.
    pub(super) fn needs(&self, argument: &str) -> bool {
        self.path.split('|').all(|path| placeholders(path).any(|name| name == argument))
    }

    pub(super) fn field(&self, flag: &str) -> Option<&Field> {
        self.fields.iter().find(|field| field.has_flag(flag))
    }
}
