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
        let options = json!({"inputDirectory": "", "fileFilter": "log", "format": format, "encoding": "UTF-8",
            "skipLines": 0, "pollingInterval": 0, "lastLineTimeoutMs": 0});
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
            let (fixture, mut rows) = (Fixture::new("csv"), Vec::new());
            for byte in bytes {
                rows.extend(fixture.append([byte]).read().await);
            }
            assert_eq!(rows, [r#"{"id":"007","name":"a\r\n\"b\""}"#, r#"{"id":"2","name":"Ċü"}"#], "{text:?}");
        }
    }
}

#[tokio::test]
async fn bad_input_is_reported_with_its_cause() {
    let cases: [(&str, &[u8], &str); 6] = [
        ("csv", b"a,b\n1,2,3\n", "log at byte 4: the row has 3 fields"),
        ("csv", b"a,b\n1,\xfc\n", "set encoding"),
        ("csv", b"Report,,\na,b,c\n", "skipLines"),
        ("csv", b"Report\na;b\n", "skipLines"),
        ("json", b"{\"a\":\n", "one JSON value"),
        ("lines", b"\x1f\x8b\x08\n", "compressed"),
    ];
    for (format, bytes, cause) in cases {
        let output = Fixture::new(format).append(bytes).read().await;
        assert!(matches!(&output[..], [only] if only.starts_with('!') && only.contains(cause)), "{output:?}");
    }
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
    let (fixture, other) = (Fixture::new("lines"), Fixture::new("lines"));
    std::os::unix::fs::symlink(other.append("private\n").path("log"), fixture.path("log")).unwrap();
    assert!(fixture.read().await.is_empty());
}

#[tokio::test]
async fn positions_survive_a_volume_that_is_not_mounted() {
    let (fixture, empty) = (Fixture::new("lines"), Fixture::new("lines"));
    assert_eq!(fixture.append("1\n").read().await, ["1"]);
    let directory = Directory::at(File::open(empty.path("")).unwrap(), ".").unwrap();
    let mut tracker =
        Tracker::new(directory.into(), fixture.source.0.file_filter, &fixture.positions.into_inner().unwrap()).unwrap();
    (0..10).for_each(|_| tracker.scan().unwrap());
    assert!(tracker.changes.is_empty());
}
