//! Routing of HTTP requests by path, method and parameters.

use crate::ack::{AckHandler, AckParams};
use crate::handler::{Handler, HandlerAction, Transition};
use crate::post::{PostHandler, PostParams};
use crate::publish::{ProducerSpec, Routing};
use crate::query::{Query, shorten};
use crate::response::WebError;
use crate::socket::{ConsumeSocket, ProduceSocket, SocketParams};
use crate::stream::{StreamHandler, StreamParams};
use crate::target::Target;
use api::request::Credentials;
use base::{Domain, Effects, NamespaceName, Now, SubscriptionName, TenantName, TopicName};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use tenancy::keys;

/// The HTTP methods that are distinguished.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verb {
    Get,
    Post,
    Other,
}

/// The head of a request.
#[derive(Clone, Debug)]
pub struct Request {
    /// A unique name among the current clients.
    pub client: String,
    pub verb: Verb,
    /// Percent-encoded, without the query.
    pub path: String,
    /// Without the question mark.
    pub query: String,
    /// Whether it arrived over TLS.
    pub tls: bool,
    /// Whether the client presented a certificate.
    pub has_certificate: bool,
    /// Whether it requests a WebSocket upgrade.
    pub is_upgrade: bool,
    /// The `Origin` header that browsers send.
    pub origin: Option<String>,
    /// The requested host, with its port if given.
    pub host: Option<String>,
    /// The `Sec-Fetch-Site` header.
    pub fetch_site: Option<String>,
    pub authorization: Option<String>,
    /// The `X-Original-Principal` header, with the role that a proxy acts for.
    pub original_principal: Option<String>,
    pub content_type: Option<String>,
    /// The `ce-` headers of a CloudEvent: names in lower case and without that prefix, values as they came.
    pub event_headers: Vec<(String, String)>,
}

impl Request {
    /// Path and query as they came.
    pub(crate) fn target(&self) -> String {
        if self.query.is_empty() { self.path.clone() } else { format!("{}?{}", self.path, self.query) }
    }

    /// Whether this is a cross-site request. Those require a token, to prevent request forgery.
    pub fn is_cross_site(&self) -> bool {
        let name = |authority: &str| match authority.rsplit_once(':') {
            Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => name.to_ascii_lowercase(),
            _ => authority.to_ascii_lowercase(),
        };
        let origin =
            self.origin.as_deref().map(|origin| name(origin.split_once("://").map_or(origin, |(_, rest)| rest)));
        let is_other = origin.is_some_and(|origin| self.host.as_deref().map(name) != Some(origin));
        is_other || self.fetch_site.as_deref() == Some("cross-site")
    }

    /// Credentials from the Authorization header, else the `token` parameter (browsers cannot set WebSocket headers), else the
    /// certificate.
    pub fn credentials(&self) -> Credentials {
        let token = Query::parse(&self.query).text("token").map(|token| {
            let bare = token.strip_prefix("Bearer ").unwrap_or(token);
            format!("Bearer {bare}")
        });
        let header = self.authorization.clone().or(token);
        let (scheme, data) = match header.as_deref().map(str::trim) {
            Some(header) => header.split_once(' ').unwrap_or((header, "")),
            None => ("", ""),
        };
        let data = data.trim();
        let (method, data) = match scheme.to_ascii_lowercase().as_str() {
            "" if self.has_certificate => ("tls", Bytes::new()),
            "" => ("", Bytes::new()),
            "bearer" => ("token", Bytes::copy_from_slice(data.as_bytes())),
            // Invalid Base64 becomes empty credentials, which are rejected.
            "basic" => ("basic", STANDARD.decode(data).unwrap_or_default().into()),
            // The scheme is not repeated: a header without one may be a bare token.
            _ => ("of that header", Bytes::new()),
        };
        let original = self.original_principal.as_deref().map(str::trim).filter(|handler| !handler.is_empty());
        Credentials {
            method: method.to_owned(),
            data,
            original_principal: original.map(str::to_owned),
            ..Credentials::default()
        }
    }
}

/// A parsed request: its topics and its operation.
#[derive(Debug)]
pub struct RequestParams {
    target: Target,
    operation: Operation,
}

#[derive(Debug)]
enum Operation {
    Produce(ProducerSpec),
    Consume(Box<SocketParams>),
    Post(Box<PostParams>),
    Stream(Box<StreamParams>),
    Ack(AckParams),
}

