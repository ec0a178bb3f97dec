//! Runs an operation on every topic of a namespace, in pages, so that no step takes longer in a large namespace.
//!
//! A topic that exists throughout is queried once. One that is deleted meanwhile is skipped.

use crate::handler::commands::query_each;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::ApiError;
use api::admin_command::{AdminReply, TopicOp};
use base::{Domain, NamespaceName, TopicName};

const PAGE_TOPICS: usize = 250;

/// Collects the replies of a scan.
pub(super) trait Collector: Send + Sized + 'static {
    /// # Errors
    /// They end the scan.
    fn add(&mut self, context: &Context<'_>, topic: TopicName, reply: AdminReply) -> Result<(), ApiError>;
}

pub(super) fn scan<C: Collector>(
    context: &Context<'_>,
    namespace: NamespaceName,
    op: TopicOp,
    collector: C,
    then: impl FnOnce(&Context<'_>, C) -> Next + Send + 'static,
) -> Next {
    Scan { topics: Topics::All(namespace), op, collector, then: Box::new(then) }.query_page(context, None)
}

/// Like [`scan`], for some topics. They must be sorted.
pub(super) fn scan_listed<C: Collector>(
    context: &Context<'_>,
    topics: Vec<TopicName>,
    op: TopicOp,
    collector: C,
    then: impl FnOnce(&Context<'_>, C) -> Next + Send + 'static,
) -> Next {
    Scan { topics: Topics::Listed(topics), op, collector, then: Box::new(then) }.query_page(context, None)
}

enum Topics {
    All(NamespaceName),
    Listed(Vec<TopicName>),
}

impl Topics {
    fn page(&self, context: &Context<'_>, after: Option<&TopicName>) -> Vec<TopicName> {
        match self {
            Self::All(namespace) => {
                context.directory().topics_of(namespace, Domain::Persistent, after.map(TopicName::local), PAGE_TOPICS)
            }
            Self::Listed(topics) => {
                let done = topics.partition_point(|topic| Some(topic) <= after);
                topics.iter().skip(done).take(PAGE_TOPICS).cloned().collect()
            }
        }
    }
}

struct Scan<C> {
    topics: Topics,
    op: TopicOp,
    collector: C,
    then: crate::handler::step::Then<C>,
}

impl<C: Collector> Scan<C> {
    fn query_page(mut self, context: &Context<'_>, after: Option<&TopicName>) -> Next {
        let mut topics = self.topics.page(context, after);
        let continues_after = topics.last().filter(|_| topics.len() == PAGE_TOPICS).cloned();
        let has_pages = continues_after.is_some();
        let is_listed = matches!(self.topics, Topics::Listed(_));
        topics.retain(|topic| matches!(self.op, TopicOp::Drain) || !topic.is_group_coordinator());
        topics.retain(|topic| !tenancy::is_temporary_topic(topic) && !tenancy::ServiceTopic::is_peers(topic));
        let step = query_each(topics, &self.op.clone(), move |context, replies| {
            for (topic, reply) in replies {
                self.collector.add(context, topic, reply)?;
            }
            match continues_after {
                Some(last) => {
                    Ok(Step::Queue { then: Box::new(move |context, ()| self.query_page(context, Some(&last))) })
                }
                None => (self.then)(context, self.collector),
            }
        })?;
        // The owner of one page's topics would redirect the client again for the next page.
        Ok(if has_pages || is_listed { step.without_redirect() } else { step })
    }
}
