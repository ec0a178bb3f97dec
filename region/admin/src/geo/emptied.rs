//! Endpoints for the protected namespaces that this region had before it started on old or empty disks (`context::primary` I3).
//!
//! **Out of scope**  Noticing the empty disks (`server::emptied`).
//!
//! **Tests**  `tests/protection.rs`.

use crate::handler::call::Call;
use crate::handler::record::{put_json, transact};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content};
use base::Domain;
use meta_api::{Compare, Write};
use tenancy::{PrimaryAuthor, PrimaryTransition, keys};

pub(crate) fn list(context: &Context<'_>, _call: Call) -> Next {
    Ok(Step::Reply(json(&context.core.emptied)))
}

/// Another region shares the protected namespace with this one. Without a record of that, this one has lost its disks.
pub(crate) fn mark(_context: &Context<'_>, call: Call) -> Next {
    let namespace = call.namespace()?;
    let compare = vec![Compare::Absent { key: keys::primary_key(&namespace) }];
    let known = ApiError::new(409, format!("this region has not lost namespace {namespace}: it knows its primary"));
    transact(compare, vec![context::emptied::mark(&namespace)], known, |_| Ok(Step::Reply(no_content())))
}

/// The operator accepts that the namespace has none of its earlier data here.
pub(crate) fn start_fresh(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.namespace()?;
    let core = context.core;
    if !core.emptied.contains(&namespace) {
        return Ok(Step::Reply(no_content()));
    }

    let own = &core.options.region_name;
    let has_copies = core.log_copies(&namespace).is_some();
    let own_record = core.primary_record(&namespace).filter(|_| has_copies && core.is_primary_of(&namespace));
    let has_topics = !context.directory().topics_of(&namespace, Domain::Persistent, None, 1).is_empty();
    let is_restored_primary = own_record.is_some() && has_topics;

    // This region would count as a complete standby, or serve an empty namespace although another region has the data.
    let connected = core.inventory_peers(&namespace).find(|peer| core.is_region_up(peer));
    if let Some(peer) = connected.filter(|_| context.directory().is_protected(&namespace) && !is_restored_primary) {
        let next_step = if has_copies {
            "this one copies the data".to_owned()
        } else {
            format!("run `meridian geo remove-region {own}`")
        };
        return Err(ApiError::bad_value(format!(
            "namespace {namespace} is unchanged: it is protected, and region {peer} is connected and has its data. Fail over to that \
             region if it is not the primary, and {next_step}"
        )));
    }

    let mut compare = Vec::new();
    let mut writes = vec![Write::Delete { key: keys::emptied_key(&namespace) }];
    // A failover to this region itself: it reuses no offset, and the standbys send it what it has lost as late messages.
    if let Some(record) = own_record {
        let by = call.identity.as_ref().map(|identity| identity.caller().role().to_owned());
        let now_ms = context.now.wall_ms;
        let author = PrimaryAuthor { writer: own.clone(), writer_number: core.options.region, by, now_ms };
        let next = record.apply(PrimaryTransition::Failover { home: own.clone() }, None, author);
        let next = next.map_err(|error| ApiError::bad_value(format!("namespace {namespace} is unchanged: {error}")))?;
        let key = keys::primary_key(&namespace);
        compare.push(Compare::unchanged(key.clone(), core.version_of(&key)));
        writes.push(put_json(key, &next)?);
    }
    let conflict = ApiError::new(409, "Concurrent modification: try again");
    transact(compare, writes, conflict, |_| Ok(Step::Reply(no_content())))
}
