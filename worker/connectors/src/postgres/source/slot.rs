//! Creates, verifies and drops the source's replication slot.

use super::history::RESTORED;
use super::progress::{Origin, Position, Progress};
use super::replication::Replication;
use super::session::Session;
use crate::framework::Error;
use crate::postgres::server::malformed;
use base::Backoff;
use postgres_protocol::escape::escape_literal;
use serde::Deserialize;
use std::time::Duration;

const SHARED_IDLE_POLLS: u32 = 60;
const DROP_POLL_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Deserialize)]
struct Slot {
    /// `None` while it is being created.
    confirmed: Option<u64>,
    is_lost: bool,
    is_failover: bool,
}

pub(super) async fn check_server(session: &Session<'_>) -> Result<(), Error> {
    let creates_publication = session.settings.publication_name.is_none();
    let problem = format!(
        "CASE WHEN current_setting('server_version_num')::int < 130000 THEN 'change capture needs PostgreSQL 13 or later'
         WHEN current_setting('wal_level') <> 'logical' AND current_setting('rds.logical_replication', true) IS NOT NULL
           THEN 'change capture needs logical decoding; set rds.logical_replication to 1 in the parameter group, and reboot'
         WHEN current_setting('wal_level') <> 'logical'
           THEN 'change capture needs logical decoding; run ALTER SYSTEM SET wal_level = logical (or use your provider''s setting), and restart PostgreSQL'
         WHEN pg_is_in_recovery() THEN 'the server is a standby; set host to the primary'
         WHEN {creates_publication} AND NOT has_database_privilege(current_database(), 'CREATE')
           THEN 'the role cannot create a publication; grant CREATE on the database, or set publicationName' END"
    );
    session.database.value::<Option<String>>(&problem).await?.map_or(Ok(()), |problem| Err(Error::new(problem)))
}

/// PostgreSQL gives a replication client no way to decline the role of a synchronous standby.
pub(super) async fn server_warning(session: &Session<'_>) -> Result<Option<String>, Error> {
    let warning = "CASE WHEN current_setting('synchronous_standby_names') LIKE '%*%' THEN
        'synchronous_standby_names has *, so commits may wait for this source instead of a standby; name the standbys' END";
    session.database.value(warning).await
}

/// The slots of disconnected standbys that PostgreSQL waits for before it sends changes from a failover slot.
pub(super) async fn absent_standbys(session: &Session<'_>) -> Result<Option<String>, Error> {
    let names = "(SELECT string_agg(name[1], ', ')
        FROM regexp_matches(lower(current_setting('synchronized_standby_slots', true)), '[a-z0-9_]+', 'g') name
        WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE active AND slot_name = name[1]))";
    if session.has_failover_slots() { session.database.value(names).await } else { Ok(None) }
}

/// Refuses a database other than the one that the positions refer to, and follows it to a new timeline.
pub(super) async fn identify(session: &Session<'_>, progress: &mut Progress) -> Result<Origin, Error> {
    let mut connection = Replication::connect(session.server, session.context).await?;
    let system = connection.command("IDENTIFY_SYSTEM").await?;
    let timeline: u32 = system.get(1).and_then(|id| id.parse().ok()).ok_or_else(malformed)?;
    let origin = Origin {
        version: session.settings.snapshot_version,
        system: system.first().and_then(|id| id.parse().ok()).ok_or_else(malformed)?,
        database: session
            .database
            .value("(SELECT oid::int8 FROM pg_database WHERE datname = current_database())")
            .await?,
    };
    if progress.origin.as_ref().is_some_and(|known| known.version == origin.version && *known != origin) {
        // Correcting the address is a remedy too.
        return Err(Error::new(session.with_remedy("this is another database than the one that the source has read")));
    }
    if let Some(known) = progress.history.timeline.filter(|known| *known != timeline) {
        let file = if timeline > known {
            connection.command(&format!("TIMELINE_HISTORY {timeline}")).await?.pop()
        } else {
            None
        };
        let fork_lsn = file.and_then(|file| progress.history.fork_lsn(&file)).ok_or_else(|| {
            session.gap(&format!(
                "after a restore or promotion, the database's timeline {timeline} lacks changes that were read from timeline {known}"
            ))
        })?;
        progress.position = progress.position.min(Position::before(fork_lsn));
    }
    progress.history.timeline = Some(timeline);
    Ok(origin)
}

async fn find(session: &Session<'_>) -> Result<Option<Slot>, Error> {
    let query = format!(
        "SELECT json_build_object('confirmed', confirmed_flush_lsn - '0/0',
           'is_lost', (wal_status = 'lost' OR to_json(s) ->> 'invalidation_reason' IS NOT NULL) IS TRUE,
           'is_failover', (to_json(s) ->> 'failover' = 'true') IS TRUE)
         FROM pg_replication_slots s WHERE slot_name = '{}'",
        session.slot()
    );
    Ok(session.database.query(&query).await?.pop())
}

