//! The sans-I/O TLS session of one connection.
//!
//! Records are decrypted in place in the caller's buffer. Writes are encrypted from the caller's chunks, in full records where
//! that needs little copying. Alerts, key updates and handshake messages use the same output buffer, in order.
//!
//! **Invariants**
//! - I1  Nothing is encrypted if the unsent ciphertext would exceed `ciphertext_bytes_max`.
//! - I2  rustls gets one record at a time, so the size of the partial handshake message that it needs to see again is
//!   known exactly (`unfinished_bytes`). Writes pass it that many dummy bytes, which it skips.
//! - I3  After an error, rustls is used only to send its alert.
//!
//! **Out of scope**  Socket I/O and waiting (`socket`).
//!
//! **Tests**  `session/tests.rs`, both ends in memory.

#[cfg(test)]
mod tests;

use crate::transport::record_buffer::RecordBuffer;
use bytes::{Buf, Bytes};
use rustls::client::UnbufferedClientConnection;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::UnbufferedServerConnection;
use rustls::unbuffered::{
    ConnectionState, EncodeError, EncodeTlsData, EncryptError, InsufficientSizeError, UnbufferedStatus,
};
use rustls::{ClientConfig, CommonState, Error, HandshakeKind, ServerConfig};
use std::collections::VecDeque;
use std::sync::Arc;

/// Maximum plaintext per record.
pub(crate) const PLAIN_BYTES_MAX: usize = 16 * 1024;
/// Maximum overhead per record: header, nonce (TLS 1.2) or type (TLS 1.3), tag.
pub(crate) const RECORD_OVERHEAD_BYTES: usize = 5 + 8 + 16;
const RECORD_HEAD_BYTES: usize = 5;

/// The client or server side of a TLS connection; rustls has a type for each.
pub enum TlsSide {
    Client(Box<UnbufferedClientConnection>),
    Server(Box<UnbufferedServerConnection>),
}

impl TlsSide {
    /// The client side of a connection to `name`.
    ///
    /// # Errors
    /// When the configuration is invalid.
    pub fn client(config: Arc<ClientConfig>, name: ServerName<'static>) -> Result<Self, Error> {
        Ok(Self::Client(Box::new(UnbufferedClientConnection::new(config, name)?)))
    }

    /// The server side.
    ///
    /// # Errors
    /// When the configuration is invalid.
    pub fn server(config: Arc<ServerConfig>) -> Result<Self, Error> {
        Ok(Self::Server(Box::new(UnbufferedServerConnection::new(config)?)))
    }
}

/// The result of decrypting staged bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DecryptStatus {
    /// Plaintext was returned, and more may be available.
    Data,
    NeedInput,
    /// The peer has sent close_notify.
    Closed,
}

/// The outcome of one step of the rustls state machine.
enum Step {
    Read(DecryptStatus),
    /// rustls produced a protocol message, which is now in the output buffer.
    Encoded,
}

/// An operation that needs the `WriteTraffic` state.
#[derive(Clone, Copy)]
enum WriteOp<'a> {
    Encrypt(&'a [u8]),
    CloseNotify,
}

/// A TLS session and its output buffer.
pub(crate) struct Session {
    side: TlsSide,
    /// Output that has not been written to the socket yet.
    ciphertext: RecordBuffer,
    ciphertext_bytes_max: usize,
    /// Staged bytes of a partial handshake message that rustls has already read (I2).
    unfinished_bytes: usize,
    ended: bool,
    failed: Option<Error>,
}

impl Session {
    /// The output limit is raised to at least one record (I1).
    pub(crate) fn new(side: TlsSide, ciphertext_bytes_max: usize) -> Self {
        let ciphertext_bytes_max = ciphertext_bytes_max.max(PLAIN_BYTES_MAX + RECORD_OVERHEAD_BYTES);
        Self {
            side,
            ciphertext: RecordBuffer::default(),
            ciphertext_bytes_max,
            unfinished_bytes: 0,
            ended: false,
            failed: None,
        }
    }

