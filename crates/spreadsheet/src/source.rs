//! The bytes of a table, which are read several times.

use std::fmt;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Seek};
use std::path::Path;

use app::exit::Failure;
use app::input;

/// Maximum bytes of a row. A longer one is a bad row.
pub const ROW_BYTES_MAX: usize = 64 << 10;

/// Maximum bytes of a line. A file with a longer one is not a table, and is refused without reading on.
pub const LINE_BYTES_MAX: usize = 1 << 20;

pub(crate) trait Stream: BufRead + Seek {}

impl<T: BufRead + Seek> Stream for T {}

/// An open file, or bytes in memory. It displays as its name.
#[derive(Debug)]
pub struct Source<'a> {
    name: String,
    content: Content<'a>,
}

#[derive(Debug)]
enum Content<'a> {
    File(File),
    Memory(std::borrow::Cow<'a, [u8]>),
}

impl<'a> Source<'a> {
    /// Opens a file of at most `bytes_max` bytes. A pipe is read into memory.
    pub fn open(path: &Path, bytes_max: u64) -> Result<Self, Failure> {
        let open = || {
            let file = File::open(path)?;
            let metadata = file.metadata()?;
            if metadata.is_file() {
                return input::check_size(metadata.len(), bytes_max).map(|()| Content::File(file));
            }
            input::read_all(file, bytes_max).map(|bytes| Content::Memory(bytes.into()))
        };
        let content = open().map_err(|why: io::Error| Failure::io(path.display(), &why))?;
        Ok(Self { name: path.display().to_string(), content })
    }

    /// `name` is used in error messages.
    pub fn in_memory(name: &str, bytes: &'a [u8]) -> Self {
        Self { name: name.to_owned(), content: Content::Memory(bytes.into()) }
    }

    /// Reads from the first byte. Readers of a file share its position, so use one at a time.
    pub fn read(&self) -> Result<impl BufRead + '_, Failure> {
        self.stream()
    }

    pub(crate) fn stream(&self) -> Result<Box<dyn Stream + '_>, Failure> {
        let mut stream: Box<dyn Stream> = match &self.content {
            Content::File(file) => Box::new(BufReader::with_capacity(ROW_BYTES_MAX, file)),
            Content::Memory(bytes) => Box::new(Cursor::new(bytes)),
        };
        stream.rewind().map_err(|why| Failure::io(self, &why))?;
        Ok(stream)
    }

    /// An error about the whole file.
    pub fn error(&self, cause: impl fmt::Display, remedy: impl Into<String>) -> Failure {
        Failure::coded("INVALID_FIELD", format!("{self}: {cause}")).with_hint(remedy)
    }

    pub fn error_at(
        &self,
        row: u64,
        cause: impl fmt::Display,
        remedy: impl Into<String>,
    ) -> Failure {
        Failure::coded("INVALID_FIELD", format!("{self}, row {row}: {cause}")).with_hint(remedy)
    }
}

impl fmt::Display for Source<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

/// Reads a line that ends with LF, CRLF or CR. `None` at the end of the file.
pub(crate) fn read_line(reader: &mut impl BufRead) -> io::Result<Option<Vec<u8>>> {
    let mut line = Vec::new();
    loop {
        let buffer = reader.fill_buf()?;
        if buffer.is_empty() {
            return Ok((!line.is_empty()).then_some(line));
        }
        let length = buffer.iter().position(|byte| matches!(byte, b'\n' | b'\r'));
        let (text, rest) = buffer.split_at(length.unwrap_or(buffer.len()));
        if line.len().saturating_add(text.len()) > LINE_BYTES_MAX {
            let why = format!("a line is longer than the limit of {} MiB", LINE_BYTES_MAX >> 20);
            return Err(io::Error::new(io::ErrorKind::InvalidData, why));
        }
        line.extend_from_slice(text);
        let (length, end) = (text.len(), rest.first().copied());
        reader.consume(length.saturating_add(end.is_some().into()));
        if end == Some(b'\r') && reader.fill_buf()?.starts_with(b"\n") {
            reader.consume(1);
        }
        if end.is_some() {
            return Ok(Some(line));
        }
    }
}
