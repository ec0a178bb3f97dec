//! Decodes Meridian's own options of producers and consumers.
//!
//! Pulsar's commands have no fields for them, so clients set them as metadata keys. The session decodes the keys, and topics and
//! subscriptions read only the options.

use crate::client::{CHECKS_STORAGE_QUOTA, ConsumerOptions, METERS_DELIVERIES, MQTT_SHARDS, ProducerOptions};
use crate::offsets::{BY_OFFSET, READ_UNCOMMITTED, RESUMES_AT};
use crate::request::{
    AWAITS_FSYNC, BACKUP_READER, IMPORTER, KEEPS_OFFSETS, ONLY_EXISTING, STORED_FORMAT, WITH_COMPACTED,
};
use crate::share_group::SHARE_CONSUMER;
use entry::with_head::Heads;
use std::collections::BTreeMap;

impl ProducerOptions {
    pub fn decode(metadata: &BTreeMap<String, String>) -> Self {
        Self {
            only_existing: metadata.contains_key(ONLY_EXISTING),
            is_importer: metadata.contains_key(IMPORTER),
            keeps_offsets: metadata.contains_key(KEEPS_OFFSETS),
            awaits_fsync: metadata.get(AWAITS_FSYNC).is_some_and(|value| value != "false"),
            checks_storage_quota: metadata.contains_key(CHECKS_STORAGE_QUOTA),
            is_host: false,
        }
    }
}

impl ConsumerOptions {
    pub fn decode(metadata: &BTreeMap<String, String>) -> Self {
        Self {
            only_existing: metadata.contains_key(ONLY_EXISTING),
            with_compacted: metadata.contains_key(WITH_COMPACTED),
            stored_format: metadata.contains_key(STORED_FORMAT),
            claims_backup: metadata.contains_key(BACKUP_READER),
            by_offset: metadata.contains_key(BY_OFFSET),
            reads_uncommitted: metadata.contains_key(BY_OFFSET) && metadata.contains_key(READ_UNCOMMITTED),
            is_share_consumer: metadata.contains_key(SHARE_CONSUMER),
            heads: Heads::requested_by(|key| metadata.contains_key(key)),
            resumes_at: metadata.get(RESUMES_AT).and_then(|text| text.parse().ok()),
            mqtt_shards: metadata.get(MQTT_SHARDS).and_then(|text| text.parse().ok()),
            meters_deliveries: metadata.contains_key(METERS_DELIVERIES),
        }
    }
}
