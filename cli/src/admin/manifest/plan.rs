//! From what a file wants and what a region has to the steps between them. Asks nobody.

use super::layout::{
    self, DISPATCH, GROUP, NAMES, NAMESPACE_POLICIES, QUOTA, SCHEMA, TENANT, TOPIC_POLICIES, full_name,
};
use super::shape::{Absence, Key, Shape};
use super::steps::Step;
use crate::admin::api::{entries, texts};
use crate::admin::request::{Request, argument};
use crate::admin::show::scalar;
use crate::http::encode;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use wire::pulsar::schema::Type;

/// The API closes a subscription when its last role is revoked: this one stands on the list until then.
const NOBODY: &str = "meridian-apply-nobody";

#[derive(Debug, Default)]
pub(super) struct Plan {
    pub(super) steps: Vec<Step>,
    /// Why the file cannot be applied to this region.
    pub(super) faults: Vec<String>,
    /// The resource groups that steps rely on.
    pub(super) groups: BTreeSet<String>,
    clusters: Value,
    namespace: String,
    /// Limits that would stand in the way of the namespace's own topics and schemas.
    last: Vec<Step>,
}

/// A namespace or a topic.
struct Object {
    name: String,
    path: String,
    /// For the policies of a topic: `isGlobal`.
    global: Option<bool>,
}

pub(super) fn plan(wanted: &Value, found: &Value, clusters: Value) -> Plan {
    let mut plan = Plan { clusters, ..Plan::default() };
    for (name, group) in entries(&wanted["resourceGroups"]) {
        let from = GROUP.written(&found["resourceGroups"][name]);
        let to = GROUP.written(&overlaid(&from, group));
        let put = Request::new("PUT", format!("/admin/v2/resourcegroups/{}", encode(name)), Some(to.clone()));
        plan.change(format!("resource group {name}"), from, to, vec![put]);
    }
    for (name, tenant) in entries(&wanted["tenants"]) {
        plan.tenant(name, tenant, &found["tenants"][name]);
    }
    for (name, tenant) in entries(&wanted["tenants"]) {
        for (local, namespace) in entries(&tenant["namespaces"]) {
            plan.namespace = format!("{name}/{local}");
            plan.namespace(namespace, &found["tenants"][name]["namespaces"][local]);
        }
    }
    plan
}

fn overlaid(below: &Value, above: &Value) -> Value {
    let keys = entries(below).chain(entries(above)).filter(|(key, _)| *key != "namespaces");
    keys.map(|(key, value)| (key, value.clone())).collect()
}

/// Null is removed, anything else is set.
fn setting(method: &'static str, path: String, to: &Value) -> Vec<Request> {
    vec![if to.is_null() { Request::new("DELETE", path, None) } else { Request::new(method, path, Some(to.clone())) }]
}

impl Plan {
    /// A step, unless it is so already.
    fn change(&mut self, what: String, from: Value, to: Value, requests: Vec<Request>) -> Option<&mut Step> {
        if from == to {
            return None;
        }
        self.steps.push(Step { namespace: self.namespace.clone(), what, from, to, requests, ..Step::default() });
        self.steps.last_mut()
    }

    fn entangled(&mut self, what: String, from: Value, to: Value, requests: Vec<Request>) {
        if let Some(step) = self.change(what, from, to, requests) {
            step.is_entangled = true;
        }
    }

    /// A name as a part of a path.
    fn part(&mut self, kind: &str, name: &str) -> String {
        argument(kind, name).map_err(|fault| self.faults.push(fault)).unwrap_or_default()
    }

    fn check_clusters(&mut self, what: &str, names: &Value) {
        for name in texts(names).filter(|name| texts(&self.clusters).all(|known| known != *name)) {
            let known = &self.clusters;
            self.faults.push(format!(
                "{what}: there is no cluster {name}, only {known}: see `meridian admin clusters create`"
            ));
        }
    }

    fn tenant(&mut self, name: &str, wanted: &Value, found: &Value) {
        let (what, path) = (format!("tenant {name}"), format!("/admin/v2/tenants/{}", encode(name)));
        let new = json!({ "allowedClusters": self.clusters });
        let record = overlaid(if found.is_null() { &new } else { found }, wanted);
        let (from, to) = (TENANT.written(found), TENANT.written(&record));
        if from["allowedClusters"] != to["allowedClusters"] {
            self.check_clusters(&what, &to["allowedClusters"]);
        }
        if to["allowedClusters"].is_null() {
            self.faults.push(format!("{what}: allowedClusters needs at least one cluster"));
        }
        let mut body = overlaid(&record, &to);
        if from["suspended"] != to["suspended"] {
            body["suspended"] = json!(to["suspended"] == true); // For the API, null leaves a suspension as it is.
        }
        let requests = setting(if found.is_null() { "PUT" } else { "POST" }, path, &body);
        if let Some(step) = self.change(what, from, to, requests) {
            // A cluster is given up only when no namespace uses it any more.
            step.is_entangled = !found.is_null() && step.from["allowedClusters"] != step.to["allowedClusters"];
        }
    }

