//! Batched iteration over all topics of a namespace or bundle, loaded or not, whichever nodes serve them.
//!
//! **Invariants**
//! - I1  at most [`BATCH_TOPICS`] topics are processed before yielding.
//! - I2  a failing topic does not stop the others; the response reports the first failure.
//! - I3  the request is not redirected: the other node would start over and might redirect it back.

use crate::handler::commands::{check_deleted, command};
use crate::handler::step::{Context, Next, Step, Then};
use crate::http::response::ApiError;
use api::admin_command::{AdminReply, TopicOp};
use base::{Domain, NamespaceName, TopicName};
use std::sync::Arc;
use tenancy::{BundleRange, topic_hash};

pub(crate) const BATCH_TOPICS: usize = 256;

/// Processes one batch and continues with the replies.
pub(crate) type Work = Arc<dyn Fn(Vec<TopicName>, Then<Vec<AdminReply>>) -> Next + Send + Sync>;

/// An iteration over the remaining topics.
pub(crate) struct Sweep {
    namespace: NamespaceName,
    domains: &'static [Domain],
    range: BundleRange,
    is_excluded: fn(&TopicName) -> bool,
    after: Option<TopicName>,
    failure: Option<ApiError>,
}

impl Sweep {
    pub(crate) fn of(namespace: NamespaceName, domains: &'static [Domain], range: BundleRange) -> Self {
        Self { namespace, domains, range, is_excluded: |_| false, after: None, failure: None }
    }

    pub(crate) fn except(self, is_excluded: fn(&TopicName) -> bool) -> Self {
        Self { is_excluded, ..self }
    }

    /// Runs `op` on each topic, treating `NotFound` as success.
    pub(crate) fn each(
        self,
        context: &Context<'_>,
        op: TopicOp,
        then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
    ) -> Next {
        let work: Work = Arc::new(move |topics, then| {
            Step::commands(topics.into_iter().map(|topic| command(topic, op.clone())).collect(), then)
        });
        self.run(context, work, Box::new(|context, ()| then(context)))
    }

    pub(crate) fn run(mut self, context: &Context<'_>, work: Work, then: Then<()>) -> Next {
        let Some(topics) = self.next_batch(context) else {
            return match self.failure {
                Some(first) => Err(ApiError {
                    reason: format!("{}; the operation was applied to all topics without an error", first.reason),
                    ..first
                }),
                None => then(context, ()),
            };
        };
        let again = Arc::clone(&work);
        let step = work(
            topics,
            Box::new(move |context, replies| {
                self.failure = self.failure.or_else(|| check_deleted(replies).err()); // I2
                self.advance(context, |rest, context| rest.run(context, again, then))
            }),
        )?;
        Ok(Step::NoRedirect(Box::new(step))) // I3
    }

    /// Folds over the topic names.
    pub(crate) fn fold<T: Send + 'static>(
        mut self,
        context: &Context<'_>,
        mut sum: T,
        add: fn(&mut T, TopicName),
        then: Then<T>,
    ) -> Next {
        let Some(topics) = self.next_batch(context) else { return then(context, sum) };
        topics.into_iter().for_each(|topic| add(&mut sum, topic));
        self.advance(context, move |rest, context| rest.fold(context, sum, add, then))
    }

    fn next_batch(&mut self, context: &Context<'_>) -> Option<Vec<TopicName>> {
        let (domain, later) = self.domains.split_first()?;
        let after = self.after.as_ref().map(TopicName::local);
        let mut topics = context.directory().topics_of(&self.namespace, *domain, after, BATCH_TOPICS);
        self.after = topics.get(BATCH_TOPICS - 1).cloned();
        if self.after.is_none() {
            self.domains = later;
        }
        topics.retain(|topic| self.range.contains(topic_hash(topic)) && !(self.is_excluded)(topic));
        Some(topics)
    }

    /// I1
    fn advance(self, context: &Context<'_>, then: impl FnOnce(Self, &Context<'_>) -> Next + Send + 'static) -> Next {
        match self.after {
            Some(_) => Ok(Step::Yield { then: Box::new(|context, ()| then(self, context)) }),
            None => then(self, context),
        }
    }
}
