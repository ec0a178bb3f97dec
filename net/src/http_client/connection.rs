//! An established connection, and the pool of idle ones.

use crate::http_client::error::io_error;
use crate::http_client::{Config, Error, ErrorKind};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::{Body, Incoming};
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::{CONTENT_LENGTH, TRANSFER_ENCODING};
use hyper::{Request, Response, Uri};
use hyper_util::rt::TokioIo;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use std::{fmt, io};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::{Instant, timeout};

/// hyper's own minimum for its read buffer, and room for the largest message properties, which a peek returns as a header.
const HEAD_BYTES: (usize, usize) = (8 << 10, 32 << 20);
const HEADERS_MAX: usize = 1000;
/// A declared length is trusted up to this for allocating.
const PREALLOCATED_BYTES_MAX: u64 = 16 << 20;
/// An idle connection is ready at once, unless the server never read the whole previous request.
const READY_TIMEOUT: Duration = Duration::from_secs(1);

/// Reads and writes the socket; `None` once it is closed.
type Driver = Option<Pin<Box<dyn Future<Output = hyper::Result<()>> + Send>>>;

pub(crate) struct Connection {
    sender: SendRequest<Full<Bytes>>,
    driver: Driver,
}

impl Connection {
    pub(crate) async fn over<S>(stream: S, config: &Config) -> Result<Self, Error>
    where
        S: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    {
        let (sender, driver) = http1::Builder::new()
            .title_case_headers(true)
            .max_headers(HEADERS_MAX)
            .max_buf_size(config.response_bytes_max.clamp(HEAD_BYTES.0, HEAD_BYTES.1))
            .handshake(TokioIo::new(stream))
            .await
            .map_err(|error| Error::interrupted(&error, &config.tls))?;
        Ok(Self { sender, driver: Some(Box::pin(driver)) })
    }

    pub(crate) async fn exchange(
        &mut self,
        request: Request<Bytes>,
        config: &Config,
    ) -> Result<Response<Bytes>, Error> {
        let response = self.sender.send_request(request.map(Full::new));
        drive(&mut self.driver, async {
            let response = response.await.map_err(|error| Error::interrupted(&error, &config.tls))?;
            let (head, body) = response.into_parts();
            let ends_at_close = ![CONTENT_LENGTH, TRANSFER_ENCODING].iter().any(|name| head.headers.contains_key(name));
            let body = read(body, ends_at_close, config).await.map_err(|error| error.with_status(head.status))?;
            Ok(Response::from_parts(head, body))
        })
        .await
    }
}

/// Polls the socket while `work` waits for it. hyper reports the socket's errors to `work`.
async fn drive<T>(driver: &mut Driver, work: impl Future<Output = T>) -> T {
    let mut work = pin!(work);
    poll_fn(|cx| {
        driver.take_if(|driver| driver.as_mut().poll(cx).is_ready());
        work.as_mut().poll(cx)
    })
    .await
}

async fn read(mut body: Incoming, ends_at_close: bool, config: &Config) -> Result<Bytes, Error> {
    let limit = config.response_bytes_max;
    let too_large = || Error::new(ErrorKind::TooLarge, format!("the response is longer than {limit} bytes"));
    let declared = body.size_hint().lower();
    if declared > limit as u64 {
        return Err(too_large());
    }
    let mut bytes = Vec::with_capacity(declared.min(PREALLOCATED_BYTES_MAX) as usize);
    while let Some(frame) = body.frame().await {
        let data = match frame {
            Ok(frame) => frame.into_data().unwrap_or_default(),
            // Many servers close a TLS connection without close_notify.
            Err(error)
                if ends_at_close && io_error(&error).is_some_and(|io| io.kind() == io::ErrorKind::UnexpectedEof) =>
            {
                break;
            }
            Err(error) => return Err(Error::interrupted(&error, &config.tls)),
        };
        if data.len() > limit - bytes.len() {
            return Err(too_large());
        }
        bytes.extend_from_slice(&data);
    }
    Ok(bytes.into())
}

struct Idle {
    origin: Uri,
    expires: Instant,
    connection: Connection,
}

/// Idle connections. There are never more for an origin than there were concurrent requests to it.
#[derive(Default)]
pub(crate) struct Pool(Mutex<Vec<Idle>>);

impl Pool {
    /// The most recently used connection that is not known to be closed.
    pub(crate) async fn take(&self, origin: &Uri) -> Option<Connection> {
        loop {
            let mut connection = self.pop(origin)?;
            let ready = drive(&mut connection.driver, connection.sender.ready());
            if matches!(timeout(READY_TIMEOUT, ready).await, Ok(Ok(()))) {
                return Some(connection);
            }
        }
    }

    fn pop(&self, origin: &Uri) -> Option<Connection> {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        all.retain(|idle| now < idle.expires);
        let index = all.iter().rposition(|idle| idle.origin == *origin)?;
        Some(all.remove(index).connection)
    }

    pub(crate) fn put(&self, origin: Uri, connection: Connection, idle_timeout: Duration) {
        if connection.driver.is_some() {
            let idle = Idle { origin, expires: Instant::now() + idle_timeout, connection };
            self.0.lock().unwrap_or_else(PoisonError::into_inner).push(idle);
        }
    }
}

impl fmt::Debug for Pool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pool").finish_non_exhaustive()
    }
}
