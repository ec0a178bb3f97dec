//! Polls the catalog, and keeps the source's own publication equal to the tables that are safe to publish.

use super::catalog::{self, Selection, Table};
use super::columns;
use super::events::topic_of;
use super::layout::Layout;
use super::session::Session;
use crate::framework::{Error, SourceWriter};
use crate::postgres::database::list;
use postgres_protocol::escape::escape_literal;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;
use tokio::sync::Mutex;

const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Added for each column and partition, to limit the load on the database.
const POLL_INTERVAL_PER_ITEM: Duration = Duration::from_micros(200);
/// Of the topics that are still refused, in one poll.
const RETRIED_TOPICS_MAX: usize = 8;

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Publication {
    pub(super) name: String,
    oid: u32,
    /// The transaction that last set its options.
    xmin: u32,
    has_all_operations: bool,
    /// Its owner and the remaining options.
    others: String,
}

impl Publication {
    fn continues(&self, known: &Self) -> bool {
        !known.has_all_operations || (self.oid == known.oid && self.has_all_operations)
    }

    /// An update without a visible effect may have undone another, which left out changes.
    pub(super) fn may_have_paused(&self, known: &Self) -> bool {
        self.xmin != known.xmin && self.others == known.others
    }
}

/// The tables whose changes the stream has from now on.
#[derive(Default, PartialEq)]
pub(super) struct Published {
    pub(super) publication: Option<Publication>,
    pub(super) tables: Vec<Table>,
    pub(super) refused: Vec<(Table, &'static str)>,
    /// By OID, for each of `tables`.
    pub(super) layouts: BTreeMap<u32, Layout>,
}

pub(super) struct Poller<'a> {
    session: &'a Session<'a>,
    /// The last result, and the problems that were reported. It is locked for a whole poll.
    state: Mutex<(Arc<Published>, BTreeSet<String>)>,
    has_changed: AtomicBool,
    writer: &'a dyn SourceWriter,
    /// The topics of a mirror, each with whether it could be created.
    topics: Mutex<BTreeMap<String, Result<(), String>>>,
}

impl<'a> Poller<'a> {
    /// `publication` is the one that the positions refer to.
    pub(super) fn new(
        session: &'a Session<'a>,
        writer: &'a dyn SourceWriter,
        publication: Option<Publication>,
    ) -> Self {
        let latest = Arc::new(Published { publication, ..Published::default() });
        Self {
            session,
            state: Mutex::new((latest, BTreeSet::new())),
            has_changed: false.into(),
            writer,
            topics: Mutex::default(),
        }
    }

    /// Runs during snapshots too, because the updates of a table that has lost its key fail while it is published.
    pub(super) async fn run(&self) -> Result<Infallible, Error> {
        let mut items = 0usize;
        loop {
            tokio::time::sleep(POLL_INTERVAL + POLL_INTERVAL_PER_ITEM * items as u32).await;
            let published = self.poll().await?;
            items = published.layouts.values().map(|own| own.columns.len() + own.partitions.len()).sum::<usize>();
        }
    }

    pub(super) async fn read(&self) -> Result<Arc<Published>, Error> {
        self.poll().await.inspect(|_| self.has_changed.store(false, Relaxed))
    }

    /// Since the last call of [`Self::read`].
    pub(super) fn has_changed(&self) -> bool {
        self.has_changed.load(Relaxed)
    }

    /// Leaves out the tables whose topics are refused, because their first event would hold back all others.
    async fn create_topics(&self, selection: &mut Selection) -> Result<(), Error> {
        let mut topics = self.topics.lock().await;
        let mut known = std::mem::take(&mut *topics);
        let mut refusals = 0;
        for table in std::mem::take(&mut selection.tables) {
            let topic = topic_of(&table, self.session.settings).unwrap_or_default();
            let result = match known.remove(&topic) {
                _ if topic.is_empty() => Ok(()),
                Some(result) if result.is_ok() || refusals >= RETRIED_TOPICS_MAX => result,
                _ => self.writer.create_topic(&topic).await?,
            };
            match &result {
                Ok(()) => selection.tables.push(table),
                Err(cause) => {
                    refusals += 1;
                    selection.warnings.push(format!("table {}.{} is not captured: {cause}", table.schema, table.name));
                }
            }
            topics.insert(topic, result);
        }
        Ok(())
    }

