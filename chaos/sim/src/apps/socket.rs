//! An application's TCP connection to a listener of a node.

pub(crate) use crate::tcp::Protocol;

use super::connection::Failure;
use super::runtime::{App, Effect};
use crate::queue::{MS, Time};
use crate::tcp::{SharedStream, TcpStream};
use bytes::{Bytes, BytesMut};
use std::cell::RefCell;
use std::rc::Rc;

/// Dropping it closes the connection after the bytes that were sent.
pub(super) struct Socket {
    app: App,
    stream: SharedStream,
}

impl Socket {
    /// Fails if the node is down. A paused node accepts the connection, and then does not respond.
    pub(super) async fn connect(app: &App, region: usize, node: u64, protocol: Protocol) -> Result<Self, Failure> {
        if app.shared().unannounced_region == Some(region) {
            app.sleep(MS).await;
            return Err(format!("the client has no address of region {region} yet"));
        }
        Self::open(app, region, node, protocol as u16).await
    }

    /// Connects to an address that a node has advertised.
    pub(super) async fn connect_to(app: &App, host: &str, port: u16) -> Result<Self, Failure> {
        let resolved = host.rsplit_once('-').and_then(|(name, node)| {
            let region = app.shared().region_names.iter().position(|known| *known == name)?;
            Some((region, node.parse().ok()?))
        });
        let (region, node) = resolved.ok_or_else(|| format!("unknown host {host}"))?;
        Self::open(app, region, node, port).await
    }

    async fn open(app: &App, region: usize, node: u64, port: u16) -> Result<Self, Failure> {
        let stream = Rc::new(RefCell::new(TcpStream { region, node, port, ..TcpStream::default() }));
        app.emit(Effect::Connect(Rc::clone(&stream)));
        let socket = Self { app: app.clone(), stream };
        let is_accepted = app.until(Time::MAX, || socket.stream.borrow().is_accepted).await == Some(true);
        is_accepted
            .then_some(socket)
            .ok_or_else(|| format!("{}-{node}:{port} refuses connections", app.name_of(region)))
    }

    /// Never blocks. A broken connection shows in [`Self::receive`].
    pub(super) fn send(&self, bytes: impl Into<Bytes>) {
        self.stream.borrow_mut().to_server.write(&bytes.into());
        self.notify();
    }

    /// Appends the bytes that arrive next. Returns false at the deadline, and fails at the end of the stream.
    pub(super) async fn receive(&self, buffer: &mut BytesMut, deadline: Time) -> Result<bool, Failure> {
        self.app.until(deadline, || self.is_readable().then_some(())).await;
        self.try_receive(buffer)
    }

    pub(super) fn try_receive(&self, buffer: &mut BytesMut) -> Result<bool, Failure> {
        if !self.is_readable() {
            return Ok(false);
        }
        let bytes = self.stream.borrow_mut().to_client.read(usize::MAX);
        buffer.extend_from_slice(&bytes.ok_or_else(|| format!("socket {} was closed", self.id()))?);
        if self.stream.borrow().is_blocked {
            self.notify();
        }
        Ok(true)
    }

    /// Whether bytes or the end of the stream have arrived.
    pub(super) fn is_readable(&self) -> bool {
        self.stream.borrow().to_client.is_readable()
    }

    /// Resets the connection, which loses the bytes in flight.
    pub(super) fn abort(self) {
        self.stream.borrow_mut().reset();
    }

    /// Its number in traces.
    pub(super) fn id(&self) -> usize {
        self.stream.borrow().id
    }

    pub(super) fn region(&self) -> usize {
        self.stream.borrow().region
    }

    pub(super) fn node(&self) -> u64 {
        self.stream.borrow().node
    }

    fn notify(&self) {
        self.app.emit(Effect::SocketChanged(Rc::clone(&self.stream)));
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        self.stream.borrow_mut().to_server.shut();
        self.notify();
    }
}
