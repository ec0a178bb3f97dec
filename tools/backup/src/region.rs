//! Region client for backup and restore. Uses the caller's permissions and retries when a node is lost.

use super::cut::{COMPACTION, LogSnapshot};
use super::manifest::Schema;
use super::settings::{Keys, Settings};
use crate::options::RegionOptions;
use base::{Backoff, NamespaceName, SubscriptionName, TenantName, TopicName};
use client::access::{Caller, Security, ServiceUrl};
use client::admin::api::{Api, entries, strings};
use client::admin::manifest::setup;
use client::admin::request::argument;
use client::cause::Cause;
use client::clock;
use client::error::ClientError;
use client::exit::Failure;
use client::http::{HttpClient, HttpResponse, encode};
use client::pulsar::{Client, Connection};
use futures_util::{StreamExt, TryStreamExt, stream};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How long to retry without progress.
pub(super) const RETRY_TIMEOUT: Duration = Duration::from_secs(60);
const BACKOFF: Backoff = Backoff::from_millis(100, 250);
/// Maximum concurrent small requests.
pub(super) const REQUESTS_MAX: usize = 16;
/// The settings that decide which messages are kept where no policy does.
const DEFAULTS: [&str; 5] = [
    "defaultRetentionTimeInMinutes",
    "defaultRetentionSizeInMB",
    "ttlDurationDefaultInSeconds",
    "brokerServiceCompactionThresholdInBytes",
    "brokerDeduplicationEnabled",
];

#[derive(Debug)]
pub(super) struct Region {
    pub(super) name: String,
    pub(super) api: Api,
    /// Retries only at a rate limit. For data whose absence only causes a note.
    pub(super) api_once: Api,
    /// Topics copied concurrently.
    pub(super) jobs: usize,
    /// Readers do not request the super user's backup exemption from tenant limits.
    pub(super) apply_tenant_limits: bool,
    proxy: Option<ServiceUrl>,
    /// Forwards the connections to nodes whose own addresses are unreachable.
    admin_port: ServiceUrl,
    caller: Caller,
}

impl Region {
    /// No retries, so that a wrong address or credential fails at once. `tenant` is one that the caller may administer.
    pub(super) async fn discover(options: &RegionOptions, tenant: Option<&TenantName>) -> Result<Self, Failure> {
        let access = options.connection.resolve()?;
        let admin_port = ServiceUrl::of_admin_port(&access.web);
        let caller = access.caller.clone().with_timeout(RETRY_TIMEOUT / 2);
        let api_once = Api::new(HttpClient::new(access.web.clone(), access.caller.clone()));
        let api_once = api_once.with_throttle_retries(RETRY_TIMEOUT);
        let api = Api::new(HttpClient::new(access.web, access.caller));
        let path = |scope: &str| format!("/admin/v2/meridian/geo/status{scope}?topics=0");
        let scope = tenant.map(|tenant| format!("/{}", encode(tenant.as_str()))).unwrap_or_default();
        let mut response = api.request("GET", &path(&scope), None).await?;
        if response.status == 404 && tenant.is_some() {
            response = api.request("GET", &path(""), None).await?;
        }
        let Some(name) = response.json()["region"].as_str().map(str::to_owned) else {
            let needs = "a tenant needs one of its admins; a whole region and a new tenant need a super user";
            return Err(Failure::refused(response.reason()).hint(needs));
        };
        let proxy = options.proxy_url.as_deref().map(ServiceUrl::parse_for_tool).transpose()?;
        let jobs = options.jobs.into();
        let apply_tenant_limits = options.apply_tenant_limits;
        Ok(Self {
            name,
            api: api.with_retries(RETRY_TIMEOUT),
            api_once,
            jobs,
            apply_tenant_limits,
            proxy,
            admin_port,
            caller,
        })
    }

