//! The stored bytes of a namespace's logs. They come from the usage marks, so no topic is loaded and no owner is asked.

use crate::HttpResponse;
use crate::handler::access::{Access, Target, is_allowed};
use crate::handler::call::Call;
use crate::handler::record::{decode, meta_error};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::unset;
use api::usage::Amount;
use base::Domain;
use bytes::Bytes;
use meta_api::{MetaRequest, MetaResponse};
use serde_json::Value;
use tenancy::keys::{Key, MANAGED_LEDGERS, USAGE_MARK};
use tenancy::{Object, Operation, OwnedCaller, is_permitted};

/// Metadata records handled per step.
const PAGE_RECORDS: u32 = 500;

/// The part of a usage mark that is read here.
#[derive(serde::Deserialize)]
struct Mark {
    stored: Amount,
}

struct Scan {
    prefix: String,
    /// Set if ACLs hide some topics from the caller.
    viewer: Option<OwnedCaller>,
    /// An unfinished JSON object.
    text: String,
}

/// The bytes of one replica, by local name. A log that has stored nothing may be missing.
pub(crate) fn of_namespace(context: &Context<'_>, call: Call) -> Next {
    let prefix = format!("{MANAGED_LEDGERS}{}/{}/", call.known_namespace(context)?, Domain::Persistent.as_str());
    let sees_all = is_allowed(context, Access::On(Operation::ListTopics, Target::Namespace), &call);
    let viewer = call.identity.as_ref().filter(|_| !sees_all).map(|identity| identity.caller().into());
    Scan { prefix, viewer, text: "{".to_owned() }.read_page(None)
}

impl Scan {
    fn read_page(mut self, after: Option<String>) -> Next {
        let request = MetaRequest::Range { prefix: self.prefix.clone(), after, limit: PAGE_RECORDS };
        Step::meta(request, move |context, response| {
            let MetaResponse::Range { mut items, more } = response else {
                return Err(meta_error(&self.prefix, response));
            };
            let directory = context.directory();
            let rules = &context.core.authorization;
            for (key, record) in &items {
                let Some(Key::ManagedLedger(log)) = key.strip_suffix(USAGE_MARK).and_then(Key::parse) else { continue };
                let may_see = |viewer: &OwnedCaller| {
                    is_permitted(directory, Some(viewer.as_caller()), rules, Operation::Lookup, Object::Topic(&log))
                };
                if !log.is_system() && directory.has_topic(&log) && self.viewer.as_ref().is_none_or(may_see) {
                    let Mark { stored: Amount(_, bytes) } = decode(&record.value, key)?;
                    let comma = if self.text.len() > 1 { "," } else { "" };
                    self.text += &format!("{comma}{}:{bytes}", Value::from(log.local()));
                }
            }
            match items.pop().filter(|_| more) {
                Some((last, _)) => self.read_page(Some(last)),
                None => Ok(Step::Reply(HttpResponse { body: Bytes::from(self.text + "}").into(), ..unset() })),
            }
        })
    }
}
