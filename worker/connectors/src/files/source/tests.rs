//! Tests of formats and rotation, in a real directory.

use super::*;
use serde_json::json;
use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;
use std::sync::Mutex;

struct Fixture {
    directory: tempfile::TempDir,
    source: FileSource,
    positions: Mutex<Positions>,
    /// Values, and causes after an exclamation mark.
    output: Mutex<Vec<String>>,
}

#[async_trait]
impl SourceWriter for Fixture {
    async fn write(&self, batch: Batch) -> Result<u64, Error> {
        let mut output = self.output.lock().unwrap();
        output.extend(batch.rejected.into_iter().map(|(_, cause)| format!("!{cause}")));
        output.extend(
            batch.messages.into_iter().map(|message| String::from_utf8(message.value.unwrap().into()).unwrap()),
        );
        self.positions.lock().unwrap().extend(batch.positions.into_iter().map(|(key, json)| (key, json.unwrap())));
        Ok(0)
    }

    fn durable(&self) -> tokio::sync::watch::Receiver<u64> {
        tokio::sync::watch::channel(0).1
    }
}

impl Fixture {
    fn new(format: &str) -> Self {
        Self::with(format, &[])
    }

    fn with(format: &str, settings: &[(&str, &str)]) -> Self {
        let mut options = json!({"inputDirectory": "", "fileFilter": "log", "format": format, "encoding": "UTF-8",
            "skipLines": 0, "pollingInterval": 0, "lastLineTimeoutMs": 0});
        settings.iter().for_each(|(name, value)| options[*name] = json!(value));
        let source = FileSource(Options::parse(options.as_object().unwrap()).unwrap());
        Self { directory: tempfile::tempdir().unwrap(), source, positions: Mutex::default(), output: Mutex::default() }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn append(&self, bytes: impl AsRef<[u8]>) -> &Self {
        File::options().create(true).append(true).open(self.path("log")).unwrap().write_all(bytes.as_ref()).unwrap();
        self
    }

    /// Starts from the committed positions, as after a restart.
    async fn read(&self) -> Vec<String> {
        let directory = Directory::at(File::open(self.path("")).unwrap(), ".").unwrap();
        let tracker =
            Tracker::new(directory.into(), self.source.0.file_filter.clone(), &self.positions.lock().unwrap());
        let warn = |problem: &str| self.output.lock().unwrap().push(format!("!{problem}"));
        self.source.poll(tracker.unwrap(), &|_| (), &warn, self).await.unwrap();
        std::mem::take(&mut self.output.lock().unwrap())
    }
}

#[tokio::test]
async fn every_form_of_a_csv_file_gives_the_same_rows_while_it_grows() {
    let plain = "id,name$007,\"a\r\n\"\"b\"\"\"$$,$2,\u{10a}ü$";
    let forms = [("", ",", "\n"), ("\u{feff}", ";", "\r\n"), ("\n", "\t", "\r"), ("sep=:\n", ":", "\n")];
    for (start, delimiter, end) in forms {
        let text = start.to_owned() + &plain.replace(',', delimiter).replace('$', end);
        let utf16 = |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect();
        for bytes in [text.as_bytes().to_vec(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
            let fixture = Fixture::with("csv", &[("quoting", "double"), ("emptyRows", "skip")]);
            let mut rows = Vec::new();
            for byte in bytes {
                rows.extend(fixture.append([byte]).read().await);
            }
            assert_eq!(rows, [r#"{"id":"007","name":"a\r\n\"b\""}"#, r#"{"id":"2","name":"Ċü"}"#], "{text:?}");
        }
    }
}

#[tokio::test]
async fn bad_input_is_reported_with_its_cause() {
    let cases: [(&str, &[u8], &str); 10] = [
        ("csv", b"# Exported today\n", "skipLines"),
        ("csv", b"\"a\" (cm),b\n1,\"say \\\"hi\\\"\nx,y\nend\"\n", "after its closing quote"),
        ("csv", b"a,b\n1,\"x\" y\n", "quoting to none"),
        ("json", b"{\n  \"a\": [\n    1\n  ]\n  \"b\": 2\n}\n", "at byte 0: the JSON value is invalid"),
        ("csv", b"a,b\n1,2,3\n", "log at byte 4: the row has 3 fields"),
        ("csv", b"a,b\n1,\xfc\n", "set encoding"),
        ("csv", b"Report,,\na,b,c\n", "skipLines"),
        ("csv", b"Report\na;b\n", "skipLines"),
        ("json", b"{\"a\n", "one JSON value"),
        ("lines", b"\x1f\x8b\x08\n", "compressed"),
    ];
    for (format, bytes, cause) in cases {
        let output =
            Fixture::with(format, if format == "csv" { &[("escape", "none")] } else { &[] }).append(bytes).read().await;
        assert!(matches!(&output[..], [only] if only.starts_with('!') && only.contains(cause)), "{output:?}");
    }
}

/// The values of the column `b`, and the reports.
async fn column_b(text: &str, settings: &[(&str, &str)]) -> (serde_json::Value, String) {
    let output = Fixture::with("csv", settings).append(text).read().await;
    let (reports, rows): (Vec<_>, Vec<_>) = output.into_iter().partition(|line| line.starts_with('!'));
    (rows.iter().map(|row| row.parse::<serde_json::Value>().unwrap()["b"].take()).collect(), reports.concat())
}

#[tokio::test]
async fn a_tab_separated_file_keeps_quotes_that_enclose_no_field() {
    let values = ["\"Red\" paint", "\"open", "plain", "pipe 3\"", "end"];
    for (header, rest) in [("a\tb\tc\n", "\t9\n"), ("a\tb\r\n", "\r\n")] {
        let text = header.to_owned() + &values.map(|value| format!("1\t{value}{rest}")).concat();
        let (found, reports) = column_b(&text, &[]).await;
        assert!(found == json!(values) && reports.contains("set quoting"), "{found} {reports}");
        assert_eq!(column_b(&text, &[("quoting", "none")]).await, (json!(values), String::new()));
    }
    assert_eq!(column_b("a\tb\n1\t\"Error\n\tat main\"\n", &[]).await.0, json!(["Error\n\tat main"]));
    assert_eq!(column_b("a\tb\n1\t\"x\n\"\"y\"\"\"\n2\t\"\t\"\n", &[]).await.0, json!(["x\n\"y\"", "\t"]));
}

#[tokio::test]
async fn backslash_escapes_are_decoded_or_reported() {
    let copy = "a\tb\n1\tx\\ty\\n\\\\\n2\t\\N\n3\t\\\\N\n4\tx\\\ny\n";
    let quoted = "a,b\n1,\"say \\\"hi\\\", twice\"\n2,x\\,y\n";
    for (text, values) in
        [(copy, json!(["x\ty\n\\", null, "\\N", "x\ny"])), (quoted, json!(["say \"hi\", twice", "x,y"]))]
    {
        assert_eq!(column_b(text, &[("escape", "backslash")]).await, (values, String::new()));
        assert!(column_b(text, &[]).await.1.contains("set escape to backslash"));
    }
    assert_eq!(column_b(quoted, &[]).await.0, json!([]));
    assert_eq!(column_b("a,b\n1,\"C:\\temp\\\"\n", &[]).await.0, json!(["C:\\temp\\"]));
}

#[tokio::test]
async fn rows_of_empty_fields_are_kept_or_reported() {
    for text in ["a,b\n,\n\n1,2\n", "a\tb\r\n\t\r\n\r\n1\t2\r\n", "b\n\"\"\n2\n"] {
        assert_eq!(column_b(text, &[("emptyRows", "keep")]).await, (json!(["", "2"]), String::new()));
        let (found, reports) = column_b(text, &[]).await;
        assert!(found == json!(["2"]) && reports.contains("set emptyRows"), "{found} {reports}");
    }
}

#[tokio::test]
async fn indented_json_gives_the_records_of_json_lines_while_it_grows() {
    let a = json!({"a": [1, {"b": "} \" ]\\"}], "c": {}});
    let b = json!({"\u{17b}": "\u{7b00} x"});
    let forms = [
        format!("{a:#}\n{b:#}\n"),
        format!("{a}\n{b:#}"),
        format!("\u{feff}{:#}", json!([a, b])).replace('\n', "\r\n"),
        format!("[{a},\n{b}]\n"),
        format!("[ {a:#}, {b:#} ]"),
        format!("[\n{a}\n]\n[\n{b}\n]\n"),
    ];
    for text in forms {
        let utf16 = |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect();
        for bytes in [text.as_bytes().to_vec(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
            let fixture = Fixture::new("json");
            let mut records = Vec::new();
            for byte in bytes {
                records.extend(fixture.append([byte]).read().await);
            }
            assert_eq!(records, [a.to_string(), b.to_string()], "{text:?}");
        }
    }
}

#[tokio::test]
async fn an_array_on_one_line_is_one_record_with_a_warning() {
    let output = Fixture::new("json").append("[{},{}]\n").read().await;
    assert!(matches!(&output[..], [array, warning] if array == "[{},{}]" && warning.contains("per element")));
}

#[tokio::test]
async fn a_cut_line_of_json_does_not_affect_the_next() {
    let line = r#"{"a":[{"b":1},{"c":[2,"x"]}],"d":3}"#;
    for length in 1..line.len() {
        let output = Fixture::new("json").append(format!("{}\n{line}\n{line}\n", &line[..length])).read().await;
        assert!(output[0].contains("one JSON value") && output[1..] == [line, line], "{length}: {output:?}");
    }
}

#[tokio::test]
async fn invalid_indented_json_is_one_dead_letter() {
    let oversized = format!("{{\n \"a\": [\n{}", "  1,\n".repeat(position::CHUNK_BYTES / 5));
    for text in ["[\n 1,\n {\"a\" [\n 2\n]},\n 3\n]", "1\n{\n  a: [\n 2\n ]\n}\n3\n", "[\n 1 },\n 3]"] {
        let output = Fixture::new("json").append(text).read().await;
        assert!(output[0].contains("is invalid") && output[1..] == ["1", "3"], "{output:?}");
    }
    let output = Fixture::new("json").append(oversized).read().await;
    assert!(matches!(&output[..], [only] if only.contains("exceeds 4 MiB")));
}

#[tokio::test]
async fn a_log_is_read_on_after_indented_json_that_is_never_closed() {
    let line = json!({"a": "x".repeat(position::CHUNK_BYTES / 2)}).to_string();
    let output = Fixture::new("json").append(format!("{{\n \"a\": [\n 1\n{line}\n{line}\n")).read().await;
    assert!(output[0].contains("not closed") && output[1..] == [line.as_str(); 2]);
}

#[tokio::test]
async fn all_parts_of_an_oversized_line_are_dead_letters() {
    let output = Fixture::new("lines").append("x".repeat(position::CHUNK_BYTES + 9)).append("\nnext\n").read().await;
    assert!(matches!(&output[..], [a, b, next] if a.contains("4 MiB") && b.contains("4 MiB") && next == "next"));
}

#[tokio::test]
async fn files_that_were_rotated_twice_are_read_in_order() {
    let fixture = Fixture::new("lines");
    assert_eq!(fixture.append("1\n2").read().await, ["1"]);
    fs::rename(fixture.append("\n").path("log"), fixture.path("unmatched")).unwrap();
    fs::rename(fixture.append("3\n").path("log"), fixture.path("log.1")).unwrap();
    File::open(fixture.path("log.1")).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    assert_eq!(fixture.append("4\n").read().await, ["2", "3", "4"]);
    assert!(fixture.read().await.is_empty());
}

#[tokio::test]
async fn copying_and_truncating_repeats_nothing() {
    for reads_between in [false, true] {
        let fixture = Fixture::new("lines");
        assert_eq!(fixture.append("1\n".repeat(600)).read().await.len(), 600);
        fs::copy(fixture.append("2\n").path("log"), fixture.path("log.1")).unwrap();
        if reads_between {
            assert_eq!(fixture.append("late\n").read().await, ["2", "late"]);
        }
        fs::write(fixture.path("log"), "3\n".repeat(700)).unwrap();
        assert_eq!(fixture.read().await.concat(), if reads_between { "" } else { "2" }.to_owned() + &"3".repeat(700));
    }
}

#[tokio::test]
async fn a_symbolic_link_is_not_followed() {
    let fixture = Fixture::new("lines");
    let other = Fixture::new("lines");
    std::os::unix::fs::symlink(other.append("private\n").path("log"), fixture.path("log")).unwrap();
    assert!(fixture.read().await.is_empty());
}

#[tokio::test]
async fn positions_survive_a_volume_that_is_not_mounted() {
    let fixture = Fixture::new("lines");
    let empty = Fixture::new("lines");
    assert_eq!(fixture.append("1\n").read().await, ["1"]);
    let directory = Directory::at(File::open(empty.path("")).unwrap(), ".").unwrap();
    let mut tracker =
        Tracker::new(directory.into(), fixture.source.0.file_filter, &fixture.positions.into_inner().unwrap()).unwrap();
    (0..10).for_each(|_| tracker.scan().unwrap());
    assert!(tracker.changes.is_empty());
}

#[tokio::test]
async fn a_repeated_header_and_a_space_before_a_quote_are_reported() {
    assert!(column_b("a,b\n1,2\n\u{feff}a,b\n", &[]).await.1.contains("repeats the header"));
    assert!(column_b("a,b\n1, \"x\"\n", &[]).await.1.contains("follow a space"));
}

#[tokio::test]
async fn saving_with_a_backup_publishes_only_the_new_lines() {
    let fixture = Fixture::with("lines", &[("fileFilter", ".*")]);
    assert_eq!(fixture.append("a\n").read().await, ["a"]);
    fs::rename(fixture.path("log"), fixture.path("log~")).unwrap();
    assert_eq!(fixture.append("a\nb\n").read().await, ["b"]);
    fs::copy(fixture.path("log"), fixture.path("log~")).unwrap();
    assert_eq!(fixture.append("c\n").read().await, ["c"]);
    fs::write(fixture.path("log~"), "unread\n").unwrap();
    assert_eq!(fixture.read().await, ["unread"]);
}

#[tokio::test]
async fn a_paused_download_keeps_its_last_line() {
    let mut fixture = Fixture::with("lines", &[("fileFilter", ".*")]);
    fixture.source.0.last_line_timeout_ms = 1;
    fs::write(fixture.path("log.part"), "a\nha").unwrap();
    let directory = Directory::at(File::open(fixture.path("")).unwrap(), ".").unwrap();
    let mut tracker = Tracker::new(directory.into(), fixture.source.0.file_filter.clone(), &Positions::new()).unwrap();
    tracker.scan().unwrap();
    tracker.files()[0].changed_at -= Duration::from_secs(1);
    fixture.source.poll(tracker, &|_| (), &|_| (), &fixture).await.unwrap();
    fs::rename(fixture.path("log.part"), fixture.path("log")).unwrap();
    assert_eq!(fixture.append("lf\n").read().await, ["a", "half"]);
}
