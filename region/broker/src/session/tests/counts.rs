//! Tests that a producer or consumer stops counting against its tenant's limit, however it ends.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TestBroker, options};
use api::admin_command::{Force, StartAt, TopicOp};
use base::SubscriptionName;
use std::time::Duration;
use tenancy::{BacklogPolicy, BacklogQuota, BacklogQuotaType, TenantInfo};
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::schema::Type;
use wire::pulsar::{
    CommandCloseConsumer, CommandCloseProducer, CommandProducer, CommandSeek, CommandUnsubscribe, ProducerAccessMode,
    Schema,
};

/// A scenario in which the producer or consumer of connection 1 is closed or never created.
type Scenario = (&'static str, fn(&mut TestBroker));

/// Three connections; the last one has a consumer and a producer that are counted, too.
fn setup() -> TestBroker {
    let mut fixture = TestBroker::new(options(), |_| ());
    (1..=3).for_each(|conn| fixture.connect(conn));
    fixture.set_tenant(&TenantInfo { max_producers: Some(2), max_consumers: Some(2), ..TenantInfo::default() });
    let topic = || "persistent://acme/orders/other".to_owned();
    fixture.produce(3, CommandProducer { topic: topic(), ..named(1, "q") });
    fixture.subscribe(3, wire::pulsar::CommandSubscribe { topic: topic(), ..earliest(2, SubType::Exclusive) });
    assert_eq!(fixture.lines(3), ["producer 1 q", "success 2"]);
    fixture
}

fn close_producer() -> CommandCloseProducer {
    CommandCloseProducer { producer_id: 1, request_id: 90, ..CommandCloseProducer::default() }
}

fn close_consumer() -> CommandCloseConsumer {
    CommandCloseConsumer { consumer_id: 1, request_id: 90, ..CommandCloseConsumer::default() }
}

fn with_schema(kind: Type) -> CommandProducer {
    CommandProducer {
        schema: Some(Schema { r#type: kind as i32, schema_data: "\"int\"".into(), ..Schema::default() }),
        ..named(3, "p")
    }
}

const PRODUCERS: [Scenario; 13] = [
    ("it closes", |fixture| {
        fixture.produce(1, named(3, "p"));
        fixture.send_command(1, close_producer());
    }),
    ("it closes behind a message that is not stored", |fixture| {
        fixture.produce(1, named(3, "p"));
        fixture.hold_storage = true;
        fixture.publish(1, 0, "x");
        fixture.send_command(1, close_producer());
        fixture.release_storage();
    }),
    ("its connection ends", |fixture| {
        fixture.produce(1, named(3, "p"));
        fixture.close(1);
    }),
    ("it is asked for again", |fixture| {
        fixture.produce(1, named(3, "p"));
        fixture.produce(1, named(4, "p"));
        fixture.send_command(1, close_producer());
    }),
    ("its topic is unloaded", |fixture| {
        fixture.produce(1, named(3, "p"));
        fixture.topic_op(TopicOp::Unload);
    }),
    ("its topic is deleted", |fixture| {
        fixture.produce(1, named(3, "p"));
        fixture.topic_op(TopicOp::Delete { force: Force::Yes });
    }),
    ("its topic cannot be opened", |fixture| {
        fixture.meta_unavailable = true;
        fixture.produce(1, named(3, "p"));
        fixture.meta_unavailable = false;
    }),
    ("its connection ends while the topic opens", |fixture| {
        fixture.hold_meta = true;
        fixture.produce(1, named(3, "p"));
        fixture.close(1);
        fixture.release_meta();
    }),
    ("its schema does not fit", |fixture| {
        fixture.produce(1, with_schema(Type::Json));
        fixture.send_command(1, close_producer());
        fixture.produce(1, with_schema(Type::String));
    }),
    ("it closes while its schema is registered", |fixture| {
        fixture.hold_meta = true;
        fixture.produce(1, with_schema(Type::Json));
        fixture.send_command(1, close_producer());
        fixture.release_meta();
    }),
    ("its connection ends while its schema is registered", |fixture| {
        fixture.hold_meta = true;
        fixture.produce(1, with_schema(Type::Json));
        fixture.close(1);
        fixture.release_meta();
    }),
    ("it is fenced while it waits", |fixture| {
        let with =
            |access: ProducerAccessMode| CommandProducer { producer_access_mode: Some(access as i32), ..named(3, "p") };
        fixture.set_tenant(&TenantInfo { max_producers: Some(4), max_consumers: Some(2), ..TenantInfo::default() });
        fixture.connect(4);
        fixture.produce(4, with(ProducerAccessMode::Exclusive));
        fixture.produce(1, with(ProducerAccessMode::WaitForExclusive));
        fixture.produce(2, with(ProducerAccessMode::ExclusiveWithFencing));
        fixture.send_command(2, close_producer());
        fixture.set_tenant(&TenantInfo { max_producers: Some(2), max_consumers: Some(2), ..TenantInfo::default() });
    }),
    ("the backlog is over its quota", |fixture| {
        fixture.subscribe(2, earliest(3, SubType::Shared));
        fixture.produce(1, named(3, "p"));
        fixture.set_policies(|policies| {
            let quota =
                BacklogQuota { limit_bytes: Some(1), limit_s: None, policy: BacklogPolicy::ProducerRequestHold };
            policies.backlog_quotas.insert(BacklogQuotaType::DestinationStorage, quota);
        });
        fixture.publish(1, 0, "x");
        fixture.advance(Duration::from_secs(1));
        fixture.set_policies(|_| ());
    }),
];

#[test]
fn a_producer_is_uncounted_exactly_once() {
    for (scenario, end) in PRODUCERS {
        let mut fixture = setup();
        end(&mut fixture);
        fixture.connect(9);
        fixture.produce(9, named(8, "new"));
        assert_eq!(fixture.lines(9).pop().unwrap().split(" epoch").next(), Some("producer 8 new"), "{scenario}");
        fixture.produce(9, CommandProducer { producer_id: 2, ..named(9, "one more") });
        assert_eq!(fixture.lines(9), ["error 9 ProducerBusy"], "no count is released twice: {scenario}");
    }
}

const CONSUMERS: [Scenario; 11] = [
    ("it closes", |fixture| {
        fixture.subscribe(1, earliest(3, SubType::Shared));
        fixture.send_command(1, close_consumer());
    }),
    ("its connection ends", |fixture| {
        fixture.subscribe(1, earliest(3, SubType::Shared));
        fixture.close(1);
    }),
    ("it unsubscribes", |fixture| {
        fixture.subscribe(1, earliest(3, SubType::Shared));
        fixture.send_command(1, CommandUnsubscribe { consumer_id: 1, request_id: 4, ..CommandUnsubscribe::default() });
    }),
    ("it seeks", |fixture| {
        fixture.subscribe(1, earliest(3, SubType::Shared));
        fixture.send_command(
            1,
            CommandSeek { consumer_id: 1, request_id: 4, message_publish_time: Some(1), ..Default::default() },
        );
    }),
    ("its subscription is reset", |fixture| {
        fixture.subscribe(1, earliest(3, SubType::Shared));
        fixture.topic_op(TopicOp::Reset { name: SubscriptionName::parse("s").unwrap(), to: StartAt::Latest });
    }),
    ("its subscription is deleted", |fixture| {
        fixture.subscribe(1, earliest(3, SubType::Shared));
        fixture
            .topic_op(TopicOp::DeleteSubscription { name: SubscriptionName::parse("s").unwrap(), force: Force::Yes });
    }),
    ("its topic is unloaded", |fixture| {
        fixture.subscribe(1, earliest(3, SubType::Shared));
        fixture.topic_op(TopicOp::Unload);
    }),
    ("its topic cannot be opened", |fixture| {
        fixture.meta_unavailable = true;
        fixture.subscribe(1, earliest(3, SubType::Shared));
        fixture.meta_unavailable = false;
    }),
    ("it closes while its subscription is created", |fixture| {
        fixture.hold_storage = true;
        fixture.subscribe(1, earliest(3, SubType::Shared));
        fixture.send_command(1, close_consumer());
        fixture.release_storage();
    }),
    ("its connection ends while its subscription is created", |fixture| {
        fixture.hold_storage = true;
        fixture.subscribe(1, earliest(3, SubType::Shared));
        fixture.close(1);
        fixture.release_storage();
    }),
    ("its subscription has another type", |fixture| {
        fixture.subscribe(1, earliest(3, SubType::Exclusive));
        fixture.send_command(1, close_consumer());
        fixture.subscribe(2, earliest(4, SubType::Exclusive));
        fixture.subscribe(1, earliest(5, SubType::Shared));
        fixture.send_command(2, close_consumer());
    }),
];

#[test]
fn a_consumer_is_uncounted_exactly_once() {
    for (scenario, end) in CONSUMERS {
        let mut fixture = setup();
        end(&mut fixture);
        fixture.connect(9);
        fixture.subscribe(9, earliest(8, SubType::Shared));
        assert_eq!(fixture.lines(9), ["success 8"], "{scenario}");
        fixture.subscribe(9, wire::pulsar::CommandSubscribe { consumer_id: 2, ..earliest(9, SubType::Shared) });
        assert_eq!(fixture.lines(9), ["error 9 ConsumerBusy"], "no count is released twice: {scenario}");
    }
}
