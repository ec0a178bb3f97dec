//! Splits a file or a stream into messages, one per line, in bounded memory.
//!
//! Lines are bytes in any encoding. A byte-order mark is dropped, and UTF-16 that has one is converted to UTF-8. A line ends with
//! LF or CRLF; a lone CR ends a line only if the first line has no LF, so that it can be part of a message otherwise.

use encoding_rs_io::DecodeReaderBytesBuilder;
use std::io::{self, BufRead, BufReader, Cursor, Read};
use tokio::sync::mpsc;

const BUFFER_BYTES: usize = 64 << 10;

pub type Input = Box<dyn Read + Send>;

#[derive(Debug, thiserror::Error)]
pub enum InputError {
    #[error("it exceeds the server's maximum message size of {0} bytes")]
    TooLong(usize),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// The lines that could be read without waiting. An error is the last item of the input.
pub type Chunk = Vec<Result<Vec<u8>, InputError>>;

/// Reads lines of up to `bytes_max` on a separate thread, because reading blocks.
pub fn read_lines(input: Input, bytes_max: usize) -> mpsc::Receiver<Chunk> {
    let (sender, receiver) = mpsc::channel(2);
    std::thread::spawn(move || {
        let mut chunk = Chunk::new();
        let ended = split(input, bytes_max, |line, has_next| {
            chunk.push(Ok(line));
            has_next || sender.blocking_send(std::mem::take(&mut chunk)).is_ok()
        });
        if let Err(error) = ended {
            chunk.push(Err(error));
            drop(sender.blocking_send(chunk));
        }
    });
    receiver
}

/// Like [`read_lines`], but all of `input` is one item, unchanged.
pub fn read_whole(input: Input, bytes_max: usize) -> mpsc::Receiver<Chunk> {
    let (sender, receiver) = mpsc::channel(1);
    std::thread::spawn(move || {
        let mut bytes = Vec::new();
        let whole = match input.take(bytes_max as u64 + 1).read_to_end(&mut bytes) {
            Ok(count) if count > bytes_max => Err(InputError::TooLong(bytes_max)),
            read => read.map(|_| bytes).map_err(InputError::Io),
        };
        drop(sender.blocking_send(vec![whole]));
    });
    receiver
}

/// Calls `emit` with each line and whether another whole line is buffered, until it returns false.
fn split(input: Input, bytes_max: usize, mut emit: impl FnMut(Vec<u8>, bool) -> bool) -> Result<(), InputError> {
    let buffered = |input: Input| BufReader::with_capacity(BUFFER_BYTES, input);
    let mut reader = buffered(input);
    match reader.fill_buf()?.first() {
        None => return Ok(()),
        // Only then, because the decoder waits for three bytes, which would delay a short first line.
        Some(0xef | 0xfe | 0xff) => {
            reader =
                buffered(Box::new(DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(reader)));
        }
        Some(_) => (),
    }
    let mut terminator = b'\n';
    let mut is_first = true;
    loop {
        let mut line = Vec::new();
        if reader.by_ref().take(bytes_max as u64 + 2).read_until(terminator, &mut line)? == 0 {
            return Ok(());
        }
        let is_terminated = line.pop_if(|last| *last == terminator).is_some();
        if std::mem::take(&mut is_first) && !is_terminated && line.contains(&b'\r') {
            reader = buffered(Box::new(Cursor::new(line).chain(reader)));
            terminator = b'\r';
            continue;
        }
        line.pop_if(|last| is_terminated && *last == b'\r');
        if line.len() > bytes_max {
            return Err(InputError::TooLong(bytes_max));
        }
        if !emit(line, reader.buffer().contains(&terminator)) {
            return Ok(());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lines of up to 8 bytes, escaped, and "too long" for that error.
    fn lines(input: impl Read + Send + 'static) -> Vec<String> {
        let mut receiver = read_lines(Box::new(input), 8);
        let lines = std::iter::from_fn(|| receiver.blocking_recv()).flatten();
        lines.map(|line| line.map_or_else(|_| "too long".to_owned(), |line| line.escape_ascii().to_string())).collect()
    }

    #[test]
    fn files_as_editors_save_them_give_the_same_lines() {
        let files: [&[u8]; 8] = [
            b"a\nb\n",
            b"a\nb",
            b"a\r\nb\r\n",
            b"a\rb\r",
            b"\xef\xbb\xbfa\nb\n",
            b"\xff\xfea\0\r\0\n\0b\0\r\0\n\0",
            b"\xff\xfea\0\r\0b\0",
            b"\xfe\xff\0a\0\n\0b",
        ];
        for file in files {
            assert_eq!(lines(file), ["a", "b"], "{file:?}");
        }
    }

    #[test]
    fn other_bytes_are_kept() {
        assert_eq!(lines(&b"\xefM\xfc\n\na\rb\n"[..]), ["\\xefM\\xfc", "", "a\\rb"]);
        assert_eq!(lines(&b"\xef\xbb\xbfM\xfc"[..]), ["M\\xfc"]);
        assert!(lines(io::empty()).is_empty());
    }

    #[test]
    fn a_line_over_the_limit_ends_even_an_endless_input() {
        assert_eq!(lines(b"12345678\r\n".chain(io::repeat(b'x'))), ["12345678", "too long"]);
        assert_eq!(lines(&b"123456789\nb\n"[..]), ["too long"]);
        assert_eq!(lines(&b"1234\r5678\r90\r"[..]), ["1234", "5678", "90"]);
        let whole = read_whole(Box::new(io::repeat(0)), 8).blocking_recv().unwrap();
        assert!(matches!(whole[..], [Err(InputError::TooLong(8))]));
    }
}
