//! Defaults for machines of all sizes, and invalid resource and storage settings.

use super::*;
use crate::config::Settings;
use crate::config::machine::Machine;
use base::{RegionId, RegionName};

/// `given` is a list of `section.key=value`.
fn config(cores: usize, mebibytes: u64, given: &str) -> Result<ServerConfig, ConfigError> {
    let machine = Machine { cores, memory_bytes: Some(mebibytes * MIB) };
    let defaults = ServerConfig::standalone("/data".into(), RegionName::parse("east").unwrap());
    let mut settings = Settings::new(ServerConfig { machine, ..defaults });
    for (name, value) in given.split(' ').filter_map(|pair| pair.split_once('=')) {
        let (section, key) = name.split_once('.').unwrap_or(("resources", name));
        settings.set(section, key, value, name)?;
    }
    Ok(settings.finish()?.0)
}

fn standard() -> BrokerOptions {
    BrokerOptions::standard(RegionName::parse("east").unwrap(), RegionId(1))
}

#[test]
fn two_cores_get_the_standard_options() {
    let resources = config(2, 4096, "memory_limit_bytes=2GiB").unwrap().resources();
    assert_eq!(format!("{:?}", resources.broker_options(standard())), format!("{:?}", standard()));
    assert_eq!(resources.disk_options(), DiskOptions::standard());
    assert_eq!(resources.bookie_options(), BookieOptions::standard());
}

#[test]
fn default_budgets_fit_every_machine() {
    for cores in [1, 2, 7, 32, 512] {
        for mebibytes in [160, 512, 4096, 1 << 22] {
            let config = config(cores, mebibytes, "shards=auto").unwrap();
            let resources = config.resources();
            let total: u64 = resources.budgets().iter().map(|(_, bytes)| bytes).sum();
            // The last third is for topics, connections and metadata. Idle topics get at most half of it.
            assert!(total - resources.idle_topic_bytes <= resources.memory_limit_bytes / 3 * 2, "{resources}");
            assert!(resources.idle_topic_bytes <= resources.memory_limit_bytes / 6, "{resources}");
            assert_eq!(config.warnings(), [""; 0]);
        }
    }
}

#[test]
fn budgets_are_divided_among_shards_and_disks() {
    let resources =
        config(32, 65_536, "shards=auto entry_cache_bytes=4GiB storage.log_dirs=/a,/b").unwrap().resources();
    assert_eq!((resources.shards, resources.io_threads), (16, 16));
    let shard = resources.broker_options(standard());
    assert_eq!((shard.cache_bytes_max, shard.pending_bytes_max), (256 * MIB, 64 * MIB));
    assert_eq!(shard.cached_lag_bytes_max, 32 * MIB);
    assert_eq!(resources.disk_options().cache_bytes, 512 << 20);
}

#[test]
fn spare_memory_enlarges_the_entry_cache_and_makes_no_setting_invalid() {
    let resources = config(2, 65_536, "memory_limit_bytes=32GiB block_cache_bytes=21GiB").unwrap().resources();
    assert_eq!((resources.entry_cache_bytes, resources.topic_cache_bytes), (2048 * MIB, 16 * MIB));
    assert_eq!(resources.broker_options(standard()).cached_lag_bytes_max, 480 * MIB);
    let limited = config(2, 65_536, "topic_cache_bytes=16MiB").unwrap().resources();
    assert_eq!(limited.broker_options(standard()).cached_lag_bytes_max, 0);
}

#[test]
fn a_large_machine_does_not_give_one_topic_a_large_cache() {
    assert_eq!(config(64, 65_536, "").unwrap().resources().topic_cache_bytes, 64 * MIB);
}

#[test]
fn doubtful_settings_start_with_a_warning() {
    for (mebibytes, given, expected) in [
        (32, "", "more than two thirds"),
        (1024, "offload.driver=S3 offload.cache_memory_bytes=900000000", "offload cache (858 MiB)"),
        (1024, "memory_limit_bytes=1T", "exceeds the 1024 MiB"),
        (1024, "offload.driver=S3 offload.cache_memory_bytes=300000000 publish_buffer_bytes=100M", "plus 100 MiB"),
        (1024, "shards=3", "more shards (3) than cores (2)"),
    ] {
        let warnings = config(2, mebibytes, given).unwrap().warnings();
        assert!(matches!(&warnings[..], [warning] if warning.contains(expected)), "{given}: {warnings:?}");
    }
}

#[test]
fn invalid_settings_are_refused_with_the_rule() {
    for (given, expected) in [
        ("shards=0", "1 to 64"),
        ("shards=65", "1 to 64"),
        ("io_threads=0", "1 to 256"),
        ("disk_read_threads=100000", "1 to 256"),
        ("max_connections_per_shard=0", "at least 1"),
        ("memory_limit_bytes=512", "at least 128M"),
        ("memory_limit_bytes=99999999999T", "not a size"),
        ("memory_limit_bytes=1G entry_cache_bytes=2G", "entry cache (2048 MiB)"),
        ("publish_buffer_bytes=18446744073709551615", "two thirds"),
        ("memory_limit_bytes=256M shards=64", "--shards"),
        ("shards=4 publish_buffer_bytes=32M", "at least 64M"),
        ("storage.log_dirs=/a,/b,/a/", "name each directory once"),
        ("storage.log_dirs=/a/b,/a", "overlap"),
        ("storage.log_dirs=/data storage.metadata_dir=/m", "the data directory"),
        ("storage.metadata_dir=/data/log", "overlap"),
    ] {
        let error = config(2, 4096, given).unwrap_err().to_string();
        assert!(error.contains(expected), "{given}: {error}");
    }
}
