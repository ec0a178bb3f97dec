//! Region-level verbs: clusters, nodes, tenants, placement, tokens, manifest files.

use super::flags::{BUNDLE, FORCE, ON, YES};
use super::{Action, Verb};
use crate::admin::field::{Field, Target, body, key, local, path, query};
use client::admin::value::Kind::{Ago, Ahead, Bytes, Choice, File, List, Number, Pairs, Text};

const URL: Field = key("--url", "serviceUrl", Text, "Its admin API");
const URL_TLS: Field = key("--url-secure", "serviceUrlTls", Text, "Its admin API over TLS");
const BROKER: Field = key("--broker-url", "brokerServiceUrl", Text, "Where its clients connect");
const BROKER_TLS: Field = key("--broker-url-secure", "brokerServiceUrlTls", Text, "Where its clients connect over TLS");
const AUDIT: &[Field] = &[
    query("--kind", "kind", Choice("changes refusals"), "Only these events"),
    query("--limit", "limit", Number, "How many events, at most 1000; by default 100"),
    query("--before", "before", Text, "Only events older than the one with this ID"),
];
const OF_PULSAR: &str = "For brokers of Apache Pulsar; Meridian regions use --replicator-trust";
const CLUSTER: &[Field] = &[
    URL,
    URL_TLS,
    BROKER,
    BROKER_TLS,
    key("--replicator-url", "replicatorUrl", Text, "Where regions connect: quic://host:port"),
    key("--replicator-trust", "replicatorTrust", Text, "Its certificate authority: PEM or fingerprint"),
    key("--region-number", "regionNumber", Number, "Its configured region number"),
    body("--cluster-config-file", File, "The record in YAML or JSON; flags override it").optional(),
    key("--listener-name", "listenerName", Text, "Which of its listeners to use"),
    key("--proxy-url", "proxyServiceUrl", Text, "A proxy in front of it"),
    key("--proxy-protocol", "proxyProtocol", Choice("SNI"), "How that proxy routes"),
    key(
        "--auth-plugin",
        "authenticationPlugin",
        Text,
        "For the record with --auth-parameters, otherwise for this call",
    ),
    key("--auth-parameters", "authenticationParameters", Text, OF_PULSAR),
    key("--tls-enable", "brokerClientTlsEnabled", ON, OF_PULSAR),
    key(
        "--tls-allow-insecure",
        "tlsAllowInsecureConnection",
        ON,
        "For the record with --tls-enable, otherwise for this call",
    ),
    key("--tls-enable-keystore", "brokerClientTlsEnabledWithKeyStore", ON, OF_PULSAR),
    key("--tls-trust-store-type", "brokerClientTlsTrustStoreType", Text, OF_PULSAR),
    key("--tls-trust-store", "brokerClientTlsTrustStore", Text, OF_PULSAR),
    key("--tls-trust-store-pwd", "brokerClientTlsTrustStorePassword", Text, OF_PULSAR),
    key("--tls-key-store-type", "brokerClientTlsKeyStoreType", Text, OF_PULSAR),
    key("--tls-key-store", "brokerClientTlsKeyStore", Text, OF_PULSAR),
    key("--tls-key-store-pwd", "brokerClientTlsKeyStorePassword", Text, OF_PULSAR),
    key("--tls-trust-certs-filepath", "brokerClientTrustCertsFilePath", Text, OF_PULSAR),
    key("--tls-key-filepath", "brokerClientKeyFilePath", Text, OF_PULSAR),
    key("--tls-certs-filepath", "brokerClientCertificateFilePath", Text, OF_PULSAR),
    key("--tls-factory-plugin", "brokerClientSslFactoryPlugin", Text, OF_PULSAR),
    key("--tls-factory-plugin-params", "brokerClientSslFactoryPluginParams", Text, OF_PULSAR),
];

