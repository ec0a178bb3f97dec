//! Small modules and components against the ABI and each limit.

use crate::wasm::{Program, Runtime, compile_without_limits};
use functions::guest::{Fault, Limits};
use functions::host::{Host, Level};
use functions::message::Message;
use std::time::Duration;

fn load(bytes: &[u8]) -> Result<Program, String> {
    let directory = tempfile::tempdir().unwrap();
    let source = directory.path().join("source");
    let target = directory.path().join("target");
    std::fs::write(&source, bytes).unwrap();
    compile_without_limits(&source, &target).inspect_err(|_| assert!(!target.exists()))?;
    Ok(Runtime::new().unwrap().load(&target).unwrap())
}

fn program(text: &str) -> Result<Program, String> {
    load(&wat::parse_str(text).unwrap())
}

fn module(items: &str, body: &str) -> Program {
    let text = format!(
        r#"(module
          (import "meridian_v1" "read" (func $read (param i32)))
          (import "meridian_v1" "fail" (func $fail (param i32 i32)))
          (import "meridian_v1" "call" (func $call (param i32 i32) (result i32)))
          (import "wasi_snapshot_preview1" "random_get" (func $random (param i32 i32) (result i32)))
          {items}
          (memory $main (export "memory") 16)
          (func $process (export "meridian_process") (param $length i32) {body}))"#
    );
    program(&text).unwrap()
}

async fn invoke(program: &Program, limits: &Limits) -> (Result<(), Fault>, Box<Host>) {
    let mut host = Box::<Host>::default();
    host.messages.push(Message { value: Some("hello".into()), ..Message::default() });
    let mut guest = program.start(limits, &mut host).await.unwrap();
    let result = guest.invoke(&mut host).await;
    assert_eq!(host.messages.len(), 1, "the caller has its host back");
    (result, host)
}

async fn assert_crash(program: &Program, limits: &Limits, cause: &str) -> Box<Host> {
    let (result, host) = invoke(program, limits).await;
    assert!(matches!(&result, Err(Fault::Crash(text)) if text.contains(cause)), "{cause}: {result:?}");
    host
}

async fn may_use_state(program: &Program) -> bool {
    program.start(&Limits::default(), &mut Box::default()).await.unwrap().may_use_state()
}

fn short_timeout() -> Limits {
    Limits { timeout: Duration::from_millis(20), fuel: u64::MAX, ..Limits::default() }
}