    /// Settings of all tenants and groups, or of those given tenants that exist and the groups that they use.
    pub(super) async fn settings(&self, tenants: Option<Vec<&TenantName>>) -> Result<(Settings, Value), Failure> {
        let scope = tenants.map(|names| names.iter().map(|name| (name.to_string(), Value::Null)).collect::<Keys>());
        let groups = json!(scope.as_ref().map(|_| Keys::new()));
        let (file, fetched) = setup::read_with_raw(&self.api, &groups, &json!(scope)).await?;
        let mut settings = Settings::of_file(file.clone())?;
        crate::raw_settings::record(&mut settings, &fetched, &self.name);
        if scope.is_some() {
            for (name, _) in settings.groups_in_use() {
                // A tenant admin may not read resource groups.
                if let Some(response) = Some(self.group(&name).await?).filter(HttpResponse::is_success) {
                    settings.resource_groups.insert(name, response.json());
                }
            }
        }
        Ok((settings, file))
    }

    pub(super) async fn group(&self, name: &str) -> Result<HttpResponse, Failure> {
        self.api.request("GET", &format!("/admin/v2/resourcegroups/{}", encode(name)), None).await
    }

    /// Whether a tenant's new messages are always encrypted at rest.
    pub(super) async fn is_encrypted(&self, tenant: &TenantName) -> Result<bool, Failure> {
        Ok(self.api.find(&encryption_of(tenant)).await?["state"].as_str().is_some_and(|state| state != "off"))
    }

    /// The non-partitioned persistent topics and the partitions, with those of functions and services, of one tenant or of all.
    pub(super) async fn logs(&self, tenant: Option<&TenantName>) -> Result<Vec<TopicName>, Failure> {
        let tenants = match tenant {
            Some(tenant) => vec![tenant.clone()],
            None => self.list(vec!["/admin/v2/tenants".to_owned()]).await?,
        };
        let paths = tenants.iter().map(|tenant| format!("/admin/v2/namespaces/{}", encode(tenant.as_str())));
        let namespaces: Vec<NamespaceName> = self.list(paths.collect()).await?;
        let path = |name: &NamespaceName| {
            let tenant = encode(name.tenant().as_str());
            let local = encode(name.local());
            format!("/admin/v2/persistent/{tenant}/{local}?includeSystemTopic=true")
        };
        let mut logs: Vec<TopicName> =
            self.list(namespaces.iter().filter(|name| name.to_string() != "pulsar/system").map(path).collect()).await?;
        logs.retain(|topic| !topic.is_system() || crate::system_topics::contains(topic));
        Ok(logs)
    }

    /// Whether these include system topics, and the caller is no super user.
    pub(super) async fn denies_system_topics(
        &self,
        topics: impl IntoIterator<Item = &TopicName>,
    ) -> Result<bool, Failure> {
        Ok(topics.into_iter().any(crate::system_topics::contains) && !self.is_super_user().await?)
    }

    pub(super) async fn is_super_user(&self) -> Result<bool, Failure> {
        Ok(!matches!(self.api.request("GET", "/admin/v2/tenants", None).await?.status, 401 | 403))
    }

    async fn list<T: DeserializeOwned>(&self, paths: Vec<String>) -> Result<Vec<T>, Failure> {
        let lists: Vec<Value> =
            stream::iter(&paths).map(|path| self.api.find(path)).buffered(REQUESTS_MAX).try_collect().await?;
        lists.iter().flat_map(strings).map(|name| read(&json!(name), "a listing")).collect()
    }

    /// `None`: there is no such topic.
    pub(super) async fn snapshot(&self, topic: &TopicName) -> Result<Option<LogSnapshot>, Failure> {
        let mut shape = None::<LogSnapshot>;
        let mut page = "0:0".to_owned();
        loop {
            let info = self.api.find(&format!("{}/internal-info?whole=true&page={page}", path_of(topic))).await?;
            if info.is_null() {
                return Ok(None);
            }
            let unexpected = || Failure::refused(format!("{topic} is partitioned now, or its server is not Meridian"));
            let part = crate::snapshot::parse(&info).ok_or_else(unexpected)?;
            match &mut shape {
                // A topic that was deleted and created again meanwhile has other acknowledgements.
                Some(shape) if shape.created_ms == part.created_ms => crate::snapshot::add_page(shape, part),
                Some(_) => return Ok(None),
                None => shape = Some(part),
            }
            let Some(next) = info["nextPage"].as_str() else { return Ok(shape) };
            page = encode(next);
        }
    }

    /// The values of [`DEFAULTS`]; none if the caller is no super user.
    pub(super) async fn defaults(&self) -> Result<BTreeMap<String, String>, Failure> {
        let all = self.api.request("GET", "/admin/v2/brokers/configuration/runtime", None).await?.json();
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        Ok(DEFAULTS.iter().filter_map(|name| Some(((*name).to_owned(), text(all.get(name)?)))).collect())
    }

