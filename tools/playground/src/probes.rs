//! Publishes to the namespace with an automatic failover in every protocol, like clients that know the addresses of all regions.
//!
//! Each attempt opens its own connection, and ends with a receipt.

mod amqp;

use super::auto_failover::{KAFKA_TOPIC, NAMESPACE};
use super::node::NodeSpec;
use super::world::{Protocol, Receipts, World};
use client::access::{Caller, ServiceUrl};
use client::clock;
use client::pulsar::{Batch, ResendingProducer};
use client::task::lock;
use kafka_client::{Address, Cluster, Config, Dialer, Login, Mechanism, Password, Producer};
use mqtt_proto::v3::{Connect, Packet, Publish};
use mqtt_proto::{Pid, QosPid, TopicName};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

const PAYLOAD: &[u8] = b"probe";
const INTERVAL: Duration = Duration::from_millis(500);
const ATTEMPT_TIME_MAX: Duration = Duration::from_secs(2);

type Attempt<T = ()> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

pub(super) fn start(world: &Arc<World>, caller: &Caller, tasks: &mut JoinSet<()>) {
    for protocol in [Protocol::Pulsar, Protocol::Kafka, Protocol::Mqtt, Protocol::Amqp] {
        tasks.spawn(run(protocol, Arc::clone(world), caller.clone()));
    }
}

/// Stays with a node until an attempt fails there.
async fn run(protocol: Protocol, world: Arc<World>, caller: Caller) {
    let nodes: Vec<_> = world.specs().cloned().collect();
    for node in nodes.iter().cycle() {
        loop {
            let outcome = tokio::time::timeout(ATTEMPT_TIME_MAX, publish(protocol, node, &caller)).await;
            let outcome = outcome.unwrap_or_else(|elapsed| Err(elapsed.into()));
            let is_waiting =
                outcome.inspect_err(|error| tracing::debug!("{protocol:?} at {}: {error}", node.id)).is_err();
            let count = lock(&world.receipts).get(&protocol).map_or(0, |own| own.count) + u64::from(!is_waiting);
            lock(&world.receipts).insert(protocol, Receipts { count, is_waiting });
            tokio::time::sleep(INTERVAL).await;
            if is_waiting {
                break;
            }
        }
    }
}

async fn publish(protocol: Protocol, node: &NodeSpec, caller: &Caller) -> Attempt {
    let password = format!("token:{}", caller.auth.data()?);
    match protocol {
        Protocol::Pulsar => publish_pulsar(node, caller).await,
        Protocol::Kafka => publish_kafka(node, password).await,
        Protocol::Mqtt => publish_mqtt(node, password).await,
        Protocol::Amqp => amqp::publish(node, &password).await,
    }
}

async fn publish_pulsar(node: &NodeSpec, caller: &Caller) -> Attempt {
    let url = ServiceUrl::parse(&node.client_url()).map_err(|failure| failure.to_string())?;
    let mut producer = ResendingProducer::open(&url, caller, &format!("{NAMESPACE}/pulsar-probe"), None).await?;
    producer.send(Batch::single(PAYLOAD.to_vec())).await?;
    Ok(producer.receipt().await.map(drop)?)
}

async fn publish_kafka(node: &NodeSpec, password: String) -> Attempt {
    let dialer: Dialer = Box::new(|to| {
        Box::pin(async move { TcpStream::connect((&*to.host, to.port)).await.map_err(|error| error.to_string()) })
    });
    let bootstrap = vec![Address { host: "127.0.0.1".into(), port: node.kafka_port }];
    let login = Some(Login::Password(Password { mechanism: Mechanism::Plain, user: NAMESPACE.to_owned(), password }));
    let cluster = Cluster::new(Config { bootstrap, dialer, tls: None, login });
    let metadata = kafka_client::admin::metadata(&cluster, Some(&[KAFKA_TOPIC.to_owned()])).await?;
    let (mut producer, _) = Producer::open(&cluster, KAFKA_TOPIC, "playground".to_owned()).await?;
    let timestamp_ms = clock::wall_ms().cast_signed();
    let record =
        entry::kafka::Record { offset_delta: 0, timestamp_ms, key: None, value: Some(PAYLOAD), headers: Vec::new() };
    Ok(producer.commit(&cluster, &metadata, [(0, vec![vec![record]])].into(), "").await?)
}

async fn publish_mqtt(node: &NodeSpec, password: String) -> Attempt {
    let mut stream = TcpStream::connect(("127.0.0.1", node.mqtt_port)).await?;
    let username = Some(NAMESPACE.into());
    let password = Some(password.into());
    let connect = Connect { username, password, ..Connect::new("playground".into(), 10) };
    let topic = TopicName::try_from("probe").map_err(|error| error.to_string())?;
    let publish = Publish::new(QosPid::Level1(Pid::default()), topic, PAYLOAD.into());
    // CONNACK and PUBACK have four bytes each, and nothing follows a refusal.
    for packet in [Packet::Connect(connect), Packet::Publish(publish)] {
        stream.write_all(packet.encode().map_err(|error| error.to_string())?.as_ref()).await?;
        stream.read_exact(&mut [0; 4]).await?;
    }
    Ok(())
}
