//! The names and secrets of the users that tenants create (ADR 0046).
//!
//! A secret is `mrdn_ROLE_RANDOM`. It names its user, so it serves as a token and as a password. Its 192 random bits cannot be
//! guessed, so one SHA-256 verifies it; the slow hashes exist only because SCRAM prescribes them.

use crate::scram::{ITERATIONS_MIN, KEY_PREFIX, SALT_BYTES, ScramHash, ScramVerifiers, Verifier};
use crate::user_password::{Password, StoredPassword};
use base::TenantName;
use ring::{digest, hmac};
use serde::{Deserialize, Serialize};
use std::cell::Cell;
use std::collections::BTreeMap;
use std::fmt;
use subtle::ConstantTimeEq;

/// Every secret begins with this, so that scanners can find leaked ones.
pub const SECRET_PREFIX: &str = "mrdn_";
const RANDOM_BYTES: usize = 24;
const ID_DIGITS: usize = 16;
const NAME_BYTES_MAX: usize = 64;
/// Begins the name of a user whose login has other characters.
const ESCAPED_PREFIX: &str = "x--";

/// A user of a tenant. Its text is its role, `TENANT.NAME`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct UserName {
    tenant: TenantName,
    name: String,
}

impl UserName {
    /// # Errors
    /// The rule for names. They have no dot, so no two tenants have the same role.
    pub fn new(tenant: TenantName, name: &str) -> Result<Self, String> {
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
        if name.is_empty() || name.len() > NAME_BYTES_MAX || !name.bytes().all(is_allowed) {
            return Err(format!(
                "the name of a user must have 1 to {NAME_BYTES_MAX} letters, digits, hyphens or underscores; for the role \
                 {tenant}.NAME, give only NAME"
            ));
        }
        Ok(Self { tenant, name: name.to_owned() })
    }

    pub fn of_role(role: &str) -> Option<Self> {
        let (tenant, name) = role.rsplit_once('.')?;
        Self::new(TenantName::parse(tenant).ok()?, name).ok()
    }

    /// The user for a name from another system. Unless that is valid, `_` and two hexadecimal digits replace each byte but
    /// letters, digits and `-`.
    ///
    /// # Errors
    /// The rule that it breaks even so.
    pub fn escaped(tenant: TenantName, name: &str) -> Result<Self, String> {
        if let Ok(user) = Self::new(tenant.clone(), name) {
            return Ok(user);
        }
        if name.is_empty() || name.contains(['/', ':']) {
            let rule = "the name of a user cannot be empty or contain '/' or ':', which delimit the namespace and the password";
            return Err(format!("{rule} of a login; rename it"));
        }
        let escape = |byte: u8| match byte {
            b'-' | b'0'..=b'9' | b'A'..=b'Z' | b'a'..=b'z' => char::from(byte).to_string(),
            _ => format!("_{byte:02X}"),
        };
        let text: String = name.bytes().take(NAME_BYTES_MAX).map(escape).collect();
        Self::new(tenant, &format!("{ESCAPED_PREFIX}{text}")).map_err(|_| {
            format!("the name of a user may have {NAME_BYTES_MAX} bytes, and each escaped byte takes 3; shorten it")
        })
    }

    /// The inverse of [`Self::escaped`].
    pub fn unescaped(&self) -> String {
        let decode = |text: &str| {
            let mut parts = text.split('_');
            let mut bytes = Vec::from(parts.next()?);
            for part in parts {
                let (digits, rest) = part.split_at_checked(2)?;
                bytes.push(u8::from_str_radix(digits, 16).ok()?);
                bytes.extend(rest.bytes());
            }
            String::from_utf8(bytes).ok()
        };
        let plain = self.name.strip_prefix(ESCAPED_PREFIX).and_then(decode);
        let is_own = |name: &String| Self::escaped(self.tenant.clone(), name).is_ok_and(|user| user == *self);
        plain.filter(is_own).unwrap_or_else(|| self.name.clone())
    }

    /// The ways to read a login as `TENANT.NAME`, the longest tenant first. Both parts can have dots.
    pub fn splits(login: &str) -> impl Iterator<Item = (TenantName, &str)> {
        let dots = login.rmatch_indices('.').take(NAME_BYTES_MAX / 3);
        dots.filter_map(move |(at, _)| Some((TenantName::parse(&login[..at]).ok()?, &login[at + 1..])))
    }

    pub fn tenant(&self) -> &TenantName {
        &self.tenant
    }

    pub fn name(&self) -> &str {
        &self.name
    }
}

impl fmt::Display for UserName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.tenant, self.name)
    }
}

/// Credentials in the form of a user's, not yet verified.
pub struct UserLogin<'a> {
    pub user: UserName,
    proof: Proof<'a>,
}

enum Proof<'a> {
    SecretDigest(String),
    ScramKey(&'a str),
}

