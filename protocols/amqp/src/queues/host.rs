//! The entry point: takes requests and events, runs the queues that have work, and yields notices.

use crate::queues::api::{
    Caller, ChannelId, ConsumeSpec, ConsumerHandle, Notice, Outcome, Published, QueueId, Request, SubscriptionSpec,
    Target,
};
use crate::queues::arguments::Arguments;
use crate::queues::commit::{self, CommitCheck};
use crate::queues::dispatch::Progress;
use crate::queues::error::Error;
use crate::queues::import_check::ImportCheck;
use crate::queues::limits::TEARDOWN_BYTES_PER_TURN;
use crate::queues::message::Message;
use crate::queues::parts::Parts;
use crate::queues::policy::Policy;
use crate::queues::store::Waiter;
use crate::queues::stream_filter::StreamFilter;
use crate::queues::value::{Table, Value};
use crate::queues::{
    admin, consume, dispatch, eviction, forward, lifecycle, names, operations, policy_admin, publish, release,
    requests, streams,
};
use base::Mono;
use service::{AdminRequest, AdminResponse, ClientId, Env, Event, IdleState, Metric, Permissions};
use std::sync::Arc;

/// In each turn, its owner calls [`Self::advance`] once and then [`Self::poll`] until that returns `None`. Calls for a client,
/// channel or consumer that is gone have no effect.
#[derive(Default)]
pub(crate) struct VirtualHost {
    parts: Parts,
}

impl VirtualHost {
    /// Takes every event. It ignores `Attached`, `Data`, `Detached` and `Stopping`.
    pub(crate) fn handle(&mut self, event: Event, env: &mut dyn Env) {
        let parts = &mut self.parts;
        let Some(event) = parts.cleanup.intercept(event, &mut parts.store, &mut parts.schedule, env) else { return };
        match event {
            Event::Started => lifecycle::load(parts, env),
            Event::Writable(client) => parts.channels.unblock_client(client),
            Event::PermissionsChanged(client, permissions) => consume::reauthorize(parts, client, permissions),
            Event::Durable(version) => parts.store.set_durable(version),
            Event::Done(ticket, _) if parts.streams.starting.contains_key(&ticket) => {
                streams::on_end_found(parts, ticket, env)
            }
            Event::ConsumerFailed(scan, error) if parts.streams.by_scan.contains_key(&scan) => {
                consume::fail_scan(parts, scan, error.into(), env)
            }
            Event::Done(ticket, result) => publish::on_done(parts, ticket, result.map_err(Error::from), env),
            Event::Subscribed(reader) => lifecycle::on_subscribed(parts, reader, env),
            Event::ConsumerFailed(reader, error) => lifecycle::on_failed(parts, reader, error.into(), env),
            Event::Synced { ticket, unread } => operations::on_synced(parts, ticket, unread, env),
            Event::Message(reader, received) => {
                if let Some(queue) = parts.queues.reading_with(reader) {
                    queue.receive(received, &mut parts.cache, env);
                    parts.schedule.wake(queue.id);
                } else {
                    parts.channels.unblocked.extend(parts.streams.push(reader, received, env));
                }
            }
            Event::Reloaded(reader, id, received) => {
                if let Some(queue) = parts.queues.reading_with(reader) {
                    let ready = queue.window.ready_count();
                    queue.window.on_reloaded(id, received, &mut parts.cache, env);
                    queue.barrier.is_stale |= queue.window.ready_count() < ready;
                    parts.schedule.wake(queue.id);
                }
            }
            Event::Attached(..) | Event::Data(..) | Event::Detached(_) | Event::Stopping(_) | Event::Page(..) => (),
            Event::CredentialsRenewed(_) | Event::CredentialsExpired(..) | Event::Interrupted(..) => (),
        }
    }

