//! Operations on a topic that end with one `Done`.

use crate::call::{Call, segment};
use crate::context::{Context, Ids, Reply, unavailable};
use crate::layout::Layout;
use api::admin_command::Method;
use serde_json::Value;
use service::{Error, Ticket};

pub(crate) enum Step {
    Create(Box<Layout>),
    Unsubscribe {
        subscription: String,
        delete_topic: bool,
    },
    CheckUnused,
    DeleteTopic,
    /// Fails if a region lacks more than this many entries.
    CheckReplication(u64),
}

pub(crate) struct Operation {
    pub ticket: Ticket,
    pub topic: String,
    step: Step,
    call: Option<Call>,
    ids: Ids,
}

impl Operation {
    pub(crate) fn new(task: u64, ticket: Ticket, topic: &str, step: Step) -> Self {
        Self { ticket, topic: topic.to_owned(), step, call: None, ids: Ids::new(task, 0) }
    }

    pub(crate) fn poll(&mut self, cx: &mut Context) {
        let (method, suffix) = match &mut self.step {
            Step::Create(layout) => return layout.poll(cx),
            Step::Unsubscribe { subscription, .. } => {
                (Method::Delete, format!("/subscription/{}", segment(subscription)))
            }
            Step::CheckUnused | Step::CheckReplication(_) => (Method::Get, "/stats".to_owned()),
            Step::DeleteTopic => (Method::Delete, String::new()),
        };
        self.call.get_or_insert_with(|| Call::new(method, &self.topic, &suffix, cx)).poll(&mut self.ids, cx);
    }

    /// Returns whether the operation is finished.
    pub(crate) fn handle_reply(&mut self, id: u64, reply: Reply, cx: &Context) -> Result<bool, Error> {
        if let Step::Create(layout) = &mut self.step {
            return layout.handle_reply(id, reply, cx).map(|()| layout.is_confirmed);
        }
        let Some(outcome) = self.call.as_mut().and_then(|call| call.handle_reply(id, &reply, cx)) else {
            return Ok(false);
        };
        self.call = None;
        self.step = match (&self.step, outcome) {
            (Step::Unsubscribe { delete_topic: true, .. }, Ok(_)) => Step::CheckUnused,
            (Step::CheckUnused, Ok(stats)) if is_unused(&stats, &cx.producer_name) => Step::DeleteTopic,
            // A partitioned topic has no such stats, and no service has created it.
            (Step::CheckUnused, _) => return Ok(true),
            (Step::CheckReplication(max), Ok(stats)) if is_behind(&stats, *max) => {
                return Err(unavailable(&self.topic));
            }
            (_, outcome) => return outcome.map(|_| true),
        };
        Ok(false)
    }
}

fn is_unused(stats: &Value, own: &str) -> bool {
    stats["subscriptions"].as_object().is_some_and(|all| all.is_empty())
        && stats["publishers"].as_array().is_some_and(|all| all.iter().all(|one| one["producerName"] == own))
}

fn is_behind(stats: &Value, backlog_max: u64) -> bool {
    let mut links = stats["replication"].as_object().into_iter().flatten();
    // A link that has not started reports no backlog.
    links.any(|(_, link)| {
        link["replicationBacklog"].as_u64() > Some(backlog_max) || (backlog_max == 0 && link["connected"] == false)
    })
}
