//! The dead letters that a queue has when it is deleted. Its cleanup's row lists them, so that a restart reads them again.

use crate::queues::definition::QueueDefinition;
use crate::queues::reason::Reason;
use crate::queues::window::Entry;
use base::Position;
use serde::{Deserialize, Serialize};
use service::{Env, MessageId};
use std::collections::BTreeMap;

/// The row then has about 5 MiB.
const LETTERS_MAX: usize = 50_000;

/// The publish time tells apart the messages that have one id in two regions, or before and after a restore.
type Letter = (u64, Reason);

#[derive(Serialize, Deserialize)]
pub(crate) struct Unforwarded {
    pub queue: QueueDefinition,
    letters: Vec<(MessageId, Letter)>,
    /// The ids are valid only with this [`service::Metadata::state_id`].
    state_id: Option<u64>,
}

impl Unforwarded {
    pub(crate) fn of<'a>(queue: &QueueDefinition, entries: impl Iterator<Item = &'a Entry>, env: &dyn Env) -> Self {
        let letters = entries.filter_map(|entry| Some((entry.id, (entry.publish_time_ms, entry.reason?))));
        Self { queue: queue.clone(), letters: letters.take(LETTERS_MAX).collect(), state_id: env.metadata().state_id }
    }

    /// Warns if their ids have changed.
    pub(crate) fn awaited(&self, env: &mut dyn Env) -> Awaited {
        if self.state_id.is_some_and(|id| Some(id) != env.metadata().state_id) {
            let name = &self.queue.name;
            let count = self.letters.len();
            let cause = "it cannot identify them in another region or after a restore";
            env.warn(format!("the deleted queue '{name}' drops up to {count} dead letters: {cause}"));
        }
        Awaited(self.letters.iter().copied().collect())
    }
}

/// The listed dead letters that the queue has not read again.
#[derive(Default)]
pub(crate) struct Awaited(BTreeMap<MessageId, Letter>);

impl Awaited {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Takes each message that is read. Once one follows all letters of its partition, the missing ones were forwarded before.
    pub(crate) fn take(&mut self, id: MessageId, publish_time_ms: u64) -> Option<Reason> {
        if self.0.range(id..).next().is_none_or(|(next, _)| next.partition != id.partition) {
            let first = MessageId { position: Position::EARLIEST, index: 0, ..id };
            self.0.extract_if(first..id, |_, _| true).for_each(drop);
        }
        self.0.remove(&id).filter(|(ms, _)| *ms == publish_time_ms).map(|(_, reason)| reason)
    }
}
