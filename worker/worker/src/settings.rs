//! The operator's settings, and what they allow functions to use.

use client::access::{AuthSettings, ClientConfig, ClientSettings};
use client::admin::value::{Kind, read};
use client::exit::Failure;
use connectors::framework::{Grants, HostGrant};
use functions::catalog::Function;
use functions::guest::Limits;
use functions::spec::Secret;
use lake::tables::{Uploads, Warehouse};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use url::Url;

#[derive(clap::Args)]
pub(crate) struct Settings {
    /// Admin API of the region; name several nodes as http://a:8080,b:8080
    #[arg(long, value_name = "URL", env = "MERIDIAN_ADMIN_URL", default_value = "http://127.0.0.1:8080")]
    admin_url: String,
    /// Pulsar port of the region; name several nodes as pulsar://a:6650,b:6650
    #[arg(long, value_name = "URL", env = "MERIDIAN_SERVICE_URL", default_value = "pulsar://127.0.0.1:6650")]
    service_url: String,
    /// File with the token of a super user
    #[arg(long, value_name = "FILE", env = "MERIDIAN_AUTH_TOKEN", hide_env_values = true)]
    pub auth_token: Option<String>,
    /// CA certificates for verifying nodes [default: the system trust store]
    #[arg(long, value_name = "FILE")]
    pub tls_trust_certs: Option<String>,
    /// Client certificate
    #[arg(long, value_name = "FILE")]
    tls_cert: Option<String>,
    /// Private key of the client certificate
    #[arg(long, value_name = "FILE")]
    tls_key: Option<String>,
    /// Directory for cached code and scratch files
    #[arg(long, value_name = "DIR", default_value = "worker-data")]
    pub data: PathBuf,
    /// Name of this worker, unique in the region [default: from the host name and the directory]
    #[arg(long, value_parser = worker_id)]
    pub id: Option<String>,
    /// Memory of all instances together [default: half of the machine's, or of the cgroup's limit]
    #[arg(long, value_name = "SIZE", value_parser = size)]
    pub memory: Option<u64>,
    /// Also run Python and Java functions, as restricted processes
    #[arg(long)]
    pub process_functions: bool,
    /// Interpreter of Python functions
    #[arg(long, value_name = "PATH", default_value = "python3")]
    pub python: PathBuf,
    /// The java command of a JDK
    #[arg(long, value_name = "PATH", default_value = "java")]
    pub java: PathBuf,
    /// Directory with the jars of Pulsar's function runtime
    #[arg(long, value_name = "DIR", requires = "process_functions")]
    pub java_runtime: Option<PathBuf>,
    /// Directory with secrets, as the files TENANT/NAMESPACE/PATH/KEY
    #[arg(long, value_name = "DIR")]
    secrets_dir: Option<PathBuf>,
    /// Let all tenants take code from below this http, https or file URL; repeatable
    #[arg(long, value_name = "URL")]
    pub allow_url: Vec<Url>,
    /// Let a tenant's functions and connectors use this directory; repeatable
    #[arg(long, value_name = "TENANT=DIR", value_parser = grant::<PathBuf>)]
    allow_dir: Vec<(String, PathBuf)>,
    /// Let a tenant's functions and connectors connect to this address; HOST may be *.DOMAIN or *, and PORT *; repeatable
    #[arg(long, alias = "allow-host", value_name = "TENANT=HOST:PORT", value_parser = grant::<HostGrant>)]
    allow_net: Vec<(String, HostGrant)>,
    /// Where new Iceberg tables go: a directory, or an s3, gs or abfss URL [default: DATA/tables]
    #[arg(long, value_name = "DIR|URL", env = "MERIDIAN_TABLES")]
    tables: Option<String>,
    /// Endpoint of that store, unless it is the cloud's own
    #[arg(long, value_name = "URL")]
    tables_endpoint: Option<String>,
    /// Region of that S3 bucket
    #[arg(long, value_name = "REGION")]
    tables_region: Option<String>,
    /// Checksum header of uploads to that S3 bucket [default: sha256]
    #[arg(long, value_name = "KIND", value_parser = ["sha256", "crc64nvme", "off"], ignore_case = true)]
    tables_checksum: Option<String>,
    /// Server-side encryption in that S3 bucket [default: the bucket's]
    #[arg(long, value_name = "KIND", value_parser = ["AES256", "aws:kms", "aws:kms:dsse"])]
    tables_sse: Option<String>,
    /// KMS key for that encryption; implies aws:kms
    #[arg(long, value_name = "KEY")]
    tables_sse_kms_key_id: Option<String>,
    #[command(flatten)]
    pub sql: crate::sql::Settings,
    /// Read the token from standard input, and stop when that closes
    #[arg(long, hide = true)]
    pub supervised: bool,
}

impl Settings {
    pub(crate) fn memory_bytes(&self) -> u64 {
        self.memory.unwrap_or_else(|| available_memory() / 2)
    }

    pub(crate) fn client_config(&self) -> Result<ClientConfig, Failure> {
        let auth = AuthSettings {
            auth_token: self.auth_token.clone(),
            tls_trust_certs: self.tls_trust_certs.clone(),
            tls_cert: self.tls_cert.clone(),
            tls_key: self.tls_key.clone(),
            ..AuthSettings::default()
        };
        let settings = ClientSettings {
            service_url: Some(self.service_url.clone()),
            admin_url: Some(self.admin_url.clone()),
            auth,
        };
        ClientConfig::check(&settings)?;
        ClientConfig::of(vec![settings])
    }

