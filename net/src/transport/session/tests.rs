//! Both ends of a session in memory.

use super::{DecryptStatus, PLAIN_BYTES_MAX, Session, TlsSide, gather, record_bytes};
use crate::transport::record_buffer::RecordBuffer;
use crate::transport::testing::{configs, name};
use bytes::Bytes;
use rustls::crypto::cipher::{MessageEncrypter, OutboundChunks, OutboundPlainMessage};
use rustls::unbuffered::ConnectionState;
use rustls::version::{TLS12, TLS13};
use rustls::{ConnectionTrafficSecrets, ContentType, Error, ProtocolVersion, SupportedCipherSuite};
use std::collections::VecDeque;

const SEALED_BYTES_MAX: usize = 256 * 1024;
/// The overhead of a TLS 1.3 record.
const OVERHEAD_BYTES: usize = 5 + 1 + 16;

/// A client and a server session after the handshake.
fn pair() -> (Session, Session) {
    pair_of(&TLS13)
}

fn pair_of(version: &'static rustls::SupportedProtocolVersion) -> (Session, Session) {
    let (client, server) = configs(version);
    let ends = (TlsSide::client(client, name()).unwrap(), TlsSide::server(server).unwrap());
    let mut ends = (Session::new(ends.0, SEALED_BYTES_MAX), Session::new(ends.1, SEALED_BYTES_MAX));
    while ends.0.is_handshaking() || ends.1.is_handshaking() {
        assert_eq!(transfer(&mut ends.0, &mut ends.1), Ok((Vec::new(), DecryptStatus::NeedInput)));
        assert_eq!(transfer(&mut ends.1, &mut ends.0), Ok((Vec::new(), DecryptStatus::NeedInput)));
    }
    ends
}

/// What `from` has to send, as the other side receives it.
fn sent(from: &mut Session) -> Vec<u8> {
    from.encode_pending().unwrap();
    let sealed = from.ciphertext().to_vec();
    from.consume(sealed.len());
    sealed
}

/// Decrypts all of `staged`; returns the plaintext and the final status.
fn open_all(session: &mut Session, staged: &mut [u8]) -> Result<(Vec<u8>, DecryptStatus), Error> {
    let mut plain = Vec::new();
    let mut used = 0;
    loop {
        let (step, opened) = session.decrypt(&mut staged[used..], &mut |bytes| plain.extend_from_slice(bytes))?;
        used += step;
        if opened != DecryptStatus::Data {
            return Ok((plain, opened));
        }
    }
}

fn transfer(from: &mut Session, to: &mut Session) -> Result<(Vec<u8>, DecryptStatus), Error> {
    open_all(to, &mut sent(from))
}

/// The lengths of the records that encrypting `pieces` produces.
fn records(session: &mut Session, pieces: &[&Bytes]) -> Vec<usize> {
    let mut pieces: VecDeque<Bytes> = pieces.iter().copied().cloned().collect();
    session.encrypt_chunks(&mut pieces).unwrap();
    let sealed = sent(session);
    let mut lengths = Vec::new();
    let mut at = 0;
    while let Some(bytes) = record_bytes(&sealed[at..]) {
        lengths.push(bytes - OVERHEAD_BYTES);
        at += bytes;
    }
    assert_eq!(at, sealed.len());
    lengths
}

fn send_text(from: &mut Session, to: &mut Session, text: &'static [u8]) {
    from.encrypt_chunks(&mut VecDeque::from([Bytes::from_static(text)])).unwrap();
    assert_eq!(transfer(from, to), Ok((text.to_vec(), DecryptStatus::NeedInput)));
}

/// An encrypter with the client's keys, for crafting records.
fn forge(client: Session) -> Box<dyn MessageEncrypter> {
    let TlsSide::Client(client) = client.side else { panic!("not a dialler") };
    let Some(SupportedCipherSuite::Tls13(suite)) = client.negotiated_cipher_suite() else { panic!("not TLS 1.3") };
    let (_, secrets) = client.dangerous_into_kernel_connection().map(|(secrets, _)| secrets.tx).unwrap();
    let ConnectionTrafficSecrets::Aes128Gcm { key, iv } = secrets else { panic!("the first suite was not taken") };
    suite.aead_alg.encrypter(key, iv)
}

fn record(encrypter: &mut dyn MessageEncrypter, number: u64, typ: ContentType, payload: &[u8]) -> Vec<u8> {
    let payload = OutboundChunks::Single(payload);
    encrypter
        .encrypt(OutboundPlainMessage { typ, version: ProtocolVersion::TLSv1_2, payload }, number)
        .unwrap()
        .encode()
}

