//! A place in an S3 bucket.
//!
//! **Invariants**
//! - I1  endpoint, region and credentials come from flags and variables alone, and only the endpoint is ever asked.
//! - I2  no message shows a signed URL.

use super::Listing;
use crate::access::{Caller, Login, Wire};
use crate::backup::args::S3Args;
use crate::exit::Failure;
use crate::http::{Answer, Transfer, Transfers};
use base64::Engine;
use bytes::Bytes;
use rusty_s3::{Bucket, Credentials, S3Action, UrlStyle};
use std::io::ErrorKind;
use std::path::PathBuf;
use std::time::Duration;
use tls::ClientTlsOptions;

const SIGNED_FOR: Duration = Duration::from_secs(900);
/// Pauses between the tries of a request double up to this: six seconds in all.
const PAUSE_MAX: Duration = Duration::from_secs(4);

#[derive(Debug)]
pub(in crate::backup) struct S3 {
    /// `s3://bucket/prefix`.
    pub(super) name: String,
    bucket: Bucket,
    /// Empty, or with a slash at its end.
    prefix: String,
    credentials: Credentials,
    /// As it is signed: without the scheme's own port.
    host: String,
    transfers: Transfers,
}

impl S3 {
    /// `path` is `bucket/prefix`.
    pub(super) fn new(path: &str, args: &S3Args, variable: impl Fn(&str) -> Option<String>) -> Result<Self, Failure> {
        let variable = |name: &str| variable(name).map(|value| value.trim().to_owned());
        let path = path.trim_end_matches('/');
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_.=".contains(letter);
        if path.split('/').any(|part| matches!(part, "" | "." | "..") || !part.chars().all(is_plain)) {
            let rule = "write s3://BUCKET/PREFIX, with letters, digits and - _ . = between single slashes";
            return Err(Failure::usage(format!("'s3://{path}': {rule}")));
        }
        let (name, prefix) =
            path.split_once('/').map_or((path, String::new()), |(name, rest)| (name, format!("{rest}/")));
        let bucket = bucket(name, args, &variable)?;
        let url = bucket.base_url();
        let (own, port) = (url.host_str().unwrap_or_default(), url.port_or_known_default().unwrap_or_default());
        let wire = if url.scheme() == "https" { Wire::Tls } else { Wire::Clear };
        let trust = args.s3_trust_certs.clone().or_else(|| variable("AWS_CA_BUNDLE").map(PathBuf::from));
        let trust = Caller::new(Login::Nobody, ClientTlsOptions { trust, ..ClientTlsOptions::default() });
        Ok(Self {
            name: format!("s3://{path}"),
            prefix,
            credentials: credentials(args, &variable)?,
            host: url.port().map_or_else(|| own.to_owned(), |port| format!("{own}:{port}")),
            transfers: Transfers::new(format!("{own}:{port}"), wire, trust),
            bucket,
        })
    }

    pub(super) async fn put(&self, key: &str, file: &[u8]) -> Result<(), Failure> {
        // The bucket refuses what was changed on the way.
        let checksum = base64::engine::general_purpose::STANDARD.encode(crc32c::crc32c(file).to_be_bytes());
        let (object, header) = (self.object(key), ("x-amz-checksum-crc32c", checksum.as_str()));
        let mut action = self.bucket.put_object(Some(&self.credentials), &object);
        action.headers_mut().insert(header.0, header.1);
        let answer = self.send("PUT", action.sign(SIGNED_FOR).as_str(), &[header], file).await?;
        self.granted("write", key, answer).map(drop)
    }

    pub(super) async fn get(&self, key: &str) -> Result<Option<Bytes>, Failure> {
        let url = self.bucket.get_object(Some(&self.credentials), &self.object(key)).sign(SIGNED_FOR);
        match self.send("GET", url.as_str(), &[], &[]).await? {
            answer if is_absent(&answer) => Ok(None),
            answer => Ok(Some(self.granted("read", key, answer)?.into())),
        }
    }

    pub(super) async fn delete(&self, key: &str) -> Result<(), Failure> {
        let url = self.bucket.delete_object(Some(&self.credentials), &self.object(key)).sign(SIGNED_FOR);
        match self.send("DELETE", url.as_str(), &[], &[]).await? {
            answer if is_absent(&answer) => Ok(()),
            answer => self.granted("delete", key, answer).map(drop),
        }
    }

