//! Startup on real directories that are added, moved, copied, swapped and lost.

use super::manifest::{LABEL_FILE, Manifest};
use super::*;
use crate::data_dir::DataDirState;
use base::RegionName;
use std::fs;
use std::path::PathBuf;

struct Host {
    root: tempfile::TempDir,
    config: ServerConfig,
}

impl Host {
    fn empty() -> Self {
        let root = tempfile::tempdir().unwrap();
        let config = ServerConfig::standalone(root.path().join("data"), RegionName::parse("east").unwrap());
        Self { root, config }
    }

    fn with_default_layout() -> Self {
        let host = Self::empty();
        ["data/log/log-1", "data/meta/log"].into_iter().for_each(|file| host.write(file));
        host
    }

    fn with_two_disks() -> Self {
        let mut host = Self::with_default_layout();
        host.start(&["data/log", "b"]).unwrap();
        host
    }

    fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    fn write(&self, file: &str) {
        fs::create_dir_all(self.path(file).parent().unwrap()).unwrap();
        fs::write(self.path(file), file).unwrap();
    }

    fn rename(&self, from: &str, to: &str) {
        fs::rename(self.path(from), self.path(to)).unwrap();
    }

    fn copy_disk(&self, from: &str, to: &str) {
        self.write(&format!("{to}/log-1"));
        fs::copy(self.path(from).join(LABEL_FILE), self.path(to).join(LABEL_FILE)).unwrap();
    }

    fn manifest(&self) -> Manifest {
        Manifest::load(&self.config.data).unwrap().unwrap()
    }

    fn give_up(&mut self, at: usize) {
        self.config.storage.lost_disks.push(self.manifest().disks[at].id.clone());
    }

    fn record_losses(&self, failed: &[DiskId]) {
        let mut manifest = self.manifest();
        manifest.retire(failed);
        manifest.store(&self.config.data).unwrap();
    }

    /// Starts without devices, and stops. Returns whether the start has a loss.
    fn start(&mut self, logs: &[&str]) -> Result<bool, String> {
        self.config.storage.log_dirs = logs.iter().map(|name| self.path(name)).collect();
        let applied = Layout::check(&self.config).and_then(|layout| layout.apply(&self.config.data));
        let Some((manifest, locks)) = applied.map_err(|error| error.to_string())? else { return Ok(false) };
        let data = self.config.data.clone();
        let manifest = Mutex::new(manifest);
        let monitor = Monitor { data, manifest, notify: Box::new(drop), may_survive: true };
        let online: Vec<bool> = locks.iter().map(Option::is_some).collect();
        for at in (0..online.len()).filter(|at| online[*at]) {
            logs.get(at).into_iter().for_each(|log| self.write(&format!("{log}/log-1")));
            monitor.stamp(at).unwrap();
        }
        monitor.update(|manifest| manifest.begin_run(&online, false)).unwrap();
        Ok(self.manifest().has_loss)
    }