pub(super) fn clusters() -> Vec<Verb> {
    let domain = path("--domain-name", "domain", Text, "The failure domain");
    let members = key("--broker-list", "brokers", List, "Its nodes, as host:port").or("");
    let all = local("--all -a", "all", ON, "First delete the tenants that have no other cluster, with their data");
    let migrated = query("--migrated", "migrated", ON, "Redirect clients").or("false");
    let migration =
        [migrated, URL.with_flags("--service-url"), URL_TLS.with_flags("--service-url-secure"), BROKER, BROKER_TLS];
    verbs! {
        "list" GET "clusters" [local("--current -c", "current", ON, "Mark this region with (*); for super users")] Role
            "Names of all clusters" -> "One name per line" => Action::ListClusters;
        "create" PUT "clusters/{cluster}" CLUSTER Super "Register a peer region" "--url http://west.example:8080 --region-number 2";
        "get" GET "clusters/{cluster}" [] Super "How a cluster is reached" -> "Its addresses, region number and trusted CA";
        "update" POST "clusters/{cluster}" CLUSTER Super "Change how a cluster is reached" "--url http://west.example:8081";
        "update-peer-clusters" POST "clusters/{cluster}/peers" [body("--peer-clusters", List, "Names of clusters")] Super
            "Name the peers of a cluster" "--peer-clusters east";
        "get-peer-clusters" GET "clusters/{cluster}/peers" [] Super "The peers of a cluster" -> "One name per line";
        "update-cluster-migration" POST "clusters/{cluster}/migrate" migration Super
            "Redirect clients to another cluster; not supported, use `meridian geo switchover`";
        "get-cluster-migration" GET "clusters/{cluster}/migrate" [] Super "Whether clients are sent to another cluster" -> "The state and the addresses";
        "create-failure-domain|update-failure-domain" POST "clusters/{cluster}/failureDomains/{domain}" [domain, members] Super
            "Name nodes that may fail together" "--domain-name hall-1 --broker-list node-1:8080,node-2:8080";
        "get-failure-domain" GET "clusters/{cluster}/failureDomains/{domain}" [domain] Super "One failure domain" "--domain-name hall-1" -> "Its nodes";
        "list-failure-domains" GET "clusters/{cluster}/failureDomains" [] Super "All failure domains" -> "The nodes of each";
        "delete-failure-domain" DELETE "clusters/{cluster}/failureDomains/{domain}" [domain] Super "Delete a failure domain" "--domain-name hall-1";
        "delete" DELETE "clusters/{cluster}" [all, YES] Super "Delete a cluster" => Action::DeleteCluster;
    }
}

pub(super) fn role_quotas() -> Vec<Verb> {
    let role = || local("--role", "role", Text, "A role, or '*' for the default of every role").required();
    let quota = local("--quota", "quota", Pairs, crate::admin::role_quotas::QUOTA_HELP).required();
    verbs! {
        "set-role-quota" POST "tenants/{tenant}/roleQuotas" [role(), quota] Admin "Limit the rates of a role; omitted limits are unchanged"
            "--role app --quota publish-bytes=10M" => Action::WriteRoleQuota;
        "get-role-quotas" GET "tenants/{tenant}/roleQuotas" [] Admin "The quotas of a tenant's roles" -> "The limits of each role";
        "remove-role-quota" POST "tenants/{tenant}/roleQuotas" [role()] Admin "Remove a role's limits, so that it has the default ones"
            "--role app" => Action::WriteRoleQuota;
    }
}

pub(super) fn tenants() -> Vec<Verb> {
    let tenant = [
        key("--admin-roles -r", "adminRoles", List, "Roles that administer it"),
        key("--allowed-clusters -c", "allowedClusters", List, "Regions that it may use"),
        local("--quota", "quota", Pairs, crate::admin::tenants::QUOTA_HELP),
    ];
    let token = [
        local(
            "--token",
            "token",
            ON,
            "Also create the namespace TENANT/default, and print a token for the first admin role",
        ),
        local(
            "--token-file",
            "token-file",
            File,
            "Like --token, but write the token alone to this file, readable only by you",
        ),
        local("--secret-key", "secret-key", Text, "Signs the token: the servers' shared secret"),
        local(
            "--private-key",
            "private-key",
            Text,
            "Signs the token: the private key that matches the servers' public key",
        ),
        local("--alg", "alg", Text, "Algorithm of the private key").or("RS256"),
        local("--expiry", "expiry", Text, "Token lifetime, like 30d; by default it never expires"),
    ];
    let new = [&tenant[..], &token[..]].concat();
    verbs! {
        "list" GET "tenants" [] Super "Names of all tenants" -> "One name per line";
        "create" PUT "tenants/{tenant}" new Super "Create a tenant; without clusters it may use all" "--admin-roles boss"
            -> "With --token: its namespace, role and token" => Action::WriteTenant;
        "get" GET "tenants/{tenant}" [] Admin "Admin roles and clusters of a tenant" -> "adminRoles, allowedClusters and its limits";
        "usage" GET "tenants/{tenant}/usage|meridian/usage" [local("--csv", "csv", ON, "As CSV, one row for each namespace")] Admin
            "What a tenant has used in this region; without one all tenants, for super users" "--csv"
            -> "Messages and bytes in, out, replicated, sent and stored" => Action::Usage;
        "metrics" GET "tenants/{tenant}/metrics" [] Admin "A tenant's Prometheus metrics, from all nodes" -> "Prometheus text format" => Action::TenantMetrics;
        "audit" GET "tenants/{tenant}/audit" AUDIT Admin "A tenant's audit log, from all nodes" "--kind refusals"
            -> "One line per event, newest first" => Action::TenantAudit;
        "update" POST "tenants/{tenant}" tenant Super "Change a tenant; omitted settings are unchanged" "--admin-roles boss,ops" => Action::WriteTenant;
        "suspend" POST "tenants/{tenant}" [] Super "Disconnect a tenant's producers and consumers and reject new ones; its data is kept" => Action::Suspend(true);
        "resume" POST "tenants/{tenant}" [] Super "End a suspension" => Action::Suspend(false);
        "delete" DELETE "tenants/{tenant}" [FORCE] Super "Remove a tenant";
        "get-default-quotas" GET "meridian/default-quotas" [] Super "The quotas that a new tenant gets" -> "The quotas";
        "set-default-quotas" POST "meridian/default-quotas" [local("--quota", "quota", Pairs, crate::admin::tenants::QUOTA_HELP).required()] Super
            "Change the quotas that a new tenant gets; omitted ones are unchanged" "--quota topics=200,stored-bytes=10G" => Action::WriteTenant;
        "remove-default-quotas" DELETE "meridian/default-quotas" [] Super "Give new tenants no quotas; existing tenants keep theirs";
    }
}