    /// Starts a turn.
    pub(crate) fn advance(&mut self, env: &mut dyn Env) {
        let parts = &mut self.parts;
        parts.schedule.start_turn(env.now().mono);
        parts.channels.start_turn();
        parts.update_limits(env);
        parts.cache.fit(env.account());
        parts.channels.is_short_of_memory = parts.cache.is_short_of_memory;
        parts.exchanges.tear_down(TEARDOWN_BYTES_PER_TURN, &mut parts.store);
        parts.store.commit(env);
        lifecycle::load(parts, env);
        if parts.store.is_loaded() {
            parts.policies.advance(&mut parts.exchanges, &mut parts.queues, &mut parts.store, &mut parts.schedule, env);
        }
        parts.startup.advance(env.now().mono, &parts.queues, &mut parts.schedule);
        parts.cleanup.advance(env);
        publish::retry(parts, env);
        consume::time_out(parts, env);
    }

    /// The next notice. Write it before the next call: a delivery is chosen only now, by the credit and the socket's state.
    pub(crate) fn poll(&mut self, env: &mut dyn Env) -> Option<Notice> {
        let parts = &mut self.parts;
        while parts.is_ready() {
            if let Some(notice) = parts.notices.pop_front() {
                if parts.channels.admit(&notice) {
                    return Some(notice);
                }
            } else if let Some(waiter) = parts.store.pop_durable() {
                match waiter {
                    Waiter::Reply(caller, reply) => parts.notices.push_back(caller.reply(Ok(reply))),
                    Waiter::Queue(id) => parts.schedule.wake(id),
                    Waiter::Cleanup(id) => parts.cleanup.on_recorded(id, env),
                    Waiter::Write(job) => publish::finish_write(parts, job, Ok(()), env),
                }
            } else if let Some(notice) = parts.channels.pop_notice(env) {
                return Some(notice);
            } else if !parts.schedule.spend(1 + parts.expressions.take_work()) {
                break;
            } else if !consume::recheck_next(parts, env) && !consume::catch_up(parts, env) {
                let id = parts.outbox.pop_unblocked().or_else(|| parts.schedule.pop())?;
                step(parts, id, env);
            }
        }
        None
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let Parts { store, notices, channels, schedule, outbox, cleanup, rechecks, startup, .. } = &self.parts;
        let has_work = store.has_work() || !notices.is_empty() || channels.has_work() || !rechecks.is_empty();
        if has_work || !self.parts.is_ready() {
            return Some(Mono(0));
        }
        let deadlines = [
            schedule.next_deadline(),
            outbox.next_deadline(),
            cleanup.next_deadline(),
            channels.next_deadline(),
            startup.next_deadline(),
        ];
        deadlines.into_iter().flatten().min()
    }

    pub(crate) fn attach(&mut self, client: ClientId, permissions: Arc<Permissions>) {
        self.parts.set_permissions(client, permissions);
    }

    /// The client is about to be closed because of its node. As in a restart, its deliveries do not count as failed, and its
    /// auto-delete queues wait for it.
    pub(crate) fn interrupt(&mut self, client: ClientId) {
        self.parts.channels.clients.entry(client).and_modify(|client| client.is_interrupted = true);
    }

    /// Closes the client's channels, and deletes its exclusive queues.
    pub(crate) fn detach(&mut self, client: ClientId, env: &mut dyn Env) {
        consume::detach(&mut self.parts, client, env);
    }

    /// Ask before each frame. If true, leave the client's input unread until [`Notice::Resumed`]: it has used up its turn, many
    /// of its messages are not yet durable, or the definitions are being loaded or torn down.
    pub(crate) fn must_wait(&mut self, client: ClientId) -> bool {
        let parts = &mut self.parts;
        parts.channels.charge(client, 1 + parts.expressions.take_work(), 0);
        parts.channels.must_wait(client, parts.is_ready(), parts.outbox.is_congested())
    }

    /// The caller limits the number of channels.
    pub(crate) fn open_channel(&mut self, client: ClientId, label: u64) -> ChannelId {
        self.parts.channels.open(client, label)
    }

    /// Cancels its consumers and requeues its unsettled deliveries. Its publishes and requests still take effect.
    pub(crate) fn close_channel(&mut self, channel: ChannelId, env: &mut dyn Env) {
        consume::close_channel(&mut self.parts, channel, env);
    }

