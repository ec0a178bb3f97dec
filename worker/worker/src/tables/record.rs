//! A table's record in the catalog topic, and its placement. The JSON is a data format: add only fields that have a default.

use super::topic::TopicInfo;
use crate::catalog::{Catalog, put};
use crate::region::Region;
use base::{Domain, TopicName};
use functions::placement::{Assignment, stable_hash};
use functions::state::Change;
use lake::tables::{Location, Settings};
use serde::{Deserialize, Serialize};

const TABLES: &str = "table/";

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct TableRecord {
    pub id: String,
    pub settings: Settings,
    pub location: Location,
    /// The region that has last written the table, and the topic's incarnation there.
    pub region: String,
    pub incarnation: String,
    /// The worker that created it. A directory may be visible to no other.
    pub worker: String,
}

#[derive(Clone, PartialEq)]
pub(crate) struct Table {
    pub topic: TopicName,
    pub record: TableRecord,
    /// The incarnation of its catalog.
    pub catalog: Option<u64>,
}

impl Table {
    pub(crate) fn all(catalog: &Catalog) -> Vec<Self> {
        let table = |(local, record): (String, TableRecord)| {
            let topic = TopicName::new(Domain::Persistent, catalog.namespace.clone(), &local).ok()?;
            Some(Self { topic, record, catalog: catalog.incarnation })
        };
        catalog.records(TABLES).into_iter().filter_map(table).collect()
    }

    pub(crate) fn find(catalog: &Catalog, topic: &TopicName) -> Option<Self> {
        let record = catalog.record(&format!("{TABLES}{}", topic.local())).filter(|_| topic.is_persistent())?;
        Some(Self { topic: topic.clone(), record, catalog: catalog.incarnation })
    }

    pub(crate) fn row(&self) -> Change {
        put(format!("{TABLES}{}", self.topic.local()), &self.record)
    }

    pub(crate) fn location(&self, settings: &crate::settings::Settings) -> Location {
        settings.reachable(&self.record.location)
    }

    /// Whether the table's positions refer to this topic or a replica of it, and not to a deleted one or the source of a backup.
    pub(crate) fn belongs_to(&self, region: &Region, topic: &TopicInfo) -> bool {
        let is_same_log = if self.record.region == region.view().region {
            self.record.incarnation == topic.incarnation
        } else {
            region.namespace(self.topic.namespace()).is_none_or(|view| view.clusters.contains(&self.record.region))
        };
        is_same_log && self.owns_files()
    }

    /// A record that was restored into another tenant names the files of the original.
    pub(crate) fn owns_files(&self) -> bool {
        let TableRecord { location, id, .. } = &self.record;
        *location == Location::new(location.warehouse.clone(), &self.topic, id)
    }

    /// Every worker computes the same result. While they disagree, the store admits one commit per version.
    pub(crate) fn place(&self, region: &Region) -> Assignment {
        let name = self.topic.namespace();
        let record = &self.record;
        let Some(namespace) = region.namespace(name).filter(|namespace| !namespace.moving) else {
            return Assignment::Blocked(format!("namespace {name} waits for its primary region"));
        };
        let last = namespace.clusters.iter().find(|known| **known == record.region);
        let writer = namespace.primary.as_ref().or(last).or_else(|| namespace.clusters.iter().min());
        if let Some(other) = writer.filter(|writer| **writer != region.view().region) {
            return Assignment::Region(other.clone());
        }
        if region.tenant(name).suspended {
            return Assignment::Blocked(format!("tenant {} is suspended", name.tenant()));
        }
        let chosen = choose_worker(region, &record.id, &record.location, &record.worker);
        chosen.map_or_else(|| Assignment::Blocked("no worker runs".to_owned()), Assignment::Worker)
    }
}

pub(super) fn choose_worker(region: &Region, table_id: &str, location: &Location, creator: &str) -> Option<String> {
    let is_directory = location.warehouse.directory().is_some();
    let workers = region.workers().into_iter().map(|worker| worker.id);
    workers.max_by_key(|id| (is_directory && id == creator, stable_hash(&format!("{table_id}/{id}"))))
}
