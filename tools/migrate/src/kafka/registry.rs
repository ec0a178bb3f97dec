//! Imports a Confluent schema registry with its IDs, because records contain them.

use crate::endpoint::{Endpoint, namespace_path};
use crate::options::KafkaOptions;
use crate::source::collect;
use client::access::ClientConfig;
use client::admin::api::{entries, strings};
use client::exit::Failure;
use client::http::encode;
use serde_json::{Value, json};

const FIELDS: [&str; 7] = ["id", "version", "schemaType", "schema", "references", "metadata", "ruleSet"];

pub(super) struct Registry {
    source: Endpoint,
    /// The paths of the two registries.
    from: String,
    to: String,
}

/// A version that the target lacks.
struct Version {
    /// Of its subject's versions in the target.
    path: String,
    body: Value,
    is_deleted: bool,
}

impl Registry {
    pub(super) fn new(url: &str, options: &KafkaOptions) -> Result<Self, Failure> {
        let url = url.trim().trim_end_matches('/');
        let host = url.find("://").map_or(0, |at| at + 3);
        let (origin, path) = url.split_at(url[host..].find('/').map_or(url.len(), |at| host + at));
        if origin.contains('@') {
            return Err(Failure::usage("--from-registry takes no credentials; use --from-registry-auth"));
        }
        let source = Endpoint::new("registry", &ClientConfig::of_admin(origin, options.caller.clone())?);
        Ok(Self {
            source,
            from: path.to_owned(),
            to: namespace_path("/schema-registry/namespaces", &options.namespace),
        })
    }

    pub(super) async fn subjects(&self) -> Result<Vec<String>, Failure> {
        Ok(strings(&self.source.get(&format!("{}/subjects?deleted=true", self.from)).await?).map(encode).collect())
    }

    pub(super) async fn copy(&self, target: &Endpoint) -> Result<(), Failure> {
        let (subjects, mode) = (self.subjects().await?, format!("{}/mode?force=true", self.to));
        let missing = collect(subjects.iter().map(|subject| self.missing(target, subject))).await?;
        let missing: Vec<_> = missing.iter().flatten().collect();
        // An interrupted run may have left the mode behind.
        if !missing.is_empty() || target.get(&mode).await?["mode"] == "IMPORT" {
            target.request("PUT", &mode, Some(json!({ "mode": "IMPORT" })), &[]).await?;
            let imported = import(target, missing).await;
            target.request("PUT", &mode, Some(json!({ "mode": "READWRITE" })), &[]).await?;
            imported?;
        }
        for path in subjects.iter().map(|subject| format!("/config/{subject}")).chain(["/config".to_owned()]) {
            let (config, path) =
                (self.source.find(&format!("{}{path}", self.from)).await?, format!("{}{path}", self.to));
            let level = &config["compatibilityLevel"];
            if level.is_string() && target.find(&path).await?["compatibilityLevel"] != *level {
                target.request("PUT", &path, Some(json!({ "compatibility": level })), &[]).await?;
            }
        }
        Ok(())
    }

    async fn missing(&self, target: &Endpoint, subject: &str) -> Result<Vec<Version>, Failure> {
        let [from, to] = [&self.from, &self.to].map(|prefix| format!("{prefix}/subjects/{subject}/versions"));
        let (all, live) = (self.source.find(&format!("{from}?deleted=true")).await?, self.source.find(&from).await?);
        let mut missing = Vec::new();
        for number in all.as_array().into_iter().flatten() {
            let version = self.source.get(&format!("{from}/{number}?deleted=true")).await?;
            let stored = target.find(&format!("{to}/{number}?deleted=true")).await?;
            if stored.is_null() {
                let fields = entries(&version).filter(|(key, _)| FIELDS.contains(&key.as_str()));
                let is_deleted = live.as_array().is_none_or(|live| !live.contains(number));
                missing.push(Version {
                    path: to.clone(),
                    body: fields.map(|(key, value)| (key, value.clone())).collect(),
                    is_deleted,
                });
            } else if stored["id"] != version["id"] {
                let conflict = format!("version {number} of subject {subject} has another ID in the target");
                return Err(Failure::refused(format!("{conflict}; delete the subject there permanently")));
            }
        }
        Ok(missing)
    }
}

/// A version is rejected until those that it references are there.
async fn import(target: &Endpoint, versions: Vec<&Version>) -> Result<(), Failure> {
    let mut waiting = versions.clone();
    while !waiting.is_empty() {
        let (before, mut outcome) = (waiting.len(), Ok(()));
        for version in std::mem::take(&mut waiting) {
            if let Err(failure) = target.request("POST", &version.path, Some(version.body.clone()), &[]).await {
                outcome = Err(failure);
                waiting.push(version);
            }
        }
        if waiting.len() == before {
            return outcome;
        }
    }
    for Version { path, body, .. } in versions.into_iter().filter(|version| version.is_deleted) {
        // One that another version references stays.
        target.request("DELETE", &format!("{path}/{}", body["version"]), None, &[422]).await?;
    }
    Ok(())
}