    async fn poll(&self) -> Result<Arc<Published>, Error> {
        let session = self.session;
        let mut state = self.state.lock().await;
        let (latest, reported) = &mut *state;
        let name = session.publication();
        let is_own = session.settings.publication_name.is_none();
        let known = latest.publication.as_ref();
        let mut publication = find(session).await?;
        if known.is_some_and(|known| publication.as_ref().is_none_or(|found| !found.continues(known))) {
            return Err(session.gap(&format!("publication {name} was altered or dropped")));
        }
        if is_own && set_options(session, publication.is_some()).await? {
            publication = find(session).await?;
        }
        if publication.is_none() {
            return Err(Error::new(format!("publication {name} does not exist; create it")));
        }
        let mut selection = catalog::select(session).await?;
        if is_own && set_tables(session, &selection.tables).await? {
            selection = catalog::select(session).await?;
        }
        if session.settings.mirror {
            self.create_topics(&mut selection).await?;
        }
        let Selection { mut tables, refused, errors, warnings } = selection;
        let problems: BTreeSet<_> = warnings.into_iter().chain(errors).collect();
        problems.difference(reported).for_each(|problem| session.context.warn(problem));
        *reported = problems;
        let oids: Vec<_> = tables.iter().map(|table| table.oid).collect();
        let layouts = columns::layouts(session, &oids).await?;
        tables.retain(|table| layouts.contains_key(&table.oid) && (!is_own || table.membership.is_some()));
        let published = Arc::new(Published { publication, tables, refused, layouts });
        self.has_changed.fetch_or(*latest != published, Relaxed);
        *latest = Arc::clone(&published);
        Ok(published)
    }
}

async fn find(session: &Session<'_>) -> Result<Option<Publication>, Error> {
    let query = format!(
        "SELECT json_build_object('name', pubname, 'oid', oid::int8, 'xmin', xmin::text::int8,
           'has_all_operations', pubinsert AND pubupdate AND pubdelete AND pubtruncate AND (pubviaroot OR pubname <> '{}'),
           'others', concat(pubowner, pubviaroot, to_json(p) ->> 'pubgencols'))
         FROM pg_publication p WHERE pubname = {}",
        session.own_name(),
        escape_literal(&session.publication())
    );
    Ok(session.database.query(&query).await?.pop())
}

/// Returns whether it has created or altered the publication.
async fn set_options(session: &Session<'_>, exists: bool) -> Result<bool, Error> {
    let name = session.own_name();
    let is_correct = format!(
        "EXISTS (SELECT FROM pg_publication p WHERE pubname = '{name}' AND pubinsert AND pubupdate AND pubdelete
           AND pubtruncate AND pubviaroot AND coalesce(to_json(p) ->> 'pubgencols', 's') = 's')"
    );
    if session.database.value(&is_correct).await? {
        return Ok(false);
    }
    let generated = if session.publishes_generated_columns() { ", publish_generated_columns = stored" } else { "" };
    let options = format!("publish = 'insert, update, delete, truncate', publish_via_partition_root{generated}");
    let (verb, clause) = if exists { ("ALTER", "SET") } else { ("CREATE", "WITH") };
    session.database.execute(&format!("{verb} PUBLICATION {name} {clause} ({options})")).await.map(|()| true)
}

/// Returns whether it has altered the publication. A table that was given a filter is removed, and added by the next poll.
async fn set_tables(session: &Session<'_>, tables: &[Table]) -> Result<bool, Error> {
    let name = session.own_name();
    let oids = list(tables.iter().map(|table| table.oid.to_string()));
    let removals = format!(
        "SELECT to_json('DROP TABLE ONLY ' || prrelid::regclass) FROM pg_publication_rel r JOIN pg_publication p ON p.oid = prpubid
         WHERE pubname = '{name}'
           AND (prrelid <> ALL('{{{oids}}}') OR coalesce(to_json(r) ->> 'prqual', to_json(r) ->> 'prattrs') IS NOT NULL)"
    );
    let mut changes: Vec<String> = session.database.query(&removals).await?;
    let added = tables.iter().filter(|table| table.membership.is_none());
    changes.extend(added.map(|table| format!("ADD TABLE {}", table.scope())));
    for change in &changes {
        session.database.execute(&format!("ALTER PUBLICATION {name} {change}")).await?;
    }
    Ok(!changes.is_empty())
}
