//! Publishing to a server over TLS 1.2 and 1.3.
#![allow(clippy::unwrap_used, reason = "a test ends where its preparation fails")]

use base::RegionName;
use bytes::{Bytes, BytesMut};
use net::tls::{ClientTlsOptions, ProtocolSettings, client_config};
use net::transport::{BufferLimits, Socket, SocketReader, Stream, TlsSide};
use server::config::TlsConfig;
use server::{Server, ServerConfig};
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::path::Path;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use wire::frame::{FrameLimits, FrameSplitter, decode_command, encode_command, encode_send};
use wire::payload::build_body;
use wire::pulsar::base_command::Command;
use wire::pulsar::{BaseCommand, CommandConnect, CommandProducer, CommandSend, MessageMetadata};

const BUFFER_LIMITS: BufferLimits =
    BufferLimits { handshake_bytes_max: 65_536, read_bytes_max: 65_536, ciphertext_bytes_max: 65_536 };

/// Starts a server on free ports, without a plaintext Pulsar port.
fn start(data: &Path, version: &str) -> Server {
    let mut rules = ProtocolSettings::default();
    rules.set_versions(&[version.to_owned()], &mut Vec::new()).unwrap();
    let mut config = ServerConfig::standalone(data.to_owned(), RegionName::parse("here").unwrap());
    config.pulsar_port = None;
    config.http_port = Some(0);
    config.quic_port = 0;
    config.tls = TlsConfig {
        pulsar_port: Some(0),
        https_port: Some(0),
        automatic: true,
        pulsar_rules: rules.clone(),
        web_rules: rules,
        ..config.tls
    };
    Server::start(config).unwrap()
}

/// Connects as a client that trusts the CA in the data directory.
async fn dial(data: &Path, port: SocketAddr) -> SocketReader {
    let options = ClientTlsOptions { trust: Some(data.join("tls/ca.pem")), ..ClientTlsOptions::default() };
    let config = client_config(&options, &mut Vec::new()).unwrap();
    let end = TlsSide::client(config, "localhost".try_into().unwrap()).unwrap();
    Socket::open(TcpStream::connect(port).await.unwrap(), end, BUFFER_LIMITS).await.unwrap()
}

/// A client that publishes.
struct Client {
    reader: SocketReader,
    splitter: FrameSplitter,
    buffer: BytesMut,
}

impl Client {
    async fn send(&mut self, command: impl Into<BaseCommand>) {
        self.reader.socket().write(&mut VecDeque::from([encode_command(&command.into())])).await.unwrap();
    }

    /// The next command other than a ping.
    async fn receive(&mut self) -> Command {
        loop {
            if let Some(frame) = self.splitter.next(&mut self.buffer).unwrap() {
                match decode_command(&frame.command).unwrap().command.unwrap() {
                    Command::Ping(_) => self.send(wire::commands::pong()).await,
                    command => return command,
                }
                continue;
            }
            self.buffer.reserve(65_536);
            assert!(self.reader.read(&mut self.buffer, 65_536).await.unwrap() > 0, "the server has left");
        }
    }

    async fn publish(&mut self, sequence_ids: std::ops::Range<u64>, bytes: usize) {
        let mut pieces = Vec::new();
        for sequence_id in sequence_ids.clone() {
            let producer_name = "somebody".to_owned();
            let metadata =
                MessageMetadata { producer_name, sequence_id, publish_time: 1, ..MessageMetadata::default() };
            let body = build_body(&metadata, &vec![7; bytes]);
            let command = CommandSend { producer_id: 1, sequence_id, ..CommandSend::default() };
            encode_send(&command, &body, &mut pieces);
        }
        let pieces: &mut VecDeque<Bytes> = &mut pieces.into();
        self.reader.socket().write(pieces).await.unwrap();
        for sequence_id in sequence_ids {
            let received = self.receive().await;
            assert!(matches!(&received, Command::SendReceipt(r) if r.sequence_id == sequence_id), "{received:?}");
        }
    }
}

async fn publish_to(data: &Path, port: SocketAddr) {
    let reader = dial(data, port).await;
    let buffer = BytesMut::new();
    let mut client = Client { reader, splitter: FrameSplitter::new(FrameLimits::connected(5 << 20)), buffer };
    client.send(CommandConnect { protocol_version: Some(21), ..CommandConnect::default() }).await;
    assert!(matches!(client.receive().await, Command::Connected(_)));
    let topic = "persistent://public/default/encrypted".to_owned();
    client.send(CommandProducer { topic, producer_id: 1, request_id: 1, ..CommandProducer::default() }).await;
    let received = client.receive().await;
    assert!(matches!(received, Command::ProducerSuccess(_)), "{received:?}");
    // First one by one, so that the node thread serves the connection; then in bulk, which moves it back to the pool.
    for sequence_id in 0..100 {
        client.publish(sequence_id..sequence_id + 1, 100).await;
    }
    client.publish(100..400, 10_000).await;
    client.publish(400..403, 1_000_000).await;
    client.publish(403..404, 1).await;
    client.reader.socket().finish().await.unwrap();
    assert_eq!(client.reader.read(&mut BytesMut::with_capacity(100), 100).await.unwrap(), 0, "both ends part in order");
}

async fn get_health(mut stream: impl AsyncReadExt + AsyncWriteExt + Unpin) -> String {
    stream.write_all(b"GET /admin/v2/brokers/health HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    answer
}

#[test]
fn clients_of_both_versions_publish_and_ask_through_encrypted_ports() {
    for version in ["TLSv1.2", "TLSv1.3"] {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path();
        let server = start(dir.path(), version);
        let ports = server.ports.clone();
        assert_eq!(ports.get("pulsar"), None);
        let line = server.ready_line();
        let expected =
            format!(" http={} pulsar_tls={} https=", ports.get("http").unwrap(), ports.get("pulsar_tls").unwrap());
        assert!(line.starts_with("ready region=here http=") && line.contains(&expected), "{line}");
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
            publish_to(data, ports.get("pulsar_tls").unwrap()).await;
            let health = get_health(Stream::new(dial(data, ports.get("https").unwrap()).await)).await;
            assert!(health.starts_with("HTTP/1.1 200") && health.ends_with("ok"), "{health}");
            let health = get_health(TcpStream::connect(ports.get("http").unwrap()).await.unwrap()).await;
            assert!(health.starts_with("HTTP/1.1 200") && health.ends_with("ok"), "{health}");
        });
        server.stop();
    }
}
