//! Loads the definitions, and takes a queue from its row to an open subscription, through failures, and to its deletion.

use crate::queues::api::{Destination, Notice, QueueId, Reply};
use crate::queues::backlog::Backlog;
use crate::queues::barrier::{Operation, Stage};
use crate::queues::cleanup::{self, Remains};
use crate::queues::definition::QueueDefinition;
use crate::queues::delivery_counts::DELIVERY_COUNT;
use crate::queues::error::{Error, ErrorKind};
use crate::queues::eviction::{self, Memo};
use crate::queues::limits::{INDEXED_ENTRIES_MAX, PUBLISH_WAIT, READ_AHEAD_MESSAGES};
use crate::queues::outbox::Purpose;
use crate::queues::parts::Parts;
use crate::queues::policy::Policy;
use crate::queues::queue::{Inherited, Phase};
use crate::queues::read_ahead::Content;
use crate::queues::released::Released;
use crate::queues::store::{self, Waiter};
use crate::queues::unforwarded::{Awaited, Unforwarded};
use crate::queues::{forward, publish, purge};
use service::{ConsumerId, Env, Start};
use std::time::Duration;

const RETRY: Duration = Duration::from_secs(2);
/// How often a queue with a backlog counts it: usually, and with a maximum length if it is long or has other producers.
const COUNT_INTERVAL: Duration = Duration::from_secs(10);
const LIMITED_COUNT_INTERVAL: Duration = Duration::from_secs(1);
/// How long an auto-delete queue waits for the consumers that a restart has disconnected.
pub(crate) const RECONNECT_TIME: Duration = Duration::from_secs(600);
/// How long a deleted queue waits for its dead letters' targets to take one, unless a new queue needs its name.
const FORWARDING_TIME: Duration = Duration::from_secs(600);
const FORWARDING_CHECK_INTERVAL: Duration = Duration::from_secs(1);
const OPEN_WORK: usize = 50;

pub(crate) fn load(parts: &mut Parts, env: &mut dyn Env) {
    if parts.store.is_loaded() {
        return;
    }
    let mut memo = eviction::read_memo(env);
    for (key, value) in parts.store.load(env) {
        load_row(parts, &key, &value, &mut memo, env);
    }
    if parts.store.is_loaded() {
        parts.policies.start_sweep();
        parts.exchanges.unbind_missing(|name| parts.queues.named(name).is_some(), &mut parts.store);
    }
    parts.store.commit(env);
}

/// Leaves a row of a later version alone.
fn load_row(parts: &mut Parts, key: &[u8], value: &[u8], memo: &mut Memo, env: &mut dyn Env) -> Option<()> {
    match key.split_first()? {
        (&store::CLEANUP, _) => {
            let remains: Remains = serde_json::from_slice(value).ok()?;
            if remains.is_undone(env) {
                parts.store.remove(store::CLEANUP, remains.row());
                return None;
            }
            let resumed = remains.unforwarded.as_ref().and_then(|letters| resume_deleted(parts, letters, env));
            parts.cleanup.start(resumed.unwrap_or_else(|| parts.queues.next_id()), remains, &mut parts.store, env);
            parts.cleanup.hold(resumed?);
        }
        (&store::EXCHANGE, name) => {
            parts.exchanges.insert(str::from_utf8(name).ok()?.to_owned(), serde_json::from_slice(value).ok()?)
        }
        (&store::POLICY, _) => parts.policies.insert(Policy::new(serde_json::from_slice(value).ok()?).ok()?),
        (&store::QUEUE, _) => {
            let queue = parts.queues.insert(serde_json::from_slice(value).ok()?, env.now().mono);
            let id = queue.id;
            parts.schedule.wake(id);
            parts.startup.add(id);
            if !queue.definition.survives_restart() {
                delete(parts, id, "at a restart", env);
            } else if let Some(memo) = memo.remove(queue.name()) {
                memo.restore(queue);
            } else if queue.settings.is_auto_delete && queue.definition.had_consumer {
                queue.auto_delete_at = Some(env.now().mono + RECONNECT_TIME);
            }
        }
        (&store::BINDING, number) => {
            parts.exchanges.index(
                u64::from_be_bytes(number.try_into().ok()?),
                serde_json::from_slice(value).ok()?,
                true,
            );
        }
        (&DELIVERY_COUNT, _) => parts.cache.delivery_counts.rows += 1,
        _ => (),
    }
    Some(())
}

