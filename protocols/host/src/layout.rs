//! Finds whether a topic exists and how many partitions it has, creates it if asked to, and notices later changes.

use crate::call::Call;
use crate::context::{Context, Ids, REQUEST_TIMEOUT, RETRY, Reply, error_of};
use crate::io::LOCAL;
use api::admin_command::Method;
use api::event::ClientEvent;
use api::request::ClientRequest;
use api::topic_id::TopicQuery;
use base::{Mono, TopicName};
use service::{Error, ErrorKind};
use std::time::Duration;

/// How often a partitioned topic is checked for more partitions.
const REFRESH_INTERVAL: Duration = Duration::from_secs(10);

pub(crate) struct Layout {
    pub topic: String,
    /// Known once it is confirmed, if `wants_id`. System topics have none.
    pub topic_id: Option<u128>,
    pub wants_id: bool,
    /// 0 if it is not partitioned.
    partitions: Option<u32>,
    /// A Kafka client created it.
    pub is_kafka: bool,
    /// Handles may be opened. Opening a producer without this check could recreate a deleted topic.
    pub is_confirmed: bool,
    may_create: bool,
    creation: Option<Call>,
    request: Option<u64>,
    next_at: Mono,
    failures: u32,
    ids: Ids,
}

impl Layout {
    pub(crate) fn new(task: u64, topic: &str, may_create: bool) -> Self {
        Self {
            topic: topic.to_owned(),
            topic_id: None,
            wants_id: false,
            partitions: None,
            is_kafka: false,
            is_confirmed: false,
            may_create,
            creation: None,
            request: None,
            next_at: Mono(0),
            failures: 0,
            ids: Ids::new(task, Ids::TOPIC),
        }
    }

    /// The indexes and local names of the topic's logs, after those that are known.
    pub(crate) fn logs_from(&self, known: usize) -> impl Iterator<Item = (usize, String)> {
        (known..self.partitions.map_or(0, |count| count.max(1) as usize)).map(|index| match self.partitions {
            Some(0) => (index, self.topic.clone()),
            _ => (index, format!("{}-partition-{index}", self.topic)),
        })
    }

    pub(crate) fn recheck(&mut self, cx: &mut Context) {
        if std::mem::take(&mut self.is_confirmed) {
            self.next_at = Mono(0);
            self.poll(cx);
        }
    }

    pub(crate) fn poll(&mut self, cx: &mut Context) {
        if let Some(creation) = &mut self.creation {
            creation.poll(&mut self.ids, cx);
        } else if !(self.is_confirmed && self.partitions == Some(0)) && cx.is_due(self.next_at) {
            let request_id = *self.request.insert(self.ids.next());
            let topic = cx.full_name(&self.topic);
            // The node responds at once, and so before it reports the partitions.
            if self.wants_id
                && !self.is_confirmed
                && let Ok(name) = TopicName::parse(&topic)
            {
                cx.request(LOCAL, ClientRequest::FindTopic { request_id, query: Box::new(TopicQuery::Name(name)) });
            }
            cx.request(LOCAL, ClientRequest::GetPartitions { request_id, topic, create: false });
            self.next_at = cx.wake_after(REQUEST_TIMEOUT);
        }
    }

    fn lacks_id(&self, cx: &Context) -> bool {
        let has_id = |name: TopicName| !name.is_system() && name.partition().is_none();
        self.wants_id && self.topic_id.is_none() && TopicName::parse(&cx.full_name(&self.topic)).is_ok_and(has_id)
    }

    pub(crate) fn handle_reply(&mut self, id: u64, reply: Reply, cx: &Context) -> Result<(), Error> {
        if let Some(outcome) = self.creation.as_mut().and_then(|call| call.handle_reply(id, &reply, cx)) {
            self.creation = None;
            return outcome.map(drop);
        }
        if let Reply::Event(ClientEvent::FoundTopic(found)) = &reply {
            self.topic_id = Some(found.info.id.0);
        }
        let Reply::Event(ClientEvent::Partitions { outcome, is_kafka, .. }) = reply else { return Ok(()) };
        if self.request.take_if(|own| *own == id).is_none() {
            return Ok(());
        }
        self.next_at = cx.now.mono + RETRY.record_failure(&mut self.failures);
        match outcome.map_err(error_of) {
            Ok(count) if self.partitions.is_some_and(|old| count < old || (old == 0 && count > 0)) => {
                let text = format!("topic {} was deleted, and now has other partitions", self.topic);
                return Err(Error { kind: ErrorKind::NotFound, text });
            }
            // The owner of a new topic reports its partitions before its copy of the metadata has the id.
            Ok(_) if self.lacks_id(cx) => (),
            Ok(count) => {
                self.partitions = Some(count);
                self.is_confirmed = true;
                self.may_create = false;
                self.is_kafka = is_kafka;
                self.next_at = cx.now.mono + REFRESH_INTERVAL;
                self.failures = 0;
            }
            Err(error) if error.kind == ErrorKind::NotFound && self.may_create => {
                self.creation = Some(Call::new(Method::Put, &self.topic, "", cx));
            }
            Err(error) if matches!(error.kind, ErrorKind::Unavailable | ErrorKind::QuotaExceeded) => (),
            Err(error) => return Err(error),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_that_has_an_id_is_not_confirmed_without_it() {
        for (topic, is_confirmed) in [("mqtt", false), ("mqtt-partition-0", true)] {
            let cx = &mut Context::for_test();
            let mut layout = Layout { wants_id: true, ..Layout::new(1, topic, true) };
            layout.poll(cx);
            let request_id = layout.request.unwrap();
            let exists = ClientEvent::Partitions { request_id, outcome: Ok(0), is_kafka: false };
            layout.handle_reply(request_id, Reply::Event(exists), cx).unwrap();
            assert_eq!(layout.is_confirmed, is_confirmed, "{topic}");
        }
    }
}