    pub(super) async fn list(&self, folder: &str) -> Result<Listing, Failure> {
        let (mut listing, mut next) = (Listing::new(), None);
        loop {
            // ListObjectsV2 is a GET of the bucket itself.
            let mut action = self.bucket.get_object(Some(&self.credentials), "");
            action.query_mut().insert("list-type", "2");
            action.query_mut().insert("prefix", self.object(folder) + "/");
            if let Some(token) = next.clone() {
                action.query_mut().insert("continuation-token", token);
            }
            let answer = self.send("GET", action.sign(SIGNED_FOR).as_str(), &[], &[]).await?;
            let page = String::from_utf8_lossy(&self.granted("list", folder, answer)?).into_owned();
            match read_page(&page, &self.prefix, &mut listing) {
                Some(None) => return Ok(listing),
                Some(token) if token != next => next = token,
                _ => return Err(Failure::io(format!("cannot list {}", self.name), "the answer is no listing of S3")),
            }
        }
    }

    fn object(&self, key: &str) -> String {
        format!("{}{key}", self.prefix)
    }

    /// Every request here can be repeated.
    async fn send(&self, method: &str, url: &str, headers: &[(&str, &str)], body: &[u8]) -> Result<Answer, Failure> {
        let target = url.match_indices('/').nth(2).map_or("/", |(at, _)| &url[at..]);
        let headers = [&[("Host", self.host.as_str())], headers].concat();
        let mut pause = Duration::from_millis(100);
        loop {
            let is_last = pause > PAUSE_MAX;
            match self.transfers.send(Transfer { method, target, headers: &headers, body }).await {
                Ok(answer) if is_last || !matches!(answer.status, 408 | 429 | 500 | 502..=504) => return Ok(answer),
                Err(error) if error.kind() == ErrorKind::InvalidInput => return Err(Failure::config(error)),
                Err(error) if is_last => {
                    let words = error.to_string().replace("--tls-trust-certs", "--s3-trust-certs");
                    return Err(Failure::io(format!("cannot reach {} at {}", self.name, self.host), words));
                }
                Ok(_) | Err(_) => tokio::time::sleep(pause).await,
            }
            pause *= 2;
        }
    }

    fn granted(&self, verb: &str, key: &str, answer: Answer) -> Result<Vec<u8>, Failure> {
        if answer.is_success() {
            return Ok(answer.body);
        }
        let body = String::from_utf8_lossy(&answer.body);
        // I2: the rest of the answer may repeat the request.
        let [code, message] = ["Code", "Message"].map(|tag| element(&body, tag).unwrap_or_default());
        let failure = Failure::io(
            format!("cannot {verb} {}/{key}", self.name),
            format!("{message:.500} ({code:.80}, HTTP {})", answer.status),
        );
        Err(match (answer.header("x-amz-bucket-region"), answer.status) {
            (Some(region), _) if region != self.bucket.region() => failure.hint(&format!("use --s3-region {region}")),
            (_, 403) => {
                failure.hint("check the access key, its secret, its rights on the bucket, and this machine's clock")
            }
            _ => failure,
        })
    }
}

fn bucket(name: &str, args: &S3Args, variable: &impl Fn(&str) -> Option<String>) -> Result<Bucket, Failure> {
    let first = |flag: &Option<String>, names: [&str; 2]| flag.clone().or_else(|| names.into_iter().find_map(variable));
    let region = first(&args.s3_region, ["AWS_REGION", "AWS_DEFAULT_REGION"]);
    if let Some(region) = region.as_ref().filter(|name| !name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-')) {
        return Err(Failure::config(format!("'{region}' is no region of S3: write one like eu-central-1")));
    }
    let (endpoint, style) = match (first(&args.s3_endpoint, ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"]), &region) {
        (Some(endpoint), _) => (endpoint, UrlStyle::Path),
        // Amazon's certificates cover no name with more dots.
        (None, Some(region)) => {
            let style = if name.contains('.') { UrlStyle::Path } else { UrlStyle::VirtualHost };
            (format!("https://s3.{region}.amazonaws.com"), style)
        }
        (None, None) => {
            return Err(Failure::config("say where the bucket is: --s3-region or AWS_REGION, or --s3-endpoint"));
        }
    };
    let url = format!("{}/", endpoint.trim_end_matches('/')).parse().ok().filter(|_| !endpoint.contains('@'));
    let region = region.unwrap_or_else(|| "us-east-1".to_owned());
    url.and_then(|url| Bucket::new(url, style, name.to_owned(), region).ok())
        .ok_or_else(|| Failure::config("the endpoint of S3 must be http://host:port or https://host:port"))
}

/// I1.
fn credentials(args: &S3Args, variable: &impl Fn(&str) -> Option<String>) -> Result<Credentials, Failure> {
    if let (Some(id), Some(path)) = (&args.s3_access_key_id, &args.s3_secret_file) {
        let secret = std::fs::read_to_string(path)
            .map_err(|error| Failure::config(format!("cannot read {}: {error}", path.display())))?;
        return Ok(Credentials::new(id, secret.trim_start_matches('\u{feff}').trim()));
    }
    match ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"].map(variable) {
        [Some(id), Some(secret), Some(token)] => Ok(Credentials::new_with_token(id, secret, token)),
        [Some(id), Some(secret), None] => Ok(Credentials::new(id, secret)),
        _ => Err(Failure::config(
            "no credentials for S3: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use --s3-access-key-id and \
             --s3-secret-file. Profiles and the roles of instances are not looked for",
        )),
    }
}

