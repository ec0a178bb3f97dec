//! I/O for the start of a connection, until the client is attached to its host.

use super::channel::Progress;
use super::connection::{Closed, ConnectionIo};
use super::hosts::Hosts;
use crate::handshake_limiter::UnauthenticatedConn;
use futures_util::future::OptionFuture;
use node::tasks::Inbox;
use node::tasks::service::{Admission, AdmissionEffect, FromClient, LocalClient};
use std::sync::Arc;
use tokio::sync::Semaphore;
use tokio::time::timeout_at;

/// `pending` is held until the client has authenticated.
pub(super) async fn run(
    admission: &mut Admission,
    io: &mut ConnectionIo,
    hosts: &Hosts,
    large_handshakes: &Semaphore,
    pending: &mut Option<UnauthenticatedConn>,
) -> Result<(), Closed> {
    let (clock, mut permit) = (hosts.context.clock, None);
    loop {
        while let Some(effect) = admission.next_effect() {
            match effect {
                AdmissionEffect::Session(effect) => io.execute(effect).await?,
                AdmissionEffect::Reply(bytes) => {
                    io.channel.queue(&bytes);
                    // A write error is ignored: a client that has closed its socket may have sent everything already.
                    if timeout_at(clock.instant(admission.next_deadline()), io.channel.flush()).await.is_err() {
                        return Err(Closed(Some("the client does not read the handshake".to_owned())));
                    }
                }
                AdmissionEffect::Authenticated => *pending = None,
                AdmissionEffect::Join { service, host, info } => {
                    let (session, stopped) = (admission.session(), || Closed(Some(format!("{service} has stopped"))));
                    let host = hosts.get(session.shard(), host).ok_or_else(stopped)?;
                    let local = LocalClient::new(Arc::clone(session.inbox()), io.channel.socket.clone());
                    host.send(FromClient::Join(io.conn, info, local)).await.map_err(|_| stopped())?;
                    io.local_host = Some(host);
                }
                AdmissionEffect::Attached => return Ok(()),
            }
        }
        permit.take_if(|_| !admission.is_in_handshake());
        let needs_permit = admission.is_large() && permit.is_none();
        let (room, deadline) = (admission.room(), admission.next_deadline());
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
