//! Sorted topic listings. Names are collected and then serialized in batches, yielding in between. A topic that exists throughout
//! is listed exactly once.

use crate::HttpResponse;
use crate::handler::access::{Access, Target, is_allowed};
use crate::handler::call::Call;
use crate::handler::record::policies;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, unset};
use base::{Domain, NamespaceName, TopicName};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::ops::Range;
use tenancy::{BundleRange, Object, Operation, OwnedCaller, is_permitted, topic_hash};

/// Names handled per step, and per batch before yielding.
const STEP_NAMES: usize = 100;
const BATCH_NAMES: usize = 2_000;

pub(crate) fn of_namespace(context: &Context<'_>, call: Call) -> Next {
    let domains: &[Domain] = match call.query.get("mode").map(|mode| mode.to_ascii_uppercase()).as_deref() {
        Some("NON_PERSISTENT" | "NON-PERSISTENT") => &[Domain::NonPersistent],
        Some("ALL") => &[Domain::Persistent, Domain::NonPersistent],
        Some("PERSISTENT" | "") | None => &[Domain::Persistent],
        Some(_) => {
            call.warnings.add("list mode", "mode is ignored: it must be PERSISTENT, NON_PERSISTENT or ALL");
            &[Domain::Persistent]
        }
    };
    list(context, &call, with_partitions(domains), None)
}

pub(crate) fn of_domain(context: &Context<'_>, call: Call) -> Next {
    let bundle = call.query.get("bundle").filter(|text| !text.is_empty());
    let bundle = bundle.map(|text| bundle_of(text)).transpose().unwrap_or_else(|error| {
        call.warnings.add("list bundle", format!("bundle is ignored: {}", error.reason));
        None
    });
    list(context, &call, with_partitions(&[call.domain()]), bundle)
}

/// The non-persistent topics of one bundle.
pub(crate) fn of_bundle(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.namespace()?;
    if call.domain() == Domain::Persistent {
        let reason = "this lists non-persistent topics; for others write ?bundle= behind the namespace";
        return Err(ApiError::new(405, reason));
    }
    let bundles = &policies(context, &namespace)?.bundles;
    let bundle = bundle_of(call.param("bundle"))?;
    if !bundles.ranges().any(|own| own == bundle) {
        return Err(ApiError::bad_value(format!("namespace {namespace} has no bundle {bundle}")));
    }
    list(context, &call, with_partitions(&[Domain::NonPersistent]), Some(bundle))
}

pub(crate) fn partitioned(context: &Context<'_>, call: Call) -> Next {
    list(context, &call, vec![Source::Partitioned(call.domain(), None)], None)
}

fn bundle_of(text: &str) -> Result<BundleRange, ApiError> {
    BundleRange::parse(text).ok_or_else(|| ApiError::bad_value("a bundle is written 0x00000000_0x40000000"))
}

/// Sources for topics and individual partitions, including partitions not created yet.
fn with_partitions(domains: &[Domain]) -> Vec<Source> {
    domains.iter().flat_map(|domain| [Source::Topics(*domain, None), Source::AllPartitions(*domain, None)]).collect()
}

fn list(context: &Context<'_>, call: &Call, sources: Vec<Source>, bundle: Option<BundleRange>) -> Next {
    let namespace = call.known_namespace(context)?;
    let with_system = call.flag("includeSystemTopic");
    let sees_all = is_allowed(context, Access::On(Operation::ListTopics, Target::Namespace), call);
    let viewer = call.identity.as_ref().filter(|_| !sees_all).map(|identity| identity.caller().into());
    Listing { namespace, bundle, viewer, with_system, sources, names: BTreeSet::new(), text: vec![b'['] }
        .advance(context)
}

/// Names still to collect. A directory source resumes after the given topic.
enum Source {
    Topics(Domain, Option<TopicName>),
    Partitioned(Domain, Option<TopicName>),
    AllPartitions(Domain, Option<TopicName>),
    Partitions(TopicName, Range<u32>),
}

struct Listing {
    namespace: NamespaceName,
    bundle: Option<BundleRange>,
    with_system: bool,
    /// Set if ACLs hide some topics from the caller.
    viewer: Option<OwnedCaller>,
    sources: Vec<Source>,
    /// Collected but not serialized yet.
    names: BTreeSet<TopicName>,
    text: Vec<u8>,
}

impl Listing {
    fn advance(mut self, context: &Context<'_>) -> Next {
        let mut handled = 0;
        while handled < BATCH_NAMES {
            handled += 1 + match self.sources.pop() {
                Some(source) => self.gather(source, context),
                None if self.names.is_empty() => {
                    self.text.push(b']');
                    return Ok(Step::Reply(HttpResponse { body: Bytes::from(self.text).into(), ..unset() }));
                }
                None => self.write(),
            };
        }
        Step::queue(move |context| self.advance(context))
    }

    /// Takes the next names from a source and requeues its remainder. Returns the number taken.
    fn gather(&mut self, source: Source, context: &Context<'_>) -> usize {
        let directory = context.directory();
        let rules = &context.core.authorization;
        let partitioned = |domain, after: Option<TopicName>| {
            directory.partitioned_of(&self.namespace, domain, after.as_ref().map(TopicName::local), STEP_NAMES)
        };
        let mut names = Vec::new();
        match source {
            Source::Topics(domain, after) => {
                names = directory.topics_of(&self.namespace, domain, after.as_ref().map(TopicName::local), STEP_NAMES);
                self.sources.extend(names.last().map(|last| Source::Topics(domain, Some(last.clone()))));
            }
            Source::Partitioned(domain, after) => {
                names.extend(partitioned(domain, after).into_iter().map(|(name, _)| name));
                self.sources.extend(names.last().map(|last| Source::Partitioned(domain, Some(last.clone()))));
            }
            Source::AllPartitions(domain, after) => {
                let topics = partitioned(domain, after);
                self.sources.extend(topics.last().map(|(last, _)| Source::AllPartitions(domain, Some(last.clone()))));
                self.sources.extend(topics.into_iter().map(|(topic, count)| Source::Partitions(topic, 0..count)));
            }
            Source::Partitions(topic, mut left) => {
                names.extend(left.by_ref().take(STEP_NAMES).map(|index| topic.with_partition(index)));
                self.sources.extend((!left.is_empty()).then_some(Source::Partitions(topic, left)));
            }
        }
        let count = names.len();
        names.retain(|name| self.with_system || !name.is_system());
        names.retain(|name| self.bundle.is_none_or(|bundle| bundle.contains(topic_hash(name))));
        if let Some(viewer) = &self.viewer {
            names.retain(|name| {
                is_permitted(directory, Some(viewer.as_caller()), rules, Operation::Lookup, Object::Topic(name))
            });
        }
        self.names.extend(names);
        count
    }

    /// Returns the number of names written.
    fn write(&mut self) -> usize {
        let count = self.names.len().min(STEP_NAMES);
        for name in std::iter::from_fn(|| self.names.pop_first()).take(count) {
            if self.text.len() > 1 {
                self.text.push(b',');
            }
            // Writing a string as JSON to memory cannot fail.
            let _ = serde_json::to_writer(&mut self.text, &name);
        }
        count
    }
}
