//! Size-based rotation of audit files.
//!
//! Lines go to `NAME.jsonl`. Before a line would exceed the size limit, the file is renamed to `NAME.1.jsonl`, that to
//! `NAME.2.jsonl`, and so on; the oldest is deleted.
//!
//! **Invariants**
//! - I1  the files of one name total at most `files_max` × `file_bytes_max` bytes, up to one line.
//! - I2  a line never continues the torn end of an earlier one.
//! - I3  only the owner of the process may read the files.
//!
//! **Out of scope**  The contents of lines; handling of write errors.

use std::fs::{File, OpenOptions, Permissions};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// The current file of one name and its rotated predecessors.
#[derive(Debug)]
pub(super) struct RotatingFile {
    dir: PathBuf,
    name: &'static str,
    extension: &'static str,
    file_bytes_max: u64,
    files_max: u32,
    current: Option<OpenFile<File>>,
}

#[derive(Debug)]
struct OpenFile<W> {
    file: W,
    bytes: u64,
    /// The file ends within a line.
    torn: bool,
}

impl RotatingFile {
    pub(super) fn new(dir: &Path, name: &'static str, (file_bytes_max, files_max): (u64, u32)) -> Self {
        Self { dir: dir.to_owned(), name, extension: "jsonl", file_bytes_max, files_max, current: None }
    }

    pub(super) fn with_extension(self, extension: &'static str) -> Self {
        Self { extension, ..self }
    }

    /// The lines of all files. The newest file comes first, so a concurrent rotation repeats lines instead of hiding them.
    pub(super) fn read(&self) -> io::Result<String> {
        let mut all = String::new();
        for number in 0..self.files_max {
            match std::fs::read(self.path(number)) {
                Ok(bytes) => all.extend([String::from_utf8_lossy(&bytes).trim_end(), "\n"]),
                Err(error) if error.kind() == ErrorKind::NotFound => (),
                Err(error) => return Err(error),
            }
        }
        Ok(all)
    }

    /// Appends one line, which must end with a newline.
    ///
    /// # Errors
    /// When the line was not written completely; later appends may still succeed.
    pub(super) fn append(&mut self, line: &str) -> io::Result<()> {
        let more = line.len() as u64;
        let bytes = self.current()?.bytes;
        if bytes > 0 && bytes + more > self.file_bytes_max {
            self.current = None;
            self.rotate()?;
        }
        self.current()?.append(line)
    }

    fn current(&mut self) -> io::Result<&mut OpenFile<File>> {
        let file = match self.current.take() {
            Some(file) => file,
            None => create_dir(&self.dir).and_then(|()| OpenFile::open(&self.path(0)))?,
        };
        Ok(self.current.insert(file))
    }

    /// `0` is the current file.
    fn path(&self, number: u32) -> PathBuf {
        self.dir.join(match number {
            0 => format!("{}.{}", self.name, self.extension),
            number => format!("{}.{number}.{}", self.name, self.extension),
        })
    }

    fn rotate(&self) -> io::Result<()> {
        if self.files_max <= 1 {
            return std::fs::remove_file(self.path(0));
        }
        // The last one is overwritten.
        for number in (0..self.files_max - 1).rev() {
            match std::fs::rename(self.path(number), self.path(number + 1)) {
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
                Ok(()) | Err(_) => (),
            }
        }
        Ok(())
    }
}

impl<W: Write> OpenFile<W> {
    fn append(&mut self, line: &str) -> io::Result<()> {
        if self.torn {
            self.write(b"\n")?; // I2
        }
        self.write(line.as_bytes())
    }