    fn namespace(&mut self, wanted: &Value, found: &Value) {
        let name = self.namespace.clone();
        let path = format!("/admin/v2/namespaces/{}", self.part("ns", &name));
        let object = Object { name: format!("namespace {name}"), path, global: None };
        let mut policies = found["policies"].clone();
        if found.is_null() {
            let (mut body, clusters) = (json!({}), &wanted["policies"]["replication"]);
            if !wanted["bundles"].is_null() {
                body["bundles"]["numBundles"] = wanted["bundles"].clone();
            }
            if !clusters.is_null() {
                self.check_clusters(&object.name, clusters);
                (body["replication_clusters"], policies["replication"]) = (clusters.clone(), clusters.clone());
            }
            self.change(object.name.clone(), Value::Null, body.clone(), setting("PUT", object.path.clone(), &body));
        }
        self.policies(&object, &NAMESPACE_POLICIES, &wanted["policies"], &policies);
        self.properties(&object, "property/", wanted, found);
        // Lists first: nobody may consume for a moment where a list is to keep them out.
        for (subscription, roles) in entries(&wanted["subscriptionPermissions"]) {
            self.subscription_roles(&object, subscription, roles, &found["subscriptionPermissions"][subscription]);
        }
        for (key, topic) in entries(&wanted["topics"]) {
            self.topic(&full_name(&name, key), topic, &found["topics"][key]);
        }
        self.grants(&object, &wanted["permissions"], &found["permissions"]);
        for (key, roles) in entries(&wanted["topicPermissions"]) {
            let topic = self.topic_object(&full_name(&name, key));
            self.grants(&topic, roles, &found["topicPermissions"][key]);
        }
        self.steps.append(&mut self.last);
    }

    fn topic_object(&mut self, name: &str) -> Object {
        Object {
            name: format!("topic {name}"),
            path: format!("/admin/v2/{}", self.part("topic", name)),
            global: Some(false),
        }
    }

    fn topic(&mut self, name: &str, wanted: &Value, found: &Value) {
        let object = self.topic_object(name);
        let (what, path) = (&object.name, &object.path);
        let has = found["partitions"].as_u64().unwrap_or(0);
        let wants = wanted["partitions"].as_u64().unwrap_or(has);
        if name.starts_with("non-persistent:") && entries(&wanted["properties"]).next().is_some() {
            self.faults.push(format!("{what} is non-persistent and can have no properties: remove them"));
        } else if found.is_null() {
            let properties = entries(&wanted["properties"]).filter(|(_, value)| !value.is_null());
            let properties: Value = properties.map(|(key, value)| (key, value.clone())).collect();
            let (path, body) = match wants {
                0 => (path.clone(), properties),
                _ => (format!("{path}/partitions"), json!({ "partitions": wants, "properties": properties })),
            };
            self.change(what.clone(), Value::Null, body.clone(), setting("PUT", path, &body));
        } else if wants < has || (has == 0 && wants > 0) {
            self.faults
                .push(format!("{what} has {has} partitions and cannot get {wants} without being deleted: write {has}"));
        } else {
            let grow = setting("POST", format!("{path}/partitions"), &json!(wants));
            self.change(format!("{what} partitions"), json!(has), json!(wants), grow);
            self.properties(&object, "properties?key=", wanted, found);
        }
        let global = Object { name: format!("{what} global"), path: path.clone(), global: Some(true) };
        self.policies(&global, &TOPIC_POLICIES, &wanted["globalPolicies"], &found["globalPolicies"]);
        self.policies(&object, &TOPIC_POLICIES, &wanted["policies"], &found["policies"]);
        let mut known = found["schemas"].as_array().cloned().unwrap_or_default();
        for schema in wanted["schemas"].as_array().into_iter().flatten().map(|schema| SCHEMA.written(schema)) {
            if !known.iter().any(|known| is_same_schema(known, &schema)) {
                let post = setting("POST", format!("/admin/v2/schemas/{}/schema", self.part("subject", name)), &schema);
                self.change(format!("{what} schema {}", known.len()), Value::Null, schema.clone(), post);
                known.push(schema);
            }
        }
    }