impl<'a> UserLogin<'a> {
    /// `None` for credentials of another kind. The user name beside a secret is ignored, as it is beside a token.
    pub fn parse(method: &str, data: &'a [u8]) -> Option<Self> {
        let text = std::str::from_utf8(data).ok()?;
        match method {
            "token" => Self::of_secret(text),
            // A tenant's name can contain colons.
            "basic" => match text.rfind(KEY_PREFIX).map(|at| text.split_at(at)) {
                Some((role, key)) => {
                    Some(Self { user: UserName::of_role(role.strip_suffix(':')?)?, proof: Proof::ScramKey(key) })
                }
                None => Self::of_secret(&text[text.find(&format!(":{SECRET_PREFIX}"))? + 1..]),
            },
            _ => None,
        }
    }

    fn of_secret(text: &str) -> Option<Self> {
        let secret = crate::trim_token(text);
        let (role, random) = secret.strip_prefix(SECRET_PREFIX)?.rsplit_once('_')?;
        let user = UserName::of_role(role).filter(|_| random.len() == 2 * RANDOM_BYTES)?;
        Some(Self { user, proof: Proof::SecretDigest(sha256(secret)) })
    }

    /// Such a login can also be that of a user in the password file.
    pub fn is_scram(&self) -> bool {
        matches!(self.proof, Proof::ScramKey(_))
    }

    pub fn matches(&self, hashes: &SecretHashes) -> bool {
        match &self.proof {
            Proof::SecretDigest(digest) => digest.as_bytes().ct_eq(hashes.sha256.as_bytes()).into(),
            Proof::ScramKey(key) => hashes.verifiers().any(|verifier| verifier.matches_client_key(key)),
        }
    }
}

/// All that is stored of a secret.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SecretHashes {
    sha256: String,
    /// At most one for each mechanism, in the format of RFC 5803. Or a [`StoredPassword`] alone, which older versions
    /// replicate unchanged.
    scram: Vec<String>,
}

impl fmt::Debug for SecretHashes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SecretHashes({})", self.id())
    }
}

impl SecretHashes {
    /// Names the secret in listings.
    pub fn id(&self) -> &str {
        self.sha256.get(..ID_DIGITS).unwrap_or_default()
    }

    pub fn is_well_formed(&self) -> bool {
        self.sha256.len() == 2 * digest::SHA256_OUTPUT_LEN
            && self.sha256.bytes().all(|byte| byte.is_ascii_hexdigit())
            && (1..=ScramHash::ALL.len()).contains(&self.scram.len())
            && (self.password().is_some()
                || self.verifiers().map(|verifier| verifier.text()).eq(self.scram.iter().cloned()))
    }

    pub fn password(&self) -> Option<StoredPassword> {
        StoredPassword::parse(self.scram.first().filter(|_| self.scram.len() == 1)?)
    }

    /// Each SCRAM mechanism that it has, with its iterations.
    pub fn mechanisms(&self) -> impl Iterator<Item = (&'static str, u32)> {
        self.verifiers().map(|verifier| (verifier.hash.mechanism(), verifier.iterations))
    }

    /// The credentials after a client has set or removed the verifiers of some mechanisms; `None` if none is left. They work only
    /// with SCRAM, because a chosen password is too weak for a fast hash. `serial` makes their id differ from earlier ones.
    ///
    /// # Errors
    /// The change that is invalid.
    pub fn with_scram(
        before: Option<&Self>,
        changes: &BTreeMap<String, Option<String>>,
        serial: u64,
    ) -> Result<Option<Self>, String> {
        let mut all: BTreeMap<&str, String> =
            before.into_iter().flat_map(Self::verifiers).map(|one| (one.hash.mechanism(), one.text())).collect();
        for (mechanism, text) in changes {
            match text.as_deref().map(Verifier::parse) {
                Some(Some(new)) if new.hash.mechanism() == mechanism => _ = all.insert(mechanism, new.text()),
                Some(_) => {
                    return Err(format!("the value of {mechanism:.40} is no verifier of that mechanism: see RFC 5803"));
                }
                None => {
                    _ = all
                        .remove(mechanism.as_str())
                        .ok_or_else(|| format!("there is no {mechanism:.40} credential to delete"))?
                }
            }
        }
        let scram: Vec<_> = all.into_values().collect();
        Ok((!scram.is_empty()).then(|| Self { sha256: sha256(&format!("{serial} {}", scram.concat())), scram }))
    }

    fn verifiers(&self) -> impl Iterator<Item = Verifier> {
        self.scram.iter().filter_map(|text| Verifier::parse(text))
    }

    /// For an exchange in which the client may prove any of `all`.
    pub fn scram_verifiers<'a>(all: impl Iterator<Item = &'a Self>, hash: ScramHash) -> Option<ScramVerifiers> {
        ScramVerifiers::of(all.flat_map(Self::verifiers), hash)
    }
}

