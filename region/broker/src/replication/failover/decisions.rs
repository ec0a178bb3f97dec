//! Writes the decisions of automatic failovers into primary records, and reports them in the log and the audit log.
//!
//! A decision replaces exactly the record that it was made from. One that fails is made again, if it still applies.

use super::FailoverEnv;
use crate::pending_meta::PendingMeta;
use api::io::BrokerEffect;
use auth::{AuditCaller, AuditEvent, AuditKind, AuditResult};
use base::{NamespaceName, RequestId};
use context::outbox::Outbox;
use context::owners::Component;
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use std::collections::BTreeSet;
use tenancy::{AutoFailover, PrimaryRecord, keys};

const WRITING_MAX: usize = 2_000;

#[derive(Debug)]
pub(super) struct Decisions {
    pending: PendingMeta<(NamespaceName, String)>,
    /// The namespaces of the `pending` writes. A second write would compare the same version, and fail.
    writing: BTreeSet<NamespaceName>,
}

impl Default for Decisions {
    fn default() -> Self {
        Self { pending: PendingMeta::new(Component::Failover.id(), WRITING_MAX), writing: BTreeSet::new() }
    }
}

impl Decisions {
    /// Changes the automatic failover of a namespace whose primary is this region.
    pub(super) fn write_change(
        &mut self,
        namespace: &NamespaceName,
        auto: AutoFailover,
        text: String,
        env: &mut FailoverEnv<'_>,
    ) {
        // A primary that has lost its data cannot judge its standbys.
        let current = env.core.primary_record(namespace).filter(|_| !env.core.emptied.contains(namespace));
        let Some(current) = current else { return };
        let Ok(record) = current.with_auto_failover(&env.core.options.region_name, auto) else { return };
        self.write(namespace, &record, text, env);
    }

    pub(super) fn write(
        &mut self,
        namespace: &NamespaceName,
        record: &PrimaryRecord,
        text: String,
        env: &mut FailoverEnv<'_>,
    ) {
        if self.writing.contains(namespace) {
            return;
        }
        let key = keys::primary_key(namespace);
        let Some(version) = env.core.version_of(&key) else { return };
        let Ok(value) = serde_json::to_vec(record) else { return };

        let compare = vec![Compare::Version { key: key.clone(), version }];
        let request = MetaRequest::Txn { compare, writes: vec![Write::Put { key, value: value.into() }] };
        let sent = self.pending.send(request, (namespace.clone(), text), env.out);
        if sent.is_ok() {
            self.writing.insert(namespace.clone());
        }
    }

    pub(super) fn handle_meta(&mut self, id: RequestId, response: &MetaResponse, out: &mut Outbox) {
        let Some((namespace, text)) = self.pending.take(id) else { return };
        let was_writing = self.writing.remove(&namespace);
        debug_assert!(was_writing, "{namespace} has one pending write");
        if matches!(response, MetaResponse::Committed { .. }) {
            report(&namespace, AuditResult::Allowed, text, out);
        }
    }
}

pub(super) fn report(namespace: &NamespaceName, result: AuditResult, reason: String, out: &mut Outbox) {
    out.alarm(format!("automatic failover of namespace {namespace}: {reason}"));
    out.effect(BrokerEffect::Audit(Box::new(AuditEvent {
        kind: AuditKind::Change,
        result,
        caller: AuditCaller::default(),
        peer: String::new(),
        operation: "AutoFailover".to_owned(),
        object: tenancy::Object::Namespace(namespace).to_string(),
        request: String::new(),
        code: String::new(),
        reason,
    })));
}