/// Parses a request; `None` when its path is not handled by this crate.
///
/// # Errors
/// The error response for an unknown path or an invalid request.
pub fn route(request: &Request) -> Option<Result<RequestParams, crate::JsonResponse>> {
    let mut raw = request.path.split('/').filter(|segment| !segment.is_empty());
    let params = match raw.next()? {
        "ws" | "topics" if request.is_cross_site() && request.credentials().method != "token" => {
            let text =
                "a page of another site needs a token: give it one, as the parameter token or as Authorization: Bearer";
            Err(WebError::new(403, text))
        }
        "ws" => socket(request, raw),
        // The admin API serves key lookups: they need no session, and their keys need not be UTF-8.
        "topics" if raw.clone().nth(4) == Some("keys") => return None,
        "topics" => topics(request, raw),
        _ => return None,
    };
    Some(params.map_err(Into::into))
}

fn decoded<'a>(raw: impl Iterator<Item = &'a str>) -> Result<Vec<String>, WebError> {
    let broken = || WebError::bad_request("the path holds a broken percent escape: encode it as UTF-8");
    raw.map(|segment| keys::decode(segment).ok_or_else(broken)).collect()
}

fn topic_of(domain: &str, tenant: &str, namespace: &str, local: &str) -> Result<TopicName, WebError> {
    let domain = Domain::parse(domain)
        .ok_or_else(|| WebError::new(404, format!("'{}' is neither persistent nor non-persistent", shorten(domain))))?;
    Ok(TopicName::new(domain, NamespaceName::new(tenant, namespace)?, local)?)
}

const SOCKETS: &str = "WebSockets are /ws/v2/producer|reader/persistent/TENANT/NAMESPACE/TOPIC, \
                       /ws/v2/consumer/persistent/TENANT/NAMESPACE/TOPIC/SUBSCRIPTION and /ws/v3/consumer/SUBSCRIPTION";

fn socket<'a>(request: &Request, raw: impl Iterator<Item = &'a str>) -> Result<RequestParams, WebError> {
    let path = decoded(raw)?;
    let path: Vec<&str> = path.iter().map(String::as_str).collect();
    let query = Query::parse(&request.query);
    let params = match path[..] {
        ["v2", "producer", domain, tenant, namespace, topic] => {
            let spec = ProducerSpec::of(&query, Routing::Single)?;
            RequestParams::new(topic_of(domain, tenant, namespace, topic)?, Operation::Produce(spec.with_keys(&query)?))
        }
        ["v2", "consumer", domain, tenant, namespace, topic, subscription] => {
            consumer(&query, Target::Topic(topic_of(domain, tenant, namespace, topic)?, None), subscription)?
        }
        ["v3", "consumer", subscription] => consumer(&query, Target::of(&query)?, subscription)?,
        ["v2", "reader", domain, tenant, namespace, topic] => RequestParams::new(
            topic_of(domain, tenant, namespace, topic)?,
            Operation::Consume(Box::new(SocketParams::reader(&query, &request.client)?)),
        ),
        _ => return Err(WebError::new(404, format!("no such path: {SOCKETS}"))),
    };
    if !request.is_upgrade {
        let text = "this path is for WebSockets: connect with ws:// or wss://, or use /topics with plain HTTP";
        return Err(WebError::new(426, text));
    }
    Ok(params)
}

fn consumer(query: &Query, mut target: Target, subscription: &str) -> Result<RequestParams, WebError> {
    let params = SocketParams::consumer(query, &target, SubscriptionName::parse(subscription)?.as_str())?;
    if let Target::Pattern(pattern) = &mut target {
        pattern.excluded = params.dead_letter.as_ref().map(|dead| dead.topic.clone());
    }
    Ok(RequestParams { target, operation: Operation::Consume(Box::new(params)) })
}

const TOPICS: &str = "POST /topics/persistent/TENANT/NAMESPACE/TOPIC publishes, \
                      GET …/TOPIC/subscription/NAME reads, POST …/TOPIC/subscription/NAME/ack acknowledges, \
                      GET …/TOPIC/keys/KEY looks up a key";

