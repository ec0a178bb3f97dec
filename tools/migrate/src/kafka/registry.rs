//! Imports a Confluent schema registry with its IDs, because records contain them.
//!
//! Each context of a registry numbers its own schemas, so a namespace takes one context.

use crate::endpoint::{Endpoint, namespace_path};
use crate::options::KafkaOptions;
use crate::source::{Context, collect};
use client::access::ClientConfig;
use client::admin::api::{entries, strings};
use client::exit::Failure;
use client::http::encode;
use serde_json::{Value, json};
use std::collections::BTreeMap;

const FIELDS: [&str; 7] = ["id", "version", "schemaType", "schema", "references", "metadata", "ruleSet"];

pub(super) struct Registry {
    source: Endpoint,
    /// The paths of the two registries.
    from: String,
    to: String,
    /// Without its leading dot; empty for the default context.
    context: String,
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
        let (path, context) = path.rsplit_once("/contexts/").unwrap_or((path, ""));
        Ok(Self {
            context: context.trim_matches(':').trim_start_matches('.').to_owned(),
            source,
            from: path.to_owned(),
            to: namespace_path("/schema-registry/namespaces", &options.namespace),
        })
    }

    /// The subjects of the selected context, without its prefix. Warns of other contexts.
    pub(super) async fn subjects(&self, migration: &Context<'_>) -> Result<Vec<String>, Failure> {
        let listed = self.source.get(&format!("{}/subjects?deleted=true", self.from)).await?;
        let mut by_context = BTreeMap::<_, Vec<_>>::new();
        for (context, subject) in strings(&listed).map(split_context) {
            by_context.entry(context).or_default().push(encode(subject));
        }
        let subjects = by_context.remove(self.context.as_str()).unwrap_or_default();
        if subjects.is_empty() && !self.context.is_empty() {
            let reason = format!("the registry has no subject in the context .{}; check --from-registry", self.context);
            return Err(Failure::refused(reason));
        }
        for context in by_context.keys() {
            migration.warn(format!(
                "the registry's context '.{context}' is not copied, and its IDs mean other schemas here; migrate its topics \
                 --into another namespace, with --from-registry URL/contexts/.{context}"
            ));
        }
        Ok(subjects)
    }

    /// The source's name of an encoded subject.
    fn qualified(&self, subject: &str) -> String {
        if self.context.is_empty() { subject.to_owned() } else { encode(&format!(":.{}:", self.context)) + subject }
    }

    /// Removes the context from the subjects that a version references.
    fn localize_references(&self, subject: &str, version: &mut Value) -> Result<(), Failure> {
        for reference in version.get_mut("references").and_then(Value::as_array_mut).into_iter().flatten() {
            let Some(name) = reference["subject"].as_str().filter(|name| name.starts_with(":.")) else { continue };
            let (context, local) = split_context(name);
            if context != self.context {
                return Err(Failure::refused(format!(
                    "subject {subject} references {name} of another context, and a namespace holds one context; import the \
                     schemas separately, and omit --from-registry"
                )));
            }
            let local = Value::from(local);
            reference["subject"] = local;
        }
        Ok(())
    }

    pub(super) async fn copy(&self, migration: &Context<'_>) -> Result<(), Failure> {
        let target = &migration.target;
        let subjects = self.subjects(migration).await?;
        let mode = format!("{}/mode?force=true", self.to);
        let missing = collect(subjects.iter().map(|subject| self.missing(target, subject))).await?;
        let missing: Vec<_> = missing.iter().flatten().collect();
        // An interrupted run may have left the mode behind.
        if !missing.is_empty() || target.get(&mode).await?["mode"] == "IMPORT" {
            target.request("PUT", &mode, Some(json!({ "mode": "IMPORT" })), &[]).await?;
            let imported = import(target, missing).await;
            target.request("PUT", &mode, Some(json!({ "mode": "READWRITE" })), &[]).await?;
            imported?;
        }
        for subject in &subjects {
            let level = self.level(&format!("/{}", self.qualified(subject))).await?;
            set_level(target, &format!("{}/config/{subject}", self.to), level).await?;
        }
        let mut level = self.level("").await?;
        if !self.context.is_empty() {
            level = self.level(&format!("/{}", self.qualified(""))).await?.or(level);
        }
        set_level(target, &format!("{}/config", self.to), level).await
    }

    /// The compatibility level at a path below the source's `/config`.
    async fn level(&self, path: &str) -> Result<Option<String>, Failure> {
        let config = self.source.find(&format!("{}/config{path}", self.from)).await?;
        Ok(config["compatibilityLevel"].as_str().map(str::to_owned))
    }

    async fn missing(&self, target: &Endpoint, subject: &str) -> Result<Vec<Version>, Failure> {
        let from = format!("{}/subjects/{}/versions", self.from, self.qualified(subject));
        let to = format!("{}/subjects/{subject}/versions", self.to);
        let all = self.source.find(&format!("{from}?deleted=true")).await?;
        let live = self.source.find(&from).await?;
        let mut missing = Vec::new();
        for number in all.as_array().into_iter().flatten() {
            let mut version = self.source.get(&format!("{from}/{number}?deleted=true")).await?;
            let stored = target.find(&format!("{to}/{number}?deleted=true")).await?;
            if stored.is_null() {
                self.localize_references(subject, &mut version)?;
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

/// The context and the subject of `:.CONTEXT:SUBJECT`, or of a subject of the default context.
fn split_context(name: &str) -> (&str, &str) {
    name.strip_prefix(":.").and_then(|rest| rest.split_once(':')).unwrap_or(("", name))
}

async fn set_level(target: &Endpoint, path: &str, level: Option<String>) -> Result<(), Failure> {
    if let Some(level) = level
        && target.find(path).await?["compatibilityLevel"] != level
    {
        target.request("PUT", path, Some(json!({ "compatibility": level })), &[]).await?;
    }
    Ok(())
}

/// A version is rejected until those that it references are there.
async fn import(target: &Endpoint, versions: Vec<&Version>) -> Result<(), Failure> {
    let mut waiting = versions.clone();
    while !waiting.is_empty() {
        let before = waiting.len();
        let mut outcome = Ok(());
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
