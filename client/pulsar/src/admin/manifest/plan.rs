//! Planner: computes the steps from a region's actual state to the file's desired state. No I/O.

use super::layout::{DISPATCH, GROUP, NAMES, NAMESPACE_POLICIES, QUOTA, SCHEMA, TENANT, TOPIC_POLICIES, full_name};
use super::shape::{Absence, Key, Shape};
use super::steps::Step;
use super::{amqp, layout};
use crate::admin::api::{entries, strings};
use crate::admin::request::{Request, argument};
use crate::admin::value::scalar;
use crate::http::encode;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use wire::pulsar::schema::Type;

/// The API closes a subscription to all roles when its last role is revoked, so this role is granted and then revoked.
const PLACEHOLDER_ROLE: &str = "meridian-apply-nobody";

#[derive(Debug, Default)]
pub(super) struct Plan {
    pub(super) steps: Vec<Step>,
    /// Why the file cannot be applied to this region.
    pub(super) errors: Vec<String>,
    /// The resource groups that steps rely on.
    pub(super) groups: BTreeSet<String>,
    clusters: Value,
    namespace: String,
    /// Limits that are set last, because they would block creating the namespace's own topics and schemas.
    deferred: Vec<Step>,
}

/// A namespace or a topic.
struct Object {
    name: String,
    path: String,
    /// For the policies of a topic: `isGlobal`.
    global: Option<bool>,
}

pub(super) fn plan(wanted: &Value, actual: &Value, clusters: Value) -> Plan {
    let mut plan = Plan { clusters, ..Plan::default() };
    for (name, group) in entries(&wanted["resourceGroups"]) {
        let from = GROUP.normalize(&actual["resourceGroups"][name]);
        let to = GROUP.normalize(&overlaid(&from, group));
        let put = Request::new("PUT", format!("/admin/v2/resourcegroups/{}", encode(name)), Some(to.clone()));
        plan.change(format!("resource group {name}"), from, to, vec![put]);
    }
    for (name, tenant) in entries(&wanted["tenants"]) {
        plan.tenant(name, tenant, &actual["tenants"][name]);
    }
    for (name, tenant) in entries(&wanted["tenants"]) {
        for (local, namespace) in entries(&tenant["namespaces"]) {
            plan.namespace = format!("{name}/{local}");
            plan.namespace(namespace, &actual["tenants"][name]["namespaces"][local]);
        }
    }
    plan
}

fn overlaid(below: &Value, above: &Value) -> Value {
    let keys = entries(below).chain(entries(above)).filter(|(key, _)| *key != "namespaces");
    keys.map(|(key, value)| (key, value.clone())).collect()
}

/// The JSON merge patch that turns one object into another.
fn merge_patch(from: &Value, to: &Value) -> Value {
    let changed = entries(from).chain(entries(to)).map(|(key, _)| key).filter(|key| from[*key] != to[*key]);
    changed
        .map(|key| (key, if to[key].is_object() { merge_patch(&from[key], &to[key]) } else { to[key].clone() }))
        .collect()
}

/// DELETE for null; otherwise sets the value.
fn setting(method: &'static str, path: String, to: &Value) -> Vec<Request> {
    vec![if to.is_null() { Request::new("DELETE", path, None) } else { Request::new(method, path, Some(to.clone())) }]
}

impl Plan {
    /// Adds a step unless the value is already as desired.
    pub(super) fn change(
        &mut self,
        description: String,
        from: Value,
        to: Value,
        requests: Vec<Request>,
    ) -> Option<&mut Step> {
        if from == to {
            return None;
        }
        self.steps.push(Step { namespace: self.namespace.clone(), description, from, to, requests, ..Step::default() });
        self.steps.last_mut()
    }

    fn dependent_change(&mut self, what: String, from: Value, to: Value, requests: Vec<Request>) {
        if let Some(step) = self.change(what, from, to, requests) {
            step.is_dependent = true;
        }
    }

    /// Encodes a name as a path segment.
    fn path_segment(&mut self, kind: &str, name: &str) -> String {
        argument(kind, name).map_err(|error| self.errors.push(error)).unwrap_or_default()
    }

    fn check_clusters(&mut self, what: &str, names: &Value) {
        for name in strings(names).filter(|name| strings(&self.clusters).all(|known| known != *name)) {
            let known = &self.clusters;
            self.errors.push(format!(
                "{what}: there is no cluster {name}, only {known}: connect that region with `meridian geo connect`"
            ));
        }
    }