    pub(crate) fn has_signed(&self) -> bool {
        matches!(self.common().handshake_kind(), Some(HandshakeKind::Full | HandshakeKind::Resumed))
    }

    fn common(&self) -> &CommonState {
        match &self.side {
            TlsSide::Client(client) => client,
            TlsSide::Server(server) => server,
        }
    }

    pub(crate) fn is_handshaking(&self) -> bool {
        self.common().is_handshaking()
    }

    /// The peer's certificate chain, leaf first.
    pub(crate) fn certificates(&self) -> &[CertificateDer<'static>] {
        self.common().peer_certificates().unwrap_or_default()
    }

    /// The bytes to write to the socket.
    pub(crate) fn ciphertext(&self) -> &[u8] {
        self.ciphertext.filled()
    }

    /// Marks bytes of [`Self::ciphertext`] as written.
    pub(crate) fn consume(&mut self, bytes: usize) {
        self.ciphertext.advance(bytes);
    }

    /// Shrinks the output buffer while the socket is full.
    pub(crate) fn shrink(&mut self) {
        self.ciphertext.shrink();
    }

    /// Decrypts records of `staged` in place until one has plaintext, which is passed to `plain`. Also returns the number of
    /// bytes consumed.
    ///
    /// # Errors
    /// TLS errors, repeated by every later call; the alert for the peer is in the output buffer.
    pub(crate) fn decrypt(
        &mut self,
        staged: &mut [u8],
        plain: &mut dyn FnMut(&[u8]),
    ) -> Result<(usize, DecryptStatus), Error> {
        if let Some(error) = &self.failed {
            return Err(error.clone());
        }
        let mut used = 0;
        while !self.ended {
            let rest = &mut staged[used..];
            let whole = record_bytes(&rest[self.unfinished_bytes..]).map(|bytes| self.unfinished_bytes + bytes);
            // Pass a partial record too, so that rustls can reject data that is not TLS.
            let input = whole.unwrap_or(rest.len());
            let (step, result) = self.feed(&mut rest[..input], plain)?;
            self.unfinished_bytes = whole.unwrap_or(self.unfinished_bytes) - step; // I2
            used += step;
            match result {
                DecryptStatus::Data => return Ok((used, result)),
                DecryptStatus::NeedInput if whole.is_none() => return Ok((used, result)),
                DecryptStatus::NeedInput => (),
                DecryptStatus::Closed => self.ended = true,
            }
        }
        Ok((staged.len(), DecryptStatus::Closed))
    }

    /// Feeds at most one record to rustls.
    fn feed(&mut self, input: &mut [u8], plain: &mut dyn FnMut(&[u8])) -> Result<(usize, DecryptStatus), Error> {
        let mut used = 0;
        loop {
            let rest = &mut input[used..];
            let (step, outcome) = match &mut self.side {
                TlsSide::Client(client) => handle_status(client.process_tls_records(rest), &mut self.ciphertext, plain),
                TlsSide::Server(server) => handle_status(server.process_tls_records(rest), &mut self.ciphertext, plain),
            };
            used += step;
            match outcome {
                Ok(Step::Encoded) => (),
                Ok(Step::Read(result)) => return Ok((used, result)),
                Err(error) => {
                    self.failed = Some(error.clone()); // I3
                    self.encode_pending()?;
                    return Err(error);
                }
            }
        }
    }

    /// Encodes pending handshake messages, alerts and key updates.
    ///
    /// # Errors
    /// TLS errors.
    pub(crate) fn encode_pending(&mut self) -> Result<(), Error> {
        // While it wants to write, rustls reads no input.
        while self.common().wants_write() {
            let (_, outcome) = match &mut self.side {
                TlsSide::Client(client) => {
                    handle_status(client.process_tls_records(&mut []), &mut self.ciphertext, &mut |_| ())
                }
                TlsSide::Server(server) => {
                    handle_status(server.process_tls_records(&mut []), &mut self.ciphertext, &mut |_| ())
                }
            };
            outcome?;
        }
        Ok(())
    }

