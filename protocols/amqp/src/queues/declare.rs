//! Declarations of exchanges, bindings, queues and topic subscriptions.

use crate::queues::access::Access;
use crate::queues::api::{BindingSpec, Declare, Destination, ExchangeSpec, QueueId, QueueSpec, SubscriptionSpec};
use crate::queues::declared::DeclaredArguments;
use crate::queues::definition::{
    ExchangeKind, ExchangeSettings, Location, QueueDefinition, QueueSettings, check_equivalent,
};
use crate::queues::error::{ErrorKind, Result, check_limit, check_setting, invalid, not_found};
use crate::queues::exchanges::{Binding, Exchange};
use crate::queues::limits::{EXCLUSIVE_QUEUES_PER_CLIENT_MAX, SELECTOR_BYTES_MAX};
use crate::queues::parts::Parts;
use crate::queues::queue::Queue;
use crate::queues::{filter, lifecycle, names, regions, store};
use service::acl::{AclOperation, Resource};
use service::{Action, ClientId, Env, Growth, ObjectLimit};

fn check_not_default(exchange: &str) -> Result<()> {
    if exchange.is_empty() {
        return Err(ErrorKind::AccessRefused.because("the default exchange cannot be declared, deleted or bound"));
    }
    Ok(())
}

pub(crate) fn exchange(parts: &mut Parts, client: ClientId, spec: ExchangeSpec, env: &mut dyn Env) -> Result<()> {
    let access = Access::of(parts, client)?;
    let name = &spec.name;
    check_not_default(name)?;
    if spec.mode == Declare::Exact {
        access.named.configure(Resource::Exchange, name, env)?;
    }
    match (parts.exchanges.get(name), spec.mode) {
        (Ok(own), Declare::Exact) => {
            check_equivalent("exchange", name, &ExchangeSettings::parse(&spec)?, &own.settings)?;
            own.settings.warnings(&spec).into_iter().for_each(|text| parts.warnings.log(text, env));
            return Ok(());
        }
        (found @ Ok(_), _) | (found, Declare::Passive) => return found.map(drop),
        (Err(_), _) => names::check_unreserved("exchange", name)?,
    }
    let settings = ExchangeSettings::parse(&spec)?;
    if settings.kind == ExchangeKind::ConsistentHash {
        store::check_format_15("consistent-hash exchange", name, env)?;
    }
    access.check_create_exchange(name, settings.alternate.as_deref(), env)?;
    env.check_growth(Growth::Durable)?;
    check_setting(parts.exchanges.by_name.len(), ObjectLimit::AmqpExchanges, &parts.limits)?;
    settings.warnings(&spec).into_iter().for_each(|text| parts.warnings.log(text, env));
    parts.store.put(store::EXCHANGE, name, &settings);
    let policy = parts.policies.find(name, None);
    parts.exchanges.by_name.insert(spec.name, Exchange { settings, policy, ..Exchange::default() });
    Ok(())
}

pub(crate) fn delete_exchange(
    parts: &mut Parts,
    client: ClientId,
    name: &str,
    if_unused: bool,
    env: &mut dyn Env,
) -> Result<()> {
    check_not_default(name)?;
    names::check_unreserved("exchange", name)?;
    Access::of(parts, client)?.check_delete_exchange(name, env)?;
    if if_unused && parts.exchanges.get(name).is_ok_and(|exchange| !exchange.by_key.is_empty()) {
        return invalid(format!("exchange '{name}' is in use; remove its bindings first"));
    }
    if parts.exchanges.get(name).is_ok() {
        env.audit_change(client, "DeleteExchange", name);
    }
    parts.exchanges.delete(name, &mut parts.store);
    Ok(())
}

/// Returns whether the destination survives a restart.
fn check_binding(parts: &Parts, client: ClientId, spec: &BindingSpec, env: &mut dyn Env) -> Result<bool> {
    let access = Access::of(parts, client)?;
    check_not_default(&spec.source)?;
    let is_allowed = access.named.bind(spec, env)?;
    access.named.check_keys(AclOperation::Read, &parts.exchanges, &spec.source, [spec.key.as_str()], env)?;
    match &spec.destination {
        Destination::Queue(name) if is_allowed => {
            parts.queues.routable(name).ok_or_else(|| not_found("queue", name))?;
            access.queue(name).map(|queue| queue.definition.survives_restart())
        }
        Destination::Queue(name) => {
            access.check_namespace(Action::Consume, &spec.source, env)?;
            parts.queues.routable(name).ok_or_else(|| not_found("queue", name))?;
            let queue = &access.consumable_queue(name, env)?.definition;
            access.check_bind(queue, env).map(|()| queue.survives_restart())
        }
        Destination::Exchange(name) => {
            check_not_default(name)?;
            if !is_allowed {
                access.check_rewire(&spec.source, env)?;
            }
            parts.exchanges.get(name).map(|_| true)
        }
    }
}