    fn tenant(&mut self, name: &str, wanted: &Value, actual: &Value) {
        let what = format!("tenant {name}");
        let path = format!("/admin/v2/tenants/{}", encode(name));
        let new = json!({ "allowedClusters": self.clusters });
        let record = overlaid(if actual.is_null() { &new } else { actual }, wanted);
        let from = TENANT.normalize(actual);
        let to = TENANT.normalize(&record);
        if from["allowedClusters"] != to["allowedClusters"] {
            self.check_clusters(&what, &to["allowedClusters"]);
        }
        if to["allowedClusters"].is_null() {
            self.errors.push(format!("{what}: allowedClusters needs at least one cluster"));
        }
        let mut body = overlaid(&record, &to);
        if from["suspended"] != to["suspended"] {
            body["suspended"] = json!(to["suspended"] == true); // For the API, null leaves a suspension as it is.
        }
        // Null leaves these too, which the tenant's admins may be changing meanwhile.
        match (&from["roleQuotas"], &to["roleQuotas"]) {
            (Value::Null, _) => (),
            (_, Value::Null) => body["roleQuotas"] = json!({}),
            (old, new) if old == new => body["roleQuotas"] = Value::Null,
            _ => (),
        }
        let rest = |record: &Value| overlaid(record, &json!({ "roleQuotas": null }));
        let requests = if rest(&from) == rest(&to) {
            // The tenant's admins may use this route.
            setting("POST", format!("{path}/roleQuotas"), &merge_patch(&from["roleQuotas"], &to["roleQuotas"]))
        } else {
            setting(if actual.is_null() { "PUT" } else { "POST" }, path, &body)
        };
        if let Some(step) = self.change(what, from, to, requests) {
            // A cluster can be removed only once no namespace uses it.
            step.is_dependent = !actual.is_null() && step.from["allowedClusters"] != step.to["allowedClusters"];
        }
    }

    fn namespace(&mut self, wanted: &Value, actual: &Value) {
        let name = self.namespace.clone();
        let path = format!("/admin/v2/namespaces/{}", self.path_segment("ns", &name));
        let object = Object { name: format!("namespace {name}"), path, global: None };
        let mut policies = actual["policies"].clone();
        if actual.is_null() {
            let mut body = json!({});
            let clusters = &wanted["policies"]["replication"];
            if !wanted["bundles"].is_null() {
                body["bundles"]["numBundles"] = wanted["bundles"].clone();
            }
            if !clusters.is_null() {
                self.check_clusters(&object.name, clusters);
                body["replication_clusters"] = clusters.clone();
                policies["replication"] = clusters.clone();
            }
            self.change(object.name.clone(), Value::Null, body.clone(), setting("PUT", object.path.clone(), &body));
        }
        self.policies(&object, &NAMESPACE_POLICIES, &wanted["policies"], &policies);
        self.properties(&object, "property/", wanted, actual);
        // Role lists go first, so that no role can briefly consume from a subscription that a list excludes it from.
        for (subscription, roles) in entries(&wanted["subscriptionPermissions"]) {
            self.subscription_roles(&object, subscription, roles, &actual["subscriptionPermissions"][subscription]);
        }
        for (key, topic) in entries(&wanted["topics"]) {
            self.topic(&full_name(&name, key), topic, &actual["topics"][key]);
        }
        // After the topics, so that a queue finds its topic with its partitions and policies.
        amqp::plan(self, &name, &wanted["amqp"], &actual["amqp"]);
        self.grants(&object, &wanted["permissions"], &actual["permissions"]);
        for (key, roles) in entries(&wanted["topicPermissions"]) {
            let topic = self.topic_object(&full_name(&name, key));
            self.grants(&topic, roles, &actual["topicPermissions"][key]);
        }
        if let Some(count) = wanted.get("mqttShards") {
            let [from, to] = [&actual["mqttShards"], count].map(|count| json!(count.as_u64().unwrap_or(1)));
            let set =
                setting("POST", format!("/admin/v2/meridian/mqtt/{}/shards", self.path_segment("ns", &name)), &to);
            self.change(format!("namespace {name} MQTT shards"), from, to, set);
        }
        for (role, filters) in entries(&wanted["mqttPermissions"]) {
            self.filter_grants(&name, role, filters, &actual["mqttPermissions"][role]);
        }
        self.steps.append(&mut self.deferred);
    }

    fn topic_object(&mut self, name: &str) -> Object {
        Object {
            name: format!("topic {name}"),
            path: format!("/admin/v2/{}", self.path_segment("topic", name)),
            global: Some(false),
        }
    }