    /// One [`Notice::Reply`] with this token follows. A request that depends on another must wait for that one's reply.
    pub(crate) fn request(&mut self, channel: ChannelId, token: u64, request: Request, env: &mut dyn Env) {
        let caller = Caller { channel, token };
        if let Err(error) = requests::start(&mut self.parts, caller, request, env) {
            self.parts.notices.push_back(caller.reply(Err(error)));
        }
    }

    /// Checks that a target exists and, as far as that is known without a message, that the client may publish to it.
    pub(crate) fn check_target(&self, client: ClientId, target: Target<'_>, env: &mut dyn Env) -> Result<(), Error> {
        publish::check_target(&self.parts, client, target, env)
    }

    /// Sets the message's `exchange`, and handles `CC`, `BCC`, `x-delay` and direct reply-to. After an error, no queue has it.
    pub(crate) fn publish(
        &mut self,
        channel: ChannelId,
        target: Target<'_>,
        message: Message,
        token: Option<u64>,
        env: &mut dyn Env,
    ) -> Result<Published, Error> {
        publish::publish(&mut self.parts, channel, target, message, token, env)
    }

    /// Checks the next message of a commit, before any is published. From then on, the channel must publish only checked messages.
    /// Returns whether it has a route.
    pub(crate) fn check_commit(
        &mut self,
        channel: ChannelId,
        target: Target<'_>,
        message: &Message,
        check: &mut CommitCheck,
        env: &mut dyn Env,
    ) -> Result<bool, Error> {
        commit::check(&mut self.parts, channel, target, message, check, env)
    }

    /// Whether an exchange would route the message to a queue now.
    pub(crate) fn has_route(&mut self, client: ClientId, exchange: &str, message: &Message) -> bool {
        publish::has_route(&mut self.parts, client, exchange, message)
    }

    /// Reads the arguments of a consumer: its priority, or its place in a stream.
    pub(crate) fn consumer_spec(
        &mut self,
        queue: &str,
        table: &Table,
        env: &mut dyn Env,
    ) -> Result<ConsumeSpec, Error> {
        let is_stream = self.is_stream(queue);
        let arguments =
            if is_stream { Arguments::of_stream_consumer(queue, table) } else { Arguments::of_consumer(queue, table) };
        arguments.ignored().into_iter().for_each(|text| self.warn(text, env));
        let mut spec = ConsumeSpec::default();
        if is_stream {
            spec.stream_start = Some(streams::parse_start(&arguments, env.now().wall_ms)?);
            spec.stream_filter = StreamFilter::parse(&arguments)?.map(Arc::new);
        } else {
            spec.priority = arguments.get("x-priority", "an integer", Value::as_i64)?.unwrap_or(0);
        }
        Ok(spec)
    }

    pub(crate) fn is_stream(&self, queue: &str) -> bool {
        let queues = &self.parts.queues;
        queues.named(&queues.resolve(queue)).is_some_and(|own| own.settings.is_stream())
    }

    /// Logs a warning, unless it was logged lately.
    pub(crate) fn warn(&mut self, text: String, env: &mut dyn Env) {
        self.parts.warnings.log(text, env);
    }

    /// No delivery follows. Earlier ones stay unsettled.
    pub(crate) fn cancel(&mut self, consumer: ConsumerHandle, env: &mut dyn Env) {
        consume::cancel(&mut self.parts, consumer, env);
    }

    /// Sets how many more deliveries the consumer takes. With `is_drain`, [`Notice::Drained`] follows when the credit is used up
    /// or the queue has nothing more for it, unless another call comes first.
    pub(crate) fn set_credit(&mut self, consumer: ConsumerHandle, credit: u32, is_drain: bool) {
        consume::set_credit(&mut self.parts, consumer, credit, is_drain);
    }

    /// Limits the unsettled deliveries of all the channel's consumers together; 0 is no limit. With `holds_all`, consumers that
    /// do not acknowledge also wait while the limit is reached.
    pub(crate) fn set_channel_prefetch(&mut self, channel: ChannelId, prefetch: u32, holds_all: bool) {
        self.parts.channels.adjust(channel, |own| {
            own.prefetch = prefetch;
            own.prefetch_holds_all = holds_all;
        });
    }

