//! Playground provisioning: files for the children, then tenants, namespaces and peers through the admin API.

use super::node::{NodeSpec, TlsPorts, WITNESS};
use super::world::World;
use auth::{SigningKey, TokenClaims, create_token};
use client::access::{Caller, WebUrl};
use client::exit::Failure;
use client::http::{HttpClient, HttpResponse};
use client::secret::{new_secret, write_secret};
use net::tls::{GeneratedCertificates, ensure_certificates};
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};

/// Roles with a token.
pub(super) const ROLES: [&str; 3] = ["admin", "acme", "globex"];
/// The namespace for the failover tutorial; the steady load is not affected.
pub(super) const FAILOVER_NAMESPACE: &str = "acme/payments";
/// The topic of the steady load.
pub(super) const LOAD_TOPIC: &str = "persistent://acme/orders/playground";

/// The playground's own credentials.
#[derive(Clone, Debug)]
pub(super) struct Callers {
    pub(super) admin: Caller,
    pub(super) acme: Caller,
}

pub(super) fn token_file(data: &Path, role: &str) -> PathBuf {
    data.join("tokens").join(format!("{role}.jwt"))
}

/// The CA certificate for `--tls`.
pub(super) fn trust_file(data: &Path) -> PathBuf {
    data.join("tls").join("ca.pem")
}

/// Writes the secret, the tokens and one configuration per node. Credentials from an earlier run stay valid.
pub(super) fn write_files(data: &Path, specs: &[NodeSpec]) -> Result<Callers, Failure> {
    let make =
        |dir: &Path| fs::create_dir_all(dir).map_err(|e| Failure::io(format!("cannot make {}", dir.display()), e));
    make(&data.join("tokens"))?;
    let secret_file = data.join("secret.key");
    let secret = match fs::read(&secret_file) {
        Ok(secret) => secret,
        Err(_) => {
            let secret = new_secret()?;
            write_secret(&secret_file, &secret)?;
            secret
        }
    };
    let key = SigningKey::Hmac(secret);
    let mut tokens = Vec::new();
    for role in ROLES {
        let token = create_token(&key, &TokenClaims::of_role(role)).map_err(Failure::config)?;
        write_secret(&token_file(data, role), token.as_bytes())?;
        tokens.push(token);
    }
    let own = match specs.iter().any(|spec| spec.tls_ports.is_some()) {
        true => Some(certificates(data)?),
        false => None,
    };
    for spec in specs {
        make(&spec.dir)?;
        let file = spec.dir.join("node.toml");
        let cluster = cluster_toml(data, spec, specs)?;
        fs::write(&file, node_toml(spec, &secret_file) + &tls_toml(spec, own.as_ref()) + &cluster)
            .map_err(|error| Failure::io(format!("cannot write {}", file.display()), error))?;
    }
    match tokens.as_slice() {
        [admin, acme, ..] => {
            let caller = |token: &str| Caller::with_token(token, own.as_ref().map(|own| own.trust.clone()));
            Ok(Callers { admin: caller(admin), acme: caller(acme) })
        }
        _ => Err(Failure::config("the playground has no roles")),
    }
}

/// One certificate for all nodes, from a CA stored in the playground's directory.
fn certificates(data: &Path) -> Result<GeneratedCertificates, Failure> {
    let names = ["localhost", "127.0.0.1"].map(str::to_owned).into();
    ensure_certificates(&data.join("tls"), &names).map_err(Failure::config)
}

fn tls_toml(spec: &NodeSpec, own: Option<&GeneratedCertificates>) -> String {
    let (Some(ports), Some(own)) = (spec.tls_ports, own) else { return String::new() };
    let file = Value::from(own.server.display().to_string());
    let TlsPorts { pulsar, https, kafka, mqtt, amqp } = ports;
    format!(
        "\n[tls]\npulsar_port = {pulsar}\nhttps_port = {https}\nkafka_port = {kafka}\nmqtt_port = {mqtt}\n\
         amqp_port = {amqp}\ncertificate_file = {file}\n"
    )
}