/// Returns the LSN at which the slot starts. It keeps a slot that an interrupted run has created.
pub(super) async fn create(session: &Session<'_>) -> Result<u64, Error> {
    let name = session.slot();
    session.context.set_activity("creating the replication slot, which waits for the database's open transactions");
    drop_all_but(session, &name).await?;
    release(session, &name).await?;
    match find(session).await?.and_then(|slot| slot.confirmed) {
        Some(confirmed) => Ok(confirmed),
        None => {
            let failover = if session.has_failover_slots() { ", failover => true" } else { "" };
            session
                .database
                .value(&format!("(pg_create_logical_replication_slot('{name}', 'pgoutput'{failover})).lsn - '0/0'"))
                .await
        }
    }
}

/// Verifies that the slot has all changes from `lsn` on, because PostgreSQL would silently start later, and frees it.
/// Returns the LSN up to which it is confirmed.
pub(super) async fn acquire(session: &Session<'_>, lsn: u64) -> Result<u64, Error> {
    let name = session.slot();
    let problem = match find(session).await? {
        None => "no longer exists",
        Some(slot) if slot.is_lost => "was invalidated (see max_slot_wal_keep_size)",
        Some(slot) if slot.confirmed > Some(lsn) => "is ahead of the source's position",
        Some(_) if session.current_lsn().await? < lsn => return Err(session.gap(RESTORED)),
        Some(slot) => {
            release(session, &name).await?;
            if session.has_failover_slots() && !slot.is_failover {
                let mut connection = Replication::connect(session.server, session.context).await?;
                connection.command(&format!("ALTER_REPLICATION_SLOT {name} (FAILOVER true)")).await?;
            }
            // Its last client may have confirmed more before it ended.
            match find(session).await?.and_then(|slot| slot.confirmed).filter(|confirmed| *confirmed <= lsn) {
                Some(confirmed) => return Ok(confirmed),
                None => "was changed by another client",
            }
        }
    };
    Err(session.gap(&format!("replication slot {name} {problem}")))
}

/// Ends the connection of an earlier run, whose loss the server may not have noticed.
async fn release(session: &Session<'_>, name: &str) -> Result<(), Error> {
    let terminate = format!(
        "SELECT to_json(pg_terminate_backend(active_pid)) FROM pg_replication_slots WHERE active AND slot_name = {}",
        escape_literal(name)
    );
    for attempt in 0..200 {
        if session.database.query::<bool>(&terminate).await?.is_empty() {
            return Ok(());
        }
        tokio::time::sleep(Backoff::from_millis(25, 50).delay(attempt)).await;
    }
    Err(Error::new(format!("replication slot {name} is in use; stop its other client")))
}

/// Drops the slot of a source that has stopped at a gap, before its WAL fills the disk. It never ends another client.
pub(super) async fn drop_after_gap(session: &Session<'_>, lsn: u64) -> Result<(), Error> {
    // The original of a restored Meridian may still need a slot that is ahead.
    let may_be_shared = find(session).await?.is_some_and(|slot| !slot.is_lost && slot.confirmed > Some(lsn));
    let unused = format!(
        "pg_replication_slots WHERE slot_name = '{}' AND NOT active AND (NOT {may_be_shared}
           OR pg_current_wal_lsn() - restart_lsn > pg_size_bytes(current_setting('max_wal_size')))",
        session.slot()
    );
    let mut idle_polls = 0;
    while find(session).await?.is_some() {
        let is_unused: bool = session.database.value(&format!("EXISTS (SELECT FROM {unused})")).await?;
        idle_polls = if is_unused { idle_polls + 1 } else { 0 };
        if !may_be_shared || idle_polls > SHARED_IDLE_POLLS {
            session.database.execute(&format!("SELECT pg_drop_replication_slot(slot_name) FROM {unused}")).await?;
        }
        tokio::time::sleep(DROP_POLL_INTERVAL).await;
    }
    Ok(())
}

pub(super) async fn drop_all_but(session: &Session<'_>, kept: &str) -> Result<(), Error> {
    let slots = format!(
        "pg_replication_slots WHERE starts_with(slot_name, '{}_') AND slot_name <> '{kept}'",
        session.own_name()
    );
    for name in session.database.query::<String>(&format!("SELECT to_json(slot_name) FROM {slots}")).await? {
        release(session, &name).await?;
    }
    session.database.execute(&format!("SELECT pg_drop_replication_slot(slot_name) FROM {slots}")).await
}
