//! The objects of a virtual host: queues, exchanges, bindings, policies, connections, channels and consumers.

use crate::http::{Error, Request, Response, Result, encode, found, items, merged, pick, text};
use crate::listing::Listing;
use crate::render;
use crate::session::{Session, Vhost, visible};
use serde_json::{Value, json};

/// With their types. The admin API lists the named ones only once the virtual host is in use.
pub(crate) const STANDARD_EXCHANGES: [(&str, &str); 6] = [
    ("", "direct"),
    ("amq.direct", "direct"),
    ("amq.fanout", "fanout"),
    ("amq.headers", "headers"),
    ("amq.match", "headers"),
    ("amq.topic", "topic"),
];

fn standard_exchange((name, kind): (&str, &str)) -> Value {
    json!({ "name": name, "type": kind, "durable": true, "autoDelete": false, "internal": false })
}

pub(crate) fn exchange_name(segment: &str) -> &str {
    if segment == "amq.default" { "" } else { segment }
}

/// Selects bindings.
#[derive(Clone, Copy, Default)]
pub(crate) struct Ends<'a> {
    pub source: Option<&'a str>,
    /// Its type and name.
    pub destination: Option<(&'a str, &'a str)>,
}

impl Ends<'_> {
    fn path(self, vhost: &Vhost) -> String {
        let source = self.source.map(|name| format!("source={}", encode(name)));
        let destination =
            self.destination.map(|(kind, name)| format!("destinationType={kind}&destination={}", encode(name)));
        vhost.amqp(&format!("/bindings?{}&{}", source.unwrap_or_default(), destination.unwrap_or_default()))
    }
}

/// Includes the implicit bindings of the default exchange.
pub(crate) async fn bindings(session: &Session, vhost: &Vhost, ends: Ends<'_>, out: &mut Listing) -> Result<()> {
    let mut implicit = |queue: &Value| {
        let name = &queue["name"];
        let own = json!({ "source": "", "destination": name, "destinationType": "queue", "routingKey": name, "arguments": {} });
        out.push(render::object("bindings", vhost, &own))
    };
    match (ends.source.unwrap_or_default(), ends.destination) {
        ("", None) => session.visit(&vhost.amqp("/queues?"), "items", &mut implicit).await?,
        ("", Some(("queue", name))) => implicit(&session.get(&vhost.object("queues", name)).await?)?,
        _ => (),
    }
    session.visit(&ends.path(vhost), "items", &mut |own| out.push(render::object("bindings", vhost, own))).await
}

pub(crate) async fn list(session: &Session, vhost: &Vhost, list: &str, out: &mut Listing) -> Result<()> {
    if list == "bindings" {
        return bindings(session, vhost, Ends::default(), out).await;
    }
    let mut push = |own: &Value| out.push(render::object(list, vhost, own));
    if list == "exchanges" {
        let is_used = session.get(&vhost.amqp("/exchanges?limit=1")).await?["items"][0].is_object();
        for own in STANDARD_EXCHANGES.into_iter().filter(|own| own.0.is_empty() || !is_used) {
            push(&standard_exchange(own))?;
        }
    }
    session.visit(&vhost.amqp(&format!("/{list}?")), "items", &mut push).await
}

/// The elements of a list that pass a test.
async fn select(session: &Session, path: &str, test: &(dyn Fn(&Value) -> bool + Sync)) -> Result<Vec<Value>> {
    let mut selected = Vec::new();
    let mut keep = |own: &Value| -> Result<()> {
        selected.extend(test(own).then(|| own.clone()));
        Ok(())
    };
    session.visit(path, "items", &mut keep).await?;
    Ok(selected)
}

async fn find(session: &Session, vhost: &Vhost, list: &str, name: &str) -> Result<Value> {
    let standard = STANDARD_EXCHANGES.into_iter().find(|own| own.0 == exchange_name(name));
    match (list, standard) {
        ("exchanges", Some(own)) => {
            session.get(&vhost.amqp("/exchanges?limit=1")).await.map(|_| standard_exchange(own))
        }
        _ => session.get(&vhost.object(list, name)).await,
    }
}

pub(crate) async fn get(session: &Session, vhost: &Vhost, list: &str, name: &str) -> Result<Value> {
    let own = find(session, vhost, list, name).await?;
    let mut shown = render::object(list, vhost, &own);
    if list == "queues" {
        // An autoscaler would read a missing length as 0.
        if shown["messages"].is_null() {
            return Err(Error::new(
                503,
                format!("queue '{name}' cannot be counted now; retry, or run `meridian explain queue`"),
            ));
        }
        let consumers = items(&own["consumerDetails"]).iter();
        shown["consumer_details"] = consumers.map(|one| render::object("consumers", vhost, one)).collect();
    }
    Ok(shown)
}

