//! Starts each kind of request. Those for a queue wait at its barrier; the others are answered when the state is durable.

use crate::queues::access::Access;
use crate::queues::api::{Caller, ConsumeSpec, Declare, Destination, QueueId, QueueKind, Reply, Request, Target};
use crate::queues::barrier::Operation;
use crate::queues::error::{Result, invalid, not_found};
use crate::queues::limits::{NAME_BYTES_MAX, TEARDOWN_BYTES_PER_TURN};
use crate::queues::parts::Parts;
use crate::queues::store::Waiter;
use crate::queues::{declare, filter, names, operations, publish};
use service::{Env, Ticket};

const REQUEST_WORK: usize = 20;

/// What a reply waits for.
enum Next {
    Nothing(Reply),
    State(Reply),
    Topics(Vec<Ticket>),
    Queue(QueueId, Operation),
}

pub(crate) fn start(parts: &mut Parts, caller: Caller, mut request: Request, env: &mut dyn Env) -> Result<()> {
    if !parts.channels.is_open(caller.channel) {
        return Ok(());
    }
    parts.channels.charge(caller.channel.client, REQUEST_WORK + parts.policies.work(), 0);
    // Rare, because input and notices wait for a teardown.
    while parts.exchanges.is_tearing_down() {
        parts.exchanges.tear_down(TEARDOWN_BYTES_PER_TURN, &mut parts.store);
        parts.store.commit(env);
    }
    resolve_names(parts, &mut request);
    match apply(parts, caller, request, env)? {
        Next::Nothing(reply) => parts.notices.push_back(caller.reply(Ok(reply))),
        Next::State(reply) => _ = parts.store.commit_for(Waiter::Reply(caller, reply), env),
        Next::Topics(tickets) if tickets.is_empty() => parts.notices.push_back(caller.reply(Ok(Reply::Done))),
        Next::Topics(tickets) => parts.outbox.reply_after(&tickets, caller, Reply::Done),
        Next::Queue(id, operation) => operations::submit(parts, id, operation, env)?,
    }
    Ok(())
}

fn resolve_names(parts: &Parts, request: &mut Request) {
    let queue = |name: &mut String| *name = parts.queues.resolve(name).into_owned();
    let exchange = |name: &mut String| *name = parts.exchanges.resolve(name).into_owned();
    match request {
        Request::DeclareExchange(spec) => exchange(&mut spec.name),
        Request::DeleteExchange { name, .. } => exchange(name),
        Request::Bind(spec) | Request::Unbind(spec) => {
            exchange(&mut spec.source);
            match &mut spec.destination {
                Destination::Queue(name) => queue(name),
                Destination::Exchange(name) => exchange(name),
            }
        }
        // An address of AMQP 1.0 is taken as it is.
        Request::DeclareQueue(spec) if spec.mode == Declare::IfMissing => (),
        Request::DeclareQueue(spec) => queue(&mut spec.name),
        Request::Consume(spec) => queue(&mut spec.queue),
        Request::DeleteQueue { name, .. } | Request::Purge { queue: name } | Request::Get { queue: name, .. } => {
            queue(name)
        }
        Request::Subscribe(_) | Request::OpenTopic { .. } | Request::FlushAcks => (),
    }
}

fn apply(parts: &mut Parts, caller: Caller, request: Request, env: &mut dyn Env) -> Result<Next> {
    let client = caller.channel.client;
    let access = Access::of(parts, client)?;
    let done = |()| Next::State(Reply::Done);
    let declared = |id| Next::Queue(id, Operation::Declare(caller));
    let mut on_queue =
        |name: &str, operation| access.consumable_queue(name, env).map(|queue| Next::Queue(queue.id, operation));
    match request {
        Request::DeclareExchange(spec) => declare::exchange(parts, client, spec, env).map(done),
        Request::DeleteExchange { name, if_unused } => {
            declare::delete_exchange(parts, client, &name, if_unused, env).map(done)
        }
        Request::Bind(spec) => declare::bind(parts, client, spec, env).map(done),
        Request::Unbind(spec) => declare::unbind(parts, client, spec, env).map(done),
        // A server asks this to learn whether the requester still waits.
        Request::DeclareQueue(spec) if spec.name.starts_with(names::DIRECT_REPLY_TO) => {
            if spec.name != names::DIRECT_REPLY_TO && !parts.channels.reply_addresses.contains_key(&spec.name) {
                return Err(not_found("queue", &spec.name));
            }
            Ok(Next::Nothing(Reply::Queue { name: spec.name, messages: 0, consumers: 1 }))
        }
        Request::DeclareQueue(mut spec) => {
            spec.default_kind.get_or_insert_with(|| QueueKind::default_of(env));
            declare::queue(parts, client, &spec, env).map(declared)
        }
        Request::Subscribe(spec) => declare::subscription(parts, client, spec, env).map(declared),
        Request::DeleteQueue { name, if_unused, if_empty } => Ok(match access.deletable_queue(&name, env)? {
            Some(queue) => Next::Queue(queue.id, Operation::Delete { caller, if_unused, if_empty }),
            None => Next::State(Reply::Removed { messages: 0 }),
        }),
        Request::Purge { queue } => on_queue(&queue, Operation::Purge(caller)),
        Request::Get { queue, is_auto_ack } => on_queue(&queue, Operation::Get { caller, is_auto_ack }),
        Request::Consume(mut spec) => {
            spec.name = spec.name.chars().take(NAME_BYTES_MAX).collect();
            if spec.queue == names::DIRECT_REPLY_TO {
                return consume_replies(parts, caller, spec, env).map(Next::Nothing);
            }
            filter::parse(spec.selector.as_deref())?;
            on_queue(&spec.queue.clone(), Operation::Consume(caller, spec))
        }
        Request::OpenTopic { name } => {
            publish::check_target(parts, client, Target::Topic(&name), env)?;
            let creates = access.may_create(&names::topic(&name, env)) && parts.queues.routable(&name).is_none();
            Ok(Next::Topics(creates.then(|| env.create_topic(&names::topic(&name, env))).into_iter().collect()))
        }
        Request::FlushAcks => {
            let queues =
                parts.channels.by_id.get_mut(&caller.channel).map(|channel| std::mem::take(&mut channel.settled_in));
            let readers = queues.into_iter().flatten().filter_map(|id| parts.queues.get(id)?.reader);
            Ok(Next::Topics(readers.map(|reader| env.flush_acks(reader)).collect()))
        }
    }
}

fn consume_replies(parts: &mut Parts, caller: Caller, spec: ConsumeSpec, env: &mut dyn Env) -> Result<Reply> {
    let channels = &mut parts.channels;
    if !spec.is_auto_ack {
        return invalid("direct replies cannot be acknowledged; consume amq.rabbitmq.reply-to with no-ack");
    }
    if channels.channel(caller.channel).is_some_and(|channel| channel.reply_address.is_some()) {
        return invalid("the channel already consumes amq.rabbitmq.reply-to; use another channel");
    }
    let handle = channels.add_consumer(caller.channel, None, spec, &parts.limits)?;
    let address = names::generate(names::REPLY_PREFIX, env);
    channels.reply_addresses.insert(address.clone(), handle);
    channels.by_id.entry(caller.channel).and_modify(|channel| channel.reply_address = Some(address));
    Ok(Reply::Consuming(handle))
}