/// Brings a deleted queue back for its dead letters, before a successor takes its name.
fn resume_deleted(parts: &mut Parts, letters: &Unforwarded, env: &mut dyn Env) -> Option<QueueId> {
    let id = parts.queues.insert(letters.queue.clone(), env.now().mono).id;
    let queue = parts.queues.unlist(id)?;
    let reader = env.subscribe(letters.queue.location.consumer(Start::Latest, false));
    queue.phase = Phase::Deleted;
    queue.reader = Some(reader);
    queue.forwarded_at = env.now().mono;
    queue.awaited = letters.awaited(env);
    queue.regulate(&mut parts.cache, env);
    parts.queues.by_reader.insert(reader, id);
    parts.schedule.wake(id);
    Some(id)
}

/// Takes the next step towards an open queue, and returns whether it is open.
pub(crate) fn open(parts: &mut Parts, id: QueueId, env: &mut dyn Env) -> bool {
    let Some(queue) = parts.queues.get_mut(id) else { return false };
    match queue.phase.clone() {
        Phase::Open => return true,
        Phase::Failed { error, retry_at } if env.now().mono < retry_at => {
            parts.schedule.wake_at(id, retry_at);
            refuse_waiting(parts, id, &error, env);
        }
        Phase::Closed if !parts.startup.admits(queue) => (),
        Phase::Closed | Phase::Failed { .. } => match parts.cleanup.is_clear(&queue.definition.location, id) {
            // The end of a cleanup must be durable too, or a restart would repeat it on this queue.
            Ok(true) => {
                queue.phase = Phase::Recording;
                queue.version = parts.store.commit_for(Waiter::Queue(id), env);
            }
            Ok(false) => (),
            Err(error) => fail(parts, id, error, env),
        },
        Phase::Recording if parts.store.is_durable(queue.version) => {
            let definition = &queue.definition;
            let location = &definition.location;
            let start =
                if definition.subscription.is_some() { Start::Latest } else { cleanup::start_of(&location.topic, env) };
            let create_topic = definition.may_create_topic && (definition.owns_topic || queue.is_topic_missing);
            let reader = env.subscribe(location.consumer(start, create_topic));
            queue.phase = Phase::Subscribing;
            queue.reader = Some(reader);
            parts.queues.by_reader.insert(reader, id);
            parts.schedule.spend(OPEN_WORK);
        }
        Phase::Recording | Phase::Subscribing | Phase::Counting(_) => (),
        Phase::Deleted => forward_remaining(parts, id, env),
    }
    false
}

pub(crate) fn on_subscribed(parts: &mut Parts, reader: ConsumerId, env: &mut dyn Env) {
    let Some(queue) = parts.queues.reading_with(reader) else { return };
    let id = queue.id;
    let topic = &queue.definition.location.topic;
    if queue.phase == Phase::Deleted {
        parts.queues.by_sync.insert(env.sync(reader), id);
        return;
    }
    if queue.definition.subscription.is_none() && cleanup::has_tombstone(topic, env) {
        if cleanup::start_of(topic, env) == Start::Latest && !queue.is_topic_missing {
            let cause = "was deleted in another region or before a restore, and starts at the end of its topic";
            let remedy = "if the topic was recreated since, reset the cursor of 'amqp'";
            parts.warnings.log(format!("queue '{}' {cause}; {remedy}", queue.name()), env);
        }
        parts.store.remove(store::TOMBSTONE, topic);
        parts.store.commit(env);
    }
    if let Some(inherited) = queue.inherited.as_mut().filter(|inherited| inherited.ends.is_none()) {
        inherited.before_ms = env.now().wall_ms;
        let job = parts.outbox.start(Purpose::FindInherited(reader), 0, 1);
        parts.outbox.track(env.find_ends(reader), job, None);
    }
    purge::on_subscribed(queue, reader, &mut parts.store, env);
    let ticket = env.sync(reader);
    queue.backlog.on_sync();
    queue.phase = Phase::Counting(ticket);
    queue.is_new = false;
    queue.is_topic_missing = false;
    parts.queues.by_sync.insert(ticket, id);
}

pub(crate) fn on_failed(parts: &mut Parts, reader: ConsumerId, error: Error, env: &mut dyn Env) {
    let Some(queue) = parts.queues.by_reader.remove(&reader).and_then(|id| parts.queues.get_mut(id)) else { return };
    let id = queue.id;
    let is_missing = error.kind == ErrorKind::NotFound;
    queue.reader = None;
    if queue.phase == Phase::Deleted {
        release(parts, id, false, env);
    } else if is_missing && queue.phase != Phase::Subscribing && !queue.is_delay_queue() {
        // A topic of this name may be someone else's by now.
        queue.definition.owns_topic = false;
        delete(parts, id, "with its topic or subscription", env);
    } else if is_missing
        && queue.definition.may_create_topic
        && !queue.is_topic_missing
        && queue.phase == Phase::Subscribing
    {
        queue.definition.owns_topic |= queue.definition.subscription.is_none();
        queue.phase = Phase::Recording;
        queue.is_topic_missing = true;
        queue.record(&mut parts.store, env);
    } else {
        fail(parts, id, error, env);
    }
}