fn is_absent(answer: &Answer) -> bool {
    answer.status == 404 && element(&String::from_utf8_lossy(&answer.body), "Code").as_deref() != Some("NoSuchBucket")
}

/// Adds the objects of one page, and gives the token of the next. `None`: it is no whole page.
fn read_page(page: &str, prefix: &str, listing: &mut Listing) -> Option<Option<String>> {
    for object in page.split("<Contents>").skip(1) {
        listing
            .insert(element(object, "Key")?.strip_prefix(prefix)?.to_owned(), element(object, "Size")?.parse().ok()?);
    }
    match element(page, "IsTruncated")?.as_str() {
        "false" => page.contains("</ListBucketResult>").then_some(None),
        _ => element(page, "NextContinuationToken").map(Some),
    }
}

/// The text of the first element of this name.
fn element(xml: &str, tag: &str) -> Option<String> {
    let (text, _) = xml.split_once(&format!("<{tag}>"))?.1.split_once(&format!("</{tag}>"))?;
    let entities = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&apos;", "'"), ("&#39;", "'"), ("&amp;", "&")];
    Some(entities.iter().fold(text.to_owned(), |text, (entity, letter)| text.replace(entity, letter)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: [(&str, &str); 2] = [("AWS_ACCESS_KEY_ID", "id"), ("AWS_SECRET_ACCESS_KEY", "secret")];

    /// Where requests would go; none is sent.
    fn address(path: &str, args: &S3Args, variables: &[(&str, &str)]) -> Result<String, String> {
        let variable =
            |name: &str| variables.iter().find(|(own, _)| *own == name).map(|(_, value)| (*value).to_owned());
        let s3 = S3::new(path, args, variable).map_err(|failure| failure.to_string())?;
        Ok(format!("{}{} {}", s3.bucket.base_url(), s3.prefix, s3.host))
    }

    #[test]
    fn a_flag_wins_over_variables_and_nothing_is_guessed() {
        let (none, region) = (S3Args::default(), [KEY[0], KEY[1], ("AWS_REGION", "eu-west-1\r")]);
        let found = address("b/x/y/", &none, &region).unwrap();
        assert_eq!(found, "https://b.s3.eu-west-1.amazonaws.com/x/y/ b.s3.eu-west-1.amazonaws.com");
        let named = [KEY[0], KEY[1], ("AWS_ENDPOINT_URL", "http://a.invalid:80")];
        assert_eq!(address("b", &none, &named).unwrap(), "http://a.invalid/b/ a.invalid");
        let flag = S3Args { s3_endpoint: Some("https://c.invalid:9000/".to_owned()), ..S3Args::default() };
        assert_eq!(address("b", &flag, &named).unwrap(), "https://c.invalid:9000/b/ c.invalid:9000");
        assert!(address("b", &none, &KEY).unwrap_err().contains("say where the bucket is"));
        assert!(address("b", &flag, &[]).unwrap_err().contains("no credentials"));
        assert!(address("b", &none, &[("AWS_REGION", "x.invalid/")]).unwrap_err().contains("no region"));
        for path in ["", "b/../c", "b//c", "b?x", "b/a b"] {
            assert!(address(path, &flag, &KEY).unwrap_err().contains("BUCKET/PREFIX"), "{path}");
        }
    }

    #[test]
    fn a_listing_counts_only_when_it_says_that_it_is_whole() {
        let page = |rest: &str| {
            let mut listing = Listing::new();
            let xml = format!("<ListBucketResult><Contents><Key>x/a&amp;b</Key><Size>3</Size></Contents>{rest}");
            read_page(&xml, "x/", &mut listing).map(|next| (listing, next))
        };
        let one = Listing::from([("a&b".to_owned(), 3)]);
        assert_eq!(page("<IsTruncated>false</IsTruncated></ListBucketResult>"), Some((one.clone(), None)));
        let more = "<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken></ListBucketResult>";
        assert_eq!(page(more), Some((one, Some("t".to_owned()))));
        for cut in ["", "<IsTruncated>false</IsTruncated>", "<IsTruncated>true</IsTruncated></ListBucketResult>"] {
            assert_eq!(page(cut), None, "{cut}");
        }
    }
}