#[test]
fn large_pieces_fill_records_and_small_ones_share_them() {
    let (mut client, _server) = pair();
    let small = Bytes::from(vec![1; 100]);
    let large = Bytes::from(vec![2; 2 * PLAIN_BYTES_MAX + 50]);
    assert_eq!(records(&mut client, &[&small, &large]), [100, PLAIN_BYTES_MAX, PLAIN_BYTES_MAX, 50]);
    assert_eq!(records(&mut client, &[&small, &small, &large, &small]), [200, PLAIN_BYTES_MAX, PLAIN_BYTES_MAX, 150]);
    let half = Bytes::from(vec![3; PLAIN_BYTES_MAX / 2 + 1]);
    assert_eq!(records(&mut client, &[&half, &half, &half]), [PLAIN_BYTES_MAX, PLAIN_BYTES_MAX / 2 + 3]);
}

#[test]
fn small_pieces_are_gathered_up_to_one_record() {
    let piece = Bytes::from(vec![1; 10_000]);
    let mut pieces = VecDeque::from([piece.clone(), piece.clone(), piece]);
    let mut gathered = RecordBuffer::default();
    gather(&mut pieces, &mut gathered);
    assert_eq!((gathered.len(), pieces.len(), pieces[0].len()), (PLAIN_BYTES_MAX, 2, 20_000 - PLAIN_BYTES_MAX));
}

#[test]
fn encryption_pauses_at_the_limit_and_resumes_after_a_write() {
    let (mut client, mut server) = pair();
    let body: Vec<u8> = (0..1_000_000_u32).map(|at| at.to_le_bytes()[1]).collect();
    let mut pieces = VecDeque::from([Bytes::from(body.clone())]);
    let mut arrived = Vec::new();
    let mut rounds = 0;
    while !pieces.is_empty() || !client.ciphertext().is_empty() {
        client.encrypt_chunks(&mut pieces).unwrap();
        assert!(client.ciphertext().len() <= SEALED_BYTES_MAX, "I1");
        arrived.extend(transfer(&mut client, &mut server).unwrap().0);
        rounds += 1;
    }
    assert!(arrived == body && rounds >= 4, "{rounds} rounds");
}

#[test]
fn partial_writes_do_not_grow_the_buffer() {
    let (mut client, mut server) = pair();
    let body: Vec<u8> = (0..5_000_000_u32).map(|at| at.to_le_bytes()[1]).collect();
    let mut pieces = VecDeque::from([Bytes::from(body.clone())]);
    let mut wire = Vec::new();
    let mut arrived = Vec::new();
    while !pieces.is_empty() || !client.ciphertext().is_empty() {
        client.encrypt_chunks(&mut pieces).unwrap();
        let took = client.ciphertext().len().min(10_000);
        wire.extend_from_slice(&client.ciphertext()[..took]);
        client.consume(took);
        assert!(client.ciphertext.memory() <= 2 * SEALED_BYTES_MAX, "{}", client.ciphertext.memory());
    }
    loop {
        let (used, opened) = server.decrypt(&mut wire, &mut |bytes| arrived.extend_from_slice(bytes)).unwrap();
        wire.drain(..used);
        if opened != DecryptStatus::Data {
            break;
        }
    }
    assert!(arrived == body);
}

#[test]
fn records_that_arrive_in_pieces_are_opened_when_they_are_whole() {
    let (mut client, mut server) = pair();
    client.encrypt_chunks(&mut VecDeque::from([Bytes::from(vec![7; 40_000])])).unwrap();
    let mut staged = Vec::new();
    let mut plain = 0;
    for piece in sent(&mut client).chunks(1000) {
        staged.extend_from_slice(piece);
        loop {
            let (used, opened) = server.decrypt(&mut staged, &mut |bytes| plain += bytes.len()).unwrap();
            staged.drain(..used);
            if opened == DecryptStatus::NeedInput {
                break;
            }
        }
    }
    assert_eq!((plain, staged.len()), (40_000, 0));
}

#[test]
fn both_versions_authenticate_transfer_and_close_cleanly() {
    for version in [&TLS12, &TLS13] {
        let (mut client, mut server) = pair_of(version);
        assert_eq!((client.certificates().len(), server.certificates().len()), (1, 1));
        send_text(&mut client, &mut server, b"a question");
        let body = vec![3; 100_000];
        server.encrypt_chunks(&mut VecDeque::from([Bytes::from(body.clone())])).unwrap();
        assert_eq!(transfer(&mut server, &mut client), Ok((body, DecryptStatus::NeedInput)));
        client.send_close_notify().unwrap();
        assert_eq!(transfer(&mut client, &mut server), Ok((Vec::new(), DecryptStatus::Closed)));
        server.send_close_notify().unwrap();
        assert_eq!(transfer(&mut server, &mut client), Ok((Vec::new(), DecryptStatus::Closed)));
        assert_eq!((client.ciphertext.memory(), server.ciphertext.memory()), (0, 0));
    }
}

