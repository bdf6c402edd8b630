//! A list in an unnamed temporary file. Rows wait here, so they take no memory and an edit to the input cannot change them.

use std::fmt::Display;
use std::fs::File;
use std::io::{BufReader, BufWriter, Seek};
use std::marker::PhantomData;

use app::exit::{self, Failure};
use bincode::config::standard;
use bincode::{Decode, Encode};

/// Rows that a check holds in memory while it looks them up.
pub(super) const CHUNK_ROWS: usize = 1_024;

/// Written first, then read any number of times.
#[derive(Debug)]
pub(super) struct Spool<T> {
    file: BufWriter<File>,
    count: u64,
    item: PhantomData<T>,
}

impl<T: Encode + Decode<()>> Spool<T> {
    pub(super) fn new() -> Result<Self, Failure> {
        let file = BufWriter::new(tempfile::tempfile().map_err(failed)?);
        Ok(Self { file, count: 0, item: PhantomData })
    }

    pub(super) const fn count(&self) -> u64 {
        self.count
    }

    pub(super) fn push(&mut self, item: &T) -> Result<(), Failure> {
        self.count = self.count.saturating_add(1);
        bincode::encode_into_std_write(item, &mut self.file, standard()).map(drop).map_err(failed)
    }

    pub(super) fn read(&mut self) -> Result<impl Iterator<Item = Result<T, Failure>>, Failure> {
        Ok(self.repeat(1)?.map(|item| item.map(|(item, _)| item)))
    }

    /// Reads the list several times over. Each item comes with its round, counted from 1.
    pub(super) fn repeat(
        &mut self,
        rounds: u32,
    ) -> Result<impl Iterator<Item = Result<(T, u32), Failure>>, Failure> {
        self.file.rewind().map_err(failed)?;
        let (mut file, count) = (BufReader::new(self.file.get_ref()), self.count);
        let places =
            (1..=rounds).flat_map(move |round| (0..count).map(move |index| (round, index)));
        Ok(places.map(move |(round, index)| {
            if index == 0 {
                file.rewind().map_err(failed)?;
            }
            Ok((bincode::decode_from_std_read(&mut file, standard()).map_err(failed)?, round))
        }))
    }
}

/// The next `len` items at most. `None` at the end.
pub(super) fn chunk<T>(
    items: &mut impl Iterator<Item = Result<T, Failure>>,
    len: usize,
) -> Result<Option<Vec<T>>, Failure> {
    let chunk: Vec<T> = items.take(len).collect::<Result<_, _>>()?;
    Ok((!chunk.is_empty()).then_some(chunk))
}

fn failed(why: impl Display) -> Failure {
    Failure::new(exit::IO, format!("cannot use a temporary file: {why}"))
        .with_hint("set TMPDIR to a writable directory with free space")
}
