//! Failure domains: nodes that fail together, over which the namespaces of an anti-affinity group are spread.

use super::{change, cluster_of, parse_name, read, reply};
use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, unset};
use membership::address_of;
use tenancy::{FailureDomain, FailureDomains, keys};

const NAME: &str = "The name of a failure domain";

pub(crate) fn list(_context: &Context<'_>, call: Call) -> Next {
    read(keys::failure_domains_key(&call.cluster()?), |_, domains: Option<FailureDomains>| {
        Ok(Step::Reply(json(&domains.unwrap_or_default())))
    })
}

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    let cluster = cluster_of(context, &call)?;
    let name = parse_name(NAME, call.param("name"))?;
    let none = ApiError::new(404, format!("Domain {name} for cluster {cluster} does not exist"));
    read(keys::failure_domains_key(&cluster), move |_, domains: Option<FailureDomains>| {
        domains.unwrap_or_default().get(&name).map(json).map(Step::Reply).ok_or(none)
    })
}

pub(crate) fn set(context: &Context<'_>, call: Call) -> Next {
    let cluster = cluster_of(context, &call)?;
    let name = parse_name(NAME, call.param("name"))?;
    let domain: FailureDomain = call.required("FailureDomain")?;
    let plain = |broker: &String| address_of(broker).to_lowercase();
    let own: std::collections::BTreeSet<String> = domain.brokers.iter().map(plain).collect();
    let edit = move |domains: &mut FailureDomains| {
        for (other, theirs) in domains.iter().filter(|(other, _)| **other != name) {
            if let Some(broker) = theirs.brokers.iter().find(|broker| own.contains(&plain(broker))) {
                return Err(ApiError::new(
                    409,
                    format!("[{broker}] already exists in {other}: take it out there first"),
                ));
            }
        }
        domains.insert(name.clone(), domain.clone());
        Ok(())
    };
    change(keys::failure_domains_key(&cluster), edit, reply)
}

pub(crate) fn remove(context: &Context<'_>, call: Call) -> Next {
    let cluster = cluster_of(context, &call)?;
    let name = parse_name(NAME, call.param("name"))?;
    let none = ApiError::new(404, format!("Domain-name {name} or cluster {cluster} does not exist"));
    let edit = move |domains: &mut FailureDomains| domains.remove(&name).map(drop).ok_or_else(|| none.clone());
    change(keys::failure_domains_key(&cluster), edit, |_, _| Ok(Step::Reply(unset())))
}