    /// Uses a route that every role may read.
    pub(super) async fn lacks_object_class(&self) -> Result<bool, Failure> {
        Ok(self.api.find("/admin/v2/meridian/console/caller").await?["hasObjectClass"] != true)
    }

    pub(super) async fn deduplicates(&self, topic: &TopicName) -> Result<bool, Failure> {
        let path = format!("{}/deduplicationEnabled?applied=true", path_of(&topic.partitioned()));
        Ok(self.api.find(&path).await? == true)
    }

    /// The active schema versions, oldest first.
    pub(super) async fn schemas(&self, topic: &TopicName) -> Result<Vec<Schema>, Failure> {
        let all = self.api.find(&format!("{}/schemas", schemas_of(topic))).await?;
        let all = all["getSchemaResponses"].as_array().into_iter().flatten().filter_map(schema_of);
        Ok(all.map(|schema| Schema { in_force: true, ..schema }).collect())
    }

    /// One schema version, even if it was deleted.
    pub(super) async fn schema(&self, topic: &TopicName, version: u64) -> Result<Option<Schema>, Failure> {
        if i64::try_from(version).is_err() {
            return Ok(None);
        }
        Ok(schema_of(&self.api.find(&format!("{}/schema/{version}", schemas_of(topic))).await?))
    }