#[test]
fn invalid_uploads_are_rejected_with_their_cause() {
    let process = r#"(func (export "meridian_process") (param i32))"#;
    for (result, cause) in [
        (load(b""), "not WebAssembly"),
        (load(b"PK\x03\x04"), "not WebAssembly"),
        (load(b"\0asm\x01\0\0\0\x01"), "invalid"),
        (program("(module)"), "`meridian_process`"),
        (program(r#"(module (func (export "meridian_process")))"#), "one i32"),
        (program(&format!("(module {process})")), "`memory`"),
        (
            program(&format!(r#"(module (import "env" "other" (func)) (memory (export "memory") 1) {process})"#)),
            "env::other",
        ),
        (program("(component)"), "`process`"),
        (program(r#"(component (import "other" (func)))"#), "`other`"),
    ] {
        let error = result.err().unwrap();
        assert!(error.contains(cause), "{cause}: {error}");
    }
}

#[test]
fn runtimes_have_the_same_cache_tag() {
    assert_eq!(Runtime::new().unwrap().cache_tag(), Runtime::new().unwrap().cache_tag());
}

#[tokio::test]
async fn a_module_reads_its_input_and_returns_an_error() {
    let echo =
        module("", "(call $read (i32.const 0)) (call $fail (i32.sub (local.get $length) (i32.const 9)) (i32.const 5))");
    assert_eq!(invoke(&echo, &Limits::default()).await.0, Err(Fault::Error("hello".to_owned())));
}

#[tokio::test]
async fn the_state_is_reachable_only_through_its_import() {
    let increment = r#"(data (i32.const 0) "\13\01\00\00\00n\07")"#;
    let import = r#"(import "meridian_v1" "state" (func $state (param i32 i32) (result i32)))"#;
    for (import, function, expected) in [("", "$call", 0), (import, "$state", 7)] {
        let code =
            module(&format!("{import} {increment}"), &format!("(drop (call {function} (i32.const 0) (i32.const 14)))"));
        let (result, host) = invoke(&code, &Limits::default()).await;
        assert_eq!(
            (result, host.state.counter("n"), may_use_state(&code).await),
            (Ok(()), Ok(expected), expected != 0)
        );
    }
}

#[tokio::test]
async fn fuel_ends_a_loop_and_is_refilled_for_each_invocation() {
    let limits = Limits { fuel: 100, ..Limits::default() };
    let mut host = Box::default();
    assert_crash(&module("", "(loop (br 0))"), &limits, "fuel of 100 ").await;
    let mut guest = module("", "(call $read (i32.const 0))").start(&limits, &mut host).await.unwrap();
    for _ in 0..200 {
        assert_eq!(guest.invoke(&mut host).await, Ok(()));
    }
}

/// The runtime has one thread, so the timer fires only if the guest yields.
#[tokio::test]
async fn every_kind_of_loop_yields_and_times_out() {
    for step in [
        "",
        "(memory.fill (i32.const 0) (i32.const 1) (i32.const 1000000))",
        "(drop (call $call (i32.const 0) (i32.const 1)))",
        "(drop (call $random (i32.const 0) (i32.const 10000)))",
    ] {
        assert_crash(&module("", &format!("(loop {step} (br 0))")), &short_timeout(), "timeout of 20 ms").await;
    }
}

#[tokio::test]
async fn host_calls_without_a_yield_point_are_stopped() {
    let body = "(drop (call $random (i32.const 0) (i32.const 200000)))".repeat(3000);
    assert_crash(&module("", &body), &Limits::default(), "too many host calls").await;
}

#[tokio::test]
async fn the_limits_apply_to_the_start() {
    for (items, cause) in [
        ("(func $spin (loop (br 0))) (start $spin)", "timeout"),
        (r#"(func (export "_initialize") (loop (br 0)))"#, "timeout"),
        ("(memory 600) (memory 600)", "memory limit of 64 MiB"),
        ("(memory 600) (table 5000000 funcref)", "memory limit of 64 MiB"),
    ] {
        let error = module(items, "").start(&short_timeout(), &mut Box::default()).await.err().unwrap();
        assert!(error.contains(cause), "{items}: {error}");
    }
}

#[tokio::test]
async fn crashes_name_their_cause() {
    for (body, cause) in [
        ("(loop (drop (memory.grow (i32.const 100))) (br 0))", "memory limit of 64 MiB"),
        ("(drop (table.grow (ref.null func) (i32.const 100000000)))", "memory limit of 64 MiB"),
        ("unreachable", "unreachable"),
        ("(drop (i32.load (i32.const -1)))", "out of bounds"),
        ("(call $fail (i32.const 0) (i32.const 8)) unreachable", "my panic"),
        ("(call $process (i32.const 0))", "stack overflow"),
        ("(call $read (i32.const 1048575))", "outside its memory"),
        ("(call $fail (i32.const -1) (i32.const 2))", "outside its memory"),
        ("(drop (call $call (i32.const 1) (i32.const -1)))", "outside its memory"),
        ("(drop (call $random (i32.const 0) (i32.const 2000000)))", "random"),
    ] {
        assert_crash(&module(r#"(table 0 funcref) (data (i32.const 0) "my panic")"#, body), &Limits::default(), cause)
            .await;
    }
}

#[tokio::test]
async fn printed_lines_are_logged_and_explain_an_exit() {
    let items = r#"(import "wasi_snapshot_preview1" "fd_write" (func $write (param i32 i32 i32 i32) (result i32)))
        (import "wasi_snapshot_preview1" "proc_exit" (func $exit (param i32)))
        (data (i32.const 0) "\08\00\00\00\04\00\00\00bye\n")"#;
    let write = |fd| format!("(drop (call $write (i32.const {fd}) (i32.const 0) (i32.const 1) (i32.const 100)))");
    let code = module(items, &format!("{} {} (call $exit (i32.const 3))", write(1), write(2)));
    let host = assert_crash(&code, &Limits::default(), "exited with code 3: bye").await;
    assert_eq!(host.logs, [(Level::Info, "bye".to_owned()), (Level::Warn, "bye".to_owned())]);
}

#[tokio::test]
async fn files_need_a_grant_and_open_files_are_limited() {
    let creator = |path: &str, next: &str| {
        let items = format!(
            r#"(import "wasi_snapshot_preview1" "path_open" (func $open (param i32 i32 i32 i32 i32 i64 i64 i32 i32) (result i32)))
            (data (i32.const 0) "{path}")"#
        );
        let body = format!(
            "(loop (if (call $open (i32.const 3) (i32.const 0) (i32.const 0) (i32.const {}) (i32.const 1) (i64.const 64)
               (i64.const 0) (i32.const 0) (i32.const 100)) (then unreachable)) {next})",
            path.len()
        );
        module(&items, &body)
    };
    let parent = tempfile::tempdir().unwrap();
    let directory = tempfile::tempdir_in(&parent).unwrap();
    let granted = Limits { directories: vec![directory.path().to_owned()], ..Limits::default() };
    assert_crash(&creator("file", ""), &Limits::default(), "unreachable").await;
    assert_crash(&creator("../file", ""), &granted, "unreachable").await;
    assert_eq!(invoke(&creator("file", ""), &granted).await.0, Ok(()));
    assert!(directory.path().join("file").exists() && !parent.path().join("file").exists());
    assert_crash(&creator("file", "(br 0)"), &granted, "256 open files").await;
}

/// The result of `process` is at address 0.
fn component(body: &str) -> Program {
    let text = format!(
        r#"(component
          (core module $code
            (memory (export "memory") 1)
            (global $free (mut i32) (i32.const 0))
            (func (export "realloc") (param i32 i32 i32 i32) (result i32)
              (global.set $free (i32.add (global.get $free) (i32.const 256))) (global.get $free))
            (func (export "process") (param $messages i32) (param i32 i32 i64 i64) (result i32) {body} (i32.const 0)))
          (core instance $core (instantiate $code))
          (type $i (record (field "ledger" u64) (field "entry" u64) (field "partition" s32) (field "batch-index" s32)))
          (export $id "message-id" (type $i))
          (type $m (record (field "id" $id) (field "publish-time" u64) (field "event-time" u64) (field "topic" string)
            (field "key" (option string)) (field "value" (option (list u8))) (field "properties" (list (tuple string string)))))
          (export $message "message" (type $m))
          (type $w (record (field "start" u64) (field "end" u64)))
          (export $window "window" (type $w))
          (func (export "process") (param "messages" (list $message)) (param "window" (option $window))
            (result (result (error string)))
            (canon lift (core func $core "process") (memory (core memory $core "memory")) (realloc (core func $core "realloc")))))"#
    );
    program(&text).unwrap()
}

#[tokio::test]
async fn a_component_gets_its_input_within_the_same_limits() {
    // A present value has the same layout as an error with its text.
    let echo = component("(return (i32.add (local.get $messages) (i32.const 60)))");
    assert_eq!(invoke(&echo, &Limits::default()).await.0, Err(Fault::Error("hello".to_owned())));
    assert!(!may_use_state(&echo).await);
    assert_eq!(invoke(&component(""), &Limits::default()).await.0, Ok(()));
    assert_crash(&component("(loop (br 0))"), &short_timeout(), "timeout").await;
    assert_crash(&component("(drop (memory.grow (i32.const 2000)))"), &Limits::default(), "memory limit").await;
}

#[tokio::test]
async fn only_a_component_that_keeps_growing_is_recycled() {
    for (pages, recycles) in [("(i32.const 100)", 3), ("(i32.sub (i32.const 1000) (memory.size))", 0)] {
        let code = component(&format!("(drop (memory.grow {pages}))"));
        let mut host = Box::default();
        let mut guest = code.start(&Limits::default(), &mut host).await.unwrap();
        for _ in 0..20 {
            assert_eq!(guest.invoke(&mut host).await, Ok(()));
        }
        assert_eq!(host.logs.len(), recycles);
    }
}
