//! Moves the bytes of an attached client between its socket and its host.
//!
//! **Invariants**
//! - I1  the host gets everything that a client sent before it closed its socket, even if writes fail by then.
//! - I2  when this node stops, the host closes a forwarded client, so it knows the cause before the client can reconnect.

use super::channel::{Channel, Progress};
use super::host_task::ClientMessage;
use crate::clock::Clock;
use crate::node_handle::ShardInput;
use crate::shard_set::ShardSet;
use api::hosted::ServiceInput;
use api::io::ConnId;
use futures_util::future::OptionFuture;
use node::tasks::ShardCall;
use node::tasks::service::{FromClient, Session, SessionEffect};
use std::time::Duration;
use tokio::sync::{mpsc, watch};

/// How long one write may take.
const WRITE_TIME_MAX: Duration = Duration::from_secs(300);

/// The connection ends, with the error to log if there is one.
pub(super) struct Closed(pub Option<String>);

pub(super) struct ConnectionIo {
    pub conn: ConnId,
    pub channel: Channel,
    pub shards: ShardSet,
    /// Set once the client has joined a host on this node.
    pub local_host: Option<mpsc::Sender<ClientMessage>>,
}

impl ConnectionIo {
    /// Errors of sends are ignored: the inbox reports the end of the node or the host.
    pub(super) async fn execute(&mut self, effect: SessionEffect) -> Result<(), Closed> {
        match (effect, &self.local_host) {
            (SessionEffect::Shard(shard, call), _) if matches!(*call, ShardCall::Close { .. }) => {
                self.shards.all()[shard].close(self.conn)
            }
            (SessionEffect::Shard(shard, call), _) => {
                let send = Box::pin(self.shards.all()[shard].send_low_priority(ShardInput::of_call(*call, None)));
                let _ = send.await;
            }
            (SessionEffect::Host(input), Some(host)) => _ = host.send(FromClient::Input(self.conn, input)).await,
            (SessionEffect::Host(_), None) => (),
            (SessionEffect::Write(bytes), _) => self.channel.queue(&bytes),
            (SessionEffect::Close(error), _) => return Err(Closed(error)),
        }
        Ok(())
    }

    pub(super) async fn close_session(&mut self, session: &Session) {
        for effect in session.close() {
            let _ = self.execute(effect).await;
        }
    }

    /// Only a forwarded client has `is_stopping`.
    pub(super) async fn run(
        &mut self,
        session: &mut Session,
        is_stopping: Option<&mut watch::Receiver<bool>>,
        clock: Clock,
    ) -> Closed {
        let mut deadline = None;
        let mut stop = is_stopping.map(|flag| Box::pin(async { drop(flag.wait_for(|is_set| *is_set).await) }));
        loop {
            if deadline.is_none() && self.channel.has_unwritten() {
                deadline = Some(clock.now().mono + WRITE_TIME_MAX);
            }
            session.inbox().shrink();
            let effect = tokio::select! {
                biased;
                Some(()) = OptionFuture::from(stop.as_mut()) => {
                    stop = None;
                    session.send_to_host(ServiceInput::Interrupted) // I2
                }
                item = session.inbox().next() => session.handle_item(item),
                progress = self.channel.transfer(session.room()) => match progress {
                    Progress::Read(bytes) if bytes.is_empty() => None,
                    Progress::Read(bytes) => session.send_to_host(ServiceInput::Data(bytes)),
                    Progress::Written(bytes) => {
                        deadline = None;
                        session.send_to_host(ServiceInput::Written(bytes))
                    }
                    Progress::Ended(error) => return Closed(error),
                },
                () = clock.sleep_until(deadline) => {
                    return Closed(Some(format!("the client has not read for {WRITE_TIME_MAX:?}")));
                }
            };
            if let Some(effect) = effect
                && let Err(closed) = self.execute(effect).await
            {
                return closed;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use api::event::ClientEvent;
    use api::hosted::ServiceEvent;
    use node::tasks::InboxItem;
    use node::tasks::service::WINDOW_BYTES;
    use tokio::io::{AsyncWriteExt, DuplexStream, duplex};

    /// A connection whose host has written this text.
    fn attached(socket: DuplexStream, text: &'static str) -> (ConnectionIo, Session, mpsc::Receiver<ClientMessage>) {
        let session = Session::new(ConnId(1), 0);
        let (sender, host) = mpsc::channel(100);
        session.inbox().push(InboxItem::Event(0, ClientEvent::Service(ServiceEvent::Write(text.into()))));
        let channel = Channel::new(socket);
        let shards = ShardSet::channels(1).0;
        (ConnectionIo { conn: ConnId(1), channel, shards, local_host: Some(sender) }, session, host)
    }

    fn received(host: &mut mpsc::Receiver<ClientMessage>) -> usize {
        let size = |message| if let FromClient::Input(_, ServiceInput::Data(data)) = message { data.len() } else { 0 };
        std::iter::from_fn(|| host.try_recv().ok()).map(size).sum()
    }

    #[tokio::test(start_paused = true)]
    async fn input_of_a_closed_client_reaches_the_host_one_window_at_a_time() {
        // I1
        let (mut client, server) = duplex(1 << 20);
        let (mut io, mut session, mut host) = attached(server, "fails");
        let inbox = session.inbox().clone();
        client.write_all(&vec![0; WINDOW_BYTES + 7]).await.unwrap();
        drop(client);
        let mut running = Box::pin(io.run(&mut session, None, Clock::start()));
        assert!(tokio::time::timeout(Duration::from_secs(1), &mut running).await.is_err());
        assert_eq!(received(&mut host), WINDOW_BYTES);
        inbox.push(InboxItem::Event(0, ClientEvent::Service(ServiceEvent::Consumed(100))));
        assert_eq!((running.await.0, received(&mut host)), (None, 7));
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_does_not_read_is_closed() {
        let (_client, server) = duplex(1);
        let (mut io, mut session, _host) = attached(server, "long");
        let Closed(error) = io.run(&mut session, None, Clock::start()).await;
        assert_eq!(error.unwrap(), "the client has not read for 300s");
    }
}