pub(crate) fn bind(parts: &mut Parts, client: ClientId, spec: BindingSpec, env: &mut dyn Env) -> Result<()> {
    let survives_restart = check_binding(parts, client, &spec, env)?;
    parts.exchanges.bind(Binding::new(spec), survives_restart, &mut parts.store, env)
}

pub(crate) fn unbind(parts: &mut Parts, client: ClientId, spec: BindingSpec, env: &mut dyn Env) -> Result<()> {
    match check_binding(parts, client, &spec, env) {
        Err(error) if error.kind != ErrorKind::NotFound => return Err(error),
        _ => parts.exchanges.unbind(vec![Binding::new(spec).into()], &mut parts.store),
    }
    Ok(())
}

pub(crate) fn queue(parts: &mut Parts, client: ClientId, spec: &QueueSpec, env: &mut dyn Env) -> Result<QueueId> {
    let access = Access::of(parts, client)?;
    if spec.mode == Declare::Passive || parts.queues.named(&spec.name).is_some() {
        return existing_queue(parts, client, spec, env);
    }
    let is_generated = spec.name.is_empty();
    let name = if is_generated {
        let is_durable = spec.is_durable && !spec.is_exclusive;
        names::generate(if is_durable { names::GENERATED_PREFIX } else { names::TEMPORARY_QUEUE_PREFIX }, env)
    } else {
        names::check_unreserved("queue", &spec.name).map(|()| spec.name.clone())?
    };
    let mut definition = QueueDefinition {
        location: Location { topic: names::topic(&name, env), subscription: names::SUBSCRIPTION.to_owned() },
        name,
        settings: QueueSettings::parse(spec)?,
        declared: DeclaredArguments::new(&spec.arguments),
        is_exclusive: spec.is_exclusive,
        may_create_topic: true,
        owns_topic: is_generated,
        may_dead_letter_anywhere: access.may_publish_to_any_queue(),
        keeps_rejected: spec.mode == Declare::IfMissing && spec.name != names::DEAD_LETTER_QUEUE,
        ..QueueDefinition::default()
    };
    if definition.settings.is_stream() {
        store::check_format_15("stream", &spec.name, env)?;
    }
    let is_temporary = is_generated && spec.is_exclusive;
    access.check_new_queue(&definition, is_temporary, env)?;
    access.check_rejected(&definition, env)?;
    definition.is_from_producer = !is_temporary && !access.may_consume(&definition);
    if access.named.may_leave_dead_letters_to_policies(&definition.name) {
        definition.is_from_configurer = true;
        definition.may_dead_letter_anywhere |= definition.settings.dead_letter_exchange.is_none();
    }
    env.check_growth(Growth::state(definition.survives_restart()))?;
    definition.settings.warnings(spec).into_iter().for_each(|text| parts.warnings.log(text, env));
    create(parts, client, definition, env)
}

fn existing_queue(parts: &mut Parts, client: ClientId, spec: &QueueSpec, env: &mut dyn Env) -> Result<QueueId> {
    let access = Access::of(parts, client)?;
    let name = &spec.name;
    if spec.mode == Declare::Exact {
        access.named.configure(Resource::Queue, name, env)?;
    }
    let Queue { id, ref definition, settings: ref effective, .. } = *access.queue(name)?;
    access.check_redeclare(definition, spec.mode, env)?;
    if spec.mode != Declare::Exact {
        return Ok(id);
    }
    if spec.is_exclusive != definition.is_exclusive {
        let text = format!("queue '{name}' exists with exclusive={}; declare it alike", !spec.is_exclusive);
        return Err(ErrorKind::ResourceLocked.because(text));
    }
    let settings = definition.settings.redeclared(name, &definition.settings.parse_redeclaration(spec)?)?;
    // Only a client that could have created the queue with these settings adds to them.
    let may_change = access.may_consume(definition);
    let allows_dead_letters = effective.dead_letters_follow_keys() && access.may_publish_to_any_queue();
    let Some(queue) = parts.queues.get_mut(id) else { return Ok(id) };
    let own = &mut queue.definition;
    if may_change
        && (own.settings != settings || own.is_from_producer || (allows_dead_letters && !own.may_dead_letter_anywhere))
    {
        own.settings = settings;
        own.is_from_producer = false;
        own.may_dead_letter_anywhere |= allows_dead_letters;
        parts.policies.apply(queue, env.now());
        queue.record(&mut parts.store, env);
    }
    queue.definition.settings.warnings(spec).into_iter().for_each(|text| parts.warnings.log(text, env));
    Ok(id)
}

