//! A small HTTP client: one request at a time on a connection. Enough for admin calls and the playground's control port.

mod kept;
mod transfer;

pub(crate) use transfer::{Transfer, Transfers};

use crate::access::{Caller, WebUrl, Wire};
use crate::exit::Failure;
use crate::stream::Stream;
use kept::Kept;
use serde_json::Value;
use std::io;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Largest answer that is read, in bytes.
const ANSWER_BYTES_MAX: usize = 64 << 20;
/// Longest wait for an answer, unless the caller has a patience of their own.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(35);
/// Most redirects that a request follows.
const REDIRECTS_MAX: usize = 5;

/// What came back.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    pub(crate) body: Vec<u8>,
    pub(crate) headers: Vec<(String, String)>,
}

impl Answer {
    pub(crate) fn header(&self, wanted: &str) -> Option<&str> {
        self.headers.iter().find(|(name, _)| name.eq_ignore_ascii_case(wanted)).map(|(_, value)| value.as_str())
    }

    fn is_chunked(&self) -> bool {
        self.header("transfer-encoding").is_some_and(|coding| coding.to_ascii_lowercase().contains("chunked"))
    }

    pub(crate) fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }

    /// The body as JSON; null when it is empty or something else.
    pub(crate) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or(Value::Null)
    }

    /// What the server says about a refusal.
    pub(crate) fn reason(&self) -> String {
        match self.json().get("reason").and_then(Value::as_str) {
            Some(reason) => format!("{} (HTTP {})", reason, self.status),
            None => format!("HTTP {} {}", self.status, String::from_utf8_lossy(&self.body)),
        }
    }
}

/// Where to ask, and as whom.
#[derive(Clone, Debug)]
pub(crate) struct HttpClient {
    url: WebUrl,
    caller: Caller,
    patience: Duration,
    kept: Option<Kept>,
}

/// One request, wherever it goes.
#[derive(Clone, Copy)]
struct Question<'a> {
    method: &'a str,
    body: &'a str,
}

impl HttpClient {
    pub(crate) fn new(url: WebUrl, caller: Caller) -> Self {
        Self { url, patience: caller.patience.unwrap_or(ANSWER_TIME_MAX), caller, kept: None }
    }

    /// Keeps connections for further requests.
    pub(crate) fn keeping(self) -> Self {
        Self { kept: Some(Kept::default()), ..self }
    }

    /// Asks the control port of a playground.
    ///
    /// # Errors
    /// When `url` is no address.
    pub(crate) fn in_clear(url: &str) -> Result<Self, Failure> {
        Ok(Self::new(WebUrl::parse(url)?, Caller::nobody()))
    }

    /// Sends one request to the first server that can be reached, and follows redirects. `path` begins with `/` and is encoded
    /// already.
    ///
    /// # Errors
    /// 69 when no server can be reached or its answer cannot be read.
    pub(crate) async fn send(&self, method: &str, path: &str, body: Option<&Value>) -> Result<Answer, Failure> {
        let body = body.map(Value::to_string).unwrap_or_default();
        let question = Question { method, body: &body };
        let (mut url, mut path) = (self.url.clone(), path.to_owned());
        for _ in 0..REDIRECTS_MAX {
            let answer = self.ask(&url, &path, question).await?;
            let Some(place) = answer.header("location").filter(|_| matches!(answer.status, 301 | 302 | 307 | 308))
            else {
                return Ok(answer);
            };
            if place.starts_with('/') {
                place.clone_into(&mut path);
                continue;
            }
            let (server, rest) = split(place).ok_or_else(|| Failure::refused(format!("a redirect to '{place}'")))?;
            let next = WebUrl::parse(server)?;
            if url.wire == Wire::Tls && next.wire == Wire::Clear {
                let reason =
                    format!("the server sends this request on to {place}, in clear: ask that address if that is meant");
                return Err(Failure::refused(reason));
            }
            (url, path) = (next, rest.to_owned());
        }
        Err(Failure::refused(format!("{method} {path}: more than {REDIRECTS_MAX} redirects")))
    }

    async fn ask(&self, url: &WebUrl, path: &str, question: Question<'_>) -> Result<Answer, Failure> {
        let mut last = Failure::unreachable("no server is named");
        for server in &url.servers {
            let lost = |error: &dyn std::fmt::Display| {
                let (method, scheme) = (question.method, url.scheme());
                Failure::unreachable(format!("{method} {scheme}://{server}{path}: {error}"))
            };
            let absent = |error: &dyn std::fmt::Display| lost(&format!("{error}; is the server running there?"));
            let login = self.caller.login.header().map_err(Failure::config)?;
            let request = self.request(server, path, question, login.as_deref());
            if let Some(stream) = self.kept.as_ref().and_then(|kept| kept.take(url.wire, server)) {
                match self.exchange(stream, url.wire, server, &request).await {
                    // The server may have closed it meanwhile. Only what changes nothing is asked twice.
                    Err(error) if question.method == "GET" && error.kind() != io::ErrorKind::TimedOut => (),
                    done => return done.map_err(|error| lost(&error)),
                }
            }
            let connected = tokio::time::timeout(self.patience, Stream::connect(server, url.wire, &self.caller)).await;
            let stream = match connected {
                Ok(Ok(stream)) => stream,
                // This machine's files would fail everywhere.
                Ok(Err(error)) if error.kind() == io::ErrorKind::InvalidInput => return Err(Failure::config(error)),
                Ok(Err(error)) => {
                    // What TLS found says more than the system's codes: somebody is there.
                    last = if error.kind() == io::ErrorKind::Other { lost(&error) } else { absent(&error) };
                    continue;
                }
                Err(_) => {
                    last = absent(&format!("no connection within {} s", self.patience.as_secs()));
                    continue;
                }
            };
            return self.exchange(stream, url.wire, server, &request).await.map_err(|error| lost(&error));
        }
        Err(last)
    }