    /// Whether the output buffer has room for one more record (I1).
    pub(crate) fn has_room(&self) -> bool {
        self.ciphertext.len() + PLAIN_BYTES_MAX + RECORD_OVERHEAD_BYTES <= self.ciphertext_bytes_max
    }

    /// Encrypts chunks until the output buffer is full.
    ///
    /// # Errors
    /// TLS errors.
    pub(crate) fn encrypt_chunks(&mut self, chunks: &mut VecDeque<Bytes>) -> Result<(), Error> {
        self.encode_pending()?;
        while self.has_room() {
            let next_large = chunks.get(1).is_none_or(|next| next.len() >= PLAIN_BYTES_MAX);
            let Some(first) = chunks.front_mut() else { break };
            if next_large || first.len() >= PLAIN_BYTES_MAX {
                // It fills a record, or there is no small chunk to combine it with.
                let step = first.len().min(PLAIN_BYTES_MAX);
                self.encrypt(&first[..step])?;
                first.advance(step);
                if first.is_empty() {
                    chunks.pop_front();
                }
            } else {
                let mut gathered = RecordBuffer::default();
                gather(chunks, &mut gathered);
                self.encrypt(gathered.filled())?;
            }
        }
        Ok(())
    }

    /// Queues close_notify, unless that or a fatal alert was already sent.
    ///
    /// # Errors
    /// TLS errors.
    pub(crate) fn send_close_notify(&mut self) -> Result<(), Error> {
        self.apply(WriteOp::CloseNotify)
    }

    /// Encrypts one record.
    ///
    /// # Errors
    /// TLS errors.
    pub(crate) fn encrypt(&mut self, plain: &[u8]) -> Result<(), Error> {
        debug_assert!(plain.len() <= PLAIN_BYTES_MAX, "it is one record");
        self.apply(WriteOp::Encrypt(plain))
    }

    #[cfg(test)]
    pub(crate) fn memory(&self) -> usize {
        self.ciphertext.memory()
    }

    fn apply(&mut self, op: WriteOp<'_>) -> Result<(), Error> {
        if let Some(error) = &self.failed {
            return Err(error.clone()); // I3
        }
        loop {
            let mut skipped = vec![0; self.unfinished_bytes]; // I2; nearly always empty
            let done = match &mut self.side {
                TlsSide::Client(client) => write(client.process_tls_records(&mut skipped), &mut self.ciphertext, op),
                TlsSide::Server(server) => write(server.process_tls_records(&mut skipped), &mut self.ciphertext, op),
            };
            if done? {
                return Ok(());
            }
        }
    }
}

/// Handles the state that rustls reports.
fn handle_status<Data>(
    status: UnbufferedStatus<'_, '_, Data>,
    output: &mut RecordBuffer,
    plain: &mut dyn FnMut(&[u8]),
) -> (usize, Result<Step, Error>) {
    let UnbufferedStatus { mut discard, state } = status;
    let outcome = match state {
        Ok(ConnectionState::ReadTraffic(mut traffic)) => {
            let mut outcome = Ok(Step::Read(DecryptStatus::Data));
            while let Some(record) = traffic.next_record() {
                match record {
                    Ok(record) => {
                        discard += record.discard;
                        plain(record.payload);
                    }
                    Err(error) => outcome = Err(error),
                }
            }
            outcome
        }
        Ok(ConnectionState::EncodeTlsData(data)) => encode(data, output).map(|()| Step::Encoded),
        Ok(ConnectionState::TransmitTlsData(data)) => {
            // The data is already queued in order in the output buffer.
            data.done();
            Ok(Step::Encoded)
        }
        Ok(ConnectionState::PeerClosed | ConnectionState::Closed) => Ok(Step::Read(DecryptStatus::Closed)),
        Ok(ConnectionState::WriteTraffic(_) | ConnectionState::BlockedHandshake) => {
            Ok(Step::Read(DecryptStatus::NeedInput))
        }
        Ok(other) => Err(unexpected(&other)),
        Err(error) => Err(error),
    };
    (discard, outcome)
}