/// Derives secrets from a seed of system entropy. Each draw replaces the seed, so memory does not reveal earlier secrets.
pub struct SecretGenerator(Cell<[u8; 32]>);

impl SecretGenerator {
    pub fn new(seed: [u8; 32]) -> Self {
        Self(Cell::new(seed))
    }

    /// A SCRAM challenge has one salt, so a secret takes that of the `previous` one.
    pub fn generate(&self, user: &UserName, previous: Option<&SecretHashes>) -> NewSecret {
        let key = hmac::Key::new(hmac::HMAC_SHA256, &self.0.get());
        let [next, random] = ["next", "secret"].map(|purpose| hmac::sign(&key, purpose.as_bytes()));
        self.0.set(std::array::from_fn(|index| next.as_ref()[index]));
        let salts = ScramHash::ALL.map(|hash| {
            let fresh = || hmac::sign(&key, hash.mechanism().as_bytes()).as_ref()[..SALT_BYTES].to_vec();
            let previous = previous.and_then(|hashes| hashes.verifiers().find(|one| one.hash == hash));
            previous.map_or_else(|| (hash, fresh(), ITERATIONS_MIN), |one| (hash, one.salt, one.iterations))
        });
        NewSecret { text: format!("{SECRET_PREFIX}{user}_{}", hex(&random.as_ref()[..RANDOM_BYTES])), salts }
    }
}

pub struct NewSecret {
    pub text: String,
    /// With their iterations. They differ, as those of an unknown user do.
    salts: [(ScramHash, Vec<u8>, u32); 2],
}

impl NewSecret {
    /// The hashes of a chosen password. The secret gives them their salt and id, and is then discarded.
    pub fn into_password(self, password: &Password) -> SecretHashes {
        SecretHashes { sha256: sha256(&self.text), scram: vec![password.stored(&self.salts[0].1).text()] }
    }

    /// Takes several milliseconds.
    pub fn hashes(&self) -> SecretHashes {
        let scram = self
            .salts
            .iter()
            .map(|(hash, salt, count)| Verifier::derive(*hash, self.text.as_bytes(), salt, *count).text())
            .collect();
        SecretHashes { sha256: sha256(&self.text), scram }
    }
}

fn sha256(text: &str) -> String {
    hex(digest::digest(&digest::SHA256, text.as_bytes()).as_ref())
}

fn hex(bytes: &[u8]) -> String {
    bytes
        .iter()
        .flat_map(|byte| [byte >> 4, byte & 15])
        .filter_map(|digit| char::from_digit(digit.into(), 16))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_names_are_escaped_reversibly() {
        let user = |name: &str| UserName::escaped(TenantName::parse("acme").unwrap(), name);
        for (name, own) in
            [("app_20", "app_20"), ("x--_41", "x--_41"), ("a_b@c.d", "x--a_5Fb_40c_2Ed"), ("ü", "x--_C3_BC")]
        {
            let user = user(name).unwrap();
            assert_eq!((user.name(), user.unescaped().as_str()), (own, name));
        }
        for name in ["", "a/b", "a:b", "a".repeat(65).as_str(), "ü".repeat(11).as_str()] {
            assert!(user(name).is_err(), "{name}");
        }
        assert_eq!(Vec::from_iter(UserName::splits("a.b.c@d.e").map(|split| split.1)), ["c@d.e", "b.c@d.e"]);
    }

    #[test]
    fn a_secret_is_read_as_people_paste_it_and_matches_only_its_own_hashes() {
        let generator = SecretGenerator::new([1; 32]);
        for role in ["acme.app", "eu:acme.com.my_app-2"] {
            let user = UserName::of_role(role).unwrap();
            let [secret, other] = [(); 2].map(|()| generator.generate(&user, None));
            let text = &secret.text;
            let own = secret.hashes();
            let other = other.hashes();
            assert!(own.is_well_formed());
            assert_ne!(secret.salts[0].1, secret.salts[1].1);
            assert_eq!(generator.generate(&user, Some(&own)).salts, secret.salts);
            for (method, data) in [
                ("token", text.clone()),
                ("token", format!("\u{feff}token:{text}\r\n")),
                ("basic", format!("{role}:{text}")),
                ("basic", format!("device-7:token:{text}\n")),
            ] {
                let login = UserLogin::parse(method, data.as_bytes()).unwrap();
                assert!(login.user == user && login.matches(&own) && !login.matches(&other), "{data}");
            }
        }
    }

    #[test]
    fn other_credentials_are_left_to_their_providers() {
        for (method, data) in
            [("token", "eyJa.b.c"), ("basic", "acme.app:pencil"), ("basic", "ann:mrdn_a.b_c"), ("tls", "")]
        {
            assert!(UserLogin::parse(method, data.as_bytes()).is_none(), "{data}");
        }
    }
}
