//! Where the payloads of `meridian produce` come from: a template, a file or standard input.

use super::ProduceArgs;
use client::exit::Failure;
use client::lines::{Chunk, Input, InputError, read_lines, read_whole};
use std::collections::VecDeque;
use std::fs::File;
use std::os::fd::AsFd;
use std::os::unix::fs::FileTypeExt;
use tokio::sync::mpsc;

/// A file or standard input, not read yet.
pub(super) struct Stream {
    input: Input,
    /// The size of a regular file.
    pub(super) bytes: Option<u64>,
    /// No flag selected it: standard input is a pipe or a file, which the process may merely have inherited.
    pub(super) is_implicit: bool,
}

impl Stream {
    /// `None` if the messages come from the template.
    pub(super) fn open(args: &ProduceArgs) -> Result<Option<Self>, Failure> {
        let is_implicit = args.file.is_none() && !args.lines && !args.whole;
        if is_implicit && (args.message.is_some() || args.count.is_some()) {
            return Ok(None);
        }
        let file = match args.path() {
            Some(path) => File::open(path),
            None => std::io::stdin().as_fd().try_clone_to_owned().map(File::from),
        };
        let opened = file.and_then(|file| match file.metadata()? {
            metadata if metadata.is_dir() => Err(std::io::ErrorKind::IsADirectory.into()),
            metadata => Ok((metadata, file)),
        });
        let (metadata, file) =
            opened.map_err(|error| Failure::io(format!("cannot read {}", args.input_name()), error))?;
        // A terminal or /dev/null.
        if is_implicit && metadata.file_type().is_char_device() {
            return Ok(None);
        }
        Ok(Some(Self { input: Box::new(file), bytes: metadata.is_file().then_some(metadata.len()), is_implicit }))
    }
}

/// The payloads of a stream.
pub(super) struct Payloads {
    ready: VecDeque<Result<Vec<u8>, InputError>>,
    chunks: mpsc::Receiver<Chunk>,
}

impl Payloads {
    pub(super) fn new(stream: Stream, is_whole: bool, bytes_max: usize) -> Self {
        let chunks = if is_whole { read_whole(stream.input, bytes_max) } else { read_lines(stream.input, bytes_max) };
        Self { ready: VecDeque::new(), chunks }
    }

    /// The next payload, if it has been read already.
    pub(super) fn pop(&mut self) -> Option<Result<Vec<u8>, InputError>> {
        self.ready.pop_front()
    }

    /// Waits for more payloads; false at the end of the input. Cancel-safe.
    pub(super) async fn refill(&mut self) -> bool {
        self.chunks.recv().await.map(|chunk| self.ready.extend(chunk)).is_some()
    }
}