/// The `[node]` section in a multi-node region: all nodes are seed nodes and share one identity. The watchdog is off, because
/// freezing and thawing a node is part of the demo.
fn cluster_toml(data: &Path, spec: &NodeSpec, specs: &[NodeSpec]) -> Result<String, Failure> {
    let nodes: Vec<String> = specs
        .iter()
        .filter(|other| other.region == spec.region)
        .map(|other| format!("\"127.0.0.1:{}\"", other.peer_port))
        .collect();
    if nodes.len() < 2 {
        return Ok(String::new());
    }
    let identity = data.join(format!("{}-identity", spec.region));
    let region = base::RegionName::parse(&spec.region).map_err(Failure::config)?;
    net::identity::Identity::load_or_create(&identity, &region)
        .map_err(|error| Failure::io("cannot make an identity", error))?;
    let identity = Value::from(identity.display().to_string());
    let founders = nodes.join(", ");
    let port = spec.peer_port;
    Ok(format!("\n[node]\nfounders = [{founders}]\npeer_port = {port}\nidentity = {identity}\nwatchdog_ms = 0\n"))
}

fn node_toml(spec: &NodeSpec, secret: &Path) -> String {
    let text = |path: &Path| Value::from(path.display().to_string()).to_string();
    let data = text(&spec.dir.join("data"));
    let secret = text(secret);
    format!(
        "# Written by `meridian playground`.\n[server]\ndata = {data}\nregion = \"{region}\"\nregion_number = {number}\n\
         bind = \"127.0.0.1\"\npulsar_port = {pulsar}\nhttp_port = {http}\nkafka_port = {kafka}\n\
         mqtt_port = {mqtt}\namqp_port = {amqp}\nsql_port = {sql}\nquic_port = {quic}\n\n\
         [auth]\nauthentication_enabled = true\nauthorization_enabled = true\n\
         super_user_roles = [\"admin\"]\ntoken_secret_key = {secret}\n",
        region = spec.region,
        number = spec.number,
        pulsar = spec.pulsar_port,
        http = spec.http_port,
        kafka = spec.kafka_port,
        mqtt = spec.mqtt_port,
        amqp = spec.amqp_port,
        sql = spec.sql_port,
        quic = spec.quic_port,
    )
}

/// One region's admin API.
struct Region<'a> {
    spec: &'a NodeSpec,
    http: HttpClient,
}

impl Region<'_> {
    async fn call(&self, method: &str, path: &str, body: &Value) -> Result<HttpResponse, Failure> {
        self.http.send(method, &format!("/admin/v2/{path}"), Some(body)).await
    }

    /// Sends a request that must succeed.
    async fn set(&self, method: &str, path: &str, body: &Value) -> Result<(), Failure> {
        let response = self.call(method, path, body).await?;
        if response.is_success() { Ok(()) } else { Err(self.refused(method, path, &response)) }
    }

    /// Creates an object, or brings an existing one up to date with `update`.
    async fn ensure(&self, path: &str, body: &Value, update: Option<(&str, &Value)>) -> Result<(), Failure> {
        let response = self.call("PUT", path, body).await?;
        match (response.status, update) {
            (409, Some((path, body))) => self.set("POST", path, body).await,
            (409, None) => Ok(()),
            _ if response.is_success() => Ok(()),
            _ => Err(self.refused("PUT", path, &response)),
        }
    }

    fn refused(&self, method: &str, path: &str, response: &HttpResponse) -> Failure {
        Failure::refused(format!("region {} refused {method} {path}: {}", self.spec.region, response.reason()))
    }

    async fn own_record(&self) -> Result<Value, Failure> {
        let path = format!("clusters/{}", self.spec.region);
        let response = self.http.send("GET", &format!("/admin/v2/{path}"), None).await?;
        if response.is_success() { Ok(response.json()) } else { Err(self.refused("GET", &path, &response)) }
    }
}