    fn write(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            match self.file.write(bytes) {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Ok(count) => {
                    self.bytes += count as u64;
                    bytes = &bytes[count..];
                    self.torn = !bytes.is_empty();
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => (),
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

/// Creates the directory with mode 0700, unless it exists.
pub(super) fn create_dir(dir: &Path) -> io::Result<()> {
    std::fs::DirBuilder::new().recursive(true).mode(0o700).create(dir)
}

impl OpenFile<File> {
    fn open(path: &Path) -> io::Result<Self> {
        let mut file = OpenOptions::new().create(true).append(true).read(true).mode(0o600).open(path)?;
        file.set_permissions(Permissions::from_mode(0o600))?; // I3
        let bytes = file.seek(SeekFrom::End(0))?;
        let mut last = *b"\n";
        if bytes > 0 {
            file.seek(SeekFrom::End(-1))?;
            file.read_exact(&mut last)?;
        }
        Ok(Self { file, bytes, torn: last != *b"\n" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(dir: &Path, bytes: u64, count: u32) -> RotatingFile {
        RotatingFile::new(dir, "changes", (bytes, count))
    }

    /// A disk that is full after so many bytes.
    struct Quota {
        left: usize,
        written: Vec<u8>,
    }

    impl Write for Quota {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let count = bytes.len().min(self.left);
            if count == 0 {
                return Err(ErrorKind::StorageFull.into());
            }
            self.left -= count;
            self.written.extend_from_slice(&bytes[..count]);
            Ok(count)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn a_disk_that_fills_up_tears_a_line_and_no_other() {
        let mut current = OpenFile { file: Quota { left: 8, written: Vec::new() }, bytes: 0, torn: false };
        current.append("one\n").unwrap();
        assert_eq!(current.append("three\n").unwrap_err().kind(), ErrorKind::StorageFull);
        assert_eq!(current.append("four\n").unwrap_err().kind(), ErrorKind::StorageFull);
        current.file.left = 100;
        current.append("five\n").unwrap();
        current.append("six\n").unwrap();
        assert_eq!(String::from_utf8(current.file.written).unwrap(), "one\nthre\nfive\nsix\n", "RotatingFile I2");
    }

    fn names(dir: &Path) -> Vec<String> {
        let entries = std::fs::read_dir(dir).unwrap();
        let mut names: Vec<_> = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }

    #[test]
    fn full_files_are_rotated_and_the_oldest_is_deleted() {
        let dir = tempfile::tempdir().unwrap();
        let mut files = files(dir.path(), 10, 3);
        for n in 1..=9 {
            files.append(&format!("line{n}\n")).unwrap(); // Six bytes: one line per file.
        }
        assert_eq!(names(dir.path()), ["changes.1.jsonl", "changes.2.jsonl", "changes.jsonl"]);
        let read = |name: &str| std::fs::read_to_string(dir.path().join(name)).unwrap();
        let kept = [read("changes.2.jsonl"), read("changes.1.jsonl"), read("changes.jsonl")];
        assert_eq!(kept, ["line7\n", "line8\n", "line9\n"], "RotatingFile I1");
    }

    #[test]
    fn a_single_file_is_replaced_when_full() {
        let dir = tempfile::tempdir().unwrap();
        let mut files = files(dir.path(), 10, 1);
        (1..=3).for_each(|n| files.append(&format!("line{n}\n")).unwrap());
        assert_eq!(names(dir.path()), ["changes.jsonl"]);
        assert_eq!(std::fs::read_to_string(dir.path().join("changes.jsonl")).unwrap(), "line3\n");
    }

    #[test]
    fn a_restart_appends_after_a_torn_line_and_restricts_permissions() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("changes.jsonl");
        std::fs::write(&path, "whole\nto").unwrap();
        std::fs::set_permissions(&path, Permissions::from_mode(0o644)).unwrap();
        files(dir.path(), 1000, 3).append("next\n").unwrap();
        files(dir.path(), 1000, 3).append("last\n").unwrap();
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "whole\nto\nnext\nlast\n", "RotatingFile I2");
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600, "RotatingFile I3");
    }

    #[test]
    fn the_directory_is_created_with_mode_0700() {
        let dir = tempfile::tempdir().unwrap();
        let directory = dir.path().join("a/audit");
        create_dir(&directory).unwrap();
        create_dir(&directory).unwrap();
        assert_eq!(std::fs::metadata(&directory).unwrap().permissions().mode() & 0o777, 0o700);
    }
}