    #[track_caller]
    fn refuses(&mut self, logs: &[&str], reason: &str) {
        let error = self.start(logs).unwrap_err();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn only_files_of_the_log_and_whole_files_of_the_metadata_count() {
    let host = Host::empty();
    for (files, counts) in
        [(["data/meta/log.new", "data/log/free-1"], false), (["data/meta/log", "data/log/log-1"], true)]
    {
        files.into_iter().for_each(|file| host.write(file));
        assert_eq!(Layout::check(&host.config).unwrap().state(), DataDirState { meta: counts, log: counts });
    }
}

#[test]
fn the_default_layout_gets_no_labels_and_is_not_left_behind() {
    let mut host = Host::with_default_layout();
    assert_eq!(host.start(&["data/log"]), Ok(false));
    host.refuses(&["b"], "it holds this node's entries");
    host.rename("data/log", "b");
    host.refuses(&["data/log", "c"], "only one of log/ and meta/");
    assert!(!host.path("data/disks.json").exists() && !host.path("b/disk.json").exists());
}

#[test]
fn disks_are_added_reordered_and_moved_without_a_loss() {
    let mut host = Host::with_two_disks();
    let id = host.manifest().disks[1].id.clone();
    host.rename("b", "moved");
    assert_eq!(host.start(&["moved", "b", "data/log"]), Ok(false));
    assert_eq!(host.manifest().disks[0].id, id);
}

#[test]
fn a_start_with_unchanged_disks_needs_no_space_for_the_manifest() {
    use std::os::unix::fs::MetadataExt;
    let host = Host::with_two_disks();
    let inode = || host.path("data/disks.json").metadata().unwrap().ino();
    let before = inode();
    Layout::check(&host.config).unwrap().apply(&host.config.data).unwrap();
    assert_eq!(inode(), before, "the file is not replaced");
}

#[test]
fn a_damaged_label_is_named() {
    let mut host = Host::with_two_disks();
    fs::write(host.path("b/disk.json"), "").unwrap();
    host.refuses(&["data/log", "b"], "or its disk.json cannot be read");
}

#[test]
fn a_directory_is_not_used_twice() {
    let mut host = Host::with_two_disks();
    std::os::unix::fs::symlink(host.path("b"), host.path("link")).unwrap();
    host.refuses(&["data/log", "b", "link"], "the same directory");
    host.refuses(&["data/log", "b", "link/inner"], "or lies in it");
    host.copy_disk("b", "copy");
    host.refuses(&["data/log", "b", "copy"], "only one of the copies");
}

#[test]
fn i1_a_missing_disk_must_be_given_up_and_its_loss_lasts_until_it_is_recorded() {
    let mut host = Host::with_two_disks();
    host.rename("b", "unmounted");
    host.refuses(&["data/log", "b"], "--lost-disk");
    host.refuses(&[], "--lost-disk");
    host.give_up(1);
    assert_eq!([(); 2].map(|()| host.start(&["data/log", "b"])), [Ok(true), Ok(true)]);
    host.record_losses(&[]);
    assert_eq!(host.start(&["data/log", "b"]), Ok(false));
    assert_eq!(host.start(&["data/log", "b", "unmounted"]), Ok(true));
    assert!(host.manifest().disks[2].has_failed);
}

#[test]
fn i1_old_copies_are_refused() {
    let mut host = Host::with_two_disks();
    let old = host.manifest();
    host.copy_disk("b", "copy");
    host.copy_disk("data/meta", "meta-copy");
    (0..2).for_each(|_| assert_eq!(host.start(&["data/log", "b"]), Ok(false)));
    host.refuses(&["data/log", "copy"], "old or emptied copy of disk");
    host.config.storage.metadata_dir = Some(host.path("meta-copy"));
    host.refuses(&["data/log", "b"], "copy of the metadata log");
    fs::remove_file(host.path("b/log-1")).unwrap();
    host.refuses(&["data/log", "b"], "old or emptied copy of disk");
    old.store(&host.config.data).unwrap();
    host.refuses(&["data/log", "b"], "newer than the data directory");
}

#[test]
fn i2_data_of_other_nodes_is_refused() {
    let mut host = Host::with_two_disks();
    let other = Host::with_two_disks();
    let mut plain = Host::with_default_layout();
    host.write("c/log-1");
    host.refuses(&["data/log", "b", "c"], "its node is unknown");
    for target in [host.path("b"), plain.path("data/log")] {
        fs::copy(other.path("b").join(LABEL_FILE), target.join(LABEL_FILE)).unwrap();
    }
    host.refuses(&["data/log", "b"], "of another node");
    plain.refuses(&[], "of another node");
}

#[test]
fn a_retired_disk_may_be_absent_and_its_return_is_a_loss_only_after_another_loss() {
    for has_other_loss in [false, true] {
        let mut host = Host::with_two_disks();
        host.record_losses(&[DiskId(1)]);
        host.rename("b", "unmounted");
        if has_other_loss {
            host.give_up(0);
        }
        assert_eq!(host.start(&["data/log", "b"]), Ok(has_other_loss));
        assert!(!host.path("b").exists());
        host.record_losses(&[DiskId(1)]);
        assert_eq!(host.start(&["data/log", "unmounted"]), Ok(has_other_loss));
    }
}

#[test]
fn an_interrupted_move_of_the_metadata_log_is_repeated() {
    for mut host in [Host::with_default_layout(), Host::with_two_disks()] {
        host.config.storage.metadata_dir = Some(host.path("fast"));
        host.write("data/meta/obstacle/file");
        host.refuses(&["data/log", "b"], "cannot copy the metadata log");
        fs::remove_dir_all(host.path("data/meta/obstacle")).unwrap();
        host.write("fast/snapshot");
        assert_eq!(host.start(&["data/log", "b"]), Ok(false));
        assert_eq!(fs::read_to_string(host.path("fast/log")).unwrap(), "data/meta/log");
        assert!(!host.path("fast/snapshot").exists() && !host.path("data/meta/log").exists());
        host.config.storage.metadata_dir = None;
        host.refuses(&["data/log", "b"], "the metadata log was here");
    }
}

#[test]
fn i1_a_pod_of_a_cluster_takes_an_empty_volume_for_a_lost_disk() {
    let mut host = Host::with_two_disks();
    host.config.node.kubernetes_dir = Some(host.path("kubernetes"));
    host.rename("b", "deleted");
    host.refuses(&["data/log", "b"], "--lost-disk");

    host.config.node.join = vec!["other:6655".to_owned()];
    host.refuses(&["data/log"], "--lost-disk");
    assert_eq!(host.start(&["data/log", "b"]), Ok(true));

    host.rename("data", "deleted-too");
    host.refuses(&["data/log", "b"], "delete its other claims");
}