    fn topic(&mut self, name: &str, wanted: &Value, actual: &Value) {
        let object = self.topic_object(name);
        let what = &object.name;
        let path = &object.path;
        let has = actual["partitions"].as_u64().unwrap_or(0);
        let wants = wanted["partitions"].as_u64().unwrap_or(has);
        if name.starts_with("non-persistent:") && entries(&wanted["properties"]).next().is_some() {
            self.errors.push(format!("{what} is non-persistent and can have no properties: remove them"));
        } else if actual.is_null() {
            let properties = entries(&wanted["properties"]).filter(|(_, value)| !value.is_null());
            let properties: Value = properties.map(|(key, value)| (key, value.clone())).collect();
            let (path, body) = match wants {
                0 => (path.clone(), properties),
                _ => (format!("{path}/partitions"), json!({ "partitions": wants, "properties": properties })),
            };
            self.change(what.clone(), Value::Null, body.clone(), setting("PUT", path, &body));
        } else if wants < has || (has == 0 && wants > 0) {
            let count = parity::pluralize(has, "partition");
            self.errors.push(format!("{what} has {count} and cannot get {wants} without being deleted: write {has}"));
        } else {
            let grow = setting("POST", format!("{path}/partitions"), &json!(wants));
            self.change(format!("{what} partitions"), json!(has), json!(wants), grow);
            self.properties(&object, "properties?key=", wanted, actual);
        }
        let global = Object { name: format!("{what} global"), path: path.clone(), global: Some(true) };
        self.policies(&global, &TOPIC_POLICIES, &wanted["globalPolicies"], &actual["globalPolicies"]);
        self.policies(&object, &TOPIC_POLICIES, &wanted["policies"], &actual["policies"]);
        let mut known = actual["schemas"].as_array().cloned().unwrap_or_default();
        for schema in wanted["schemas"].as_array().into_iter().flatten().map(|schema| SCHEMA.normalize(schema)) {
            if !known.iter().any(|known| is_same_schema(known, &schema)) {
                let post = setting(
                    "POST",
                    format!("/admin/v2/schemas/{}/schema", self.path_segment("subject", name)),
                    &schema,
                );
                self.change(format!("{what} schema {}", known.len()), Value::Null, schema.clone(), post);
                known.push(schema);
            }
        }
    }

    fn policies(&mut self, object: &Object, shape: &Shape, wanted: &Value, actual: &Value) {
        let scope = object.global.map(|global| format!("isGlobal={global}")).unwrap_or_default();
        for (key, wanted) in shape.keys().filter_map(|key| Some((key, wanted.get(key.name)?))) {
            let actual = &actual[key.name];
            if !matches!(key.name, "backlogQuota" | "dispatchRateOfSubscription") {
                self.policy(object, key, &scope, wanted, actual);
                continue;
            }
            // Each entry is a separate policy; null for the whole map removes every entry.
            for (name, _) in entries(if wanted.is_null() { actual } else { wanted }) {
                let what = format!("{} {} {name}", object.name, key.name);
                let path = &object.path;
                if key.name == "backlogQuota" {
                    let to = quota(&wanted[name]);
                    let set = setting("POST", format!("{path}/backlogQuota?backlogQuotaType={name}&{scope}"), &to);
                    self.dependent_change(what, quota(&actual[name]), to, set);
                } else {
                    let to = DISPATCH.normalize(&wanted[name]);
                    let set =
                        setting("POST", format!("{path}/{}/dispatchRate?{scope}", self.path_segment("sub", name)), &to);
                    self.change(what, DISPATCH.normalize(&actual[name]), to, set);
                }
            }
        }
    }

    fn policy(&mut self, object: &Object, key: &Key, scope: &str, wanted: &Value, actual: &Value) {
        let what = format!("{} {}", object.name, key.name);
        let mut from = key.shape.normalize(actual);
        let mut to = key.shape.normalize(wanted);
        // The server does not store credentials, and a plan must not print them.
        for fields in [&mut from, &mut to].into_iter().filter_map(Value::as_object_mut) {
            if key.name == "offloadPolicies" {
                tenancy::remove_credentials(fields);
            }
        }
        if from == to || (key.is_blank(&from) && key.is_blank(&to)) {
            return;
        }
        let to = if key.absence == Absence::Stays && key.is_blank(&to) { Value::Null } else { to };
        let at = |word: &str| format!("{}/{word}?{scope}", object.path);
        let requests = match (key.name, object.global, &to) {
            ("replication", None, Value::Null) => {
                return self.errors.push(format!("{what} needs at least one cluster"));
            }
            ("allowedClusters", None, Value::Null) => setting("POST", at(key.name), &json!([])),
            ("resourceGroup", None, Value::Null) => setting("POST", at("resourcegroup"), &to),
            ("resourceGroup", None, group) => {
                vec![Request::new("POST", at(&format!("resourcegroup/{}", encode(&scalar(group)))), None)]
            }
            ("bookieAffinity", ..) => setting("POST", at("persistence/bookieAffinity"), &to),
            (
                "compactionThreshold" | "offloadThreshold" | "offloadThresholdInSeconds" | "offloadDeletionLagMs",
                None,
                _,
            )
            | ("schemaCompatibilityStrategy" | "schemaAutoUpdateCompatibilityStrategy", ..) => {
                setting("PUT", at(key.name), &to)
            }
            _ => setting("POST", at(key.name), &to),
        };
        match key.name {
            "replication" | "allowedClusters" => self.check_clusters(&what, &to),
            "resourceGroup" => self.groups.extend(to.as_str().map(str::to_owned)),
            _ => (),
        }
        let effective_limit =
            |limit: &Value| limit.as_u64().filter(|effective_limit| *effective_limit > 0).unwrap_or(u64::MAX);
        let is_last = match key.name {
            "retention" | "replication" | "allowedClusters" | "geoDurability" => {
                return self.dependent_change(what, from, to, requests);
            }
            "maxTopicsPerNamespace" => effective_limit(&to) < effective_limit(&from),
            _ => to == "ALWAYS_INCOMPATIBLE" || to == "AutoUpdateDisabled",
        };
        if self.change(what, from, to, requests).is_some() && is_last {
            self.deferred.extend(self.steps.pop());
        }
    }

