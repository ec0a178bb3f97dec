//! Test manifests for tenant `acme`, with topics in `acme/orders`.

use super::manifest::{Contents, Log, Manifest, Segment};
use super::names::BackupId;
use base::{LedgerId, NamespaceName, TopicName};

pub(super) fn namespace() -> NamespaceName {
    NamespaceName::parse("acme/orders").unwrap()
}

pub(super) fn topic(local: &str) -> TopicName {
    TopicName::parse(&format!("acme/orders/{local}")).unwrap()
}

pub(super) fn segment(ledger: u64, first: i64, entries: u32) -> Segment {
    Segment {
        backup: BackupId::new(0, 0),
        number: first.cast_unsigned(),
        ledger: LedgerId(ledger),
        first,
        last: None,
        entries,
        aborted: 0,
        messages: entries,
        bytes: 0,
        crc32c: 0,
        last_crc32c: 0,
        earliest_ms: 0,
        schema_versions: [].into(),
        index: None,
        etag: None,
        until_ms: None,
    }
}

pub(super) fn log(created_ms: u64, segments: impl IntoIterator<Item = Segment>) -> Log {
    Log { created_ms, pieces: segments.into_iter().collect(), ..Log::default() }
}

/// A manifest whose cut took 10 ms.
pub(super) fn manifest(begun_ms: u64, logs: impl IntoIterator<Item = (&'static str, Log)>) -> Manifest {
    let mut contents = Contents::default();
    contents.settings.tenants.entry(namespace().tenant().clone()).or_default();
    contents.settings.namespaces.entry(namespace()).or_default();
    for (local, log) in logs {
        contents.settings.topics.entry(topic(local).partitioned()).or_default();
        contents.logs.insert(topic(local), log);
    }
    let id = BackupId::new(begun_ms, 0);
    let tenant = Some(namespace().tenant().clone());
    Manifest {
        id,
        region: "east".to_owned(),
        tenant,
        begun_ms,
        cut_ms: begun_ms + 10,
        notes: Vec::new(),
        missing: None,
        contents,
    }
}
