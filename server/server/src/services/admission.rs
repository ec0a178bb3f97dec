//! I/O for the start of a connection, until the client is attached to its host.

use super::channel::Progress;
use super::connection::{Closed, ConnectionIo};
use super::host_task::ClientMessage;
use crate::clock::Clock;
use crate::handshake_limiter::UnauthenticatedConn;
use api::io::ConnId;
use futures_util::future::OptionFuture;
use node::tasks::Inbox;
use node::tasks::service::{Admission, AdmissionEffect, FromClient, LocalClient};
use std::sync::Arc;
use tokio::sync::{Semaphore, mpsc};
use tokio::time::timeout_at;

/// `pending` is held until the client has authenticated.
pub(super) async fn run(
    admission: &mut Admission,
    io: &mut ConnectionIo,
    clock: Clock,
    find_host: impl Fn(usize, ConnId) -> Option<mpsc::Sender<ClientMessage>>,
    large_handshakes: &Semaphore,
    pending: &mut Option<UnauthenticatedConn>,
) -> Result<(), Closed> {
    let mut permit = None;
    loop {
        while let Some(effect) = admission.next_effect() {
            let deadline = clock.instant(admission.next_deadline());
            match effect {
                // A client that has joined its host can no longer be refused.
                AdmissionEffect::Session(effect) if io.local_host.is_some() => io.execute(effect).await?,
                AdmissionEffect::Session(effect) => match timeout_at(deadline, io.execute(effect)).await {
                    Ok(executed) => executed?,
                    Err(_) => time_out(admission),
                },
                AdmissionEffect::Reply(bytes) => {
                    io.channel.queue(&bytes);
                    // A write error is ignored: a client that has closed its socket may have sent everything already.
                    if timeout_at(deadline, io.channel.flush()).await.is_err() {
                        return Err(Closed(Some("the client does not read the handshake".to_owned())));
                    }
                }
                AdmissionEffect::Authenticated => *pending = None,
                AdmissionEffect::Join { service, host, info } => {
                    let session = admission.session();
                    let stopped = || Closed(Some(format!("{service} has stopped")));
                    let host = find_host(session.shard(), host).ok_or_else(stopped)?;
                    let local = LocalClient::new(Arc::clone(session.inbox()), io.channel.socket.clone());
                    match timeout_at(deadline, host.send(FromClient::Join(io.conn, info, local))).await {
                        Ok(Ok(())) => io.local_host = Some(host),
                        Ok(Err(_)) => return Err(stopped()),
                        Err(_) => time_out(admission),
                    }
                }
                AdmissionEffect::Attached => return Ok(()),
            }
        }
        permit.take_if(|_| !admission.is_in_handshake());
        let needs_permit = admission.is_large() && permit.is_none();
        let room = admission.room();
        let deadline = admission.next_deadline();
        let item = OptionFuture::from(admission.awaited_inbox().map(Inbox::next));
        tokio::select! {
            Some(item) = item => admission.handle_item(clock.now().mono, item),
            granted = large_handshakes.acquire(), if needs_permit => permit = Some(granted),
            progress = io.channel.transfer(room), if !needs_permit && room > 0 => match progress {
                Progress::Read(bytes) => admission.handle_data(clock.now().mono, &bytes),
                Progress::Written(_) => (),
                Progress::Ended(error) => return Err(Closed(error)),
            },
            () = clock.sleep_until(Some(deadline)) => admission.on_deadline(),
        }
    }
}

/// A channel was full until the deadline. The remaining effects depend on the one that was not executed, and are dropped.
fn time_out(admission: &mut Admission) {
    while admission.next_effect().is_some() {}
    admission.on_deadline();
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node_handle::ShardInput;
    use crate::services::channel::Channel;
    use crate::shard_set::ShardSet;
    use api::client::ConnInfo;
    use api::event::ClientEvent;
    use node::tasks::InboxItem;
    use node::tasks::service::{Session, WebCredentials};
    use service::Kind;
    use std::time::Duration;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};
    use tokio::time::timeout;

    /// Connects an MQTT client to a stalled shard with `room` for so many inputs. Returns the error and what the client receives.
    async fn connect(room: usize) -> (String, Vec<u8>) {
        let (shards, mut inputs) = ShardSet::channels(1);
        while inputs[0].capacity() > room {
            assert!(shards.first().try_send(ShardInput::Mailbox));
        }
        let (mut client, server) = duplex(1024);
        client.write_all(b"\x10\x0d\0\x04MQTT\x04\x02\0\0\0\x01a").await.unwrap();
        let conn = ConnId(1);
        let clock = Clock::start();
        let info = ConnInfo { peer: "test".to_owned(), tls_common_name: None, tls: false, listener: None };
        let session = Session::new(conn, 0);
        session.inbox().push(InboxItem::Event(0, ClientEvent::Connected));
        let mut admission =
            Admission::new(clock.now().mono, Kind::Mqtt, session, Vec::new(), info, WebCredentials::default());
        let mut io = ConnectionIo { conn, channel: Channel::new(server), shards, local_host: None };
        let refuse = async move {
            let outcome = run(&mut admission, &mut io, clock, |_, _| None, &Semaphore::new(1), &mut None).await;
            io.close_session(admission.session()).await;
            io.channel.flush().await.unwrap();
            outcome.unwrap_err().0.unwrap()
        };
        let error = timeout(Duration::from_secs(60), refuse).await.expect("it does not wait for the shard");
        while !matches!(inputs[0].recv().await.expect("the session is closed"), ShardInput::ConnClosed { .. }) {}
        let mut received = Vec::new();
        client.read_to_end(&mut received).await.unwrap();
        (error, received)
    }

    #[tokio::test(start_paused = true)]
    async fn authentication_times_out_while_the_shard_is_full() {
        assert_eq!(connect(1).await, ("the handshake took more than 10s".to_owned(), Vec::new()));
    }

    #[tokio::test(start_paused = true)]
    async fn attaching_times_out_while_the_shard_is_full() {
        let (error, received) = connect(2).await;
        assert!(error.ends_with("does not respond; try again"), "{error}");
        assert_eq!(received, [0x20, 2, 0, 3], "CONNACK: server unavailable");
    }
}