/// A declaration fails. An existing queue keeps its consumers, and subscribes again later.
fn fail(parts: &mut Parts, id: QueueId, error: Error, env: &mut dyn Env) {
    let Some(queue) = parts.queues.get_mut(id) else { return };
    let kind = if queue.is_new { error.kind } else { ErrorKind::Unavailable };
    let error = kind.because(format!("queue '{}' cannot read its topic: {}", queue.name(), error.text));
    queue.phase = Phase::Failed { error: error.clone(), retry_at: env.now().mono + RETRY };
    queue.inherited = queue.definition.was_consumed.then(Inherited::default);
    queue.stranded = 0;
    queue.window.clear(&mut parts.cache);
    queue.released = Released::default();
    queue.regulate(&mut parts.cache, env);
    let is_new = queue.is_new;
    refuse_waiting(parts, id, &error, env);
    parts.schedule.wake(id);
    if is_new {
        delete(parts, id, "because its declaration failed", env);
    }
}

fn refuse_waiting(parts: &mut Parts, id: QueueId, error: &Error, env: &mut dyn Env) {
    let Some(queue) = parts.queues.get_mut(id) else { return };
    for operation in queue.barrier.abort() {
        match (operation.caller(), operation) {
            (Some(caller), _) => parts.notices.push_back(caller.reply(Err(error.clone()))),
            (None, Operation::AdminPurge(ticket)) => env.respond_admin(ticket, Err((503, error.text.clone()))),
            (None, operation) => queue.barrier.next_round.push_back(operation),
        }
    }
    let outgoing = std::mem::take(&mut queue.outgoing);
    outgoing.iter().for_each(|copy| queue.barrier.on_published(copy.number));
    for copy in outgoing {
        publish::fail_write(parts, id, copy.job, copy.message, error.clone(), env);
    }
}

/// `cause` completes the sentence "the queue was deleted".
pub(crate) fn delete(parts: &mut Parts, id: QueueId, cause: &str, env: &mut dyn Env) {
    // A later request for their targets then sees them, such as those that the last consumer has just rejected.
    for _ in 0..parts.queues.get(id).map_or(0, |queue| queue.window.dead_count().min(READ_AHEAD_MESSAGES)) {
        forward::send_dead_letter(parts, id, env);
    }
    let Some(queue) = parts.queues.unlist(id) else { return };
    // Its remaining dead letters keep the route that its policy has given them, also after a restart.
    queue.definition.settings = queue.settings.clone();
    let QueueDefinition { name, location, owns_topic, .. } = queue.definition.clone();
    let phase = std::mem::replace(&mut queue.phase, Phase::Deleted);
    queue.backlog = Backlog::default();
    queue.forwarded_at = env.now().mono;
    queue.window.clear_ready(&mut parts.cache);
    queue.regulate(&mut parts.cache, env);
    parts.schedule.spend(OPEN_WORK);
    if let Some(owner) = queue.owner.and_then(|owner| parts.channels.clients.get_mut(&owner)) {
        owner.exclusive_queues.remove(&id);
    }
    let bindings = parts.exchanges.bindings_to(&Destination::Queue(name.clone())).cloned().collect();
    parts.exchanges.unbind(bindings, &mut parts.store);
    parts.store.remove(store::QUEUE, &name);
    let is_refused = matches!(&phase, Phase::Failed { error, .. } if error.kind != ErrorKind::Unavailable);
    if is_refused && !owns_topic {
        parts.store.commit(env);
    } else {
        let unforwarded = queue.has_dead_letters().then(|| {
            let letters = parts.outbox.forwarded_from(id).chain(queue.window.dead_letters());
            Box::new(Unforwarded::of(&queue.definition, letters, env))
        });
        let remains = Remains { location, owns_topic, unforwarded, term: Some(env.primary_term()) };
        parts.cleanup.start(id, remains, &mut parts.store, env);
        parts.cleanup.hold(id);
    }
    let error = ErrorKind::NotFound.because(format!("queue '{name}' was deleted {cause}"));
    for consumer in queue.rotation.members() {
        parts.streams.remove(consumer, env);
        let removed = parts.channels.remove_consumer(consumer);
        parts.notices.extend(removed.map(|own| Notice::Cancelled {
            channel: own.channel,
            consumer,
            error: error.clone(),
        }));
    }
    // Waiting publishes and declarations count as having preceded the deletion.
    for operation in queue.barrier.abort() {
        let (caller, reply) = match operation {
            Operation::Declare(caller) => (caller, Reply::Queue { name: name.clone(), messages: 0, consumers: 0 }),
            Operation::Delete { caller, .. } => (caller, Reply::Removed { messages: 0 }),
            Operation::AdminPurge(ticket) => {
                env.respond_admin(ticket, Err((404, error.text.clone())));
                continue;
            }
            _ => {
                parts.notices.extend(operation.caller().map(|caller| caller.reply(Err(error.clone()))));
                continue;
            }
        };
        parts.store.commit_for(Waiter::Reply(caller, reply), env);
    }
    // The deletion may still be lost in a crash, so they are confirmed only after it.
    for copy in queue.outgoing.drain(..) {
        parts.store.commit_for(Waiter::Write(copy.job), env);
    }
    if phase == Phase::Open && queue.has_dead_letters() {
        parts.schedule.wake(id);
    } else {
        release(parts, id, phase != Phase::Subscribing, env);
    }
}

