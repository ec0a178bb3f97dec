//! Each tenant's copy of its audit events, in `DATA/tenant-audit`. With files and aggregation of its own, a tenant's history is not
//! displaced by another's, is read at bounded cost, and is deleted with the tenant.

use super::aggregate::{Aggregator, AuditRecord};
use super::rotation::RotatingFile;
use api::stats::iso_time;
use api::tenant_view::{AuditFile, TenantId};
use auth::{AuditEvent, AuditKind, UserName};
use base::{Mono, NamespaceName, Now, TenantName, TopicName, earliest};
use ring::digest::{SHA256, digest};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{fs, io};
use tenancy::{TenantInfo, keys};

/// The size and the number of a tenant's files for changes, and likewise for refusals.
const FILE_LIMITS: (u64, u32) = (256 << 10, 3);
/// How often ended windows are written while any is open.
const FLUSH_INTERVAL: Duration = Duration::from_millis(250);

/// The tenant of an event's object, or of the user that a failed login claims to be.
pub(super) fn tenant_of(event: &AuditEvent) -> Option<TenantName> {
    if event.kind == AuditKind::Login {
        let role = event.caller.claimed.as_ref().or(event.caller.role.as_ref())?;
        return UserName::of_role(role).map(|user| user.tenant().clone());
    }
    match event.object.split_once(' ')? {
        ("tenant" | "namespace", rest) => return TenantName::parse(rest.split([' ', '/']).next()?).ok(),
        // The object of a revocation is free text.
        ("token" | "tokens", _) => return None,
        _ => (),
    }
    // From the end: the name of a subscription or a group can imitate a topic's, but a topic's local name has no slash.
    let topic = event.object.rsplit_once("://").filter(|(_, name)| name.matches('/').count() == 2);
    match topic.and_then(|(_, name)| TopicName::parse(name).ok()) {
        Some(topic) => Some(topic.tenant().clone()),
        None => NamespaceName::parse(event.object.rsplit_once("namespace ")?.1).ok().map(|name| name.tenant().clone()),
    }
}

/// The existing tenants and their files.
#[derive(Debug, Default)]
pub(super) struct TenantFiles {
    root: PathBuf,
    created_ms: Mutex<BTreeMap<TenantName, Option<u64>>>,
    has_leftovers: AtomicBool,
}

impl TenantFiles {
    pub(super) fn new(root: PathBuf) -> Self {
        Self { root, ..Self::default() }
    }

    fn existing(&self) -> MutexGuard<'_, BTreeMap<TenantName, Option<u64>>> {
        self.created_ms.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn id_of(&self, name: TenantName) -> Option<TenantId> {
        let created_ms = *self.existing().get(&name)?;
        Some(TenantId { name, created_ms })
    }

    /// Applies a change of any metadata record. Returns whether a tenant has ceased to exist.
    pub(super) fn apply(&self, key: &str, value: Option<&[u8]>) -> bool {
        let Some(keys::Key::Tenant(name)) = key.starts_with(keys::TENANTS).then(|| keys::Key::parse(key)).flatten()
        else {
            return false;
        };
        match value.map(serde_json::from_slice::<TenantInfo>) {
            Some(Ok(info)) => self.existing().insert(name, info.created_ms).is_some_and(|old| old != info.created_ms),
            Some(Err(_)) => false,
            None => self.existing().remove(&name).is_some(),
        }
    }

    pub(super) fn request_sweep(&self) {
        self.has_leftovers.store(true, Ordering::Release);
    }

    /// A tenant's name can be too long for a file name.
    fn dir_of(&self, name: &TenantName, created_ms: Option<u64>) -> PathBuf {
        let hash = digest(&SHA256, format!("{name}/{}", created_ms.unwrap_or(0)).as_bytes());
        let hash = hash.as_ref().iter().take(16).fold(0_u128, |all, byte| (all << 8) | u128::from(*byte));
        self.root.join(format!("{:.48}-{hash:032x}", name.as_str()))
    }

    pub(super) fn open(&self, tenant: &TenantId, file: AuditFile) -> RotatingFile {
        let name = if file == AuditFile::Changes { "changes" } else { "refusals" };
        RotatingFile::new(&self.dir_of(&tenant.name, tenant.created_ms), name, FILE_LIMITS).with_extension("log")
    }

    /// Deletes the files of the tenants that no longer exist.
    fn sweep(&self) -> io::Result<()> {
        if !self.has_leftovers.swap(false, Ordering::Acquire) || !self.root.exists() {
            return Ok(());
        }
        let existing = self.existing().clone();
        let kept: BTreeSet<PathBuf> =
            existing.iter().map(|(name, created_ms)| self.dir_of(name, *created_ms)).collect();
        let dirs = fs::read_dir(&self.root)?.flatten().map(|entry| entry.path());
        dirs.filter(|dir| !kept.contains(dir) && dir.is_dir()).try_for_each(fs::remove_dir_all)
    }
}