pub(super) fn nodes() -> Vec<Verb> {
    const DRAIN: Field = query("--drain", "drain", ON, "Only start copying its replicas to the other nodes");
    verbs! {
        "status" GET "cluster/status" [] Super "The nodes of this region: state, Raft role and number of bundles"
            -> "One line per node" => Action::Nodes;
        "quorum" GET "cluster/quorum" [] Super "The Raft group of the metadata"
            -> "Its leader and term, and the revision that each member has applied";
        "disks" GET "cluster/disks" [] Super "The log directories of the node at --admin-url" -> "One line per disk"
            => Action::List("ID=id STATE=state LEDGERS=ledgers FREE=freeBytes SIZE=sizeBytes PATH=path");
        "can-stop" GET "cluster/nodes/{node}/can-stop" [] Super
            "Check that the region keeps its majority and enough replicas without a node; if not, exit with code 1"
            -> "The node, if it may stop";
        "remove-node" DELETE "cluster/nodes/{node}" [Field { help: "Override the server's safety check", ..FORCE }, DRAIN] Super
            "Permanently remove a node from this region";
        "cancel-drain" DELETE "cluster/nodes/{node}/drain" [] Super "Stop draining a node, so that it gets new entries again";
        "recover" GET "cluster/recovery" [super::topics::DRY_RUN, super::topics::ACCEPT_LOSS] Super
            "Restore a region that has lost its majority for good from the nodes that still run" "--dry-run"
            -> "The nodes and the data that are given up" => Action::RecoverRegion;
    }
}

pub(super) fn tokens() -> Vec<Verb> {
    let id = key("--id", "id", Text, "One token, by its claim jti");
    let subject = key("--subject -s", "subject", Text, "The tokens of this role");
    let revoke = [
        id,
        subject,
        key("--issued-before", "issuedBefore", Ago, "Only those that are older than this"),
        key("--for", "until", Ahead, "Expire the revocation after this time"),
        key("--reason", "reason", Text, "A note for the list"),
        Field { help: "Override the server's safety check", ..FORCE },
    ];
    verbs! {
        "revoke" PUT "meridian/revoked-tokens" revoke Super "Revoke a token, or all tokens of a role, and close their connections" "--subject app --issued-before 0s";
        "list-revoked" GET "meridian/revoked-tokens" [] Super "List revoked tokens" -> "The revocations";
        "restore" DELETE "meridian/revoked-tokens" [id.at(Target::Query), subject.at(Target::Query)] Super "Accept revoked tokens again" "--subject app";
    }
}

