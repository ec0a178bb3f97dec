//! Reads manifests, and writes those of the next snapshot. A commit rewrites only small ones and those that lose a file.

use crate::tables::error::{Result, text};
use crate::tables::file::{DELETED_PATH_ID, DataFile};
use crate::tables::store::{PARALLEL_REQUESTS, Store};
use futures_util::future::try_join_all;
use iceberg::io::FileIO;
use iceberg::spec::{
    self, DataContentType, FormatVersion, ManifestContentType, ManifestEntry, ManifestFile, ManifestList,
    ManifestListWriter, ManifestStatus, ManifestWriterBuilder, PrimitiveLiteral, SnapshotSummaryCollector,
    TableMetadata,
};
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

/// A manifest with fewer files is small.
const FULL_FILES: usize = 128;
const SMALL_MANIFESTS_MAX: usize = 8;

pub(crate) struct Manifest {
    pub listed: ManifestFile,
    pub entries: Vec<Entry>,
}

/// A live file.
pub(crate) struct Entry {
    pub file: DataFile,
    /// The data file, if this one has position deletes for a single one.
    pub target: Option<String>,
}

impl Entry {
    fn new(file: &spec::DataFile, spec_id: i32) -> Self {
        let lower = file.lower_bounds().get(&DELETED_PATH_ID);
        let target =
            match lower.filter(|_| lower == file.upper_bounds().get(&DELETED_PATH_ID)).map(|path| path.literal()) {
                Some(PrimitiveLiteral::String(path)) => Some(path.clone()),
                _ => file.referenced_data_file(),
            };
        Self { file: DataFile::new(file, spec_id), target }
    }
}

pub(crate) async fn list(store: &Store, snapshot: &spec::Snapshot) -> Result<Vec<ManifestFile>> {
    let url = snapshot.manifest_list();
    let list = ManifestList::parse_with_version(&store.read(url, None).await?, FormatVersion::V2);
    Ok(list.map_err(|error| format!("cannot read {url}: {error}"))?.consume_entries().into_iter().collect())
}

pub(crate) async fn load(store: &Store, listed: &[ManifestFile]) -> Result<Vec<Arc<Manifest>>> {
    let mut manifests = Vec::new();
    for some in listed.chunks(PARALLEL_REQUESTS) {
        let read = try_join_all(some.iter().map(|listed| live_entries(store, listed))).await?;
        for (listed, entries) in some.iter().zip(read) {
            let entries = entries.iter().map(|entry| Entry::new(&entry.data_file, listed.partition_spec_id)).collect();
            manifests.push(Arc::new(Manifest { listed: listed.clone(), entries }));
        }
    }
    Ok(manifests)
}

/// As existing entries, with the numbers that they inherit.
async fn live_entries(store: &Store, listed: &ManifestFile) -> Result<Vec<ManifestEntry>> {
    let manifest = spec::Manifest::parse_avro(&store.read(&listed.manifest_path, None).await?);
    let (entries, _) = manifest.map_err(|error| format!("cannot read {}: {error}", listed.manifest_path))?.into_parts();
    let existing = |entry: ManifestEntry| ManifestEntry {
        status: ManifestStatus::Existing,
        snapshot_id: entry.snapshot_id.or(Some(listed.added_snapshot_id)),
        sequence_number: entry.sequence_number.or(Some(listed.sequence_number)),
        file_sequence_number: entry.file_sequence_number.or(Some(listed.sequence_number)),
        data_file: entry.data_file,
    };
    Ok(entries.into_iter().filter(|entry| entry.is_alive()).map(Arc::unwrap_or_clone).map(existing).collect())
}

/// The difference between two snapshots.
#[derive(Default)]
pub(crate) struct Change {
    /// With the IDs of their partition specs.
    pub added: Vec<(i32, spec::DataFile)>,
    pub removed: BTreeSet<String>,
}

pub(crate) struct NextSnapshot<'a> {
    pub store: &'a Store,
    pub metadata: &'a TableMetadata,
    pub id: i64,
    pub summary: SnapshotSummaryCollector,
}

/// Files can share a manifest if they have the same spec ID and content.
type Kind = (i32, ManifestContentType);

