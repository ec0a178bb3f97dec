//! The URLs that a server with plaintext and TLS ports advertises.
#![allow(clippy::unwrap_used, reason = "a test ends where its preparation fails")]

use base::RegionName;
use serde_json::Value;
use server::config::TlsConfig;
use server::{Server, ServerConfig};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};

fn get(port: SocketAddr, path: &str) -> Value {
    let mut stream = TcpStream::connect(port).unwrap();
    write!(stream, "GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    let (head, body) = answer.split_once("\r\n\r\n").unwrap();
    assert!(head.starts_with("HTTP/1.1 200"), "{answer}");
    serde_json::from_str(body).unwrap()
}

#[test]
fn every_open_port_is_advertised() {
    let dir = tempfile::tempdir().unwrap();
    let mut config = ServerConfig::standalone(dir.path().to_owned(), RegionName::parse("here").unwrap());
    config.pulsar_port = Some(0);
    config.http_port = Some(0);
    config.quic_port = 0;
    config.tls = TlsConfig { pulsar_port: Some(0), https_port: Some(0), automatic: true, ..config.tls };
    let server = Server::start(config).unwrap();
    let ports = server.ports.clone();
    let http = ports.get("http").unwrap();
    let url = |scheme: &str, port: Option<SocketAddr>| format!("{scheme}://127.0.0.1:{}", port.unwrap().port());
    // The record is written at startup, and visible once the watch has delivered it.
    let mut looks = std::iter::repeat_with(|| get(http, "/admin/v2/clusters/here")).take(10_000);
    let cluster = looks.find(|cluster| !cluster["serviceUrl"].is_null()).unwrap();
    let found = get(http, "/lookup/v2/topic/persistent/public/default/t");
    for (scheme, port, in_cluster, in_lookup) in [
        ("pulsar", ports.get("pulsar"), "brokerServiceUrl", "brokerUrl"),
        ("pulsar+ssl", ports.get("pulsar_tls"), "brokerServiceUrlTls", "brokerUrlTls"),
        ("http", ports.get("http"), "serviceUrl", "httpUrl"),
        ("https", ports.get("https"), "serviceUrlTls", "httpUrlTls"),
    ] {
        assert_eq!(cluster[in_cluster], url(scheme, port), "{in_cluster}");
        assert_eq!(found[in_lookup], url(scheme, port), "{in_lookup}");
    }
    server.stop();
}
