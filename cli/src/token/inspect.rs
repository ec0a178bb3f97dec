//! `meridian token show` and `meridian token validate`: decoding and verification of tokens.

use auth::{PublicAlg, TokenKey, TokenVerifier, TokenVerifierConfig, token_parts};
use client::access::Credentials;
use client::clock;
use client::exit::Failure;
use serde_json::{Value, json};
use server::config::read_key;
use std::io::Read;
use term::format::OutputArgs;

/// Maximum bytes read from standard input.
const INPUT_BYTES_MAX: u64 = 1 << 20;

/// Where to read the token from.
#[derive(Debug, clap::Args)]
pub(crate) struct TokenSource {
    /// The token, or a file with it
    #[arg(required_unless_present_any = ["token_file", "stdin"])]
    token: Option<String>,
    /// A file with the token
    #[arg(short = 'f', long, value_name = "FILE", conflicts_with = "token")]
    token_file: Option<String>,
    /// Read the token from standard input
    #[arg(short = 'i', long, conflicts_with_all = ["token", "token_file"])]
    stdin: bool,
}

impl TokenSource {
    fn read(&self) -> Result<String, Failure> {
        if let Some(source) = self.token.as_ref().or(self.token_file.as_ref()) {
            return Credentials::Token(source.clone()).data().map_err(Failure::config);
        }
        let mut text = Vec::new();
        let read = std::io::stdin().lock().take(INPUT_BYTES_MAX).read_to_end(&mut text);
        read.map_err(|error| Failure::io("cannot read standard input", error))?;
        auth::read_value(&text).ok_or_else(|| Failure::config("standard input holds no token"))
    }
}

#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  meridian token show app.jwt")]
pub(crate) struct ShowArgs {
    #[command(flatten)]
    source: TokenSource,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  meridian token validate --secret-key secret.key app.jwt")]
pub(crate) struct ValidateArgs {
    #[command(flatten)]
    source: TokenSource,
    #[command(flatten)]
    output: OutputArgs,
    /// Shared secret: a file, file://…, data:;base64,… or base64
    #[arg(long, value_name = "KEY", conflicts_with = "public_key", required_unless_present = "public_key")]
    secret_key: Option<String>,
    /// Public key, in the same formats
    #[arg(long, value_name = "KEY")]
    public_key: Option<String>,
    /// Algorithm of the public key: RS256, RS384, RS512, ES256, ES384, …
    #[arg(long, value_name = "ALG", default_value = "RS256")]
    alg: String,
}

/// Prints header and claims without verifying the signature.
pub(crate) fn show(args: &ShowArgs) -> Result<(), Failure> {
    let (header, claims) = token_parts(&args.source.read()?).map_err(Failure::config)?;
    args.output.print(&to_json(&header, &claims), &format!("{header}\n---\n{claims}"))
}

/// Prints the claims if a server with this key would accept the token now.
pub(crate) fn validate(args: &ValidateArgs) -> Result<(), Failure> {
    let key = match (&args.secret_key, &args.public_key) {
        (Some(source), _) => TokenKey::Hmac(read_key("--secret-key", source).map_err(Failure::config)?),
        (None, Some(source)) => TokenKey::Public {
            alg: PublicAlg::parse(&args.alg).map_err(|error| Failure::config(format!("--alg: {error}")))?,
            pem_or_der: read_key("--public-key", source).map_err(Failure::config)?,
        },
        (None, None) => return Err(Failure::usage("give --secret-key or --public-key")),
    };
    let verifier = TokenVerifier::new(TokenVerifierConfig::new(vec![key])).map_err(Failure::config)?;
    let token = args.source.read()?;
    verifier.verify(&token, clock::wall_ms()).map_err(Failure::refused)?;
    let (header, claims) = token_parts(&token).map_err(Failure::config)?;
    args.output.print(&to_json(&header, &claims), &claims)
}

/// A part that is not valid JSON is shown as a string.
fn to_json(header: &str, claims: &str) -> Value {
    let parse = |part: &str| serde_json::from_str(part).unwrap_or_else(|_| Value::from(part));
    json!({ "header": parse(header), "claims": parse(claims) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    #[derive(Debug, clap::Parser)]
    struct Line {
        #[command(subcommand)]
        command: crate::token::TokenCommand,
    }

    fn run(args: &[&str]) -> Result<(), Failure> {
        crate::token::run(Line::try_parse_from(["token"].iter().chain(args)).map_err(Failure::usage)?.command)
    }

    /// 32 random bytes, as `pulsar tokens create-secret-key --base64` prints them.
    const SECRET: &str = "+/+/nwap0HviFbwnTvEYgypdxG+WOaDLcuUMt95B6BM=";

    fn token(expires_at_s: Option<u64>) -> String {
        let key = auth::SigningKey::Hmac(read_key("key", SECRET).unwrap());
        let claims = auth::TokenClaims { expires_at_s, ..auth::TokenClaims::of_role("acme") };
        auth::create_token(&key, &claims).unwrap()
    }

    #[test]
    fn a_key_validates_its_own_tokens_from_any_source() {
        let dir = tempfile::tempdir().unwrap();
        let key = dir.path().join("my key");
        let saved = dir.path().join("app.jwt");
        std::fs::write(&key, format!("{SECRET}\r\n")).unwrap();
        std::fs::write(&saved, format!("\u{feff}token:{}\n", token(None))).unwrap();
        let key = key.to_str().unwrap();
        let saved = saved.to_str().unwrap();
        run(&["validate", "--secret-key", key, saved]).unwrap();
        run(&["validate", "--secret-key", SECRET, "-f", saved]).unwrap();
        run(&["validate", "--secret-key", SECRET, &token(None)]).unwrap();
        run(&["show", saved]).unwrap();
        let other = SECRET.replace("nwap", "pawn");
        let refused = run(&["validate", "--secret-key", &other, saved]).unwrap_err();
        assert!(refused.reason().contains("signature"), "{refused}");
        let refused = run(&["validate", "--secret-key", SECRET, &token(Some(1))]).unwrap_err();
        assert!(refused.reason().contains("expired"), "{refused}");
    }
}