/// Performs `op` and returns `true` if the session is ready; otherwise handles the pending step.
fn write<Data>(
    status: UnbufferedStatus<'_, '_, Data>,
    output: &mut RecordBuffer,
    op: WriteOp<'_>,
) -> Result<bool, Error> {
    match status.state? {
        ConnectionState::WriteTraffic(mut traffic) => {
            match op {
                WriteOp::Encrypt(plain) => append(output, plain.len() + RECORD_OVERHEAD_BYTES, |room| {
                    traffic.encrypt(plain, room).map_err(AppendError::from)
                }),
                WriteOp::CloseNotify => {
                    append(output, 0, |room| traffic.queue_close_notify(room).map_err(AppendError::from))
                }
            }?;
            Ok(true)
        }
        ConnectionState::EncodeTlsData(data) => encode(data, output).map(|()| false),
        ConnectionState::TransmitTlsData(data) => {
            data.done();
            Ok(false)
        }
        ConnectionState::PeerClosed => Ok(false),
        ConnectionState::BlockedHandshake => Err(Error::HandshakeNotComplete),
        other => Err(unexpected(&other)),
    }
}

/// Appends a protocol message from rustls to the output buffer.
fn encode<Data>(mut data: EncodeTlsData<'_, Data>, output: &mut RecordBuffer) -> Result<(), Error> {
    append(output, 0, |room| match data.encode(room) {
        Ok(bytes) => Ok(bytes),
        Err(EncodeError::InsufficientSize(size)) => Err(AppendError::NoSpace(size)),
        Err(EncodeError::AlreadyEncoded) => Ok(0),
    })
}

enum AppendError {
    NoSpace(InsufficientSizeError),
    Exhausted,
}

impl From<EncryptError> for AppendError {
    fn from(error: EncryptError) -> Self {
        match error {
            EncryptError::InsufficientSize(size) => Self::NoSpace(size),
            EncryptError::EncryptExhausted => Self::Exhausted,
        }
    }
}

/// Appends to the output buffer, growing it as needed; `bytes` is the initial estimate.
fn append(
    output: &mut RecordBuffer,
    bytes: usize,
    mut write: impl FnMut(&mut [u8]) -> Result<usize, AppendError>,
) -> Result<(), Error> {
    let mut wanted = bytes;
    loop {
        match write(output.room(wanted)) {
            Ok(written) => {
                output.fill(written);
                return Ok(());
            }
            Err(AppendError::NoSpace(size)) if size.required_size > wanted => wanted = size.required_size,
            Err(AppendError::NoSpace(_) | AppendError::Exhausted) => return Err(Error::EncryptError),
        }
    }
}

/// A state that cannot be reached as these sessions are configured and driven.
fn unexpected<Data>(state: &ConnectionState<'_, '_, Data>) -> Error {
    Error::General(format!("the session is in the state {state:?}"))
}

/// The length of the first record in `staged`, if it is complete.
fn record_bytes(staged: &[u8]) -> Option<usize> {
    let head = staged.first_chunk::<RECORD_HEAD_BYTES>()?;
    let bytes = RECORD_HEAD_BYTES + usize::from(u16::from_be_bytes([head[3], head[4]]));
    (bytes <= staged.len()).then_some(bytes)
}

/// Fills one record from small chunks.
fn gather(chunks: &mut VecDeque<Bytes>, gathered: &mut RecordBuffer) {
    while let Some(first) = chunks.front_mut() {
        let step = first.len().min(PLAIN_BYTES_MAX - gathered.len());
        if step == 0 || first.len() >= PLAIN_BYTES_MAX {
            return;
        }
        gathered.room(step)[..step].copy_from_slice(&first[..step]);
        gathered.fill(step);
        first.advance(step);
        if first.is_empty() {
            chunks.pop_front();
        }
    }
}
