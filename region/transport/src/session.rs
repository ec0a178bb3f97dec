//! The TLS session of one connection, without its socket.
//!
//! **What**  Records are decrypted where the caller has staged them and their plaintext is handed out once; what is written is
//! encrypted from the pieces that the caller has, in whole records where that costs no copy of much. Alerts, new keys and the
//! handshake go the same way, in order.
//!
//! **Invariants**
//! - I1  Nothing is encrypted while more than `ciphertext_bytes_max` would wait for the system.
//! - I2  rustls is given one record at a time, so that it is known to the byte what it has read and asks to be shown again
//!   (`unfinished_bytes`): the beginning of a handshake message. Whoever writes shows it as many other bytes, which it skips.
//! - I3  After an error rustls is only asked for its last words.
//!
//! **Not here**  The socket and who waits for it (`socket`).
//!
//! **Tests**  `session/tests.rs`, both ends in memory.

#[cfg(test)]
mod tests;

use crate::record_buffer::RecordBuffer;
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

/// Most plaintext of one record, in bytes.
pub(crate) const PLAIN_BYTES_MAX: usize = 16 * 1024;
/// What a record has beside its plaintext, at most: header, nonce (TLS 1.2) or type (TLS 1.3), tag.
pub(crate) const RECORD_OVERHEAD_BYTES: usize = 5 + 8 + 16;
const RECORD_HEAD_BYTES: usize = 5;

/// Which end of the connection this is; rustls has a type for each.
pub enum TlsSide {
    Client(Box<UnbufferedClientConnection>),
    Server(Box<UnbufferedServerConnection>),
}

impl TlsSide {
    /// The end that dials, and whom it wants to reach.
    ///
    /// # Errors
    /// When the settings allow no session.
    pub fn client(config: Arc<ClientConfig>, name: ServerName<'static>) -> Result<Self, Error> {
        Ok(Self::Client(Box::new(UnbufferedClientConnection::new(config, name)?)))
    }

    /// The end that is dialled.
    ///
    /// # Errors
    /// When the settings allow no session.
    pub fn server(config: Arc<ServerConfig>) -> Result<Self, Error> {
        Ok(Self::Server(Box::new(UnbufferedServerConnection::new(config)?)))
    }
}

/// What opening staged bytes has brought.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DecryptStatus {
    /// Plaintext was handed out, and more may be there.
    Data,
    /// Nothing more without more bytes.
    NeedInput,
    /// The other side has ended the connection in order.
    Closed,
}

/// One look at the state of a session.
enum Step {
    Read(DecryptStatus),
    /// rustls had something to say by itself, which is sealed now.
    Encoded,
}

/// What needs the state in which traffic may be written.
#[derive(Clone, Copy)]
enum WriteOp<'a> {
    Encrypt(&'a [u8]),
    CloseNotify,
}

/// See the module.
pub(crate) struct Session {
    side: TlsSide,
    /// What waits for the system.
    ciphertext: RecordBuffer,
    ciphertext_bytes_max: usize,
    /// What rustls has read of a handshake message that is not complete, in staged bytes; I2.
    unfinished_bytes: usize,
    ended: bool,
    failed: Option<Error>,
}

impl Session {
    /// `ciphertext_bytes_max` is at least one record (I1).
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

    /// The certificates that the other side has proved to own, its own one first.
    pub(crate) fn certificates(&self) -> &[CertificateDer<'static>] {
        self.common().peer_certificates().unwrap_or_default()
    }

    /// What is to be given to the system.
    pub(crate) fn ciphertext(&self) -> &[u8] {
        self.ciphertext.filled()
    }

    /// The system has taken so many bytes of [`Self::ciphertext`].
    pub(crate) fn consume(&mut self, bytes: usize) {
        self.ciphertext.advance(bytes);
    }

    /// The system takes no more for now.
    pub(crate) fn shrink(&mut self) {
        self.ciphertext.shrink();
    }

    /// Decrypts records of `staged` in place until one has plaintext, and hands that to `plain`. With it comes how many bytes
    /// of `staged` are done with.
    ///
    /// # Errors
    /// Those of TLS, again at every later call; what the other side is told of it is sealed.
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
            // The beginning of a record is shown too: it may be none.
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

    /// Shows rustls at most one record.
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

    /// Seals what rustls has to say by itself: the handshake, alerts, new keys.
    ///
    /// # Errors
    /// Those of TLS.
    pub(crate) fn encode_pending(&mut self) -> Result<(), Error> {
        // While this holds rustls looks at no staged byte.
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

    /// Whether one more record may wait for the system (I1).
    pub(crate) fn has_room(&self) -> bool {
        self.ciphertext.len() + PLAIN_BYTES_MAX + RECORD_OVERHEAD_BYTES <= self.ciphertext_bytes_max
    }

    /// Encrypts pieces until enough is waiting for the system.
    ///
    /// # Errors
    /// Those of TLS.
    pub(crate) fn encrypt_chunks(&mut self, chunks: &mut VecDeque<Bytes>) -> Result<(), Error> {
        self.encode_pending()?;
        while self.has_room() {
            let next_large = chunks.get(1).is_none_or(|next| next.len() >= PLAIN_BYTES_MAX);
            let Some(first) = chunks.front_mut() else { break };
            if next_large || first.len() >= PLAIN_BYTES_MAX {
                // It fills a record, or has none to share it with.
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

    /// Tells the other side that nothing follows, unless it has been told that or why the session failed.
    ///
    /// # Errors
    /// Those of TLS.
    pub(crate) fn send_close_notify(&mut self) -> Result<(), Error> {
        self.apply(WriteOp::CloseNotify)
    }

    /// Encrypts one record.
    ///
    /// # Errors
    /// Those of TLS.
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

/// Looks at what a session has come to.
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
            // It waits in order with everything else.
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

/// Does `act` if the session is ready for it, else what comes before it.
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

/// Seals what rustls says by itself.
fn encode<Data>(mut data: EncodeTlsData<'_, Data>, output: &mut RecordBuffer) -> Result<(), Error> {
    append(output, 0, |room| match data.encode(room) {
        Ok(bytes) => Ok(bytes),
        Err(EncodeError::InsufficientSize(size)) => Err(AppendError::NoSpace(size)),
        Err(EncodeError::AlreadyEncoded) => Ok(0),
    })
}

/// Why nothing was written.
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

/// Writes behind what is sealed, with as much room as it takes; `bytes` are a first guess.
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

/// The length of the record that `staged` begins with, if it is there whole.
fn record_bytes(staged: &[u8]) -> Option<usize> {
    let head = staged.first_chunk::<RECORD_HEAD_BYTES>()?;
    let bytes = RECORD_HEAD_BYTES + usize::from(u16::from_be_bytes([head[3], head[4]]));
    (bytes <= staged.len()).then_some(bytes)
}

/// Fills one record from small pieces.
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
