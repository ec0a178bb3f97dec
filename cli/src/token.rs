//! `meridian token`: keys in Pulsar's formats, and tokens signed with them.
//!
//! A secret key is raw bytes (or a `data:` URL on standard output); a private key is PKCS #8 DER and a public key is
//! SubjectPublicKeyInfo DER, as `pulsar tokens` writes them. Input keys may have any format that a server accepts.

mod inspect;

use auth::{PublicAlg, SigningKey, TokenClaims, create_token, key_to_data_url};
use client::clock;
use client::exit::Failure;
use client::secret::{entropy, new_secret, write_secret};
use p256::pkcs8::{EncodePrivateKey, EncodePublicKey};
use serde_json::json;
use server::config::read_key;
use std::path::{Path, PathBuf};
use std::time::Duration;
use term::format::OutputArgs;

/// Bits of a new RSA key.
const RSA_BITS: usize = 2048;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum TokenCommand {
    /// Print a token for a role
    Create {
        #[command(flatten)]
        args: CreateArgs,
        #[command(flatten)]
        output: OutputArgs,
    },
    /// Create a shared secret or a key pair
    Keygen(KeygenArgs),
    /// Print a token's header and claims
    Show(inspect::ShowArgs),
    /// Verify a token with a key, and print its claims
    Validate(inspect::ValidateArgs),
}

#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  meridian token create --secret-key secret.key --subject acme --expiry 30d")]
pub(crate) struct CreateArgs {
    /// Shared secret: a file, file://…, data:;base64,… or base64
    #[arg(long, value_name = "FILE", conflicts_with = "private_key", required_unless_present = "private_key")]
    pub(crate) secret_key: Option<String>,
    /// Private key: a file, file://… or data:;base64,…
    #[arg(long, value_name = "FILE")]
    pub(crate) private_key: Option<String>,
    /// Algorithm of the private key: RS256, RS384, RS512, ES256, ES384, …
    #[arg(long, value_name = "ALG", default_value = "RS256")]
    pub(crate) alg: String,
    /// The role that the token authenticates (claim `sub`)
    #[arg(long, value_name = "ROLE")]
    pub(crate) subject: String,
    /// Additional roles, in the claim `roles`; used if the server's authorization_provider is multi_roles
    #[arg(long, value_name = "ROLE,…", value_delimiter = ',')]
    pub(crate) roles: Vec<String>,
    /// Lifetime: 30s, 15m, 1h, 7d, 1y [default: never expires]
    #[arg(long, value_name = "DURATION", value_parser = term::duration::seconds)]
    pub(crate) expiry: Option<Duration>,
    /// The audience that the token is for (claim `aud`)
    #[arg(long, value_name = "NAME")]
    pub(crate) audience: Option<String>,
    /// Claim `jti`: a name by which this one token can be revoked
    #[arg(long, value_name = "NAME")]
    pub(crate) id: Option<String>,
}

#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  meridian token keygen --out secret.key\n  \
meridian token keygen --ecdsa --private-key my.private --public-key my.public")]
pub(crate) struct KeygenArgs {
    /// Output file for the shared secret, as raw bytes; without it a data: URL is printed
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Create an RSA key pair for RS256
    #[arg(long, conflicts_with = "ecdsa", requires = "private_key", requires = "public_key")]
    rsa: bool,
    /// Create a P-256 key pair for ES256
    #[arg(long, requires = "private_key", requires = "public_key")]
    ecdsa: bool,
    /// Output file for the private key
    #[arg(long, value_name = "FILE")]
    private_key: Option<PathBuf>,
    /// Output file for the public key
    #[arg(long, value_name = "FILE")]
    public_key: Option<PathBuf>,
    #[command(flatten)]
    output: OutputArgs,
}

/// Runs one of the commands.
pub(crate) fn run(command: TokenCommand) -> Result<(), Failure> {
    match command {
        TokenCommand::Create { args, output } => {
            let token = create(&args)?;
            output.print(&json!({ "role": args.subject, "token": token }), &token)
        }
        TokenCommand::Keygen(args) => keygen(&args),
        TokenCommand::Show(args) => inspect::show(&args),
        TokenCommand::Validate(args) => inspect::validate(&args),
    }
}

