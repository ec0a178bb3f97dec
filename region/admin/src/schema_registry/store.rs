//! The records of a namespace's registry in the metadata: snapshots, limits and transactions.

use crate::handler::step::Context;
use crate::http::response::ApiError;
use crate::registry::{Outcome, Snapshot, StoredRecord, TopicSchemas};
use base::TopicName;
use bytes::Bytes;
use context::BrokerContext;
use context::schema::{self, NO_VERSIONS, StoredSchema, VERSION_STRIDE, Versions};
use meta_api::{Compare, MetaRequest, Write};
use tenancy::keys;
use wire::pulsar::Schema;

const RECORDS_MAX: usize = 20_000;
const BYTES_MAX: usize = 64 << 20;
/// The newest versions of a topic's schema that its subject adopts.
const ADOPTED_MAX: usize = 100;
/// Longer than a request lasts, so that no request with an older snapshot finds the number of an erased record free.
const ERASE_AFTER_MS: u64 = 60_000;

pub(super) struct Store {
    pub log: TopicName,
    /// Topic `t`, for a request about subject `t-value`.
    pub topic: Option<TopicName>,
}

/// The next free numbers at the time of a snapshot.
pub(super) struct Position {
    record: u64,
    topic_version: Option<String>,
}

impl Store {
    fn records<'a>(&self, core: &'a BrokerContext) -> &'a Versions {
        core.schemas.versions(&self.log).unwrap_or(&NO_VERSIONS)
    }

    fn key(&self, number: u64) -> String {
        keys::schema_version_key(&self.log, number)
    }

    /// Reads the records that this node has not seen yet.
    pub(super) fn read_unseen(&self, core: &BrokerContext) -> MetaRequest {
        let after = self.records(core).keys().next_back().map(|last| self.key(*last));
        MetaRequest::Range { prefix: format!("{}/", keys::schema_key(&self.log)), after, limit: 100 }
    }

    /// With the records after the number `after`.
    pub(super) fn snapshot(&self, core: &BrokerContext, after: Option<u64>) -> (Snapshot, Position) {
        let all = self.records(core);
        let count = all.len();
        let digest = core.schemas.registry_digest(self.log.namespace());
        let records = all
            .range(after.map_or(0, |last| last.saturating_add(1))..)
            .map(|(&number, stored)| StoredRecord {
                number,
                stamp: stored.stamp,
                bytes: stored.schema.schema_data.clone(),
            })
            .collect();
        // Numbers always include the region, because the namespace can be replicated later.
        let record = core.schemas.next_version(&self.log, Some(core.options.region));
        let next_key =
            |topic| keys::schema_version_key(topic, core.schemas.next_version(topic, core.region_if_replicated(topic)));
        let topic = self.topic.as_ref();
        (
            Snapshot { records, count, digest, topic: topic.and_then(|topic| topic_schemas(core, topic)) },
            Position { record, topic_version: topic.map(next_key) },
        )
    }

    /// The obsolete records to erase. None in a replicated namespace, where other regions would send them again.
    pub(super) fn erasable<'a>(&self, context: &Context<'a>, outcome: &Outcome) -> Vec<&'a StoredSchema> {
        if context.core.is_replicated(&self.log) {
            return Vec::new();
        }
        let records = self.records(context.core);
        let obsolete = outcome.obsolete.iter().filter_map(|number| records.get(number));
        obsolete
            .take_while(|stored| context.now.wall_ms.saturating_sub(stored.registered_ms) >= ERASE_AFTER_MS)
            .collect()
    }

    pub(super) fn check_limits(
        &self,
        core: &BrokerContext,
        outcome: &Outcome,
        erased: &[&StoredSchema],
    ) -> Result<(), ApiError> {
        let records = self.records(core);
        let size = |stored: &StoredSchema| stored.schema.schema_data.len();
        let added: usize = outcome.records.iter().map(Bytes::len).sum();
        let freed: usize = erased.iter().copied().map(size).sum();
        let is_over =
            |used: usize, added: usize, freed: usize, limit: usize| added > freed && used + added - freed > limit;
        if is_over(records.len(), outcome.records.len(), erased.len(), RECORDS_MAX)
            || is_over(outcome.stored_bytes, added, freed, BYTES_MAX)
        {
            let reason = format!(
                "the schema registry of {} has reached its limit of {RECORDS_MAX} records or {BYTES_MAX} bytes: delete subjects \
                 permanently, or use another namespace",
                self.log.namespace()
            );
            return Err(ApiError::new(422, reason));
        }
        let tenant = self.log.tenant();
        let added = added + outcome.topic_schema.as_ref().map_or(0, |schema| schema.schema_data.len());
        let used =
            core.usage.of(tenant).map_or(0, |usage| usage.stored_bytes()) + core.schemas.usage_of_tenant(tenant).bytes;
        let limit = core.directory.tenant(tenant).and_then(|info| info.max_stored_bytes);
        if let Some(limit) = limit.filter(|limit| *limit > 0 && is_over(used as usize, added, freed, *limit as usize)) {
            let reason = format!(
                "{added} more bytes would exceed the limit maxStoredBytes of tenant {tenant}, which stores {used} of {limit} bytes: \
                 delete topics, or have a super user raise it"
            );
            return Err(ApiError::new(422, reason));
        }
        Ok(())
    }

    pub(super) fn append(
        &self,
        context: &Context<'_>,
        position: &Position,
        outcome: &Outcome,
        erased: &[&StoredSchema],
    ) -> MetaRequest {
        let records = outcome.records.iter().zip(0..).map(|(record, index)| {
            let schema = Schema { name: "record".to_owned(), schema_data: record.clone(), ..Schema::default() };
            (self.key(position.record + index * VERSION_STRIDE), schema)
        });
        let mut compare = vec![Compare::Exists { key: keys::namespace_key(self.log.namespace()) }];
        let mut writes = Vec::new();
        for (key, schema) in records.chain(position.topic_version.clone().zip(outcome.topic_schema.clone())) {
            compare.push(Compare::Absent { key: key.clone() });
            writes.push(Write::Put { key, value: schema::encode(&schema, context.now.wall_ms) });
        }
        writes.extend(erased.iter().map(|stored| Write::Delete { key: self.key(stored.version) }));
        MetaRequest::Txn { compare, writes }
    }
}

/// `None` if Pulsar clients use a type of schema that the registry lacks, or if clients may not update the schema: the subject
/// then leaves the topic alone.
fn topic_schemas(core: &BrokerContext, topic: &TopicName) -> Option<TopicSchemas> {
    let latest = core.schemas.latest(topic).map(|stored| &stored.schema);
    if latest.is_some_and(|schema| !crate::registry::is_adoptable(schema) && !crate::registry::is_from_registry(schema))
    {
        return None;
    }
    let policies = core.directory.effective(topic)?;
    if latest.is_some() && !policies.allow_auto_update_schema {
        return None;
    }
    let newest = core.schemas.versions(topic).unwrap_or(&NO_VERSIONS).values().rev().take(ADOPTED_MAX);
    let adoptable = newest
        .take_while(|stored| !stored.is_deletion())
        .filter(|stored| crate::registry::is_adoptable(&stored.schema));
    let keyed = |stored: &StoredSchema| {
        (format!("{}@{}", stored.version, stored.registered_ms), stored.schema.schema_data.clone())
    };
    let mut adoptable: Vec<_> = adoptable.map(keyed).collect();
    adoptable.reverse();
    Some(TopicSchemas { adoptable, strategy: policies.schema_compatibility, latest: latest.cloned() })
}