/// The part of the writer thread that writes the tenants' files.
#[derive(Default)]
pub(super) struct TenantWriter {
    files: Arc<TenantFiles>,
    aggregators: BTreeMap<TenantId, Aggregator>,
    next_flush: Option<Mono>,
    /// Unix microseconds, made unique.
    sequence: u64,
    is_broken: bool,
}

impl TenantWriter {
    pub(super) fn new(files: Arc<TenantFiles>) -> Self {
        Self { files, ..Self::default() }
    }

    pub(super) fn push(&mut self, now: Now, tenant: &TenantId, wall_ms: u64, event: Box<AuditEvent>) {
        self.next_flush = earliest(self.next_flush, Some(now.mono + FLUSH_INTERVAL));
        if let Some(record) = self.aggregators.entry(tenant.clone()).or_default().push(now, wall_ms, event) {
            self.write(now, tenant, &record);
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.next_flush
    }

    pub(super) fn poll(&mut self, now: Now) {
        if let Err(error) = self.files.sweep() {
            let root = self.files.root.display();
            tracing::warn!("the audit log of a deleted tenant remains in {root}: {error}; retrying at the next start");
        }
        if self.next_flush.is_some_and(|at| at <= now.mono) {
            self.flush(now, |aggregator| aggregator.on_deadline(now));
        }
    }

    pub(super) fn flush(&mut self, now: Now, ended: impl Fn(&mut Aggregator) -> Vec<AuditRecord>) {
        for (tenant, mut aggregator) in std::mem::take(&mut self.aggregators) {
            ended(&mut aggregator).iter().for_each(|record| self.write(now, &tenant, record));
            if aggregator.next_deadline().is_some() {
                self.aggregators.insert(tenant, aggregator);
            }
        }
        self.next_flush = (!self.aggregators.is_empty()).then(|| now.mono + FLUSH_INTERVAL);
    }

    fn write(&mut self, now: Now, tenant: &TenantId, record: &AuditRecord) {
        if self.files.existing().get(&tenant.name) != Some(&tenant.created_ms) {
            return;
        }
        self.sequence = (self.sequence + 1).max(now.wall_ms * 1_000);
        let file = if record.event.kind == AuditKind::Change { AuditFile::Changes } else { AuditFile::Refusals };
        let line = format!("{} {}", self.sequence, record.event.line(&iso_time(record.wall_ms), record.repeated));
        let written = self.files.open(tenant, file).append(&line);
        if let (Err(error), false) = (&written, self.is_broken) {
            let root = self.files.root.display();
            tracing::warn!("the tenants' audit logs in {root} miss events until they can be written again: {error}");
        }
        self.is_broken = written.is_err();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use auth::AuditCaller;

    const NOW: Now = Now { mono: Mono(1), wall_ms: 1 };

    fn event(kind: AuditKind, object: &str) -> Box<AuditEvent> {
        let event = AuditEvent::login_failed("10.0.0.7:1", AuditCaller::default(), "no");
        Box::new(AuditEvent { kind, object: object.to_owned(), ..event })
    }

    fn create(files: &TenantFiles, name: &str, created_ms: u64) -> TenantId {
        let name = TenantName::parse(name).unwrap();
        files.apply(&keys::tenant_key(&name), Some(format!(r#"{{"createdMs":{created_ms}}}"#).as_bytes()));
        files.id_of(name).unwrap()
    }

    #[test]
    fn no_name_moves_an_event_to_another_tenant() {
        for object in [
            "tenant acme",
            "namespace acme/n (create an ACL on persistent://globex/n/t)",
            "topic non-persistent://acme/n/tenant globex",
            "subscription s of topic persistent://globex/n/t of topic persistent://acme/n/t",
            "group persistent://globex/n of namespace acme/n",
        ] {
            assert_eq!(tenant_of(&event(AuditKind::Right, object)).unwrap().as_str(), "acme", "{object}");
        }
        assert_eq!(tenant_of(&event(AuditKind::Change, "tokens of namespace acme/n")), None);
    }

    #[test]
    fn a_flood_is_bounded_displaces_no_neighbour_and_ends_with_its_tenant() {
        let dir = tempfile::tempdir().unwrap();
        let files = Arc::new(TenantFiles::new(dir.path().to_owned()));
        let mut writer = TenantWriter::new(Arc::clone(&files));
        let acme = create(&files, "acme", 1);
        let globex = create(&files, "globex", 1);
        let read = |tenant| files.open(tenant, AuditFile::Changes).read().unwrap();
        writer.push(NOW, &globex, 1, event(AuditKind::Change, "first"));
        (0..1_000).for_each(|_| writer.push(NOW, &acme, 1, event(AuditKind::Change, &"x".repeat(1_000))));
        assert!((500_000..=768 << 10).contains(&read(&acme).len()));

        let later = create(&files, "acme", 2);
        assert_eq!(read(&later), "");
        files.request_sweep();
        writer.poll(NOW);
        writer.push(NOW, &acme, 1, event(AuditKind::Change, "still queued"));
        assert_eq!((read(&globex).lines().count(), fs::read_dir(dir.path()).unwrap().count()), (1, 1));
    }
}
