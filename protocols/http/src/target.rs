//! The topics that a request names: one, a list, or a pattern.
//!
//! **Out of scope**  Looking them up (`lookup`), and following a pattern while the client reads (`socket`).

use crate::handler::HandlerAction;
use crate::query::{Query, shorten};
use crate::response::WebError;
use api::request::{ClientRequest, ListTopicsRequest};
use base::{Domain, NameError, NamespaceName, TenantName, TopicName};

#[derive(Clone, Debug)]
pub(crate) enum Target {
    /// A topic, or only one of its partitions.
    Topic(TopicName, Option<u32>),
    /// Never empty.
    List(Vec<TopicName>),
    Pattern(Pattern),
}

/// A regular expression for the topics of one namespace.
#[derive(Clone, Debug)]
pub(crate) struct Pattern {
    request: ListTopicsRequest,
    /// The part after the namespace.
    local: String,
    /// The client's dead letter topic: reading it would send dead letters round in a loop.
    pub excluded: Option<TopicName>,
}

impl Target {
    /// From the parameter `topics` or `topicsPattern`.
    ///
    /// # Errors
    /// Not exactly one of them is given, or it is invalid.
    pub(crate) fn of(query: &Query) -> Result<Self, WebError> {
        match (query.text("topics"), query.text("topicsPattern")) {
            (Some(list), None) => {
                let names = list.split(',').map(|name| TopicName::parse(name.trim())).collect::<Result<Vec<_>, _>>()?;
                check_count(names.len())?;
                Ok(Self::List(names))
            }
            (None, Some(pattern)) => Pattern::parse(pattern).map(Self::Pattern),
            _ => Err(WebError::bad_request("give exactly one of the parameters topics=A,B and topicsPattern=REGEX")),
        }
    }

    /// The topics that are named one by one.
    pub(crate) fn named(&self) -> &[TopicName] {
        match self {
            Self::Topic(topic, _) => std::slice::from_ref(topic),
            Self::List(topics) => topics,
            Self::Pattern(_) => &[],
        }
    }

    /// The tenant; for a list, that of the first topic.
    pub(crate) fn tenant(&self) -> &TenantName {
        match self {
            Self::Pattern(pattern) => pattern.request.namespace.tenant(),
            Self::Topic(..) | Self::List(_) => self.named()[0].tenant(),
        }
    }

    /// As in Pulsar, it is named after the first topic or the pattern.
    pub(crate) fn default_dead_letter_topic(&self, subscription: &str) -> Result<TopicName, NameError> {
        let (domain, namespace, local) = match self {
            Self::Pattern(Pattern { request, local, .. }) => (request.domain, &request.namespace, local.as_str()),
            Self::Topic(..) | Self::List(_) => {
                let first = &self.named()[0];
                (first.domain(), first.namespace(), first.local())
            }
        };
        TopicName::new(domain, namespace.clone(), &format!("{local}-{subscription}-DLQ"))
    }
}

impl Pattern {
    /// Takes the same three forms as a topic name. The namespace must be spelled out.
    fn parse(text: &str) -> Result<Self, WebError> {
        let invalid = || {
            WebError::bad_request(format!(
                "topicsPattern={}: it takes persistent://TENANT/NAMESPACE/REGEX",
                shorten(text)
            ))
        };
        let (domain, rest) = match text.split_once("://") {
            Some((domain, rest)) => (Domain::parse(domain).ok_or_else(invalid)?, rest),
            None => (Domain::Persistent, text),
        };
        let (namespace, local) = match rest.splitn(3, '/').collect::<Vec<_>>()[..] {
            [tenant, namespace, local] => (NamespaceName::new(tenant, namespace)?, local),
            [local] if rest == text => (NamespaceName::new("public", "default")?, local),
            _ => return Err(invalid()),
        };
        let pattern = format!("{namespace}/{local}");
        Ok(Self { request: ListTopicsRequest { namespace, domain, pattern }, local: local.to_owned(), excluded: None })
    }

    pub(crate) fn request(&self) -> HandlerAction {
        HandlerAction::Request(ClientRequest::ListTopics(Box::new(self.request.clone())))
    }

    /// The topics to read among the names in the broker's response.
    ///
    /// # Errors
    /// There are too many.
    pub(crate) fn topics(&self, names: &[String]) -> Result<Vec<TopicName>, WebError> {
        let mut topics = names.iter().map(|name| TopicName::parse(name)).collect::<Result<Vec<_>, _>>()?;
        topics.retain(|topic| self.excluded.as_ref() != Some(&topic.partitioned()));
        check_count(topics.len())?;
        Ok(topics)
    }
}

/// # Errors
/// One client cannot read so many topics and partitions.
pub(crate) fn check_count(count: usize) -> Result<(), WebError> {
    if count <= PARTITIONS_MAX as usize {
        return Ok(());
    }
    let text = format!(
        "a WebSocket reads at most {PARTITIONS_MAX} topics and partitions, and this one names more: name fewer, or use a \
         Pulsar client"
    );
    Err(WebError::new(412, text))
}

/// Maximum partitions per client.
pub(crate) const PARTITIONS_MAX: u32 = 1000;
