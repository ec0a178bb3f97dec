//! The requests that applications make with AMQP 1.0: links, outcomes and transactions.

use super::codec::Value::{self, Bool, Map, Null, Ubyte, Uint};
use super::codec::{code, composite, described, symbol, symbols, text};
use super::{Client, Link, RECEIVER, Received, SENDER};
use crate::apps::amqp::error::{Result, expect};
use crate::queue::Time;

/// What a receiving link asks for.
#[derive(Clone, Copy, Default)]
pub(crate) struct Source<'a> {
    pub(crate) address: &'a str,
    /// The name of a shared, durable subscription of a topic.
    pub(crate) subscription: Option<&'a str>,
    pub(crate) selector: Option<&'a str>,
    pub(crate) no_local: bool,
    pub(crate) is_browser: bool,
    /// The server settles first, when the outcome is durable.
    pub(crate) settles_second: bool,
}

impl<'a> Source<'a> {
    pub(crate) fn of(address: &'a str) -> Self {
        Self { address, ..Self::default() }
    }

    fn terminus(&self) -> Value {
        let mut filters = Vec::new();
        if let Some(selector) = self.selector {
            filters.extend([symbol("jms-selector"), described(code::SELECTOR_FILTER, text(selector))]);
        }
        if self.no_local {
            filters.extend([symbol("no-local"), composite(code::NO_LOCAL_FILTER, &[])]);
        }
        let mode = if self.is_browser { symbol("copy") } else { Null };
        let durable = Uint(self.subscription.is_some().into());
        let capabilities = self.subscription.map_or(Null, |_| symbols(&["topic", "shared", "global"]));
        composite(
            code::SOURCE,
            &[text(self.address), durable, Null, Null, Null, Null, mode, Map(filters), Null, Null, capabilities],
        )
    }
}

/// The state of a delivery, in a transaction if there is one.
pub(crate) fn in_transaction(transaction: Option<&Value>, outcome: Value) -> Value {
    match transaction {
        Some(id) => composite(code::TRANSACTIONAL_STATE, &[id.clone(), outcome]),
        None => outcome,
    }
}

impl Client {
    /// Returns the handle, and the server's terminus, which is null if it refuses the link.
    async fn try_attach(
        &mut self,
        name: &str,
        role: Value,
        terminus: Value,
        settles_second: bool,
    ) -> Result<(u32, Value)> {
        let handle = self.links.len() as u32;
        let is_receiver = role == RECEIVER;
        self.links.push(Link { is_receiver, ..Link::default() });
        let (source, target) = if is_receiver {
            (terminus, composite(code::TARGET, &[]))
        } else {
            (composite(code::SOURCE, &[]), terminus)
        };
        let name = text(&format!("{name}|global{handle}"));
        let mode = Ubyte(settles_second.into());
        let fields = [name, Uint(handle), role, Null, mode, source, target, Null, Null, Uint(0)];
        let response = self.call(code::ATTACH, &fields).await?;
        Ok((handle, response.field(if is_receiver { 5 } else { 6 }).clone()))
    }

    async fn attach(&mut self, name: &str, role: Value, terminus: Value, settles_second: bool) -> Result<(u32, Value)> {
        let (handle, terminus) = self.try_attach(name, role, terminus, settles_second).await?;
        if terminus == Null {
            let detach = self.response(code::DETACH).await?;
            return Err(self.error(detach.field(2)));
        }
        Ok((handle, terminus))
    }

    /// The error condition with which the server refuses a receiver.
    pub(crate) async fn refusal(&mut self, source: Source<'_>) -> Result<String> {
        let (handle, terminus) = self.try_attach("refused", RECEIVER, source.terminus(), false).await?;
        expect(terminus, Null)?;
        let detach = self.call(code::DETACH, &[Uint(handle), Bool(true)]).await?;
        Ok(detach.field(2).field(0).as_str().to_owned())
    }

    pub(crate) async fn receiver(&mut self, source: Source<'_>) -> Result<u32> {
        let name = source.subscription.unwrap_or("receiver");
        self.attach(name, RECEIVER, source.terminus(), source.settles_second).await.map(|(handle, _)| handle)
    }