    fn policies(&mut self, object: &Object, shape: &Shape, wanted: &Value, found: &Value) {
        let scope = object.global.map(|global| format!("isGlobal={global}")).unwrap_or_default();
        for (key, wanted) in shape.keys().filter_map(|key| Some((key, wanted.get(key.name)?))) {
            let found = &found[key.name];
            if !matches!(key.name, "backlogQuota" | "dispatchRateOfSubscription") {
                self.policy(object, key, &scope, wanted, found);
                continue;
            }
            // Each entry is a policy of its own; null for the whole is null for each.
            for (name, _) in entries(if wanted.is_null() { found } else { wanted }) {
                let (what, path) = (format!("{} {} {name}", object.name, key.name), &object.path);
                if key.name == "backlogQuota" {
                    let to = quota(&wanted[name]);
                    let set = setting("POST", format!("{path}/backlogQuota?backlogQuotaType={name}&{scope}"), &to);
                    self.entangled(what, quota(&found[name]), to, set);
                } else {
                    let to = DISPATCH.written(&wanted[name]);
                    let set = setting("POST", format!("{path}/{}/dispatchRate?{scope}", self.part("sub", name)), &to);
                    self.change(what, DISPATCH.written(&found[name]), to, set);
                }
            }
        }
    }

    fn policy(&mut self, object: &Object, key: &Key, scope: &str, wanted: &Value, found: &Value) {
        let (what, from, to) =
            (format!("{} {}", object.name, key.name), key.shape.written(found), key.shape.written(wanted));
        if from == to || (key.is_blank(&from) && key.is_blank(&to)) {
            return;
        }
        let to = if key.absence == Absence::Stays && key.is_blank(&to) { Value::Null } else { to };
        let at = |word: &str| format!("{}/{word}?{scope}", object.path);
        let requests = match (key.name, object.global, &to) {
            ("replication", None, Value::Null) => {
                return self.faults.push(format!("{what} needs at least one cluster"));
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
        let most = |limit: &Value| limit.as_u64().filter(|most| *most > 0).unwrap_or(u64::MAX);
        let is_last = match key.name {
            "retention" | "replication" | "allowedClusters" | "geoDurability" => {
                return self.entangled(what, from, to, requests);
            }
            "maxTopicsPerNamespace" => most(&to) < most(&from),
            _ => to == "ALWAYS_INCOMPATIBLE" || to == "AutoUpdateDisabled",
        };
        if self.change(what, from, to, requests).is_some() && is_last {
            self.last.extend(self.steps.pop());
        }
    }

    /// `removal` is the path that removes one, up to its key.
    fn properties(&mut self, object: &Object, removal: &str, wanted: &Value, found: &Value) {
        for (key, to) in entries(&wanted["properties"]) {
            let request = match to {
                Value::Null => Request::new(
                    "DELETE",
                    format!("{}/{removal}{}", object.path, self.part("a property's key", key)),
                    None,
                ),
                _ => Request::new("PUT", format!("{}/properties", object.path), Some(json!({ key: to }))),
            };
            self.change(
                format!("{} property {key}", object.name),
                found["properties"][key].clone(),
                to.clone(),
                vec![request],
            );
        }
    }

    fn grants(&mut self, object: &Object, wanted: &Value, found: &Value) {
        for (role, actions) in entries(wanted) {
            let to = if texts(actions).next().is_some() { NAMES.written(actions) } else { Value::Null };
            let set = setting("POST", format!("{}/permissions/{}", object.path, encode(role)), &to);
            self.change(format!("{} permission {role}", object.name), NAMES.written(&found[role]), to, set);
        }
    }

    /// In a file an empty list admits nobody and null everybody; for the API an empty list is no list.
    fn subscription_roles(&mut self, object: &Object, name: &str, wanted: &Value, found: &Value) {
        let (path, part, to) = (&object.path, self.part("sub", name), NAMES.written(wanted));
        let list = |roles: Value| Request::new("POST", format!("{path}/permissions/subscription/{part}"), Some(roles));
        let revoke = |role: &str| Request::new("DELETE", format!("{path}/permissions/{part}/{}", encode(role)), None);
        let requests = match to.as_array().map(Vec::len) {
            None => vec![list(json!([]))],
            Some(0) if found.is_null() => vec![list(json!([NOBODY])), revoke(NOBODY)],
            Some(0) => texts(found).map(revoke).collect(),
            Some(_) => vec![list(to.clone())],
        };
        self.change(format!("{} roles of subscription {name}", object.name), NAMES.written(found), to, requests);
    }
}

/// A server shows a limit of 0 or less as −1: all mean none.
fn quota(given: &Value) -> Value {
    let mut quota = QUOTA.written(given);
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

/// Whether a server takes the two for one version.
pub(crate) fn is_same_schema(one: &Value, other: &Value) -> bool {
    let (Ok(one), Ok(other)) = (layout::schema(one), layout::schema(other)) else { return false };
    let parsed = |text: &[u8]| serde_json::from_slice::<Value>(text).ok();
    match (one.r#type(), other.r#type()) {
        (Type::KeyValue, Type::KeyValue) => parsed(&one.schema_data) == parsed(&other.schema_data),
        _ => schemas::same(&one, &other),
    }
}