/// A signed token.
pub(crate) fn create(args: &CreateArgs) -> Result<String, Failure> {
    let key = match (&args.secret_key, &args.private_key) {
        (Some(source), _) => SigningKey::Hmac(read_key("--secret-key", source).map_err(Failure::config)?),
        (None, Some(source)) => SigningKey::Private {
            alg: PublicAlg::parse(&args.alg).map_err(|error| Failure::config(format!("--alg: {error}")))?,
            pem_or_der: read_key("--private-key", source).map_err(Failure::config)?,
        },
        (None, None) => return Err(Failure::usage("give --secret-key or --private-key")),
    };
    let now_s = clock::wall_ms() / 1000;
    let claims = TokenClaims {
        expires_at_s: args.expiry.map(|lifetime| now_s.saturating_add(lifetime.as_secs())),
        issued_at_s: Some(now_s),
        audience: args.audience.clone(),
        token_id: args.id.clone(),
        roles: args.roles.clone(),
        ..TokenClaims::of_role(&args.subject)
    };
    create_token(&key, &claims).map_err(Failure::config)
}

fn keygen(args: &KeygenArgs) -> Result<(), Failure> {
    if let (true, Some(private), Some(public)) = (args.rsa || args.ecdsa, &args.private_key, &args.public_key) {
        let pair = if args.rsa { rsa_pair() } else { p256_pair() };
        let (secret, open) = pair.map_err(|error| Failure::io("cannot make a key pair", error))?;
        write_secret(private, &secret)?;
        std::fs::write(public, open)
            .map_err(|error| Failure::io(format!("cannot write {}", public.display()), error))?;
        let alg = if args.rsa { "RS256" } else { "ES256" };
        let server = format!("tokenPublicKey=file://{}  tokenPublicAlg={alg}", absolute(public));
        let text =
            format!("private key {}\npublic key  {}\nfor a server: {server}", private.display(), public.display());
        let value = json!({ "alg": alg, "privateKeyFile": absolute(private), "publicKeyFile": absolute(public) });
        return args.output.print(&value, &text);
    }
    if args.private_key.is_some() || args.public_key.is_some() {
        return Err(Failure::usage("--private-key and --public-key need --rsa or --ecdsa"));
    }
    let secret = new_secret()?;
    match &args.out {
        Some(path) => {
            write_secret(path, &secret)?;
            let text = format!("secret key {}\nfor a server: tokenSecretKey=file://{}", path.display(), absolute(path));
            args.output.print(&json!({ "secretKeyFile": absolute(path) }), &text)
        }
        None => {
            let url = key_to_data_url(&secret);
            args.output.print(&json!({ "secretKey": url }), &url)
        }
    }
}

fn p256_pair() -> Result<(Vec<u8>, Vec<u8>), String> {
    // A random number is an invalid scalar once in 2^32 draws.
    let key = (0..8).find_map(|_| p256::SecretKey::from_slice(&entropy::<32>().ok()?).ok()).ok_or("no entropy")?;
    let secret = key.to_pkcs8_der().map_err(|error| error.to_string())?;
    let public = key.public_key().to_public_key_der().map_err(|error| error.to_string())?;
    Ok((secret.as_bytes().to_vec(), public.as_bytes().to_vec()))
}

fn rsa_pair() -> Result<(Vec<u8>, Vec<u8>), String> {
    let key = rsa::PrivateKey::new(&mut getrandom::SysRng, RSA_BITS).map_err(|error| error.to_string())?;
    let secret = key.to_pkcs8_der().map_err(|error| error.to_string())?;
    let public = key.to_public_key().to_public_key_der().map_err(|error| error.to_string())?;
    Ok((secret.as_bytes().to_vec(), public.as_bytes().to_vec()))
}

fn absolute(path: &Path) -> String {
    std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf()).display().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use auth::{TokenKey, TokenVerifier, TokenVerifierConfig};

    #[test]
    fn a_token_signed_with_a_new_p256_pair_is_verified_by_its_public_half() {
        let (secret, public) = p256_pair().unwrap();
        let key = SigningKey::Private { alg: PublicAlg::Es256, pem_or_der: secret };
        let token = create_token(&key, &TokenClaims::of_role("acme")).unwrap();
        let key = TokenKey::Public { alg: PublicAlg::Es256, pem_or_der: public };
        let verifier = TokenVerifier::new(TokenVerifierConfig::new(vec![key])).unwrap();
        assert_eq!(verifier.verify(&token, clock::wall_ms()).unwrap().role, "acme");
    }
}