    /// Sends a modifying request. `None` if the object already exists.
    pub(super) async fn change(
        &self,
        method: &str,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Option<Value>, Failure> {
        let response = self.api.request(method, path, body).await?;
        let message = || format!("{method} {path}: {}", response.reason());
        match response.status {
            200..300 => Ok(Some(response.json())),
            409 if method == "PUT" => Ok(None),
            // A node may not yet see an object that another node just created.
            404 | 503 => Err(Failure::unreachable(message())),
            _ => Err(Failure::refused(message())),
        }
    }

    /// Connects to the topic's owner. The lookup uses the admin API, so that both connections go to the same region.
    pub(super) async fn connect(&self, topic: &TopicName) -> Result<Arc<Connection>, Failure> {
        if let Some(proxy) = &self.proxy {
            return Client::new(proxy, &self.caller).owner(&topic.to_string()).await.map_err(classify_error);
        }
        let path = format!("/lookup/v2/topic/{}?local=true", argument("topic", &topic.to_string()).unwrap_or_default());
        let owner = self.api.find(&path).await?;
        // Never downgrade from TLS to plaintext.
        let url = owner["brokerUrl"]
            .as_str()
            .filter(|_| self.admin_port.security == Security::Plaintext)
            .or_else(|| owner["brokerUrlTls"].as_str());
        match url {
            Some(url) => {
                let client = Client::new(&self.admin_port, &self.caller);
                client.connect_to_node(&ServiceUrl::parse(url)?).await.map_err(classify_error)
            }
            None if owner.is_null() => Err(Failure::unreachable("no server owns it")),
            None => Err(Failure::config("its server has no TLS port: give a plaintext one with --service-url")),
        }
    }
}

pub(super) type SubscriptionInfo = (BTreeMap<String, String>, bool);

/// Whether the topic was ever compacted, or is being compacted. Independent of [`Region::snapshot`].
pub(super) async fn has_compaction(api: &Api, topic: &TopicName) -> Result<bool, Failure> {
    let response = api.find(&format!("{}/compaction", path_of(topic))).await?;
    Ok(response["status"].as_str().is_some_and(|status| status != "NOT_RUN"))
}

/// The properties of each durable subscription, and whether it is replicated.
pub(super) async fn subscriptions(
    api: &Api,
    topic: &TopicName,
) -> Result<BTreeMap<SubscriptionName, SubscriptionInfo>, Failure> {
    let stats = api.find(&format!("{}/stats?excludePublishers=true&excludeConsumers=true", path_of(topic))).await?;
    let durable =
        entries(&stats["subscriptions"]).filter(|(name, one)| one["isDurable"] == true && *name != COMPACTION);
    let info = |(name, one): (&String, &Value)| {
        let properties: Option<_> = read(&one["subscriptionProperties"], "stats")?;
        Ok((read(&json!(name), "stats")?, (properties.unwrap_or_default(), one["isReplicated"] == true)))
    };
    durable.map(info).collect()
}

/// When a log was created, which tells it from a deleted one of the same name; `None` if it does not exist.
pub(super) async fn created_ms(api: &Api, topic: &TopicName) -> Result<Option<u64>, Failure> {
    let info = api.find(&format!("{}/internal-info", path_of(topic))).await?;
    Ok(info["creationDate"].as_str().and_then(crate::time::date))
}

const FEWER_JOBS: &str = "Each job needs a consumer and up to two connections: raise the limit, or lower --jobs";

/// Consecutive failures to reach the region, or to connect within the tenant's limits.
#[derive(Default)]
pub(super) struct Outage {
    started: Option<Instant>,
    failures: u32,
}

impl Outage {
    /// Waits before the next attempt. Returns the failure if it is final, or if the outage has lasted too long.
    pub(super) async fn back_off(&mut self, failure: Failure) -> Result<(), Failure> {
        // Other jobs may be using up the quota.
        let is_limited = failure.cause() == Some(Cause::ClientQuota);
        let is_transient = is_limited || failure.is_unreachable();
        if !is_transient || self.started.get_or_insert_with(clock::now).elapsed() >= RETRY_TIMEOUT {
            // Without its cause, an outer loop does not wait for the quota again.
            return Err(if is_limited { failure.hint(FEWER_JOBS).with_cause(None) } else { failure });
        }
        tokio::time::sleep(BACKOFF.record_failure(&mut self.failures)).await;
        Ok(())
    }
}

/// Retries while the region is unreachable or not ready.
pub(super) async fn with_retry<T>(mut work: impl AsyncFnMut() -> Result<T, Failure>) -> Result<T, Failure> {
    let mut outage = Outage::default();
    loop {
        let began = clock::now();
        let failure = match Box::pin(work()).await {
            Err(failure) => failure,
            done => return done,
        };
        // An attempt that lasted much longer than any of its timeouts has made progress.
        if began.elapsed() >= 3 * RETRY_TIMEOUT {
            outage = Outage::default();
        }
        outage.back_off(failure).await?;
    }
}

/// The usual conversion, except that a transient rejection counts as unreachable and is thus retried.
pub fn classify_error(error: ClientError) -> Failure {
    if error.is_throttled() { Failure::unreachable(error.describe()).with_cause(error.cause()) } else { error.into() }
}

/// Prefixes a failure with the topic's name.
pub(super) fn in_topic(topic: &TopicName) -> impl FnOnce(Failure) -> Failure {
    move |failure| failure.map_reason(|message| format!("{topic}: {message}"))
}

pub fn path_of(topic: &TopicName) -> String {
    format!("/admin/v2/{}", argument("topic", &topic.to_string()).unwrap_or_default())
}

pub(super) fn encryption_of(tenant: &TenantName) -> String {
    format!("/admin/v2/tenants/{}/encryption", encode(tenant.as_str()))
}

pub fn schemas_of(topic: &TopicName) -> String {
    format!("/admin/v2/schemas/{}", argument("subject", &topic.to_string()).unwrap_or_default())
}

fn read<T: DeserializeOwned>(value: &Value, what: &str) -> Result<T, Failure> {
    T::deserialize(value).map_err(|error| Failure::refused(format!("unexpected server response in {what}: {error}")))
}

fn schema_of(shown: &Value) -> Option<Schema> {
    let definition = json!({ "type": shown["type"], "schema": shown["data"], "properties": shown["properties"] });
    Some(Schema {
        version: shown["version"].as_u64()?,
        registered_ms: shown["timestamp"].as_u64()?,
        in_force: false,
        definition,
    })
}

/// Splits `items` into request bodies within both limits. An item above `bytes_max` is sent alone.
pub(super) fn batches<T>(
    mut items: &[T],
    count_max: usize,
    bytes_max: usize,
    size: fn(&T) -> usize,
) -> impl Iterator<Item = &[T]> {
    std::iter::from_fn(move || {
        let mut bytes = 0;
        let fitting = items.iter().take(count_max).take_while(|item| {
            bytes += size(item);
            bytes <= bytes_max
        });
        items.split_off(..fitting.count().max(1))
    })
}
