//! Opens the data directory, the message log and the metadata store.

use super::{format, records, role};
use crate::boot_error::{BootError, io_error};
use crate::cluster::removal;
use crate::cluster::startup::ClusterStartup;
use crate::config::ServerConfig;
use crate::data_dir::{self, DataDirState};
use crate::disks::{Disks, Layout, Logs};
use crate::lock::DataLock;
use crate::node_handle::{NodeHandle, ShardInput};
use crate::stop;
use auth::InternalKey;
use base::{NodeId, RegionId};
use bookie::{Bookie, BookieOptions, DiskSet, LedgerListing};
use broker::Broker;
use meta::{MetaOptions, MetaStore, Watch, WatchItems};
use node::Input;
use quic::Identity;
use std::time::Duration;

/// The node id in a single-node region.
pub(super) const STANDALONE_NODE: NodeId = NodeId(1);

const FIRST_LOG_FILE_POLL: Duration = Duration::from_millis(10);
/// A full disk gets no log file, and must not prevent the start.
const FIRST_LOG_FILE_WAIT_MAX: Duration = Duration::from_secs(10);

/// The metadata store, and what startup has read from it.
pub(super) struct Storage {
    pub(super) meta: MetaStore,
    /// The region's number.
    pub(super) number: RegionId,
    pub(super) ledgers: LedgerListing,
    /// The snapshot of the records that the brokers follow, without the topics, and all changes after it.
    pub(super) watch: Watch,
    pub(super) internal_key: Option<InternalKey>,
    pub(super) has_private_metrics: bool,
}

/// Creates and locks the data directory, and checks that its contents are consistent.
pub(super) fn lock_data_dir(config: &ServerConfig) -> Result<(DataLock, DataDirState), BootError> {
    let data = config.data.display();
    files::create_dir_durable(&config.data).map_err(io_error(format!("create the data directory {data}")))?;
    let lock = DataLock::try_acquire(&config.data).map_err(io_error(format!("lock the data directory {data}")))?;
    let Some(lock) = lock else { return Err(BootError::Busy(config.data.clone())) };

    // A directory of a later format must stay unchanged (`format` I1), and preparing the role can write to it.
    format::check(&config.data)?;
    removal::prepare_data_dir(config)?;
    role::prepare(config)?;

    // The state is read after `prepare`, which deletes the metadata of a broker.
    let dir_state = Layout::check(config)?.state();
    dir_state.check(config)?;

    // Last, so that a rejected directory does not get a higher format.
    format::update(&config.data, config.data_format)?;
    Ok((lock, dir_state))
}

/// Opens the disks of the message log, and recovers their contents. Their events go to `node`.
pub(super) fn open_log(
    config: &ServerConfig,
    dir_state: DataDirState,
    node: NodeHandle,
) -> Result<(Disks, Logs), BootError> {
    if !config.node.role.stores() {
        return Ok(Disks::none());
    }

    // Each format is raised before the first write that needs it, so that an older binary refuses the directory.
    let layout = Layout::check(config)?;
    if layout.is_labelled() {
        format::update(&config.data, format::LABELLED_DISKS)?;
    }
    let notify = move |input| node.send_blocking(ShardInput::Node(Input::Disk(input)));
    let (disks, logs) = Disks::open(config, layout, notify)?;
    let data = config.data.clone();
    disks.before_caching(move || format::require_write_caching(&data));

    // A standalone node deletes the ledgers that its metadata does not list (`data_dir` I2).
    if !config.node.is_multi_node() && !dir_state.meta {
        let ledgers = match &logs {
            Logs::Default(log) => data_dir::count_ledgers(log),
            Logs::Labelled(all, _) => all.iter().flat_map(|disk| &disk.log).map(data_dir::count_ledgers).sum(),
        };
        dir_state.check_meta_present(config, ledgers)?;
    }
    Ok((disks, logs))
}

/// Builds the index of the ledgers, which takes long if there are millions.
pub(super) fn disk_set(config: &ServerConfig, node: NodeId, logs: Logs) -> DiskSet {
    // In a multi-node region, `node::orphans` has the metadata's leader confirm each deletion.
    let deletes_unlisted = !config.node.is_multi_node();
    let unclean_recovery = config.storage.unclean_recovery;
    let options = BookieOptions { deletes_unlisted, unclean_recovery, ..config.resources().bookie_options() };
    match logs {
        Logs::Default(log) => {
            DiskSet::single(Bookie::new(node, options, log), config.data.join("log").display().to_string())
        }
        Logs::Labelled(disks, start) => DiskSet::new(node, BookieOptions { start, ..options }, disks),
    }
}

/// Waits for the preallocation: a node that has an incarnation or a ledger cannot start again without a log file (`data_dir` I1, I2).
pub(super) async fn first_log_file(config: &ServerConfig) {
    let exists = async {
        while Layout::check(config).is_ok_and(|layout| !layout.state().log) {
            tokio::time::sleep(FIRST_LOG_FILE_POLL).await;
        }
    };
    let _ = tokio::time::timeout(FIRST_LOG_FILE_WAIT_MAX, exists).await;
}

/// Opens the metadata store, waits until it can be read, and creates the records of a new region. Also returns the records of the
/// topics, which belong to the snapshot of the watch.
pub(super) async fn open_metadata(
    config: &ServerConfig,
    identity: &Identity,
    startup: Option<&mut ClusterStartup>,
) -> Result<(Storage, WatchItems), BootError> {
    let mut options = match &startup {
        Some(startup) => startup.meta_options(config),
        None => MetaOptions::single(STANDALONE_NODE),
    };
    options.admission.growth_prefixes = &tenancy::keys::GROWTH_PREFIXES;
    options.raised_limit = Some(config.metadata_limit_bytes());
    options.log_bytes_max = config.resources().metadata_log_bytes();
    let fatal = |error: meta::MetaFatal| stop::storage_failed("the metadata log", &error);
    let opened = MetaStore::open(&config.metadata_dir(), options, fatal).await;
    let meta = opened.map_err(|error| BootError::Storage(error.to_string()))?;
    let handle = meta.handle();

    if let Some(startup) = startup {
        startup.wait_for_metadata(config, &handle).await?;
        if config.node.role.stores() && !startup.membership.identity.has_started() {
            first_log_file(config).await;
        }
    }

    let number = records::region_number(&handle, config, identity).await?;
    super::journals::guard(config, &handle).await?;
    if config.create_defaults {
        records::create_defaults(&handle, config).await?;
    }
    let ledgers = records::list_ledgers(&handle, number).await?;
    let internal_key = records::internal_key(&handle, config).await;
    let has_private_metrics = records::get::<bool>(&handle, tenancy::keys::PRIVATE_METRICS).await?.is_some();

    // Last, so that the snapshot has the records that were created above.
    let mut prefixes = Broker::watched_prefixes();
    prefixes.retain(|prefix| *prefix != tenancy::keys::TOPICS);
    let watch = handle.watch_large(&prefixes, &[tenancy::keys::TOPICS]).await;
    let (watch, topics) = watch.map_err(|error| BootError::Storage(error.to_string()))?;
    Ok((Storage { meta, number, ledgers, watch, internal_key, has_private_metrics }, topics))
}
