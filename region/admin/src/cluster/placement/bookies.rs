//! Bookies with their racks and groups. Every node is a bookie, under the name that it has as a broker.

use super::{change, parse_name, read, reply};
use crate::cluster::brokers;
use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json};
use serde_json::{Value, json as object};
use tenancy::{BookieInfo, Racks, keys};

/// Includes bookies that are down.
pub(crate) fn all(context: &Context<'_>, _call: Call) -> Next {
    let names = match context.core.cluster.view() {
        Some(view) => view.bookies().map(|(_, record, _)| record.name().to_owned()).collect(),
        None => brokers::names(context),
    };
    let bookies: Vec<Value> =
        names.iter().filter(|name| !name.is_empty()).map(|name| object!({ "bookieId": name })).collect();
    Ok(Step::Reply(json(&object!({ "bookies": bookies }))))
}

pub(crate) fn racks(_context: &Context<'_>, _call: Call) -> Next {
    read(keys::RACKS.to_owned(), |_, racks: Option<Racks>| Ok(Step::Reply(json(&racks.unwrap_or_default()))))
}

pub(crate) fn rack(_context: &Context<'_>, call: Call) -> Next {
    let bookie = bookie_of(&call)?;
    read(keys::RACKS.to_owned(), move |_, racks: Option<Racks>| {
        let info = take(&mut racks.unwrap_or_default(), &bookie).ok_or_else(|| unknown(&bookie))?;
        Ok(Step::Reply(json(&info)))
    })
}

/// A bookie's rack may be set before it joins.
pub(crate) fn set_rack(_context: &Context<'_>, call: Call) -> Next {
    let missing = || ApiError::bad_value("Bookie 'group' parameters is missing: add ?group=default");
    let bookie = bookie_of(&call)?;
    let group = parse_name("Bookie 'group'", call.query_param("group").ok_or_else(missing)?)?;
    let info: BookieInfo = call.required("BookieInfo")?;
    if info.rack.as_deref().is_some_and(|rack| rack.trim_matches('/').contains('/')) {
        return Err(ApiError::bad_value("Bookie 'rack' parameter is invalid: racks have one level, as in /rack-1"));
    }
    let edit = move |racks: &mut Racks| {
        take(racks, &bookie);
        racks.entry(group.clone()).or_default().insert(bookie.clone(), info.clone());
        Ok(())
    };
    change(keys::RACKS.to_owned(), edit, reply)
}

pub(crate) fn remove_rack(_context: &Context<'_>, call: Call) -> Next {
    let bookie = bookie_of(&call)?;
    let edit = move |racks: &mut Racks| take(racks, &bookie).map(drop).ok_or_else(|| unknown(&bookie));
    change(keys::RACKS.to_owned(), edit, reply)
}

fn bookie_of(call: &Call) -> Result<String, ApiError> {
    parse_name("The address of a bookie", call.param("bookie"))
}

/// Removes a bookie from its group, and the group if that leaves it empty.
fn take(racks: &mut Racks, bookie: &str) -> Option<BookieInfo> {
    let info = racks.values_mut().find_map(|bookies| {
        let name = bookies.keys().find(|name| name.eq_ignore_ascii_case(bookie))?.clone();
        bookies.remove(&name)
    });
    racks.retain(|_, bookies| !bookies.is_empty());
    info
}

fn unknown(bookie: &str) -> ApiError {
    ApiError::new(404, format!("Bookie rack placement configuration not found: {bookie}"))
}