pub(crate) fn subscription(
    parts: &mut Parts,
    client: ClientId,
    mut spec: SubscriptionSpec,
    env: &mut dyn Env,
) -> Result<QueueId> {
    let access = Access::of(parts, client)?;
    let is_exclusive = spec.name.is_empty();
    if is_exclusive {
        spec.name = names::generate("temporary-", env);
        spec.is_durable = false;
    }
    names::check_length("topic", &spec.topic)?;
    names::check_length("subscription", &spec.name)?;
    let location = Location {
        topic: names::topic(&spec.topic, env),
        subscription: names::subscription(&spec.name, spec.is_durable),
    };
    names::check_length("subscription", &location.subscription)?;
    spec.no_local
        .iter()
        .filter(|origin| !origin.is_empty())
        .try_for_each(|origin| names::check_length("container", origin))?;
    filter::parse(spec.selector.as_deref())?;
    let selector_bytes = parts.queues.selector_bytes + spec.selector.as_ref().map_or(0, String::len);
    let is_temporary = spec.topic.starts_with(names::GENERATED_PREFIX);
    if is_temporary {
        access.queue(&spec.topic)?;
    }
    let may_create_topic = access.may_create(&location.topic) && !is_temporary;
    let definition = QueueDefinition {
        name: names::subscription_queue(&spec.name),
        location,
        settings: QueueSettings {
            is_durable: spec.is_durable,
            is_auto_delete: !spec.is_durable,
            ..QueueSettings::default()
        },
        keeps_rejected: spec.is_durable && spec.topic != names::DEAD_LETTER_QUEUE && access.may_create_topics(),
        subscription: Some(spec),
        is_exclusive,
        may_create_topic,
        // The last subscription of a temporary topic deletes it.
        owns_topic: is_temporary,
        ..QueueDefinition::default()
    };
    access.check_consume(&definition, env)?;
    let existing =
        parts.queues.named(&definition.name).map(|own| access.consumable_queue(own.name(), env)).transpose()?;
    if let Some(same) = existing.filter(|own| own.definition.subscription == definition.subscription) {
        return Ok(same.id);
    }
    env.check_growth(Growth::state(definition.survives_restart()))?;
    access.check_rejected(&definition, env)?;
    check_limit(selector_bytes, SELECTOR_BYTES_MAX, "bytes of subscriptions' selectors per virtual host")?;
    if let Some(other) = existing {
        if !other.rotation.consumers.is_empty() {
            let text =
                format!("'{}' is in use with another topic, selector or mode; close its consumers first", other.name());
            return Err(ErrorKind::ResourceLocked.because(text));
        }
        access.check_delete(&other.definition, env)?;
        env.audit_change(client, "DeleteQueue", other.name());
        lifecycle::delete(parts, other.id, "and replaced", env);
    }
    create(parts, client, definition, env)
}

fn create(parts: &mut Parts, client: ClientId, definition: QueueDefinition, env: &mut dyn Env) -> Result<QueueId> {
    check_setting(parts.queues.by_name.len() + parts.cleanup.count(), ObjectLimit::AmqpQueues, &parts.limits)?;
    let owner = parts.channels.clients.get_mut(&client).filter(|_| definition.is_exclusive);
    let owned = owner.as_ref().map_or(0, |owner| owner.exclusive_queues.len());
    check_limit(owned, EXCLUSIVE_QUEUES_PER_CLIENT_MAX, "exclusive queues per connection")?;
    if regions::are_all_active(env) {
        let risk = "a queue that is used in several regions delivers and dead-letters messages in each";
        parts
            .warnings
            .log(format!("the namespace has no primary region, so {risk}; run 'meridian geo set-primary'"), env);
    }
    let queue = parts.queues.insert(definition, env.now().mono);
    if let Some(owner) = owner {
        owner.exclusive_queues.insert(queue.id);
        queue.owner = Some(client);
    }
    parts.policies.apply(queue, env.now());
    queue.is_new = true;
    queue.record(&mut parts.store, env);
    parts.schedule.wake(queue.id);
    Ok(queue.id)
}
