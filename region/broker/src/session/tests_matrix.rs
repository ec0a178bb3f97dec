//! The permission matrix: every Pulsar command × every kind of caller, with expectations written independently of `tenancy`.
//!
//! The region has the tenants `acme` (admin `boss`) and `globex` (admin `other-boss`), and the namespace `acme/orders`, where
//! `producer` may produce, and `consumer` and `unlisted` may consume. Subscription `listed` is for `consumer` alone.

use crate::fixture::{TOPIC, TestBroker, authn};
use ::auth::{Action, AuditKind, Grants};
use base::{SubscriptionName, TenantName};
use std::collections::BTreeSet;
use tenancy::TenantInfo;
use tenancy::keys::tenant_key;
use wire::pulsar::base_command::{Command, Type};
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{
    BaseCommand, CommandAddPartitionToTxn, CommandAddSubscriptionToTxn, CommandConnect, CommandGetOrCreateSchema,
    CommandGetSchema, CommandGetTopicsOfNamespace, CommandLookupTopic, CommandPartitionedTopicMetadata,
    CommandProducer, CommandScalableTopicLookup, CommandSeek, CommandSubscribe, CommandUnsubscribe,
    CommandWatchTopicList, Schema, ServerError,
};

const CONN: u64 = 1;
/// The callers. `nobody` is not authenticated. `a/b` is proxy `a` acting for `b`: `proxy` is a configured proxy role that may
/// consume, `impostor` is not.
const CALLERS: [&str; 10] = [
    "nobody",
    "other-boss",
    "producer",
    "consumer",
    "unlisted",
    "boss",
    "super",
    "proxy/boss",
    "proxy/producer",
    "impostor/boss",
];
/// The callers' column titles in the documentation.
const TITLES: &str = "not logged in | admin of another tenant | `produce` | `consume` | `consume`, not on the list | \
    admin of the tenant | super user | proxy with `consume` for that admin | the same for `produce` | unknown proxy";

/// What a command acts on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Target {
    /// Named objects: `cases` lists the permitted callers.
    Names,
    /// The connection's own producers, consumers and watchers, which were authorized at creation.
    Handles,
    /// The connection itself.
    Connection,
    /// The caller's own transactions (`tests/transactions.rs`).
    Transaction,
    /// Served to no caller: unsupported, or sent only by brokers.
    Nothing,
}

/// A new command of the protocol does not compile before it is here.
fn about(kind: Type) -> Target {
    match kind {
        Type::Lookup
        | Type::PartitionedMetadata
        | Type::ScalableTopicLookup
        | Type::Producer
        | Type::Subscribe
        | Type::Unsubscribe
        | Type::Seek
        | Type::GetTopicsOfNamespace
        | Type::WatchTopicList
        | Type::GetSchema
        | Type::AddPartitionToTxn
        | Type::AddSubscriptionToTxn
        | Type::GetOrCreateSchema => Target::Names,
        Type::Send
        | Type::Ack
        | Type::Flow
        | Type::RedeliverUnacknowledgedMessages
        | Type::NegativeAck
        | Type::CloseProducer
        | Type::CloseConsumer
        | Type::ConsumerStats
        | Type::WatchTopicListClose
        | Type::ScalableTopicClose
        | Type::GetLastMessageId => Target::Handles,
        Type::Connect | Type::AuthResponse | Type::Ping | Type::Pong => Target::Connection,
        Type::TcClientConnectRequest | Type::NewTxn | Type::EndTxn => Target::Transaction,
        Type::EndTxnOnPartition
        | Type::EndTxnOnSubscription
        | Type::WatchScalableTopicsClose
        | Type::WatchTcAssignments
        | Type::WatchTcAssignmentsClose => Target::Nothing,
        Type::ScalableTopicSubscribe | Type::ScalableTopicUnsubscribe | Type::WatchScalableTopics => Target::Nothing,
        Type::Connected
        | Type::SendReceipt
        | Type::SendError
        | Type::Message
        | Type::Success
        | Type::Error
        | Type::ProducerSuccess
        | Type::PartitionedMetadataResponse
        | Type::LookupResponse
        | Type::ConsumerStatsResponse
        | Type::ReachedEndOfTopic
        | Type::GetLastMessageIdResponse
        | Type::ActiveConsumerChange
        | Type::GetTopicsOfNamespaceResponse
        | Type::GetSchemaResponse
        | Type::AuthChallenge
        | Type::AckResponse
        | Type::GetOrCreateSchemaResponse
        | Type::NewTxnResponse
        | Type::AddPartitionToTxnResponse
        | Type::AddSubscriptionToTxnResponse
        | Type::EndTxnResponse
        | Type::EndTxnOnPartitionResponse
        | Type::EndTxnOnSubscriptionResponse
        | Type::TcClientConnectResponse
        | Type::WatchTopicListSuccess
        | Type::WatchTopicUpdate
        | Type::TopicMigrated
        | Type::ScalableTopicUpdate
        | Type::ScalableTopicSubscribeResponse
        | Type::ScalableTopicAssignmentUpdate
        | Type::WatchScalableTopicsUpdate
        | Type::WatchTcAssignmentsUpdate => Target::Nothing,
    }
}

