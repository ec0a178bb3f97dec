//! Moves the bytes of an attached client between its socket and its host.
//!
//! **Invariants**
//! - I1  the socket is not read while the host has [`WINDOW_BYTES`] of unprocessed input. The host bounds its own output.
//! - I2  the host gets everything that a client sent before it closed its socket, even if writes fail by then.
//! - I3  when this node stops, the host closes a forwarded client, so it knows the cause before the client can reconnect.

use super::channel::{CHUNK_BYTES, Channel, Progress};
use super::session::Session;
use crate::clock::Clock;
use api::event::ClientEvent;
use api::hosted::{ServiceEvent, ServiceInput};
use bytes::Bytes;
use futures_util::future::OptionFuture;
use std::time::Duration;
use tokio::sync::watch;

const WINDOW_BYTES: usize = 192 << 10;
/// How long one write may take.
const WRITE_TIME_MAX: Duration = Duration::from_secs(300);

/// Starts with the `input` that followed the handshake. Returns the error that ended the connection, if there is one.
/// Only a forwarded client has `is_stopping`.
pub(super) async fn run(
    channel: &mut Channel,
    session: &mut Session,
    input: Bytes,
    is_stopping: Option<&mut watch::Receiver<bool>>,
    clock: Clock,
) -> Option<String> {
    let (mut unconsumed, mut deadline) = (input.len(), None);
    for chunk in input.chunks(CHUNK_BYTES) {
        session.send_to_host(ServiceInput::Data(input.slice_ref(chunk))).await;
    }
    drop(input);
    let mut stop = is_stopping.map(|flag| Box::pin(async { drop(flag.wait_for(|is_set| *is_set).await) }));
    loop {
        if deadline.is_none() && channel.has_unwritten() {
            deadline = Some(clock.now().mono + WRITE_TIME_MAX);
        }
        let input = tokio::select! {
            biased;
            Some(()) = OptionFuture::from(stop.as_mut()) => {
                stop = None;
                ServiceInput::Interrupted // I3
            }
            event = session.next() => match event {
                Ok(ClientEvent::Service(ServiceEvent::Write(bytes))) => {
                    channel.queue(&bytes);
                    continue;
                }
                Ok(ClientEvent::Service(ServiceEvent::Consumed(bytes))) => {
                    unconsumed = unconsumed.saturating_sub(bytes);
                    continue;
                }
                Ok(ClientEvent::Service(ServiceEvent::PermissionsChanged(new))) => ServiceInput::PermissionsChanged(new),
                Ok(ClientEvent::Service(ServiceEvent::Close(error))) => return error,
                Ok(_) => continue,
                Err(reason) => return Some(reason),
            },
            progress = channel.transfer(WINDOW_BYTES.saturating_sub(unconsumed)) => match progress {
                Progress::Read(bytes) if bytes.is_empty() => continue,
                Progress::Read(bytes) => {
                    unconsumed += bytes.len(); // I1
                    ServiceInput::Data(bytes)
                }
                Progress::Written(bytes) => {
                    deadline = None;
                    ServiceInput::Written(bytes)
                }
                Progress::Ended(error) => return error,
            },
            () = clock.sleep_until(deadline) => return Some(format!("the client has not read for {WRITE_TIME_MAX:?}")),
        };
        session.send_to_host(input).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inbox::InboxItem;
    use crate::node_handle::NodeHandle;
    use crate::services::host_clients::FromClient;
    use api::io::ConnId;
    use tokio::io::{AsyncWriteExt, duplex};
    use tokio::sync::mpsc;

    /// A session whose host has sent these events.
    fn attached(events: Vec<ServiceEvent>) -> (Session, mpsc::Receiver<FromClient>) {
        let (shard, (sender, host)) = ((0, NodeHandle::channel().0), mpsc::channel(100));
        let mut session = Session::new(ConnId(1), shard);
        session.local_host = Some(sender);
        events.into_iter().for_each(|event| session.inbox.push(InboxItem::Event(0, ClientEvent::Service(event))));
        (session, host)
    }

    fn received(host: &mut mpsc::Receiver<FromClient>) -> usize {
        let size = |message| if let FromClient::Input(_, ServiceInput::Data(data)) = message { data.len() } else { 0 };
        std::iter::from_fn(|| host.try_recv().ok()).map(size).sum()
    }

    #[tokio::test(start_paused = true)]
    async fn input_of_a_closed_client_reaches_the_host_one_window_at_a_time() {
        // I2
        let (mut session, mut host) = attached(vec![ServiceEvent::Write("fails".into())]);
        let ((mut client, server), inbox) = (duplex(1 << 20), session.inbox.clone());
        client.write_all(&vec![0; WINDOW_BYTES + 7]).await.unwrap();
        drop(client);
        let mut channel = Channel::new(server);
        let mut running = Box::pin(run(&mut channel, &mut session, Bytes::new(), None, Clock::start()));
        assert!(tokio::time::timeout(Duration::from_secs(1), &mut running).await.is_err());
        assert_eq!(received(&mut host), WINDOW_BYTES);
        inbox.push(InboxItem::Event(0, ClientEvent::Service(ServiceEvent::Consumed(100))));
        assert_eq!((running.await, received(&mut host)), (None, 7));
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_does_not_read_is_closed() {
        let ((mut session, _host), (_client, server)) = (attached(vec![ServiceEvent::Write("long".into())]), duplex(1));
        let error = run(&mut Channel::new(server), &mut session, Bytes::new(), None, Clock::start()).await;
        assert_eq!(error.unwrap(), "the client has not read for 300s");
    }
}