pub(super) fn brokers() -> Vec<Verb> {
    let name = path("--config -c", "name", Text, "The setting, as broker.conf names it");
    let version = query("--topic-version -tv", "topicVersion", Choice("V1 V2"), "Ignored");
    let shutdown = [
        query("--max-concurrent-unload-per-sec -m", "maxConcurrentUnloadPerSec", Number, "Bundles per second"),
        query("--forced-terminate-topic -f", "forcedTerminateTopic", ON, "Do not wait for clients").or("false"),
    ];
    verbs! {
        "list" GET "brokers/{cluster}|brokers" [] Super "Servers of a cluster, or of this one" -> "One host:port per line";
        "leader-broker" GET "brokers/leaderBroker" [] Super "The leader of the region" -> "Its id and address";
        "namespaces" GET "brokers/{cluster}/{broker}/ownedNamespaces" [path("--url -u", "broker", Text, "The node, as host:port")] Super
            "The bundles that a node serves" "--url node-1:8080" -> "The state of each bundle";
        "healthcheck" GET "brokers/health" [version] Anybody "Check the server's health" -> "ok";
        "version" GET "brokers/version" [] Role "Version of the server" -> "The version";
        "list-dynamic-config" GET "brokers/configuration" [] Super "Settings that can be changed at run time" -> "One name per line";
        "update-dynamic-config" POST "brokers/configuration/{name}/{value}" [name, path("--value -v", "value", Text, "Its value")] Super
            "Change a setting of all nodes at run time" "--config allowAutoTopicCreation --value false";
        "get-all-dynamic-config" GET "brokers/configuration/values" [] Super "Settings that were changed at run time" -> "Names and values";
        "delete-dynamic-config" DELETE "brokers/configuration/{name}" [name] Super "Revert a setting to its configured value" "--config allowAutoTopicCreation";
        "get-runtime-config" GET "brokers/configuration/runtime" [] Super "The effective settings" -> "Names and values";
        "get-internal-config" GET "brokers/internal-configuration" [] Super "Where metadata is kept" -> "Names and addresses";
        "backlog-quota-check" GET "brokers/backlog-quota-check" [] Super "Check backlog quotas now";
        "shutdown" POST "brokers/shutdown" shutdown Super "Make the contacted node hand over its topics and stop";
    }
}

pub(super) fn broker_stats() -> Vec<Verb> {
    let indent = [local("--indent -i", "indent", ON, "The same as -o json")];
    verbs! {
        "monitoring-metrics" GET "broker-stats/metrics" indent Super "Metrics for monitoring" -> "Groups of metrics with their dimensions";
        "topics|destinations" GET "broker-stats/topics" indent Super "Statistics of all loaded topics" -> "Statistics by namespace, bundle and topic";
        "load-report" GET "broker-stats/load-report" [] Super "How busy the node is" -> "Its resources, rates and bundles";
        "mbeans" GET "broker-stats/mbeans" indent Super "JVM metrics of a Java broker" -> "Groups of metrics, if the server has any";
        "allocator-stats" GET "broker-stats/allocator-stats/{allocator}" [] Super "Memory for messages: default or ml-cache" -> "Bytes in use";
    }
}

pub(super) fn bookies() -> Vec<Verb> {
    let bookie = path("--bookie -b", "bookie", Text, "The bookie, as list-bookies names it");
    let rack = [
        bookie,
        key("--rack -r", "rack", Text, "Its rack").required(),
        query("--group -g", "group", Text, "Its group").or("default"),
        key("--hostname -hn", "hostname", Text, "Its host name"),
    ];
    verbs! {
        "list-bookies" GET "bookies/all" [] Super "The nodes that store entries" -> "The id of each";
        "set-bookie-rack" POST "bookies/racks-info/{bookie}" rack Super "Set the rack of a bookie" "--bookie node-1:8080 --rack rack-1";
        "get-bookie-rack" GET "bookies/racks-info/{bookie}" [bookie] Super "The rack of a bookie" "--bookie node-1:8080" -> "Its rack and host";
        "racks-placement" GET "bookies/racks-info" [] Super "The racks of all bookies" -> "Racks by group and bookie";
        "delete-bookie-rack" DELETE "bookies/racks-info/{bookie}" [bookie] Super "Remove the rack of a bookie" "--bookie node-1:8080";
    }
}

pub(super) fn resource_groups() -> Vec<Verb> {
    let rates = [
        key("--msg-publish-rate -mp", "publishRateInMsgs", Number, "Messages in, per second"),
        key("--byte-publish-rate -bp", "publishRateInBytes", Bytes, "Bytes in, per second"),
        key("--msg-dispatch-rate -md", "dispatchRateInMsgs", Number, "Messages out, per second"),
        key("--byte-dispatch-rate -bd", "dispatchRateInBytes", Bytes, "Bytes out, per second"),
    ];
    verbs! {
        "list" GET "resourcegroups" [] Super "Names of all resource groups" -> "One name per line";
        "create" PUT "resourcegroups/{group}" rates Super "Create a resource group" "--msg-publish-rate 5000";
        "update" PUT "resourcegroups/{group}" rates Super "Change a resource group; omitted settings are unchanged" "--byte-dispatch-rate 10M";
        "get" GET "resourcegroups/{group}" [] Super "One resource group" -> "Its rates";
        "delete" DELETE "resourcegroups/{group}" [] Super "Remove an unused resource group";
    }
}

