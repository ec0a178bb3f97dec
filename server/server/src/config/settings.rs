//! Setting tables, one per section: each setting's name in TOML, the environment and Pulsar's files, and its field.
//!
//! The doc comment of a row is its description in docs/reference/configuration.md, which `cargo xtask docs` regenerates. If the
//! default is not a fixed value, the comment ends in `[default: …]`.
//!
//! **Invariants**
//! - I1  an unknown name is rejected (TOML, environment) or reported (Pulsar's files), never dropped silently.
//! - I2  a value is applied by the same code, whatever its source.
//! - I3  an error about a line of a Pulsar file never quotes its value, which may be a secret on the wrong line.

mod audit;
mod auth;
mod deduplication;
mod encryption;
mod limits;
mod metrics;
mod node;
mod offload;
mod replication;
mod resources;
mod server;
mod storage;
mod tls;
mod traces;
mod value;
mod worker;

use super::traces::RawTracesConfig;
use super::{BIND_SETTING, ListenersConfig};
use super::{ConfigError, ServerConfig, broker_conf, file, security_keys};
use ::auth::{KeySource, PublicAlg, TokenKey};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::LazyLock;
use tenancy::{RegionSetting, SettingScope, SettingType};

/// Prefix of environment variables: `MERIDIAN_SECTION__KEY`.
const ENV_PREFIX: &str = "MERIDIAN_";

/// Builder for a server's configuration. Apply the sources in order of increasing precedence.
#[derive(Debug)]
pub struct Settings {
    pub(super) config: ServerConfig,
    keys: KeySources,
    traces: RawTracesConfig,
    ignored: Vec<String>,
    /// The listeners that a `broker.conf` has set.
    pulsar_listeners: ListenersConfig,
    /// The section and key of each setting that a source has set.
    given: BTreeSet<(&'static str, &'static str)>,
}

/// Locations of keys and password files, which are read after all sources are applied.
#[derive(Debug, Default)]
pub(super) struct KeySources {
    secret: Option<String>,
    public: Option<String>,
    public_alg: Option<String>,
    additional: Vec<String>,
    basic: Option<String>,
}

impl KeySources {
    fn public_alg(&self) -> &str {
        self.public_alg.as_deref().unwrap_or("RS256")
    }
}

/// Some editors prepend this to a file, from where it can also reach an environment variable.
const BYTE_ORDER_MARK: char = '\u{feff}';

/// A value that no setting with a rule accepts.
const PLACEHOLDER: &str = "<value>";

#[derive(Debug)]
enum Accessor {
    Server { set: fn(&mut Settings, &str) -> Result<(), String>, show: fn(&Settings) -> String },
    Region(&'static RegionSetting),
}

/// One setting of a server: a row of a table.
#[derive(Debug)]
pub struct Setting {
    pub section: &'static str,
    pub key: &'static str,
    /// The name in Pulsar's files; empty when it is not read from them.
    pub pulsar: &'static str,
    pub value_type: SettingType,
    /// The row's doc comment.
    pub description: &'static str,
    accessor: Accessor,
}

impl Setting {
    /// Every setting that a server has.
    pub fn all() -> impl Iterator<Item = &'static Self> {
        let rest =
            [node::ROWS, replication::ROWS, deduplication::ROWS, tls::ROWS, audit::ROWS, metrics::ROWS, traces::ROWS];
        [server::ROWS, REGION_ROWS.as_slice(), auth::ROWS, encryption::ROWS, offload::ROWS]
            .into_iter()
            .chain(rest)
            .chain([worker::ROWS, resources::ROWS, storage::ROWS, limits::ROWS])
            .flatten()
    }

    /// The name of its environment variable.
    pub fn variable(&self) -> String {
        format!("{ENV_PREFIX}{}__{}", self.section, self.key).to_uppercase()
    }

    /// Whether the admin API can change it.
    pub fn is_dynamic(&self) -> bool {
        matches!(self.accessor, Accessor::Region(setting) if setting.scope == SettingScope::AtRunTime)
    }

