//! Turns the bytes of a file into text.
//!
//! The encoding is the one that a byte order mark names, or else the caller, or else UTF-8. It is never guessed, and invalid
//! bytes are never replaced, because a misread name is another account.

use std::io::{self, BufRead, ErrorKind, Read};

use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8};

use crate::exit::Failure;

const BUFFER_BYTES: usize = 64 << 10;

/// A stream of any length as UTF-8, without its byte order mark. A read fails at invalid bytes.
pub fn decode<R: BufRead>(bytes: R, named: Option<&'static Encoding>) -> Text<R> {
    Text {
        bytes,
        decoder: named.unwrap_or(UTF_8).new_decoder(),
        buffer: String::with_capacity(BUFFER_BYTES),
        consumed: 0,
        line_ends: [0; 2],
        end: None,
    }
}

/// The failure of reading a file in a command that has `--encoding`.
pub fn failure(file: impl std::fmt::Display, why: &io::Error) -> Failure {
    match why.get_ref().and_then(|it| it.downcast_ref::<InvalidBytes>()) {
        Some(invalid) => Failure::coded("INVALID_FIELD", format!("{file}, {}", invalid.cause()))
            .with_hint(if invalid.encoding == UTF_8 { NAME_THE_ENCODING } else { NAME_ANOTHER }),
        None => Failure::io(file, why),
    }
}

const NAME_THE_ENCODING: &str = "pass --encoding gb18030 for a file from Chinese Excel, --encoding windows-1252 for a Western one, \
    or --encoding utf-16le; a file that starts with a byte order mark ignores the flag, and must be corrected";

const NAME_ANOTHER: &str = "name the file's true encoding with --encoding, or leave the flag out for UTF-8; \
    a file that starts with a byte order mark ignores the flag, and must be corrected";

#[derive(Debug, thiserror::Error)]
#[error("{}; save the file as UTF-8", self.cause())]
struct InvalidBytes {
    line: usize,
    encoding: &'static Encoding,
}

impl InvalidBytes {
    fn cause(&self) -> String {
        format!("line {}: the text is not {}", self.line, self.encoding.name().to_uppercase())
    }
}

/// See [`decode`].
pub struct Text<R> {
    bytes: R,
    decoder: Decoder,
    buffer: String,
    consumed: usize,
    /// How many LFs and CRs have been decoded. A line ends with either or both.
    line_ends: [usize; 2],
    end: Option<End>,
}

enum End {
    OfFile,
    AtInvalidBytes,
}

impl<R: BufRead> Text<R> {
    fn refill(&mut self) -> io::Result<()> {
        self.buffer.clear();
        self.consumed = 0;
        let bytes = self.bytes.fill_buf()?;
        let is_last = bytes.is_empty();
        let (result, read) =
            self.decoder.decode_to_string_without_replacement(bytes, &mut self.buffer, is_last);
        self.bytes.consume(read);
        for (count, end) in self.line_ends.iter_mut().zip(['\n', '\r']) {
            *count = count.saturating_add(self.buffer.matches(end).count());
        }
        self.end = match result {
            DecoderResult::Malformed(..) => Some(End::AtInvalidBytes),
            DecoderResult::InputEmpty | DecoderResult::OutputFull => is_last.then_some(End::OfFile),
        };
        Ok(())
    }
}

impl<R: BufRead> BufRead for Text<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        while self.consumed == self.buffer.len() {
            match self.end {
                None => self.refill()?,
                Some(End::OfFile) => break,
                Some(End::AtInvalidBytes) => {
                    let [lf, cr] = self.line_ends;
                    let line = if lf > 0 { lf } else { cr }.saturating_add(1);
                    let invalid = InvalidBytes { line, encoding: self.decoder.encoding() };
                    return Err(io::Error::new(ErrorKind::InvalidData, invalid));
                }
            }
        }
        Ok(self.buffer.as_bytes().split_at(self.consumed).1)
    }

    fn consume(&mut self, count: usize) {
        self.consumed = self.consumed.saturating_add(count);
    }
}

impl<R: BufRead> Read for Text<R> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        let count = self.fill_buf()?.read(to)?;
        self.consume(count);
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use encoding_rs::{GB18030, UTF_16BE};

    use super::*;

    /// Also checks that a pipe which gives one byte at a time reads the same.
    fn read(bytes: &[u8], named: Option<&'static Encoding>) -> Result<String, String> {
        let [slow, fast] = [1, 1 << 20].map(|capacity| {
            io::read_to_string(decode(io::BufReader::with_capacity(capacity, bytes), named))
                .map_err(|why| failure("f", &why).message().to_owned())
        });
        assert_eq!(slow, fast);
        fast
    }

    #[test]
    fn a_mark_outranks_the_flag_and_nothing_is_guessed() {
        assert_eq!(read("\u{feff}谢强".as_bytes(), Some(GB18030)).unwrap(), "谢强");
        assert_eq!(read(b"\xff\xfe\x22\x8c", Some(GB18030)).unwrap(), "谢");
        assert_eq!(read(b"\x8c\x22", Some(UTF_16BE)).unwrap(), "谢");
        assert_eq!(read(b"\xd0\xbb\xc7\xbf", Some(GB18030)).unwrap(), "谢强");
        assert_eq!(read(b"\xd0\xbb\xc7\xbf", None).unwrap(), "лǿ");
        let long = "陈\u{fffd}\n".repeat(10_000);
        assert_eq!(read(long.as_bytes(), None).unwrap(), long);
    }

    #[test]
    fn invalid_bytes_are_refused_with_their_line() {
        for end in ["\n", "\r\n", "\r"] {
            let text = format!("{}陈静", format!("a{end}").repeat(40_000));
            let refused = read(&GB18030.encode(&text).0, None).unwrap_err();
            assert_eq!(refused, "f, line 40001: the text is not UTF-8");
        }
        let cut = read(b"a\n\xb3", Some(GB18030)).unwrap_err();
        assert_eq!(cut, "f, line 2: the text is not GB18030");
    }
}
