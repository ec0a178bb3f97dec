//! One client creates durable exchanges, and an observer on each node looks up the newest.
//!
//! Observers do not wait for responses, so their requests also reach a paused node that another has replaced (ADR 0040).

use super::endpoint::Endpoint;
use super::error::{Result, expect, retry};
use super::transport::Transport;
use super::v091::{Client, NOT_FOUND, method};
use crate::history::apps::amqp::Lookup;
use crate::queue::{MS, SECOND};
use serde_json::json;
use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

#[derive(Clone, PartialEq)]
struct Created {
    name: String,
    request_step: u64,
}

type Newest = Rc<RefCell<Option<Created>>>;

pub(super) async fn run(endpoint: Endpoint) {
    let app = &endpoint.app;
    let newest = Newest::default();
    for node in 1..=endpoint.layout.nodes {
        let endpoint = endpoint.clone();
        let newest = Rc::clone(&newest);
        app.spawn(format!("AMQP observer on node {node}"), async move {
            retry(&endpoint.app, async || observe(&endpoint, node, &newest).await).await;
        });
    }
    let create = async || {
        let mut client = endpoint.v091(endpoint.region()).await?;
        while !app.is_healed() {
            let created = Created { name: format!("created-{}", app.step()), request_step: app.step() };
            client.declare_exchange(&created.name, "fanout", &json!({})).await?;
            newest.replace(Some(created));
            client.idle(app.range(MS, SECOND)).await?;
        }
        Ok(())
    };
    retry(app, create).await;
}

async fn observe(endpoint: &Endpoint, node: u64, newest: &Newest) -> Result {
    let app = &endpoint.app;
    let mut client = Client::open(Transport::connect(app, endpoint.region(), node).await?, 0).await?;
    let mut pending = VecDeque::new();
    let mut requested = None;
    loop {
        let unseen = newest.borrow().clone().filter(|created| requested.as_ref() != Some(created));
        if let Some(created) = unseen {
            client.send(method!(Exchange, exchange::Declare, exchange = created.name.as_str(), passive = true));
            pending.push_back(created.clone());
            requested = Some(created);
        }
        if let Some(status) = client.wait_until(app.now() + 200 * MS, Client::take_status).await?
            && let Some(Created { name, request_step }) = pending.pop_front()
        {
            let lookup =
                Lookup { exchange: name, declared_step: request_step, step: app.step(), is_found: status.is_ok() };
            app.history().amqp.lookups.push(lookup);
            if let Err(code) = status {
                expect(code, NOT_FOUND)?;
                return Err("the exchange is missing".to_owned().into());
            }
        }
    }
}