fn topics<'a>(request: &Request, raw: impl Iterator<Item = &'a str>) -> Result<RequestParams, WebError> {
    let path = decoded(raw)?;
    let path: Vec<&str> = path.iter().map(String::as_str).collect();
    let query = Query::parse(&request.query);
    let (domain, tenant, namespace, local, rest) = match &path[..] {
        [domain, tenant, namespace, local, rest @ ..] => (*domain, *tenant, *namespace, *local, rest),
        _ => return Err(WebError::new(404, format!("no such path: {TOPICS}"))),
    };
    let topic = topic_of(domain, tenant, namespace, local)?;
    match (request.verb, rest) {
        (Verb::Post, []) => {
            Ok(RequestParams::new(topic, Operation::Post(Box::new(PostParams::of(&query, &request.event_headers)?))))
        }
        (Verb::Post, ["partitions", partition]) => {
            let partition = partition.parse().map_err(|_| {
                WebError::bad_request(format!("'{}' is not a partition number: they count from 0", shorten(partition)))
            })?;
            Ok(RequestParams {
                target: Target::Topic(topic, Some(partition)),
                operation: Operation::Post(Box::new(PostParams::of(&query, &request.event_headers)?)),
            })
        }
        (Verb::Get, []) => {
            Ok(RequestParams::new(topic, Operation::Stream(Box::new(StreamParams::reader(&query, &request.client)?))))
        }
        (Verb::Get, ["subscription", name]) => {
            let name = SubscriptionName::parse(name)?;
            Ok(RequestParams::new(topic, Operation::Stream(Box::new(StreamParams::consumer(&query, name.as_str())?))))
        }
        (Verb::Post, ["subscription", name, "ack"]) => {
            let subscription = SubscriptionName::parse(name)?;
            Ok(RequestParams::new(topic, Operation::Ack(AckParams::new(subscription))))
        }
        (_, [] | ["partitions", _] | ["subscription", _] | ["subscription", _, "ack"]) => {
            Err(WebError::new(405, format!("this method is not allowed on this path: {TOPICS}")))
        }
        _ => Err(WebError::new(404, format!("no such path: {TOPICS}"))),
    }
}

impl RequestParams {
    fn new(topic: TopicName, operation: Operation) -> Self {
        Self { target: Target::Topic(topic, None), operation }
    }

    /// The tenant whose share of HTTP clients the request counts against.
    pub fn tenant(&self) -> &TenantName {
        self.target.tenant()
    }

    pub(crate) fn target(&self) -> &Target {
        &self.target
    }

    /// Whether it is served over a WebSocket.
    pub fn is_socket(&self) -> bool {
        matches!(self.operation, Operation::Produce(_) | Operation::Consume(_))
    }

    /// Whether the request body is needed.
    pub fn has_body(&self) -> bool {
        matches!(self.operation, Operation::Post(_) | Operation::Ack(_))
    }

    /// Whether a missing topic may be created for it, where its namespace allows that.
    pub(crate) fn may_create_topic(&self) -> bool {
        !matches!(self.operation, Operation::Ack(_))
    }

    /// Parses the request body.
    pub(crate) fn set_body(&mut self, body: Bytes, content_type: Option<&str>) -> Result<(), WebError> {
        match &mut self.operation {
            Operation::Post(params) => params.set_body(body, content_type),
            Operation::Ack(params) => params.set_body(&body),
            Operation::Produce(_) | Operation::Consume(_) | Operation::Stream(_) => Ok(()),
        }
    }

    pub(crate) fn adapt_to_topic(&mut self, is_kafka: bool) {
        match &mut self.operation {
            Operation::Produce(spec) => spec.adapt_to_topic(is_kafka),
            Operation::Post(params) => params.spec.adapt_to_topic(is_kafka),
            Operation::Consume(_) | Operation::Stream(_) | Operation::Ack(_) => (),
        }
    }

    /// Starts the operation on the topic or its partitions.
    pub(crate) fn open_handler(
        self,
        now: Now,
        topics: &[TopicName],
        fx: &mut Effects<HandlerAction>,
    ) -> Result<(Box<dyn Handler>, Transition), WebError> {
        let handler: Box<dyn Handler> = match self.operation {
            Operation::Produce(spec) => Box::new(ProduceSocket::open(now, topics, spec, fx)),
            Operation::Consume(params) => Box::new(ConsumeSocket::open(now, self.target, topics, *params, fx)?),
            Operation::Post(params) => Box::new(PostHandler::open(now, topics, *params, fx)?),
            Operation::Stream(params) => Box::new(StreamHandler::open(now, &self.target, topics, *params, fx)?),
            Operation::Ack(params) => Box::new(AckHandler::open(topics, params, fx)?),
        };
        // A pattern may match no topic yet.
        Ok((handler, if topics.is_empty() { Transition::Begin } else { Transition::Wait }))
    }
}