/// Registers the regions with each other, and creates the tenants and namespaces.
pub(super) async fn provision(world: &World, callers: &Callers) -> Result<(), Failure> {
    let mut regions = Vec::new();
    for region in world.regions().iter().map(String::as_str).chain([WITNESS]) {
        let Some(spec) = world.all_specs().find(|spec| spec.region == region) else { continue };
        let http = HttpClient::new(WebUrl::parse(&spec.admin_url())?, callers.admin.clone());
        regions.push(Region { spec, http });
    }
    let mut records = Vec::new();
    for region in &regions {
        records.push((region.spec, region.own_record().await?));
    }
    for region in &regions {
        register_peers(world, region, &records).await?;
    }
    regions.retain(|region| !region.spec.is_witness());
    let names: Vec<&str> = regions.iter().map(|region| region.spec.region.as_str()).collect();
    for region in &regions {
        provision_region(region, &names).await?;
    }
    Ok(())
}

async fn register_peers(world: &World, region: &Region<'_>, records: &[(&NodeSpec, Value)]) -> Result<(), Failure> {
    for (peer, record) in records.iter().filter(|(peer, _)| peer.region != region.spec.region) {
        let body = json!({
            "serviceUrl": peer.http_url(),
            "brokerServiceUrl": peer.pulsar_url(),
            "serviceUrlTls": peer.tls_ports.map(|_| peer.admin_url()),
            "brokerServiceUrlTls": peer.tls_ports.map(|_| peer.client_url()),
            "replicatorUrl": world.replicator_url(&region.spec.region, &peer.region),
            "replicatorTrust": record.get("replicatorTrust"),
            "regionNumber": peer.number,
            "witness": peer.is_witness(),
        });
        let path = format!("clusters/{}", peer.region);
        region.ensure(&path, &body, Some((&path, &body))).await?;
    }
    Ok(())
}

async fn provision_region(region: &Region<'_>, names: &[&str]) -> Result<(), Failure> {
    let use_topics = json!(["produce", "consume"]);
    for tenant in ["acme", "globex"] {
        let path = format!("tenants/{tenant}");
        let body = json!({ "adminRoles": [tenant], "allowedClusters": names });
        region.ensure(&path, &body, Some((&path, &body))).await?;
    }
    let replicated = json!({ "replication_clusters": names });
    let orders = ("namespaces/acme/orders/replication", &json!(names));
    region.ensure("namespaces/acme/orders", &replicated, Some(orders)).await?;
    // The load resends after a lost connection, so it needs deduplication.
    region.set("POST", "namespaces/acme/orders/deduplication", &json!(true)).await?;
    region.set("POST", "namespaces/acme/orders/permissions/acme", &use_topics).await?;
    let payments = format!("namespaces/{FAILOVER_NAMESPACE}");
    region.ensure(&payments, &replicated, Some((&format!("{payments}/replication"), &json!(names)))).await?;
    region.set("POST", &format!("{payments}/deduplication"), &json!(true)).await?;
    region.set("POST", &format!("{payments}/replicateSubscriptionState"), &json!(true)).await?;
    region.set("POST", &format!("{payments}/permissions/acme"), &use_topics).await?;
    region.ensure("namespaces/globex/events", &json!({}), None).await?;
    let quota = json!({ "publishThrottlingRateInMsg": 100, "publishThrottlingRateInByte": -1 });
    region.set("POST", "namespaces/globex/events/namespacePublishRate", &quota).await?;
    region.set("POST", "namespaces/globex/events/permissions/globex", &use_topics).await?;
    for role in ROLES {
        region.set("POST", &format!("namespaces/public/default/permissions/{role}"), &use_topics).await?;
    }
    Ok(())
}
