//! Tests of the binary as a shell runs it. `cargo xtask test` runs the live scenarios on the binary built for these tests.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::process::{Command, Output, Stdio};

fn meridian(args: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_meridian")).args(args).output().expect("the program starts")
}

#[test]
fn it_prints_its_version() {
    let output = meridian(&["--version"]);
    assert!(output.status.success());
    assert_eq!(String::from_utf8(output.stdout).unwrap().trim(), format!("meridian {}", env!("CARGO_PKG_VERSION")));
}

#[test]
fn a_server_that_is_not_optimized_says_so_in_one_line() {
    let dir = tempfile::tempdir().unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_meridian"));
    command.args("server --stop-with-stdin --pulsar-port 0 --http-port 0 --quic-port 0".split(' '));
    command.current_dir(&dir).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut server = command.spawn().unwrap();
    let ready = BufReader::new(server.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();
    assert!(ready.contains("ready"), "{ready}");

    // This closes standard input, which stops the server.
    let log = String::from_utf8(server.wait_with_output().unwrap().stderr).unwrap();
    let warnings = log.lines().filter(|line| line.contains("this build is not optimized")).count();
    assert_eq!(warnings, usize::from(cfg!(debug_assertions)), "{log}");
}

#[test]
fn an_unknown_command_is_named_and_exits_with_2() {
    let output = meridian(&["serve"]);
    let text = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(2), "{text}");
    assert!(text.contains("'serve'") && text.contains("server"), "{text}");
}

#[test]
fn admin_prints_warning_headers_to_standard_error_and_ignores_proxy_variables() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let proxy = TcpListener::bind("127.0.0.1:0").unwrap();
    let [url, proxy_url] = [&listener, &proxy].map(|listener| format!("http://{}", listener.local_addr().unwrap()));
    let server = std::thread::spawn(move || {
        let mut stream = listener.accept().unwrap().0;
        BufReader::new(&stream).lines().find(|line| line.as_ref().unwrap().is_empty());
        let warnings = "Warning: 299 - \"\\\"a\\\" has no effect\"\r\nWarning: 299 - \"b, too\"";
        write!(stream, "HTTP/1.1 200 OK\r\n{warnings}\r\nContent-Length: 8\r\n\r\n[\"acme\"]").unwrap();
    });
    let mut command = Command::new(env!("CARGO_BIN_EXE_meridian"));
    let output =
        command.args(["admin", "tenants", "list", "--admin-url", &url]).env("HTTP_PROXY", proxy_url).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stderr), "warning: \"a\" has no effect\nwarning: b, too\n");
    assert!(output.status.success() && String::from_utf8_lossy(&output.stdout).contains("acme"));
    server.join().unwrap();
}

#[test]
fn bash_completes_nouns_verbs_flags_and_their_words() {
    let script = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&script, meridian(&["completions", "bash"]).stdout).unwrap();
    let complete = r#"source "$0"; COMP_LINE="meridian admin $1"; COMP_POINT=${#COMP_LINE}
        _meridian "$2" "${1##* }"; echo "${COMPREPLY[@]}""#;
    for (typed, offered) in [
        ("names", "namespaces"),
        ("topicPolicies set-ret", "set-retention"),
        ("namespaces set-retention --si", "--size"),
        ("namespaces set-backlog-quota a/b --policy c", "consumer_backlog_eviction"),
    ] {
        let output = Command::new("bash")
            .args(["-c", complete])
            .arg(script.path())
            .args([typed, env!("CARGO_BIN_EXE_meridian")])
            .output()
            .unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stdout).trim(), offered, "{typed}");
    }
}
