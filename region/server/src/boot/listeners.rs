//! The TCP ports for clients: bound before anything else starts, served once everything has.

use super::{BootError, io_error};
use crate::clock::Clock;
use crate::complaints::Complaints;
use crate::config::ServerConfig;
use crate::conn::{self, Arrival, ConnContext};
use crate::door::{Door, HANDSHAKE_TIME_MAX, Protocol, TURNS};
use crate::entrance::{Entrance, EntranceLimits};
use crate::http::pages::Pages;
use crate::http::{self, Web};
use crate::limits::Places;
use crate::numbers::ShellNumbers;
use crate::task;
use broker::io::ConnId;
use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tls::ServerTls;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

/// Connections before the handshake; more than a restart makes of all its clients at once.
const PULSAR_GUESTS: EntranceLimits = EntranceLimits { guests_max: 4096, per_address_max: 1024 };

/// Where this process listens; `None` for a port that is off.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ports {
    pub pulsar: Option<SocketAddr>,
    pub pulsar_tls: Option<SocketAddr>,
    pub http: Option<SocketAddr>,
    pub https: Option<SocketAddr>,
}

impl fmt::Display for Ports {
    /// As the ready line has them.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { pulsar, pulsar_tls, http, https } = self;
        for (name, address) in [("pulsar", pulsar), ("http", http), ("pulsar_tls", pulsar_tls), ("https", https)] {
            if let Some(address) = address {
                write!(f, " {name}={address}")?;
            }
        }
        Ok(())
    }
}

/// Ports that are bound and not served yet.
pub(super) struct Listeners {
    pulsar: Option<TcpListener>,
    pulsar_tls: Option<TcpListener>,
    http: Option<TcpListener>,
    https: Option<TcpListener>,
    pub(super) ports: Ports,
    pages: Option<Arc<dyn Pages>>,
}

impl Listeners {
    /// Binds every port that is on.
    ///
    /// # Errors
    /// Names the port that is taken, and its flag.
    pub(super) async fn open(config: &ServerConfig, pages: Option<Arc<dyn Pages>>) -> Result<Self, BootError> {
        let bind = |port: Option<u16>, what: &'static str| async move {
            let Some(port) = port else { return Ok((None, None)) };
            let address = SocketAddr::new(config.bind, port);
            let text = format!("listen on {address} for {what}; is another server running? choose another port");
            let listener = TcpListener::bind(address).await;
            let bound = listener.and_then(|listener| Ok((Some(listener.local_addr()?), Some(listener))));
            bound.map_err(io_error(text))
        };
        let (pulsar, for_pulsar) = bind(config.pulsar_port, "Pulsar clients (--pulsar-port)").await?;
        let (pulsar_tls, for_pulsar_tls) =
            bind(config.tls.pulsar_port, "Pulsar clients under TLS (--pulsar-tls-port)").await?;
        let (http, for_http) = bind(config.http_port, "HTTP (--http-port)").await?;
        let (https, for_https) = bind(config.tls.https_port, "HTTPS (--https-port)").await?;
        let ports = Ports { pulsar, pulsar_tls, http, https };
        Ok(Self { pulsar: for_pulsar, pulsar_tls: for_pulsar_tls, http: for_http, https: for_https, ports, pages })
    }

    /// Serves every port as long as the process runs. `tls` is there if a port needs it.
    pub(super) fn serve(self, tls: Option<&ServerTls>, connections: ConnContext, numbers: ShellNumbers, pool: &Handle) {
        let ports = self.ports;
        let turns = Arc::new(Semaphore::new(TURNS));
        let door = |protocol, own: Option<SocketAddr>, other: Option<SocketAddr>, tls| {
            let (port, other_port) = (own.map_or(0, |own| own.port()), other.map(|other| other.port()));
            let (time_max, complaints, clock) = (HANDSHAKE_TIME_MAX, Complaints::default(), Clock::start());
            Arc::new(Door { protocol, port, tls, other_port, turns: Arc::clone(&turns), time_max, complaints, clock })
        };
        let last = Arc::new(AtomicU64::new(0));
        let web = Web::new(&connections, Arc::clone(&last), numbers, pool.clone()).with_pages(self.pages);
        if let Some(listener) = self.http {
            let door = door(Protocol::Http, ports.http, ports.https, None);
            task::spawn(pool, "http", http::serve(listener, door, Places::new("http"), web.clone()));
        }
        if let (Some(listener), Some(tls)) = (self.https, tls) {
            let door = door(Protocol::Http, ports.https, ports.http, Some(tls.for_web()));
            task::spawn(pool, "https", http::serve(listener, door, Places::new("https"), web));
        }
        let gate = Arc::new(Gate { entrance: Entrance::new("pulsar", PULSAR_GUESTS), last });
        if let Some(listener) = self.pulsar {
            let door = door(Protocol::Pulsar, ports.pulsar, ports.pulsar_tls, None);
            let shared = (Arc::clone(&gate), connections.clone());
            task::spawn(pool, "pulsar", serve(listener, door, Places::new("pulsar"), shared, pool.clone()));
        }
        if let (Some(listener), Some(tls)) = (self.pulsar_tls, tls) {
            let door = door(Protocol::Pulsar, ports.pulsar_tls, ports.pulsar, Some(tls.clone()));
            let shared = (gate, connections);
            task::spawn(pool, "pulsar-tls", serve(listener, door, Places::new("pulsar-tls"), shared, pool.clone()));
        }
    }
}

/// What both ports for Pulsar clients share.
struct Gate {
    entrance: Arc<Entrance>,
    /// Connections are numbered, with the clients over HTTP.
    last: Arc<AtomicU64>,
}

async fn serve(
    listener: TcpListener,
    door: Arc<Door>,
    places: Places,
    (gate, context): (Arc<Gate>, ConnContext),
    pool: Handle,
) {
    loop {
        let (stream, from) = accept(&listener, &places).await;
        let conn = ConnId(gate.last.fetch_add(1, Ordering::Relaxed) + 1);
        let (arrival, guest) = (Arrival { conn, from, door: Arc::clone(&door) }, gate.entrance.admit(from.ip()));
        task::spawn(&pool, "connection", conn::serve(stream, arrival, guest, context.clone()));
    }
}

/// The next connection of a port for which there is a place.
pub(crate) async fn accept(listener: &TcpListener, places: &Places) -> (TcpStream, SocketAddr) {
    loop {
        match listener.accept().await {
            Ok((stream, _)) if !places.fit(&stream) => (),
            Ok(accepted) => return accepted,
            Err(error) => places.wait_after(&error).await,
        }
    }
}
