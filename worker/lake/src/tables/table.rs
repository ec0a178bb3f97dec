//! One version of an Iceberg table, and the commit of the next.
//!
//! **Invariants**
//! - I1  rows and their positions become visible together, so no failure loses or repeats a message.
//! - I2  a writer never builds on another writer's commit without loading the table again, and never commits files from before that.

use crate::tables::columns::Columns;
use crate::tables::error::{Result, text};
use crate::tables::file::DataFile;
use crate::tables::history::History;
use crate::tables::manifests::{self, Change, Entry, Manifest, NextSnapshot};
use crate::tables::positions::Positions;
use crate::tables::settings::{Mode, Settings};
use crate::tables::store::{Location, Store};
use crate::tables::version::{self, MetadataFile, StoredVersions, VERSIONS_KEPT};
use iceberg::spec::ManifestContentType::{Data, Deletes};
use iceberg::spec::{
    FormatVersion, MAIN_BRANCH, ManifestContentType, Operation, Snapshot, SortOrder, Summary, TableMetadata,
    TableMetadataBuilder,
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const LATEST_VALUES: &str = "meridian.latest-values";
const MIRROR: &str = "meridian.mirror";

#[derive(Clone)]
pub(crate) struct Table {
    pub store: Store,
    pub version: u64,
    pub metadata: Arc<TableMetadata>,
    pub manifests: Vec<Arc<Manifest>>,
    pub columns: Columns,
    pub positions: Positions,
    pub history: History,
    /// The size of the metadata file.
    pub metadata_bytes: usize,
    stored_versions: StoredVersions,
    /// A commit has failed, so the store may have a later version.
    pub is_stale: bool,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Totals {
    pub rows: u64,
    pub files: usize,
    pub bytes: u64,
    pub snapshots: usize,
    pub last_commit_ms: Option<i64>,
}

impl Table {
    pub(crate) async fn create(location: &Location, settings: Settings, columns: &Columns) -> Result<()> {
        let properties = [
            (LATEST_VALUES.to_owned(), (settings.mode != Mode::Append).to_string()),
            (MIRROR.to_owned(), (settings.mode == Mode::Mirror).to_string()),
            columns.property(),
            ("write.metadata.previous-versions-max".to_owned(), (VERSIONS_KEPT - 1).to_string()),
        ];
        // The builder numbers the fields of the first schema anew, so that has only the metadata columns.
        let first = Columns::new().iceberg()?;
        let spec = crate::tables::partitioning::spec(settings.partition_by)?;
        let schema = columns.iceberg()?;
        let built = TableMetadataBuilder::new(
            first,
            spec,
            SortOrder::unsorted_order(),
            location.url(),
            FormatVersion::V2,
            properties.into(),
        )
        .and_then(|builder| builder.add_current_schema(schema)?.build());
        let store = Store::open(location)?;
        let json = serde_json::to_vec(&built.map_err(text)?.metadata).map_err(text)?;
        version::commit(&store, 1, json.into()).await?;
        version::check_exclusive(&store).await
    }

    pub(crate) async fn load(location: &Location) -> Result<Self> {
        let store = Store::open(location)?;
        let MetadataFile { url, json, version } = MetadataFile::load(location).await?;
        let metadata: Arc<TableMetadata> = serde_json::from_slice(&json)
            .map_err(|error| format!("{url} is not Iceberg metadata; repair or delete that file: {error}"))?;
        if metadata.format_version() != FormatVersion::V2 {
            return Err(format!(
                "another program has changed {url} to format {}; only v2 is supported",
                metadata.format_version()
            ));
        }
        let manifests = match metadata.current_snapshot() {
            Some(snapshot) => manifests::load(&store, &manifests::list(&store, snapshot).await?).await?,
            None => Vec::new(),
        };
        let columns = Columns::of(&metadata)?;
        let positions = Positions::of(&metadata)?;
        let history = History::new(&json)?;
        Ok(Self {
            store,
            version,
            metadata,
            manifests,
            columns,
            positions,
            history,
            metadata_bytes: json.len(),
            stored_versions: StoredVersions::default(),
            is_stale: false,
        })
    }

    pub(crate) fn mode(&self) -> Mode {
        let is_set = |name: &str| self.metadata.properties().get(name).is_some_and(|value| value == "true");
        match (is_set(LATEST_VALUES), is_set(MIRROR)) {
            (_, true) => Mode::Mirror,
            (true, false) => Mode::Latest,
            (false, false) => Mode::Append,
        }
    }

    pub(crate) fn has_latest_values(&self) -> bool {
        self.mode() != Mode::Append
    }

    /// The data files that `is_wanted` selects, and all that have deleted rows.
    pub(crate) fn files(&self, is_wanted: impl Fn(&DataFile) -> bool) -> Result<Vec<DataFile>> {
        let mut deletes = BTreeMap::<_, Vec<_>>::new();
        for Entry { file, target } in entries(&self.manifests, Deletes) {
            let unsupported = || {
                format!(
                    "another program has added {}, which deletes from several files; rewrite the data files with that program",
                    file.path
                )
            };
            deletes.entry(target.as_ref().ok_or_else(unsupported)?).or_default().push(file.clone());
        }
        let with_deletes = |Entry { file, .. }: &Entry| {
            let deletes = deletes.get(&file.path).cloned().or_else(|| is_wanted(file).then(Vec::new))?;
            let file = DataFile { deletes, ..file.clone() };
            Some(DataFile { rows: file.rows.saturating_sub(file.deleted_rows()), ..file })
        };
        Ok(entries(&self.manifests, Data).filter_map(with_deletes).collect())
    }

    pub(crate) fn totals(&self) -> Totals {
        let data = sum(&self.manifests, Data);
        let deletes = sum(&self.manifests, Deletes);
        Totals {
            rows: data.rows.saturating_sub(deletes.rows),
            files: data.files + deletes.files,
            bytes: data.bytes.saturating_add(deletes.bytes),
            snapshots: self.metadata.snapshots().len(),
            last_commit_ms: self.metadata.current_snapshot().map(|snapshot| snapshot.timestamp_ms()),
        }
    }

    /// Commits a snapshot with the change, `columns` and `positions`.
    pub(crate) async fn commit(&mut self, operation: Operation, change: Change, now_ms: i64) -> Result<()> {
        self.begin()?;
        let schema = self.columns.iceberg()?;
        if schema.as_struct() != self.metadata.current_schema().as_struct() {
            let builder = TableMetadata::clone(&self.metadata).into_builder(None).add_current_schema(schema);
            let builder = builder.and_then(|builder| builder.set_properties([self.columns.property()].into()));
            self.metadata = Arc::new(builder.and_then(TableMetadataBuilder::build).map_err(text)?.metadata);
        }
        // JavaScript reads IDs below 2^53 exactly.
        let id = (uuid::Uuid::new_v4().as_u64_pair().1 % (1 << 53)).cast_signed();
        let mut next = NextSnapshot { store: &self.store, metadata: &self.metadata, id, summary: Default::default() };
        let manifests = Box::pin(next.write_manifests(&self.manifests, change)).await?;
        let list = Box::pin(next.write_list(&manifests)).await?;
        let data = sum(&manifests, Data);
        let deletes = sum(&manifests, Deletes);
        let mut summary = next.summary.build();
        let totals = [
            ("records", data.rows),
            ("data-files", data.files as u64),
            ("delete-files", deletes.files as u64),
            ("files-size", data.bytes.saturating_add(deletes.bytes)),
        ];
        let are_positional = entries(&manifests, Deletes).all(|entry| entry.target.is_some());
        let deleted =
            [("position-deletes", deletes.rows), ("equality-deletes", 0)].into_iter().filter(|_| are_positional);
        summary.extend(
            totals.into_iter().chain(deleted).map(|(name, total)| (format!("total-{name}"), total.to_string())),
        );
        summary.extend(self.positions.properties()); // I1
        summary.insert(version::ADDED_IN.to_owned(), (self.version + 1).to_string());
        let snapshot = Snapshot::builder()
            .with_snapshot_id(id)
            .with_parent_snapshot_id(self.metadata.current_snapshot_id())
            .with_sequence_number(self.metadata.next_sequence_number())
            .with_timestamp_ms(now_ms.max(self.metadata.last_updated_ms().saturating_add(1)))
            .with_manifest_list(list)
            .with_summary(Summary { operation, additional_properties: summary })
            .with_schema_id(self.metadata.current_schema_id())
            .build();
        Box::pin(self.publish(Some(snapshot), now_ms)).await?;
        self.manifests = manifests;
        Ok(())
    }

    /// Removes the files of the current snapshot, if that is an append of ours.
    pub(crate) async fn revert_append(&mut self, now_ms: i64) -> Result<()> {
        let own = self.metadata.current_snapshot().filter(|last| Positions::of_snapshot(last).is_some());
        let Some(last) = own.filter(|last| last.summary().operation == Operation::Append) else { return Ok(()) };
        let mut removed: BTreeSet<_> = entries(&self.manifests, Data).map(|entry| entry.file.path.clone()).collect();
        self.positions = match last.parent_snapshot_id().map(|id| self.metadata.snapshot_by_id(id)) {
            None => Positions::default(),
            Some(None) => return Ok(()),
            Some(Some(parent)) => {
                let earlier = manifests::load(&self.store, &manifests::list(&self.store, parent).await?).await?;
                entries(&earlier, Data).for_each(|entry| _ = removed.remove(&entry.file.path));
                Positions::of_snapshot(parent).unwrap_or_default()
            }
        };
        Box::pin(self.commit(Operation::Delete, Change { added: Vec::new(), removed }, now_ms)).await
    }

    /// Commits a version without a new snapshot. It expires old ones, and fences all other writers (I2).
    pub(crate) async fn fence(&mut self, now_ms: i64) -> Result<()> {
        self.begin()?;
        Box::pin(self.publish(None, now_ms)).await
    }

    fn begin(&mut self) -> Result<()> {
        let was_stale = std::mem::replace(&mut self.is_stale, true);
        if was_stale { Err("the previous commit has failed; reading the table again".to_owned()) } else { Ok(()) }
    }

    async fn publish(&mut self, snapshot: Option<Snapshot>, now_ms: i64) -> Result<()> {
        let first_kept = version::first_kept(&self.metadata, self.metadata_bytes, self.version + 1);
        self.stored_versions.trim(&self.store, first_kept, self.version).await?;
        let mut builder = self.history.trim(&self.metadata, self.store.url(&version::name(self.version)), now_ms)?;
        if let Some(snapshot) = snapshot {
            builder = builder.set_branch_snapshot(snapshot, MAIN_BRANCH).map_err(text)?;
        }
        let built = builder.set_properties(self.positions.properties().into()).and_then(TableMetadataBuilder::build);
        let metadata = Arc::new(built.map_err(text)?.metadata);
        let json = serde_json::to_vec(&metadata).map_err(text)?;
        self.metadata_bytes = json.len();
        version::commit(&self.store, self.version + 1, json.into()).await?;
        self.metadata = metadata;
        self.version += 1;
        self.is_stale = false;
        Ok(())
    }
}

fn entries(manifests: &[Arc<Manifest>], content: ManifestContentType) -> impl Iterator<Item = &Entry> {
    manifests.iter().filter(move |manifest| manifest.listed.content == content).flat_map(|manifest| &manifest.entries)
}

fn sum(manifests: &[Arc<Manifest>], content: ManifestContentType) -> Totals {
    entries(manifests, content).fold(Totals::default(), |sum, Entry { file, .. }| Totals {
        rows: sum.rows.saturating_add(file.rows),
        files: sum.files + 1,
        bytes: sum.bytes.saturating_add(file.bytes),
        ..sum
    })
}