pub(crate) async fn put(session: &Session, vhost: &Vhost, list: &str, name: &str, body: &Value) -> Result<Response> {
    let is_new = found(find(session, vhost, list, name).await)?.is_none();
    session.send("PUT", &vhost.object(list, name), &amqp::declaration_of(list, body)).await?;
    Ok(Response::stored(is_new, &[]))
}

pub(crate) async fn delete(
    session: &Session,
    vhost: &Vhost,
    list: &str,
    name: &str,
    request: &Request,
) -> Result<Value> {
    let if_empty = request.flag("if-empty")?;
    let if_unused = request.flag("if-unused")?;
    if list != "queues" || if_empty || if_unused {
        find(session, vhost, list, name).await?;
    }
    session.delete(&format!("{}?ifEmpty={if_empty}&ifUnused={if_unused}", vhost.object(list, name))).await
}

pub(crate) async fn bind(session: &Session, vhost: &Vhost, ends: Ends<'_>, body: Value) -> Result<Response> {
    let (kind, name) = ends.destination.unwrap_or_default();
    let body = merged(body, json!({ "source": ends.source, "destination": name, "destination_type": kind }));
    let own = amqp::declaration_of("bindings", &body);
    session.send("POST", &vhost.amqp("/bindings"), &own).await?;
    let location = format!("{}/{}", encode(name), encode(&render::properties_key(&own)));
    Ok(Response { location: Some(location), ..Response::stored(true, &[]) })
}

/// In the admin API's form.
pub(crate) async fn binding(session: &Session, vhost: &Vhost, ends: Ends<'_>, key: &str) -> Result<Value> {
    // Tools also pass a routing key as it is.
    let is_plain = |own: &Value| own["routingKey"] == key && own["arguments"] == json!({});
    let all = select(session, &ends.path(vhost), &|own| render::properties_key(own) == key || is_plain(own)).await?;
    all.into_iter().max_by_key(|own| render::properties_key(own) == key).ok_or_else(|| Error::missing("binding", key))
}

pub(crate) async fn publish(session: &Session, vhost: &Vhost, exchange: &str, body: &Value) -> Result<Value> {
    let message =
        merged(pick(body, "routing_key properties payload payload_encoding"), json!({ "exchange": exchange }));
    session.send("POST", &vhost.amqp("/publish"), &message).await
}

pub(crate) async fn take(session: &Session, vhost: &Vhost, queue: &str, body: &Value) -> Result<Value> {
    session.send("POST", &format!("{}/get", vhost.object("queues", queue)), body).await
}

/// The virtual host and the id of the connection in the name of a connection or channel.
pub(crate) async fn connection(session: &Session, name: &str) -> Result<(Vhost, String)> {
    let words: Vec<&str> = name.split(' ').collect();
    let [peer, "->", namespace, id, ..] = words[..] else { return Err(Error::missing("connection", name)) };
    let vhost = session.vhost_of(namespace).await?;
    // Another host of the namespace uses the ids again.
    let is_same = session.get(&vhost.object("connections", id)).await?["peer"] == peer;
    if is_same { Ok((vhost, id.to_owned())) } else { Err(Error::missing("connection", name)) }
}

/// With RabbitMQ's text, by which clients tell this from a failure.
pub(crate) async fn close(session: &Session, vhost: &Vhost, id: &str) -> Result<Value> {
    session
        .delete(&format!("{}?reason={}", vhost.object("connections", id), encode("Closed via management plugin")))
        .await
}

/// Those of the connection in a name.
pub(crate) async fn channels(session: &Session, name: &str) -> Result<Vec<Value>> {
    let (vhost, id) = connection(session, name).await?;
    let all = select(session, &vhost.amqp("/channels?"), &|own| own["connection"] == id).await?;
    Ok(all.iter().map(|own| render::object("channels", &vhost, own)).collect())
}

/// Lists the connections of a role or user, or closes them.
pub(crate) async fn connections_of(session: &Session, role: &str, closes: bool, out: &mut Listing) -> Result<()> {
    let user = crate::users::resolve(session, role).map_or_else(|_| role.to_owned(), |user| user.to_string());
    for vhost in session.vhosts().await? {
        for own in visible(
            select(session, &vhost.amqp("/connections?"), &|own| own["role"] == role || own["role"] == user).await,
        )? {
            if closes {
                found(close(session, &vhost, text(&own["id"])).await)?;
            }
            out.push(render::object("connections", &vhost, &own))?;
        }
    }
    Ok(())
}