impl NextSnapshot<'_> {
    pub(crate) async fn write_manifests(
        &mut self,
        current: &[Arc<Manifest>],
        change: Change,
    ) -> Result<Vec<Arc<Manifest>>> {
        let is_small = |manifest: &Manifest| manifest.entries.len() < FULL_FILES;
        let merges = current.iter().filter(|manifest| is_small(manifest)).count() >= SMALL_MANIFESTS_MAX;
        let mut next = Vec::new();
        let mut pending = HashMap::<Kind, Vec<_>>::new();
        for manifest in current {
            let loses_file = manifest.entries.iter().any(|entry| change.removed.contains(&entry.file.path));
            if loses_file || (merges && is_small(manifest)) {
                let mut entries = live_entries(self.store, &manifest.listed).await?;
                for entry in entries.iter_mut().filter(|entry| change.removed.contains(entry.file_path())) {
                    entry.status = ManifestStatus::Deleted;
                }
                pending
                    .entry((manifest.listed.partition_spec_id, manifest.listed.content))
                    .or_default()
                    .extend(entries);
            } else if !manifest.entries.is_empty() {
                next.push(Arc::clone(manifest));
            }
        }
        for (spec_id, file) in change.added {
            let is_data = file.content_type() == DataContentType::Data;
            let kind = (spec_id, if is_data { ManifestContentType::Data } else { ManifestContentType::Deletes });
            pending
                .entry(kind)
                .or_default()
                .push(ManifestEntry::builder().status(ManifestStatus::Added).data_file(file).build());
        }
        for (kind, entries) in pending {
            for entries in entries.chunks(2 * FULL_FILES) {
                next.push(Arc::new(Box::pin(self.write_manifest(kind, entries)).await?));
            }
        }
        Ok(next)
    }

    async fn write_manifest(&mut self, (spec_id, content): Kind, entries: &[ManifestEntry]) -> Result<Manifest> {
        let memory = FileIO::new_with_memory();
        let url = self.store.new_url("metadata", "avro");
        let schema = self.metadata.current_schema();
        // The writer panics on a partition of another length.
        let spec = self.metadata.partition_spec_by_id(spec_id);
        let spec = spec.filter(|spec| {
            entries.iter().all(|entry| entry.data_file.partition().fields().len() == spec.fields().len())
        });
        let spec = spec.ok_or_else(|| format!("a manifest does not match partition spec {spec_id} of the table"))?;
        let builder = ManifestWriterBuilder::new(
            memory.new_output(&url).map_err(text)?,
            Some(self.id),
            Arc::clone(schema),
            (**spec).clone(),
        );
        let mut writer =
            if content == ManifestContentType::Data { builder.build_v2_data() } else { builder.build_v2_deletes() };
        let sequence_number = self.metadata.next_sequence_number();
        for entry in entries {
            let file = entry.data_file.clone();
            let own_number = entry.sequence_number.unwrap_or(sequence_number);
            let written = match entry.status {
                ManifestStatus::Added => {
                    self.summary.add_file(&file, Arc::clone(schema), Arc::clone(spec));
                    writer.add_file(file, own_number)
                }
                ManifestStatus::Deleted => {
                    self.summary.remove_file(&file, Arc::clone(schema), Arc::clone(spec));
                    writer.add_delete_file(file, own_number, entry.file_sequence_number)
                }
                ManifestStatus::Existing => writer.add_existing_file(
                    file,
                    entry.snapshot_id.unwrap_or(self.id),
                    own_number,
                    entry.file_sequence_number,
                ),
            };
            written.map_err(text)?;
        }
        let listed = ManifestFile { sequence_number, ..writer.write_manifest_file().await.map_err(text)? };
        self.upload(&memory, &url).await?;
        let live = entries.iter().filter(|entry| entry.is_alive());
        Ok(Manifest { listed, entries: live.map(|entry| Entry::new(&entry.data_file, spec_id)).collect() })
    }

    /// Returns the list's URL.
    pub(crate) async fn write_list(&self, manifests: &[Arc<Manifest>]) -> Result<String> {
        let memory = FileIO::new_with_memory();
        let url = self.store.new_url("metadata", "list.avro");
        let output = memory.new_output(&url).map_err(text)?.writer().await.map_err(text)?;
        let mut writer = ManifestListWriter::v2(
            output,
            self.id,
            self.metadata.current_snapshot_id(),
            self.metadata.next_sequence_number(),
        );
        writer.add_manifests(manifests.iter().map(|manifest| manifest.listed.clone())).map_err(text)?;
        writer.close().await.map_err(text)?;
        self.upload(&memory, &url).await?;
        Ok(url)
    }

    async fn upload(&self, memory: &FileIO, url: &str) -> Result<()> {
        self.store.add(url, memory.new_input(url).map_err(text)?.read().await.map_err(text)?).await
    }
}
