//! Copies the schema versions of topics. The target may number them differently.

use crate::endpoint::Endpoint;
use crate::source::Context;
use backup::shared::schemas_of;
use base::TopicName;
use bytes::Bytes;
use client::exit::Failure;
use serde_json::json;
use std::cell::RefCell;
use std::collections::BTreeMap;

/// From a topic and its version in the source to that in the target; `None` if the source has deleted it.
type Versions = BTreeMap<(TopicName, u64), Option<Bytes>>;

pub(super) struct Schemas<'a> {
    context: &'a Context<'a>,
    versions: RefCell<Versions>,
}

impl<'a> Schemas<'a> {
    pub(super) fn new(context: &'a Context<'a>) -> Self {
        Self { context, versions: RefCell::default() }
    }

    pub(super) async fn copy(&self, source: &Endpoint, topic: &TopicName) -> Result<(), Failure> {
        let path = schemas_of(topic);
        let all = source.find(&format!("{path}/schemas")).await?;
        for schema in all["getSchemaResponses"].as_array().into_iter().flatten() {
            let key = (topic.clone(), schema["version"].as_u64().unwrap_or(0));
            if self.versions.borrow().contains_key(&key) {
                continue;
            }
            let definition =
                json!({ "type": schema["type"], "schema": schema["data"], "properties": schema["properties"] });
            let response =
                self.context.target.request("POST", &format!("{path}/schema"), Some(definition), &[]).await?;
            let version = response.json()["version"]["version"].as_u64();
            let version =
                version.ok_or_else(|| Failure::refused("the target did not return the version of a schema"))?;
            self.versions.borrow_mut().insert(key, Some(Bytes::copy_from_slice(&version.to_be_bytes())));
        }
        Ok(())
    }

    pub(super) fn forget(&self, topic: &TopicName) {
        let all = (topic.clone(), 0)..=(topic.clone(), u64::MAX);
        self.versions.borrow_mut().extract_if(all, |_, _| true).for_each(drop);
    }

    /// The version for a copied message.
    pub(super) async fn translate(
        &self,
        source: &Endpoint,
        partition: &TopicName,
        version: u64,
    ) -> Result<Option<Bytes>, Failure> {
        let key = (partition.partitioned(), version);
        if !self.versions.borrow().contains_key(&key) {
            Box::pin(self.copy(source, &key.0)).await?;
        }
        let deleted = |(topic, _): &(TopicName, u64)| {
            self.context
                .warn(format!("{topic}: schema version {version} is deleted, so its messages are copied without one"));
            None
        };
        Ok(self.versions.borrow_mut().entry(key).or_insert_with_key(deleted).clone())
    }
}
