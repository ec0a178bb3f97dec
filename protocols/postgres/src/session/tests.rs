//! Exchanges with a worker that returns three rows, or an error for a query with `bad`.

use super::*;

const PARSE: &[u8] = b"P\0select $1\0\0\x01\0\0\0\x17";
const BIND: &[u8] = b"B\0\0\0\0\0\x01\0\0\0\x017\0\0";
const EXECUTE_TWO: &[u8] = b"E\0\0\0\0\x02";

fn respond(request: &Request) -> Result<Bytes, Error> {
    let mut out = Vec::new();
    let type_oid = if request.namespace == "public/default" { 23 } else { 25 };
    backend::parameter_description(&mut out, &request.postgres.types);
    backend::row_description(&mut out, &[backend::Column { name: "n", type_oid, bytes: 4, is_binary: false }]);
    (0..3).for_each(|_| message(&mut out, b'D', b"\0\x01\0\0\0\x017"));
    if request.query.contains("bad") { Err(Error::from_http(400, "bad")) } else { Ok(out.into()) }
}

/// The tags of the server's messages, and the number of requests to a worker. Messages are given without their lengths.
fn exchange(messages: &[&[u8]]) -> Result<(String, usize), Error> {
    let mut session = Session::new(Startup::parse(0, b"\0")?, 1)?;
    session.out.clear();
    let mut input = Vec::new();
    let mut tags = String::new();
    let mut calls = 0;
    messages.iter().for_each(|sent| message(&mut input, sent[0], &sent[1..]));
    let mut input = BytesMut::from(&input[..]);
    loop {
        match session.step(&mut input)? {
            Step::Read | Step::Close => return Ok((tags, calls)),
            Step::Call(request) => {
                calls += 1;
                session.complete(respond(&request));
            }
            Step::Write(mut bytes) => {
                while let Some(size) = message_size(&bytes, usize::MAX)? {
                    tags.push(bytes.split_to(size)[0].into());
                }
            }
        }
    }
}

#[test]
fn a_script_stops_at_its_first_error() {
    assert_eq!(exchange(&[b"Qbegin; select 1; bad; select 2\0", b"Q;\0", b"Qend;\0"]), Ok(("CTDDDCEZIZCZ".into(), 2)));
}

#[test]
fn a_portal_runs_once_and_lives_until_its_transaction_ends() {
    let messages = [b"Qbegin\0", PARSE, BIND, b"DP\0", EXECUTE_TWO, b"S", EXECUTE_TWO, b"S"];
    assert_eq!(exchange(&messages), Ok(("CZ12TDDsZDCZ".into(), 1)));
    assert_eq!(exchange(&messages[1..]), Ok(("12TDDsZEZ".into(), 1)));
}

#[test]
fn a_cursor_runs_once_and_outlives_its_transaction_only_with_hold() {
    let script =
        b"Qbegin; declare c cursor for select 1; fetch 2 from c; fetch all c; fetch backward all in c; end; fetch c\0";
    assert_eq!(exchange(&[script]), Ok(("CCTDDCTDCTDDDCCEZ".into(), 1)));
    let held = b"Qdeclare c no scroll cursor with hold for select 1\0";
    assert_eq!(exchange(&[held, held, b"Qfetch last c; close c; fetch c\0"]), Ok(("CZEZTDCCEZ".into(), 1)));
    assert_eq!(exchange(&[b"Qdeclare c cursor for select 1\0"]), Ok(("EZ".into(), 0)));
}

#[test]
fn a_changed_result_type_is_an_error_that_skips_messages_until_sync() {
    let messages = [PARSE, b"DS\0", b"Qset search_path = other\0", BIND, EXECUTE_TWO, BIND, b"S", BIND];
    assert_eq!(exchange(&messages), Ok(("1tTCZ2EZ2".into(), 2)));
}

#[test]
fn a_truncated_or_oversized_message_ends_the_connection() {
    let oversized = vec![b'Q'; MESSAGE_BYTES_MAX];
    let truncated =
        [PARSE, BIND, EXECUTE_TWO].into_iter().flat_map(|whole| (1..whole.len()).map(move |end| &whole[..end]));
    for sent in truncated.chain([&oversized[..]]) {
        assert_eq!(exchange(&[PARSE, BIND, sent]).unwrap_err().sql_state, sql_state::PROTOCOL_VIOLATION);
    }
}

#[test]
fn prepared_statements_are_limited() {
    let messages: Vec<_> = (0..=STATEMENTS_MAX).map(|name| format!("P{name}\0select 1\0\0\0")).collect();
    let messages: Vec<_> = messages.iter().map(String::as_bytes).collect();
    assert_eq!(exchange(&messages).unwrap().0, "1".repeat(STATEMENTS_MAX) + "E");
}