    /// Without an address, each message names its own.
    pub(crate) async fn sender(&mut self, address: Option<&str>) -> Result<u32> {
        let target = composite(code::TARGET, &[address.map_or(Null, text)]);
        self.attach("sender", SENDER, target, false).await.map(|(handle, _)| handle)
    }

    /// Creates a `temporary-queue` or a `temporary-topic`, and returns a sender to it and its name.
    pub(crate) async fn temporary(&mut self, kind: &str) -> Result<(u32, String)> {
        let target = composite(code::TARGET, &[Null, Null, Null, Null, Bool(true), Null, symbol(kind)]);
        let (handle, target) = self.attach("temporary", SENDER, target, false).await?;
        Ok((handle, target.field(0).as_str().to_owned()))
    }

    pub(crate) async fn detach(&mut self, handle: u32, closes: bool) -> Result {
        let response = self.call(code::DETACH, &[Uint(handle), Bool(closes)]).await?;
        if *response.field(2) == Null { Ok(()) } else { Err(self.error(response.field(2))) }
    }

    /// Like JMS, attaches without a source and closes the link.
    pub(crate) async fn unsubscribe(&mut self, subscription: &str) -> Result {
        let (handle, _) = self.attach(subscription, RECEIVER, Null, false).await?;
        self.detach(handle, true).await
    }

    /// The outcome of a transfer. `rejected` is an error.
    pub(crate) async fn outcome(&mut self, id: u32) -> Result<Value> {
        let state = self.wait(|client| client.outcomes.remove(&id)).await?;
        let outcome = if state.code() == Some(code::TRANSACTIONAL_STATE) { state.field(1).clone() } else { state };
        if outcome.code() == Some(code::REJECTED) { Err(self.error(outcome.field(0))) } else { Ok(outcome) }
    }

    pub(crate) async fn store(&mut self, handle: u32, sections: &[Value]) -> Result {
        let id = self.transfer(handle, sections, Null).await?;
        expect(self.outcome(id).await?.code(), Some(code::ACCEPTED))
    }

    /// The next delivery; `None` after this time.
    pub(crate) async fn poll(&mut self, handle: u32, time: Time) -> Result<Option<Received>> {
        self.wait_until(self.transport.app.now() + time, |client| client.link(handle).deliveries.pop_front()).await
    }

    /// Grants credit for one message, and waits for it.
    pub(crate) async fn receive(&mut self, handle: u32) -> Result<Received> {
        self.grant(handle, 1, false);
        self.wait(|client| client.link(handle).deliveries.pop_front()).await
    }

    /// The messages that the source has now, up to this credit.
    pub(crate) async fn drain(&mut self, handle: u32, credit: u32) -> Result<Vec<Received>> {
        self.grant(handle, credit, true);
        self.wait(|client| (client.credit(handle) == 0).then_some(())).await?;
        Ok(self.link(handle).deliveries.drain(..).collect())
    }

    pub(crate) fn dispose(&mut self, id: u32, state: Value, is_settled: bool) {
        self.send_frame(code::DISPOSITION, &[RECEIVER, Uint(id), Null, Bool(is_settled), state], &[]);
    }

    pub(crate) async fn wait_until_settled(&mut self, id: u32) -> Result {
        self.wait(|client| client.settled.take(&id).map(drop)).await
    }

    async fn control(&mut self, request: Value) -> Result<Value> {
        let handle = match self.coordinator {
            Some(handle) => handle,
            None => self.attach("coordinator", SENDER, composite(code::COORDINATOR, &[]), false).await?.0,
        };
        self.coordinator = Some(handle);
        let id = self.transfer(handle, &[described(code::VALUE, request)], Null).await?;
        self.outcome(id).await
    }

    /// Begins a transaction, and returns its id.
    pub(crate) async fn declare(&mut self) -> Result<Value> {
        let outcome = self.control(composite(code::DECLARE, &[])).await?;
        expect(outcome.code(), Some(code::DECLARED))?;
        Ok(outcome.field(0).clone())
    }

    pub(crate) async fn discharge(&mut self, transaction: Value, commits: bool) -> Result {
        let outcome = self.control(composite(code::DISCHARGE, &[transaction, Bool(!commits)])).await?;
        expect(outcome.code(), Some(code::ACCEPTED))
    }
}