pub(super) fn resource_quotas() -> Vec<Verb> {
    let namespace = path("--namespace -n", "ns", Text, "TENANT/NAMESPACE of the bundle");
    let quota = [
        namespace.optional(),
        BUNDLE.optional(),
        key("--msgRateIn -mi", "msgRateIn", Number, "Messages in, per second").required(),
        key("--msgRateOut -mo", "msgRateOut", Number, "Messages out, per second").required(),
        key("--bandwidthIn -bi", "bandwidthIn", Bytes, "Bytes in, per second").required(),
        key("--bandwidthOut -bo", "bandwidthOut", Bytes, "Bytes out, per second").required(),
        key("--memory -mem", "memory", Number, "Memory in MiB").required(),
        key("--dynamic -d", "dynamic", ON, "Measured load may replace it").or("false"),
    ];
    verbs! {
        "set" POST "resource-quotas/{ns}/{bundle}|resource-quotas" quota Super "Set the expected load of a bundle, or the default"
            "-n acme/orders -b 0x00000000_0x40000000 -mi 100 -mo 200 -bi 1M -bo 2M -mem 64";
        "get" GET "resource-quotas/{ns}/{bundle}|resource-quotas" [namespace.optional(), BUNDLE.optional()] Super
            "The expected load of a bundle, or the default" -> "Rates, bandwidths and memory";
        "reset-namespace-bundle-quota" DELETE "resource-quotas/{ns}/{bundle}" [namespace, BUNDLE] Super
            "Reset a bundle to the default quota" "-n acme/orders -b 0x00000000_0x40000000";
    }
}

pub(super) fn isolation() -> Vec<Verb> {
    let kind = "auto_failover_policy.policy_type";
    let parameters = "auto_failover_policy.parameters";
    let policy = [
        key("--namespaces", "namespaces", List, "Patterns of namespaces").required(),
        key("--primary", "primary", List, "Patterns of the nodes that serve them").required(),
        key("--secondary", "secondary", List, "Patterns of the fallback nodes").or(""),
        key("--auto-failover-policy-type", kind, Choice("min_available"), "When to fail over to them").required(),
        key("--auto-failover-policy-params", parameters, Pairs, "min_limit and usage_threshold").required(),
        key("--unload-scope", "unload_scope", Choice("changed all_matching none"), "Which namespaces move now"),
    ];
    verbs! {
        "set" POST "clusters/{cluster}/namespaceIsolationPolicies/{policy}" policy Super "Keep namespaces on certain nodes"
            "--namespaces acme/billing --primary node-1 --auto-failover-policy-type min_available --auto-failover-policy-params min_limit=1,usage_threshold=80";
        "get" GET "clusters/{cluster}/namespaceIsolationPolicies/{policy}" [] Super "One isolation policy" -> "Its namespaces and nodes";
        "list" GET "clusters/{cluster}/namespaceIsolationPolicies" [] Super "All isolation policies" -> "Namespaces and nodes of each";
        "brokers" GET "clusters/{cluster}/namespaceIsolationPolicies/brokers" [] Super "Which policies name which nodes" -> "One line per node";
        "broker" GET "clusters/{cluster}/namespaceIsolationPolicies/brokers/{broker}" [path("--broker", "broker", Text, "The node, as host:port")] Super
            "Which policy names a node" "--broker node-1:8080" -> "The policy and its namespaces";
        "delete" DELETE "clusters/{cluster}/namespaceIsolationPolicies/{policy}" [] Super "Remove an isolation policy";
    }
}

/// The verbs without a noun.
pub(in crate::admin) fn files() -> Vec<Verb> {
    let export = [
        local("--tenant -t", "tenants", List, "Only these tenants"),
        local("--namespace -n", "namespaces", List, "Only these namespaces, as TENANT/NAMESPACE"),
    ];
    let apply = [
        local("--file -f", "file", Text, "The file, if it is not given as the argument; - is standard input"),
        local("--dry-run", "dry", ON, "Show the changes and make none"),
        local("--prune", "prune", ON, "Delete the steps that the file's pipelines no longer have, with their state"),
        YES,
    ];
    verbs! {
        "export" GET "" export Owner "Write tenants, namespaces, policies, permissions, topics and schemas as one file" "--tenant acme"
            -> "YAML that `apply` takes" => Action::Export;
        "apply" PUT "{file}|" apply Owner "Show how the region differs from a file, confirm, and apply it; anything the file omits is unchanged" "--dry-run"
            -> "One line per change: + new, ~ changed, - unset. After an error, what was and was not applied" => Action::Apply;
    }
}