/// One command and who may send it.
struct Case {
    command: BaseCommand,
    /// For the table of the documentation.
    about: &'static str,
    /// A subscription that the caller joined earlier, while that was allowed.
    on: Option<&'static str>,
    may: &'static [&'static str],
}

fn case(command: impl Into<BaseCommand>, about: &'static str, may: &'static [&'static str]) -> Case {
    Case { command: command.into(), about, on: None, may }
}

fn producer(initial_subscription: Option<&str>) -> CommandProducer {
    let initial_subscription_name = initial_subscription.map(str::to_owned);
    CommandProducer {
        topic: TOPIC.to_owned(),
        producer_id: 1,
        request_id: 9,
        initial_subscription_name,
        ..Default::default()
    }
}

fn subscribe(subscription: &str) -> CommandSubscribe {
    CommandSubscribe {
        topic: TOPIC.to_owned(),
        subscription: subscription.to_owned(),
        sub_type: SubType::Shared as i32,
        consumer_id: 1,
        request_id: 9,
        ..Default::default()
    }
}

fn add_subscription(name: &str) -> CommandAddSubscriptionToTxn {
    let subscription = vec![wire::pulsar::Subscription { topic: TOPIC.to_owned(), subscription: name.to_owned() }];
    CommandAddSubscriptionToTxn { request_id: 9, subscription, ..Default::default() }
}

fn cases() -> Vec<Case> {
    const READS_OR_WRITES: &[&str] =
        &["producer", "consumer", "unlisted", "boss", "super", "proxy/boss", "proxy/producer"];
    const WRITES: &[&str] = &["producer", "boss", "super"];
    const READS: &[&str] = &["consumer", "unlisted", "boss", "super", "proxy/boss"];
    const READS_LISTED: &[&str] = &["consumer", "boss", "super"];
    const RULES: &[&str] = &["boss", "super"];
    const LISTED: &str = "a subscription with a list";
    let topic = || TOPIC.to_owned();
    let schema = Schema { name: "s".to_owned(), ..Schema::default() };
    let seek = || CommandSeek { consumer_id: 1, request_id: 9, message_publish_time: Some(1), ..Default::default() };
    let unsubscribe = || CommandUnsubscribe { consumer_id: 1, request_id: 9, ..Default::default() };
    let namespace = "acme/orders".to_owned();
    vec![
        case(CommandLookupTopic { topic: topic(), request_id: 9, ..Default::default() }, "a topic", READS_OR_WRITES),
        case(
            CommandPartitionedTopicMetadata { topic: topic(), request_id: 9, ..Default::default() },
            "a topic",
            READS_OR_WRITES,
        ),
        case(CommandScalableTopicLookup { topic: topic(), ..Default::default() }, "a topic", READS_OR_WRITES),
        case(producer(None), "a topic", WRITES),
        case(producer(Some("free")), "a topic and its first subscription", RULES),
        case(subscribe("free"), "a subscription", READS),
        case(subscribe("listed"), LISTED, READS_LISTED),
        Case { on: Some("free"), ..case(seek(), "a subscription", READS) },
        Case { on: Some("listed"), ..case(seek(), LISTED, READS_LISTED) },
        Case { on: Some("free"), ..case(unsubscribe(), "a subscription", READS) },
        Case { on: Some("listed"), ..case(unsubscribe(), LISTED, READS_LISTED) },
        case(
            CommandGetTopicsOfNamespace { namespace: namespace.clone(), request_id: 9, ..Default::default() },
            "a namespace",
            READS_OR_WRITES,
        ),
        case(CommandWatchTopicList { namespace, request_id: 9, ..Default::default() }, "a namespace", READS_OR_WRITES),
        case(CommandGetSchema { topic: topic(), request_id: 9, ..Default::default() }, "a topic", READS_OR_WRITES),
        case(
            CommandGetOrCreateSchema { topic: topic(), request_id: 9, schema, ..Default::default() },
            "a topic",
            WRITES,
        ),
        case(CommandAddPartitionToTxn { partitions: vec![topic()], ..Default::default() }, "a topic", WRITES),
        case(add_subscription("free"), "a subscription", READS),
        case(add_subscription("listed"), LISTED, READS_LISTED),
    ]
}

/// The region with a connected caller, which joined subscription `on` while it was open to all.
fn setup(caller: &str, on: Option<&str>) -> TestBroker {
    let mut fixture = TestBroker::with_proxies(false);
    super::tests::transactions::create_system_namespace(&mut fixture);
    let other = TenantInfo { admin_roles: BTreeSet::from(["other-boss".to_owned()]), ..TenantInfo::default() };
    fixture.put(tenant_key(&TenantName::parse("globex").unwrap()), &other);
    grant(&mut fixture, &CALLERS.map(|caller| (caller.split('/').next().unwrap(), Action::Consume)), None);
    connect(&mut fixture, caller);
    if let Some(subscription) = on.filter(|_| fixture.closed.is_empty() && caller != "nobody") {
        fixture.send_command(CONN, subscribe(subscription));
        let responses = fixture.take_commands(CONN);
        assert!(matches!(responses.last(), Some(Command::Success(_))), "{caller}: {responses:?}");
    }
    let grants = [
        ("producer", Action::Produce),
        ("consumer", Action::Consume),
        ("unlisted", Action::Consume),
        ("proxy", Action::Consume),
    ];
    grant(&mut fixture, &grants, Some(("listed", "consumer")));
    fixture.take_commands(CONN);
    fixture
}

fn grant(fixture: &mut TestBroker, roles: &[(&str, Action)], list: Option<(&str, &str)>) {
    let mut grants = Grants::default();
    for (role, action) in roles {
        grants.grant_namespace(role, BTreeSet::from([*action]));
    }
    if let Some((subscription, role)) = list {
        let subscription = SubscriptionName::parse(subscription).unwrap();
        grants.restrict_subscription(&subscription, BTreeSet::from([role.to_owned()]));
    }
    fixture.set_grants(grants);
}

fn connect(fixture: &mut TestBroker, caller: &str) {
    let (role, original) = caller.split_once('/').map_or((caller, None), |(role, original)| (role, Some(original)));
    assert_eq!(fixture.open_next(Some(role)), CONN);
    if caller != "nobody" {
        let original_principal = original.map(str::to_owned);
        fixture.send_command(CONN, CommandConnect { original_principal, ..authn::connect("tls", "") });
    }
}

/// The number of denials in the audit log.
fn audited_denials(fixture: &TestBroker) -> usize {
    fixture.audited.iter().filter(|event| event.kind == AuditKind::Right).count()
}

/// Whether the command was rejected.
fn is_rejected(fixture: &TestBroker, responses: &[Command]) -> bool {
    let codes = responses.iter().filter_map(|response| match response {
        Command::Error(error) => Some(error.error),
        Command::LookupTopicResponse(response) => response.error,
        Command::PartitionMetadataResponse(response) => response.error,
        Command::ScalableTopicUpdate(response) => response.error,
        Command::AddPartitionToTxnResponse(response) => response.error,
        Command::AddSubscriptionToTxnResponse(response) => response.error,
        Command::GetSchemaResponse(response) => response.error_code,
        Command::GetOrCreateSchemaResponse(response) => response.error_code,
        _ => None,
    });
    // A caller that lost the permission may have lost its consumer by now.
    let errors = [ServerError::AuthorizationError as i32, ServerError::MetadataError as i32];
    !fixture.closed.is_empty() || codes.into_iter().any(|code| errors.contains(&code))
}

#[test]
fn every_command_is_allowed_for_exactly_the_permitted_callers() {
    for case in cases() {
        let kind = case.command.r#type();
        for caller in CALLERS {
            let mut fixture = setup(caller, case.on);
            let before = audited_denials(&fixture);
            fixture.send_command(CONN, case.command.clone());
            fixture.advance(std::time::Duration::ZERO);
            let responses = fixture.take_commands(CONN);
            let context = format!("{kind:?} on {:?} as {caller}: {responses:?}", case.on);
            assert!(!fixture.closed.is_empty() || !responses.is_empty(), "no answer: {context}");
            assert_eq!(!is_rejected(&fixture, &responses), case.may.contains(&caller), "{context}");
            let is_denied = responses.iter().any(|response| format!("{response:?}").contains("may not"));
            assert_eq!(audited_denials(&fixture) > before, is_denied, "the audit log has what was refused: {context}");
        }
    }
}

#[test]
fn no_command_that_names_something_is_forgotten() {
    let kinds: Vec<Type> = (0..1000).filter_map(|number| Type::try_from(number).ok()).collect();
    assert!(kinds.len() >= 70, "{}", kinds.len());
    let tried: BTreeSet<i32> = cases().iter().map(|case| case.command.r#type).collect();
    for kind in kinds {
        assert_eq!(tried.contains(&(kind as i32)), about(kind) == Target::Names, "{kind:?}");
    }
}

/// The table of `docs/reference/permissions.md`.
fn table() -> String {
    let mut text =
        format!("| command | what it is about | {TITLES} |\n|---|---|---|---|---|---|---|---|---|---|---|---|\n");
    for case in cases() {
        text.push_str(&format!("| {:?} | {} |", case.command.r#type(), case.about));
        CALLERS.iter().for_each(|caller| text.push_str(if case.may.contains(caller) { " yes |" } else { " |" }));
        text.push('\n');
    }
    text
}

#[test]
fn the_page_of_permissions_has_this_matrix() {
    let page = include_str!("../../../../docs/reference/permissions.md");
    assert!(
        page.contains(&table()),
        "docs/reference/permissions.md lacks this table, which the code has:\n\n{}",
        table()
    );
}