    fn configured_warehouse(&self) -> Result<Warehouse, String> {
        let place = self.tables.clone().unwrap_or_else(|| self.data.join("tables").display().to_string());
        let uploads = Uploads {
            checksum: self.tables_checksum.clone(),
            sse: self.tables_sse.clone(),
            sse_kms_key_id: self.tables_sse_kms_key_id.clone(),
        };
        Warehouse::new(&place, self.tables_endpoint.clone(), self.tables_region.clone())
            .and_then(|warehouse| warehouse.with_uploads(uploads))
            .map_err(|reason| format!("--tables is invalid: {reason}"))
    }

    /// For new tables, whose metadata must name the place that has their files.
    pub(crate) fn warehouse(&self) -> Result<Warehouse, String> {
        let mut warehouse = self.configured_warehouse()?;
        warehouse.url = warehouse.effective_url();
        Ok(warehouse)
    }

    pub(crate) fn check_warehouse(&self) -> Result<(), String> {
        let configured = self.configured_warehouse()?.url;
        let effective = self.warehouse()?.url;
        if configured != effective {
            tracing::warn!(
                "--tables is {configured}, but the environment names another Azure account, so tables are written to \
                 {effective}; name the same account in both"
            );
        }
        Ok(())
    }

    /// This worker may reach the same bucket at another endpoint.
    pub(crate) fn reachable(&self, location: &lake::tables::Location) -> lake::tables::Location {
        let mut location = location.clone();
        if let Some(own) = self.warehouse().ok().filter(|own| own.url == location.warehouse.effective_url()) {
            location.warehouse.adopt(own);
        }
        location
    }

    pub(crate) fn check_cache_is_private(&self, data: &Path) -> Result<(), String> {
        let mut granted = self.allow_dir.iter().filter_map(|(_, path)| path.canonicalize().ok());
        granted.find(|path| data.starts_with(path) || path.starts_with(data)).map_or(Ok(()), |path| {
            Err(format!(
                "--allow-dir {} overlaps the worker's --data, which holds native code; grant another directory",
                path.display()
            ))
        })
    }

    /// A subdirectory is not covered by a grant, since the function could replace it with a link.
    pub(crate) fn check_grants(&self, tenant: &str, limits: &Limits) -> Result<(), String> {
        let grants = self.grants(tenant);
        if let Some(path) = limits.directories.iter().find(|path| !grants.directories.contains(path)) {
            return Err(grants.refusal("dir", &path.to_string_lossy()).text);
        }
        limits
            .network
            .iter()
            .try_for_each(|to| grants.check_host(&to.ip().to_string(), to.port()))
            .map_err(|error| error.text)
    }

    pub(crate) fn grants(&self, tenant: &str) -> Grants {
        fn of<T: Clone>(all: &[(String, T)], tenant: &str) -> Vec<T> {
            all.iter().filter(|(owner, _)| owner == tenant).map(|(_, grant)| grant.clone()).collect()
        }
        Grants {
            tenant: tenant.to_owned(),
            hosts: of(&self.allow_net, tenant),
            directories: of(&self.allow_dir, tenant),
        }
    }

    pub(crate) async fn secrets(&self, function: &Function) -> Result<BTreeMap<String, String>, String> {
        let namespace = &function.name.namespace;
        let mut secrets = BTreeMap::new();
        for (name, secret) in &function.spec.secrets {
            let value = match (secret, &self.secrets_dir) {
                (Secret::Literal(value), _) => value.clone(),
                (Secret::File { .. }, None) => {
                    return Err(format!("secret '{name}' is a file, and the worker has no --secrets-dir"));
                }
                (Secret::File { path, key }, Some(directory)) => {
                    let file = format!("{namespace}/{path}/{key}");
                    file.split('/').try_for_each(|part| functions::name::check("directory of secrets", part))?;
                    let text = tokio::fs::read_to_string(directory.join(&file)).await;
                    let text =
                        text.map_err(|error| format!("secret '{name}': cannot read {file} in --secrets-dir: {error}"))?;
                    text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']).to_owned()
                }
            };
            secrets.insert(name.clone(), value);
        }
        Ok(secrets)
    }
}

/// The memory of the machine, or the limit of the worker's container or service.
pub(crate) fn available_memory() -> u64 {
    files::memory_bytes(Path::new("/")).unwrap_or_else(|| {
        let machine = rustix::system::sysinfo();
        machine.totalram * u64::from(machine.mem_unit)
    })
}

pub(crate) fn is_id_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || "._-".contains(c)
}

fn worker_id(text: &str) -> Result<String, &'static str> {
    let is_valid = (1..=64).contains(&text.len()) && text.chars().all(is_id_char);
    is_valid.then(|| text.to_owned()).ok_or("use up to 64 letters, digits and . _ -")
}

fn size(text: &str) -> Result<u64, String> {
    read(Kind::Bytes, text, 0)?.as_u64().filter(|bytes| *bytes > 0).ok_or_else(|| "use a size such as 4G".to_owned())
}

fn grant<T: FromStr<Err: ToString>>(text: &str) -> Result<(String, T), String> {
    let (tenant, value) = text.split_once('=').ok_or("it must start with TENANT=")?;
    Ok((tenant.to_owned(), value.parse().map_err(|error: T::Err| error.to_string())?))
}