#[test]
fn keys_are_changed_while_both_sides_speak() {
    let (mut client, mut server) = pair();
    send_text(&mut client, &mut server, b"before");
    let TlsSide::Client(end) = &mut client.side else { panic!("not a dialler") };
    let Ok(ConnectionState::WriteTraffic(traffic)) = end.process_tls_records(&mut []).state else {
        panic!("not ready")
    };
    traffic.refresh_traffic_keys().unwrap();
    send_text(&mut client, &mut server, b"with new keys");
    send_text(&mut server, &mut client, b"the answer too");
    send_text(&mut client, &mut server, b"and on");
}

#[test]
fn close_notify_is_sent_once_and_earlier_data_arrives() {
    let (mut client, mut server) = pair();
    client.encrypt_chunks(&mut VecDeque::from([Bytes::from_static(b"last words")])).unwrap();
    client.send_close_notify().unwrap();
    let told = client.ciphertext().len();
    client.send_close_notify().unwrap();
    assert_eq!(client.ciphertext().len(), told);
    assert_eq!(transfer(&mut client, &mut server), Ok((b"last words".to_vec(), DecryptStatus::Closed)));
    assert_eq!(
        open_all(&mut server, &mut [1, 2, 3]),
        Ok((Vec::new(), DecryptStatus::Closed)),
        "nothing counts any more"
    );
    // The other direction is open.
    send_text(&mut server, &mut client, b"a late answer");
}

#[test]
fn a_forged_record_ends_the_session_and_the_other_side_is_told() {
    let (mut client, mut server) = pair();
    client.encrypt_chunks(&mut VecDeque::from([Bytes::from_static(b"text")])).unwrap();
    let mut staged = sent(&mut client);
    *staged.last_mut().unwrap() ^= 1;
    assert_eq!(open_all(&mut server, &mut staged), Err(Error::DecryptError));
    assert_eq!(open_all(&mut server, &mut []), Err(Error::DecryptError), "I3");
    assert_eq!(
        server.encrypt_chunks(&mut VecDeque::from([Bytes::from_static(b"more")])),
        Err(Error::DecryptError),
        "I3"
    );
    assert_eq!(server.send_close_notify(), Err(Error::DecryptError), "I3");
    let heard = transfer(&mut server, &mut client).unwrap_err();
    assert_eq!(heard, Error::AlertReceived(rustls::AlertDescription::BadRecordMac));
}

#[test]
fn a_partial_handshake_message_does_not_block_writes() {
    let (client, mut server) = pair();
    let mut encrypter = forge(client);
    let mut staged = Vec::new();
    // A key update split across three records, one of them empty.
    for (number, part) in [&[24, 0][..], &[], &[0, 1, 0]].into_iter().enumerate() {
        staged.extend(record(&mut *encrypter, number as u64, ContentType::Handshake, part));
        let (used, opened) = server.decrypt(&mut staged, &mut |_| ()).unwrap();
        assert_eq!(opened, DecryptStatus::NeedInput);
        staged.drain(..used);
        assert_eq!(server.unfinished_bytes, staged.len(), "I2");
        server.encrypt_chunks(&mut VecDeque::from([Bytes::from_static(b"meanwhile")])).unwrap();
    }
    assert_eq!(staged.len(), 0);
}

#[test]
fn an_empty_handshake_record_does_not_block_writes() {
    let (client, mut server) = pair();
    let mut encrypter = forge(client);
    let mut staged = record(&mut *encrypter, 0, ContentType::Handshake, &[]);
    staged.extend(record(&mut *encrypter, 1, ContentType::ApplicationData, b"text"));
    let (used, opened) = server.decrypt(&mut staged, &mut |plain| assert_eq!(plain, b"text")).unwrap();
    assert_eq!(opened, DecryptStatus::Data);
    staged.drain(..used);
    assert_eq!(server.unfinished_bytes, staged.len(), "I2");
    server.encrypt_chunks(&mut VecDeque::from([Bytes::from_static(b"meanwhile")])).unwrap();
    staged.extend(record(&mut *encrypter, 2, ContentType::ApplicationData, b"text"));
    assert_eq!(open_all(&mut server, &mut staged), Ok((b"text".to_vec(), DecryptStatus::NeedInput)));
}