    fn request(
        &self,
        server: &str,
        path: &str,
        Question { method, body }: Question<'_>,
        login: Option<&str>,
    ) -> String {
        let mut head = format!("{method} {path} HTTP/1.1\r\nHost: {server}\r\n");
        if self.kept.is_none() {
            head.push_str("Connection: close\r\n");
        }
        if let Some(login) = login {
            head.push_str(&format!("Authorization: {login}\r\n"));
        }
        if !body.is_empty() || matches!(method, "PUT" | "POST") {
            head.push_str("Content-Type: application/json\r\n");
        }
        format!("{head}Content-Length: {}\r\n\r\n{body}", body.len())
    }

    async fn exchange(&self, mut stream: Stream, wire: Wire, server: &str, request: &str) -> io::Result<Answer> {
        let talk = async {
            stream.write_all(request.as_bytes()).await?;
            stream.flush().await?;
            receive(&mut stream, ANSWER_BYTES_MAX).await
        };
        let late =
            |_| io::Error::new(io::ErrorKind::TimedOut, format!("no answer within {} s", self.patience.as_secs()));
        let (answer, is_open) = tokio::time::timeout(self.patience, talk).await.map_err(late)??;
        if let Some(kept) = self.kept.as_ref().filter(|_| is_open) {
            kept.put(wire, server, stream);
        }
        Ok(answer)
    }
}

/// Reads one answer, and says whether the connection can take another request.
async fn receive(stream: &mut Stream, bytes_max: usize) -> io::Result<(Answer, bool)> {
    let mut raw = Vec::with_capacity(4096);
    while raw.len() <= bytes_max {
        let count = match stream.read_buf(&mut raw).await {
            // Not every server says good-bye under TLS: whether the answer is whole is seen by its length.
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => 0,
            count => count?,
        };
        if count == 0 {
            return Ok((parse(&raw).ok_or_else(|| io::Error::other("the answer is not HTTP, or not whole"))?, false));
        }
        let may_be_whole = head(&raw).is_some_and(|(head, body)| match head.is_chunked() {
            true => body.ends_with(b"0\r\n\r\n"),
            false => head.status == 204 || head.header("content-length").is_some(),
        });
        if may_be_whole && let Some(answer) = parse(&raw) {
            let closes = answer.header("connection").is_some_and(|word| word.eq_ignore_ascii_case("close"));
            return Ok((answer, !closes && raw.starts_with(b"HTTP/1.1")));
        }
    }
    Err(io::Error::other(format!("the answer has more than {} MiB", bytes_max >> 20)))
}

/// `https://host:port/path` in two.
fn split(url: &str) -> Option<(&str, &str)> {
    let host = url.find("://")? + 3;
    let path = url[host..].find('/').map_or(url.len(), |at| host + at);
    Some((&url[..path], if path == url.len() { "/" } else { &url[path..] }))
}

/// An answer without its body, and what follows its head.
fn head(raw: &[u8]) -> Option<(Answer, &[u8])> {
    let end = raw.windows(4).position(|window| window == b"\r\n\r\n")?;
    let head = String::from_utf8_lossy(raw.get(..end)?);
    let mut lines = head.split("\r\n");
    let status = lines.next()?.split(' ').nth(1)?.parse().ok()?;
    let headers = lines.filter_map(|line| line.split_once(':'));
    let headers = headers.map(|(name, value)| (name.to_owned(), value.trim().to_owned())).collect();
    Some((Answer { status, body: Vec::new(), headers }, raw.get(end + 4..)?))
}

/// Reads a whole answer. One that does not tell its length ends with `raw`.
fn parse(raw: &[u8]) -> Option<Answer> {
    let (head, body) = head(raw)?;
    let body = if head.is_chunked() {
        unchunk(body)?
    } else if let Some(length) = head.header("content-length") {
        body.get(..length.parse().ok()?)?.to_vec()
    } else {
        body.to_vec()
    };
    Some(Answer { body, ..head })
}

fn unchunk(mut rest: &[u8]) -> Option<Vec<u8>> {
    let mut body = Vec::new();
    loop {
        let end = rest.windows(2).position(|window| window == b"\r\n")?;
        let size = std::str::from_utf8(rest.get(..end)?).ok()?.split(';').next()?.trim();
        let size = usize::from_str_radix(size, 16).ok()?;
        if size == 0 {
            return Some(body);
        }
        let chunk = rest.get(end + 2..end + 2 + size)?;
        body.extend_from_slice(chunk);
        rest = rest.get(end + 2 + size + 2..)?;
    }
}

/// Encodes one segment of a path or a value of a query.
pub(crate) fn encode(text: &str) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.' | b'~');
    text.bytes().map(|byte| if plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") }).collect()
}

#[cfg(test)]
mod tests;