    /// Its value if no source sets it; empty if it has none, or if that depends on other settings.
    pub fn default_value(&self, defaults: &ServerConfig) -> String {
        match self.accessor {
            Accessor::Server { show, .. } => show(&Settings::new(defaults.clone())),
            Accessor::Region(setting) => (setting.show)(&defaults.topics),
        }
    }
}

/// A row is a doc comment, the section, the key, Pulsar's name, and `(reader field)` or `{ type, set, show }`.
macro_rules! settings {
    ($($(#[doc = $doc:literal])* $section:literal $key:literal $pulsar:literal $how:tt)*) => {
        &[$(Setting {
            section: $section,
            key: $key,
            pulsar: $pulsar,
            value_type: settings!(@type $how),
            description: concat!($($doc),*),
            accessor: settings!(@accessor $how),
        }),*]
    };
    (@type ($read:ident $($field:ident).+)) => { super::value::type_of::<super::Settings, _>(|s| &s.$($field).+) };
    (@type { $type:ident, $set:expr, $show:expr }) => { tenancy::SettingType::$type };
    (@accessor ($read:ident $($field:ident).+)) => {
        super::Accessor::Server {
            set: |s, v| $read(v).map(|value| s.$($field).+ = value),
            show: |s| super::value::Value::show(&s.$($field).+),
        }
    };
    (@accessor { $type:ident, $set:expr, $show:expr }) => { super::Accessor::Server { set: $set, show: $show } };
}
use settings;

/// The rows of the region's settings, which the admin API knows too.
static REGION_ROWS: LazyLock<Vec<Setting>> = LazyLock::new(|| {
    let row = |setting: &'static RegionSetting| {
        let &RegionSetting { section, key, value_type, description, .. } = setting;
        let pulsar = if setting.scope == SettingScope::OwnFile { "" } else { setting.name };
        Setting { section, key, pulsar, value_type, description, accessor: Accessor::Region(setting) }
    };
    RegionSetting::all().iter().map(row).collect()
});

impl Settings {
    /// Starts from the embedded defaults.
    pub fn new(defaults: ServerConfig) -> Self {
        let (keys, traces, ignored, pulsar_listeners, given) = Default::default();
        Self { config: defaults, keys, traces, ignored, pulsar_listeners, given }
    }

    /// Takes the keys that Meridian knows from a Pulsar `broker.conf` or `standalone.conf` and remembers the others.
    ///
    /// # Errors
    /// [`ConfigError`] with file and line for bad syntax, a value that cannot be used, or a misspelled security key.
    pub fn broker_conf(&mut self, path: &Path) -> Result<(), ConfigError> {
        self.properties(&path.display().to_string(), &read_text(path, broker_conf::decode)?)?;
        self.config.offload.is_optional = self.config.offload.driver.is_some();
        Ok(())
    }

    /// Applies the decoded contents of a `broker.conf`.
    pub(crate) fn properties(&mut self, source: &str, content: &str) -> Result<(), ConfigError> {
        let entries = broker_conf::entries(content).map_err(|broker_conf::BadEscape(line)| {
            let rule = r"\u must be followed by four hexadecimal digits; write \\ for a backslash";
            ConfigError::new(&format!("{source}:{line}"), rule)
        })?;
        for entry in entries {
            let location = format!("{source}:{}", entry.line);
            if let Some(key) = security_keys::swallowed(&entry) {
                let rule =
                    format!("a backslash at the end of a line makes {key} part of this value; remove or double it");
                return Err(ConfigError::new(&location, rule));
            }
            let setting = Setting::all().find(|setting| !setting.pulsar.is_empty() && setting.pulsar == entry.key);
            let Some(setting) = setting.filter(|_| !auth::is_custom_provider(&entry)) else {
                if let Some(key) = security_keys::near_miss(&entry) {
                    let rule = format!(
                        "unknown key that resembles a security setting; did you mean {key}? Correct or remove it"
                    );
                    return Err(ConfigError::new(&location, rule));
                }
                self.ignored.extend(entry.label()); // I1
                continue;
            };
            // In Pulsar's files an empty value means the default, except for a port, which it disables.
            if !entry.value.trim().is_empty() || setting.key.ends_with("_port") {
                self.apply_without_quoting(setting, entry.value.trim(), &format!("{location}: {}", entry.key))?;
            }
        }
        self.pulsar_listeners = self.config.listeners.clone();
        Ok(())
    }

    /// Applies a value that must not appear in the error (I3). Rules quote values in many forms, so the rule that is reported is
    /// the one that a placeholder breaks. Small numbers and flags have rules of their own, and are simple to replace.
    fn apply_without_quoting(&mut self, setting: &Setting, value: &str, location: &str) -> Result<(), ConfigError> {
        let Err(error) = self.apply(setting, value, location) else { return Ok(()) };
        let (shown, rule) = if value.parse::<u16>().is_ok() || value.eq_ignore_ascii_case("true") {
            (value, error.rule)
        } else {
            let error = self.apply(setting, PLACEHOLDER, location).err();
            (PLACEHOLDER, error.map_or_else(|| "the value cannot be used".to_owned(), |error| error.rule))
        };
        let quoted = format!("'{shown}'");
        Err(ConfigError::new(
            location,
            rule.replacen(if rule.contains(&quoted) { &quoted } else { shown }, "the value", 1),
        ))
    }

    /// Takes a TOML file. Keys may be written in snake_case or kebab-case, and at the top or in their section.
    ///
    /// # Errors
    /// [`ConfigError`] with file, line and key for bad syntax, an unknown key or a value that cannot be used.
    pub fn toml(&mut self, path: &Path) -> Result<(), ConfigError> {
        let content = read_text(path, net::tls::plain_text)?;
        for entry in file::entries(&path.display().to_string(), &content)? {
            self.apply(entry.setting, &entry.value, &entry.location)?;
        }
        Ok(())
    }

    /// Takes environment variables named `MERIDIAN_SECTION__KEY`, and OpenTelemetry's.
    ///
    /// # Errors
    /// [`ConfigError`] for a variable of that form that names no setting, or a value that cannot be used.
    pub fn env(&mut self, variables: impl Iterator<Item = (String, String)>) -> Result<(), ConfigError> {
        for (name, value) in variables {
            self.traces.record_variable(&name, &value);
            let Some(rest) = name.strip_prefix(ENV_PREFIX) else { continue };
            let Some((section, key)) = rest.split_once("__") else { continue };
            let setting = file::find(&section.to_lowercase(), &key.to_lowercase()).ok_or_else(|| {
                ConfigError::new(&name, file::unknown_key_message(&section.to_lowercase(), &key.to_lowercase()))
            })?;
            self.apply(setting, &value, &name)?;
        }
        Ok(())
    }

    /// Applies one value by its TOML name, for flags. `location` names the setting in errors.
    ///
    /// # Errors
    /// [`ConfigError`] for an invalid value.
    pub fn set(&mut self, section: &str, key: &str, value: &str, location: &str) -> Result<(), ConfigError> {
        let setting = file::find(section, key)
            .ok_or_else(|| ConfigError::new(location, file::unknown_key_message(section, key)))?;
        self.apply(setting, value, location)
    }

    /// Applies a value from any source (I2).
    fn apply(&mut self, setting: &Setting, value: &str, location: &str) -> Result<(), ConfigError> {
        let value = value.trim_matches(|c: char| c.is_whitespace() || c == BYTE_ORDER_MARK);
        self.given.insert((setting.section, setting.key));
        let applied = match setting.accessor {
            Accessor::Server { set, .. } => set(self, value),
            Accessor::Region(setting) => (setting.set)(&mut self.config.topics, value),
        };
        applied.map_err(|rule| ConfigError::new(location, rule))
    }

    /// Reads key files and validates the result. Also returns the ignored keys of Pulsar's file.
    ///
    /// # Errors
    /// [`ConfigError`] for a key that cannot be read or settings that contradict each other.
    pub fn finish(mut self) -> Result<(ServerConfig, Vec<String>), ConfigError> {
        let keys = std::mem::take(&mut self.keys);
        if let Some(source) = &keys.secret {
            self.config.auth.token_keys.push(TokenKey::Hmac(read_key("tokenSecretKey", source)?));
        }
        if let Some(source) = &keys.public {
            let alg = PublicAlg::parse(keys.public_alg()).map_err(|_| {
                let rule =
                    "unknown key algorithm: use RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, ES512 or EdDSA";
                ConfigError::new("tokenPublicAlg", rule)
            })?;
            let pem_or_der = read_key("tokenPublicKey", source)?;
            self.config.auth.token_keys.push(TokenKey::Public { alg, pem_or_der });
        }
        for source in &keys.additional {
            let setting = "token_additional_keys";
            let all = &mut self.config.auth.token_keys;
            let key = match (all.first(), read_key(setting, source)?) {
                (Some(TokenKey::Hmac(_)), secret) => TokenKey::Hmac(secret),
                (Some(TokenKey::Public { alg, .. }), pem_or_der) => TokenKey::Public { alg: *alg, pem_or_der },
                (None, _) => return Err(ConfigError::new(setting, "it needs token_secret_key or token_public_key")),
            };
            all.push(key);
        }
        if let Some(source) = &keys.basic {
            let read = |path: &str| std::fs::read(self.config.auth.basic_file.insert(path.into()));
            let content =
                KeySource::load(source, Path::exists, read).map_err(|rule| ConfigError::new("basicAuthConf", rule))?;
            let users = net::tls::plain_text(&content);
            let rule = "this is not a text file: create the file with `htpasswd -m`";
            self.config.auth.basic_users = Some(users.ok_or_else(|| ConfigError::new("basicAuthConf", rule))?);
        }
        (self.config.traces, self.config.traces_warning) = std::mem::take(&mut self.traces).finish()?;
        self.config.apply_tls_defaults();
        if self.config.all_protocols {
            self.open_standard_ports();
        }
        self.ignore_unusable_listeners();
        self.config.check()?;
        Ok((self.config, self.ignored))
    }

    fn open_standard_ports(&mut self) {
        let config = &mut self.config;
        // Without a worker no query can run, and the port may belong to a PostgreSQL server.
        let sql = config.worker.is_enabled().then_some(5432);
        for (key, port, standard) in [
            ("kafka_port", &mut config.kafka_port, Some(9092)),
            ("mqtt_port", &mut config.mqtt_port, Some(1883)),
            ("amqp_port", &mut config.amqp_port, Some(5672)),
            ("rabbitmq_api_port", &mut config.rabbitmq_api_port, Some(15672)),
            ("sql_port", &mut config.sql_port, sql),
        ] {
            if !self.given.contains(&("server", key)) {
                *port = standard;
            }
        }
    }

    /// Released versions ignore the listeners of a `broker.conf`, so these must not stop a server.
    fn ignore_unusable_listeners(&mut self) {
        while let Err(ConfigError { setting, rule }) = self.config.check_listeners() {
            let own = &mut self.config.listeners;
            let pulsar = &self.pulsar_listeners;
            let (key, entries, written) = match setting == BIND_SETTING {
                true => ("bindAddresses", &mut own.bound, &pulsar.bound),
                false => ("advertisedListeners", &mut own.advertised, &pulsar.advertised),
            };
            if entries != written {
                return;
            }
            entries.clear();
            // Without the quoted entry (I3).
            self.ignored.push(format!("{key} ({})", rule.rsplit("': ").next().unwrap_or_default()));
        }
    }
}

/// The bytes of a key, or of a file of users, given as `file:` or `data:` URL, as a path, or in base64.
///
/// # Errors
/// [`ConfigError`] naming `setting` when the source is malformed or its file cannot be read.
pub fn read_key(setting: &str, source: &str) -> Result<Vec<u8>, ConfigError> {
    KeySource::load(source, Path::exists, |path| std::fs::read(path)).map_err(|rule| ConfigError::new(setting, rule))
}

/// Reads a configuration file, normalizing byte order marks and line endings.
fn read_text(path: &Path, decode: fn(&[u8]) -> Option<String>) -> Result<String, ConfigError> {
    let location = path.display().to_string();
    let bytes =
        std::fs::read(path).map_err(|error| ConfigError::new(&location, format!("cannot read this file: {error}")))?;
    decode(&bytes).ok_or_else(|| ConfigError::new(&location, "this is not a text file: save the file as UTF-8"))
}