    /// Stops or resumes deliveries from queues, for `channel.flow` or a full session window.
    pub(crate) fn set_channel_paused(&mut self, channel: ChannelId, is_paused: bool) {
        self.parts.channels.adjust(channel, |channel| channel.is_paused = is_paused);
    }

    /// False if the tag is not that of an unsettled delivery.
    pub(crate) fn settle(&mut self, channel: ChannelId, tag: u64, outcome: Outcome, env: &mut dyn Env) -> bool {
        consume::settle(&mut self.parts, channel, tag, outcome, env)
    }

    /// The tags of the channel's unsettled deliveries in order, starting at `from`.
    pub(crate) fn unsettled(&self, channel: ChannelId, from: u64) -> impl Iterator<Item = u64> + '_ {
        let channel = self.parts.channels.channel(channel);
        channel.into_iter().flat_map(move |channel| channel.unsettled.range(from..).map(|(tag, _)| *tag))
    }

    /// The messages that are known to wait in a queue, if it exists.
    pub(crate) fn queue_length(&self, name: &str) -> Option<u64> {
        self.parts.queues.named(name).map(|queue| queue.length())
    }

    /// The subscription with this name. To end it, delete the queue [`crate::queues::subscription_queue`].
    pub(crate) fn subscription(&self, name: &str) -> Option<&SubscriptionSpec> {
        self.parts.queues.named(&names::subscription_queue(name))?.definition.subscription.as_ref()
    }

    pub(crate) fn list_consumers(
        &self,
        request: &AdminRequest,
        is_visible: impl Fn(ClientId) -> bool,
    ) -> AdminResponse {
        admin::list_consumers(&self.parts, request, is_visible)
    }

    pub(crate) fn list_channels(&self, request: &AdminRequest, is_visible: impl Fn(ClientId) -> bool) -> AdminResponse {
        admin::list_channels(&self.parts, request, is_visible)
    }

    /// Every route but `/connections`, `/channels` and `/consumers`.
    pub(crate) fn handle_admin(&mut self, request: &AdminRequest, env: &mut dyn Env) -> AdminResponse {
        policy_admin::handle(&mut self.parts, request, env)
            .unwrap_or_else(|| admin::handle(&mut self.parts, request, env))
    }

    pub(crate) fn is_ready(&self) -> bool {
        self.parts.is_ready()
    }

    pub(crate) fn import_check(&self) -> ImportCheck<'_> {
        ImportCheck::new(&self.parts)
    }

    /// Sets all or none.
    pub(crate) fn put_policies(&mut self, policies: Vec<Policy>, env: &mut dyn Env) -> Result<(), Error> {
        policies.iter().try_for_each(|policy| policy_admin::admit(&self.parts, policy, env))?;
        policies.into_iter().for_each(|policy| policy_admin::insert(&mut self.parts, policy, env));
        Ok(())
    }

    pub(crate) fn idle_state(&self, env: &dyn Env) -> Option<IdleState> {
        eviction::idle_state(&self.parts, env)
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.parts.memory_bytes()
    }

    #[cfg(test)]
    pub(crate) fn window_entries(&self) -> usize {
        self.parts.cache.window_entries
    }

    /// Includes the numbers of connections and channels.
    pub(crate) fn metrics(&self) -> Vec<Metric> {
        admin::metrics(&self.parts)
    }
}

/// Does a bounded part of a queue's work, with at most one delivery.
fn step(parts: &mut Parts, id: QueueId, env: &mut dyn Env) {
    if !lifecycle::open(parts, id, env) {
        return;
    }
    forward::write_copies(parts, id, env);
    forward::send_dead_letter(parts, id, env);
    operations::advance_barrier(parts, id, env);
    // A request that has waited long goes ahead of the deliveries.
    let is_busy = operations::finish_next(parts, id, false, env)
        || match dispatch::step(parts, id, env) {
            Progress::Made => true,
            Progress::Reloading => false,
            Progress::Idle => operations::finish_next(parts, id, true, env),
        };
    if is_busy {
        parts.schedule.wake(id);
    } else {
        release::step(parts, id, env);
        lifecycle::rest(parts, id, env);
    }
}