/// Forwards the next dead letter of a deleted queue. Releases the queue after the last, or when its targets stay blocked.
fn forward_remaining(parts: &mut Parts, id: QueueId, env: &mut dyn Env) {
    forward::send_dead_letter(parts, id, env);
    let (Some(queue), now) = (parts.queues.get(id), env.now().mono) else { return };
    if queue.has_dead_letters() {
        let timeout = if parts.cleanup.has_successor(id) { PUBLISH_WAIT } else { FORWARDING_TIME };
        if now.since(queue.forwarded_at) < timeout {
            return parts.schedule.wake_at(id, now + FORWARDING_CHECK_INTERVAL);
        }
        let cause = format!("their targets have taken none for {timeout:?}; check its dead-letter exchange");
        parts.warnings.log(format!("the deleted queue '{}' drops its dead letters: {cause}", queue.name()), env);
    }
    release(parts, id, true, env);
}

/// Forgets a deleted queue, and leaves its subscription to the cleanup.
fn release(parts: &mut Parts, id: QueueId, is_subscribed: bool, env: &mut dyn Env) {
    let Some(mut queue) = parts.queues.remove(id) else { return };
    parts.counters.dead_letters_dropped += queue.window.dead_count() as u64;
    queue.awaited = Awaited::default();
    queue.window.clear(&mut parts.cache);
    queue.released = Released::default();
    queue.regulate(&mut parts.cache, env);
    parts.schedule.forget(id);
    parts.cleanup.adopt(&queue, is_subscribed, env);
}

/// Sets the timers of a queue that has nothing more to do, or deletes it if it has been unused for too long.
pub(crate) fn rest(parts: &mut Parts, id: QueueId, env: &mut dyn Env) {
    let (Some(queue), now) = (parts.queues.get_mut(id), env.now()) else { return };
    let settings = &queue.settings;
    let is_counting = queue.barrier.stage != Stage::Idle;
    let is_unused = queue.rotation.members().len() == 0 && !is_counting && !queue.may_have_dead_letters();
    let expires_at = queue.expires_at().filter(|_| is_unused);
    if expires_at.is_some_and(|at| at <= now.mono) {
        return delete(parts, id, "because it was unused", env);
    }
    let may_lag = !queue.is_reading
        || queue.backlog.stored().messages > 0
        || queue.length() + queue.unsettled >= READ_AHEAD_MESSAGES as u64;
    if may_lag && !is_counting {
        let needs_frequent_counts =
            queue.read_ahead.content != Content::Plain || queue.length() >= READ_AHEAD_MESSAGES as u64;
        let interval = if settings.max_length.is_some() && needs_frequent_counts {
            LIMITED_COUNT_INTERVAL
        } else {
            COUNT_INTERVAL
        };
        queue.count_at.get_or_insert_with(|| now.mono + interval);
    }
    if queue.needs_index() && !queue.is_reading && parts.cache.window_entries >= INDEXED_ENTRIES_MAX {
        let rule = format!("the virtual host indexes {INDEXED_ENTRIES_MAX} waiting messages; consume or purge some");
        let text = format!(
            "the priorities, selectors and length limits of queue '{}' miss its newest messages: {rule}",
            queue.name()
        );
        parts.warnings.log(text, env);
    }
    let head_expires_at = queue.head_expires_at(now);
    let barrier_at = queue.barrier.pause_at().or_else(|| queue.publish_deadline()).filter(|at| now.mono < *at);
    if let Some(at) =
        [expires_at, barrier_at, queue.count_at, head_expires_at, queue.unpark_at].into_iter().flatten().min()
    {
        parts.schedule.wake_at(id, at);
    }
}