    /// `removal` is the path that deletes a property, without the key.
    fn properties(&mut self, object: &Object, removal: &str, wanted: &Value, actual: &Value) {
        for (key, to) in entries(&wanted["properties"]) {
            let request = match to {
                Value::Null => Request::new(
                    "DELETE",
                    format!("{}/{removal}{}", object.path, self.path_segment("a property's key", key)),
                    None,
                ),
                _ => Request::new("PUT", format!("{}/properties", object.path), Some(json!({ key: to }))),
            };
            self.change(
                format!("{} property {key}", object.name),
                actual["properties"][key].clone(),
                to.clone(),
                vec![request],
            );
        }
    }

    fn grants(&mut self, object: &Object, wanted: &Value, actual: &Value) {
        for (role, actions) in entries(wanted) {
            let to = if strings(actions).next().is_some() { NAMES.normalize(actions) } else { Value::Null };
            let set = setting("POST", format!("{}/permissions/{}", object.path, encode(role)), &to);
            self.change(format!("{} permission {role}", object.name), NAMES.normalize(&actual[role]), to, set);
        }
    }

    /// Null for a role revokes all its filters.
    fn filter_grants(&mut self, namespace: &str, role: &str, wanted: &Value, actual: &Value) {
        let path =
            format!("/admin/v2/meridian/mqtt/{}/permissions/{}", self.path_segment("ns", namespace), encode(role));
        for (filter, _) in entries(if wanted.is_null() { actual } else { wanted }) {
            let [from, to] = [&actual[filter], &wanted[filter]]
                .map(|actions| if strings(actions).next().is_some() { NAMES.normalize(actions) } else { Value::Null });
            let set = setting("POST", format!("{path}/{}", encode(filter)), &to);
            self.change(format!("namespace {namespace} MQTT permission {role} on {filter}"), from, to, set);
        }
    }

    /// In a file, an empty list allows no role and null allows all; the API treats an empty list as no restriction.
    fn subscription_roles(&mut self, object: &Object, name: &str, wanted: &Value, actual: &Value) {
        let path = &object.path;
        let part = self.path_segment("sub", name);
        let to = NAMES.normalize(wanted);
        let list = |roles: Value| Request::new("POST", format!("{path}/permissions/subscription/{part}"), Some(roles));
        let revoke = |role: &str| Request::new("DELETE", format!("{path}/permissions/{part}/{}", encode(role)), None);
        let requests = match to.as_array().map(Vec::len) {
            None => vec![list(json!([]))],
            Some(0) if actual.is_null() => vec![list(json!([PLACEHOLDER_ROLE])), revoke(PLACEHOLDER_ROLE)],
            Some(0) => strings(actual).map(revoke).collect(),
            Some(_) => vec![list(to.clone())],
        };
        self.change(format!("{} roles of subscription {name}", object.name), NAMES.normalize(actual), to, requests);
    }
}

/// The server reports a limit of 0 or less as −1; all of these mean unlimited.
fn quota(given: &Value) -> Value {
    let mut quota = QUOTA.normalize(given);
    for limit in quota
        .as_object_mut()
        .into_iter()
        .flat_map(|keys| keys.values_mut())
        .filter(|limit| limit.as_i64().is_some_and(|limit| limit <= 0))
    {
        *limit = json!(-1);
    }
    quota
}

/// Whether the server treats the two as the same schema version.
pub fn is_same_schema(one: &Value, other: &Value) -> bool {
    let (Ok(one), Ok(other)) = (layout::schema(one), layout::schema(other)) else { return false };
    let parsed = |text: &[u8]| serde_json::from_slice::<Value>(text).ok();
    match (one.r#type(), other.r#type()) {
        (Type::KeyValue, Type::KeyValue) => parsed(&one.schema_data) == parsed(&other.schema_data),
        _ => schemas::same(&one, &other),
    }
}
