//! The binary files of a run that is too large for a history: the callers' outcomes, and the
//! ledger's record.
//!
//! ```text
//! told.bin        8 bytes per request, little-endian, by number: its ending
//! shares.bin      2 bytes per claim, little-endian, by number: the share it returned, or 0
//! statements.bin  account · balance · number of lines, then each line, newest first:
//!                 delta of the transfer number · amount × 2, + 1 for a debit · counterparty
//! envelopes.bin   for each envelope, in sending order: 1 · remainder · number of shares,
//!                 then each share's receiver · amount;
//!                 then for each account that was read: 0 · account · balance
//! ```
//!
//! Requests are not stored, because they follow from the run's seed and their number. The last two
//! files use protobuf varints, with zigzag encoding for numbers that may be negative.

use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::Path;

use anyhow::{Context, ensure};
use app::input::{RUN_DATA_BYTES_MAX, read_bytes};
use prost::encoding::{decode_varint, encode_varint};

use super::facts::{Ending, Line, Requests, TransferNumber, Wanted};
use super::shares::Envelope;
use crate::bench::Intents;

/// The outcomes that callers received, by request number.
#[derive(Debug)]
pub(crate) struct Kept {
    intents: Intents,
    told: Vec<u64>,
}

impl Kept {
    pub(crate) const fn new(intents: Intents, told: Vec<u64>) -> Self {
        Self { intents, told }
    }

    pub(crate) const fn intents(&self) -> Intents {
        self.intents
    }

    /// Writes `told.bin`.
    pub(crate) fn write(&self, path: &Path) -> anyhow::Result<()> {
        let mut file = BufWriter::new(File::create(path)?);
        for ending in &self.told {
            file.write_all(&ending.to_le_bytes())?;
        }
        file.flush().with_context(|| format!("writing {}", path.display()))
    }

    /// Reads `told.bin`.
    pub(crate) fn read(intents: Intents, path: &Path) -> anyhow::Result<Self> {
        let bytes = read_bytes(path, RUN_DATA_BYTES_MAX)
            .with_context(|| format!("reading {}", path.display()))?;
        let (endings, rest) = bytes.as_chunks::<8>();
        ensure!(rest.is_empty(), "{} is cut off", path.display());
        Ok(Self {
            intents,
            told: endings.iter().map(|ending| u64::from_le_bytes(*ending)).collect(),
        })
    }
}

impl Requests for Kept {
    fn count(&self) -> u64 {
        u64::try_from(self.told.len()).expect("a count fits 64 bits")
    }

    fn wanted(&self, n: u64) -> Wanted {
        self.intents.wanted(n)
    }

    fn ending(&self, n: u64) -> Ending {
        let told = usize::try_from(n).ok().and_then(|n| self.told.get(n));
        told.map_or(Ending::Unknown, |bits| Ending::from_u64(*bits))
    }
}

pub(crate) fn write_shares(path: &Path, shares: &[u16]) -> anyhow::Result<()> {
    let bytes: Vec<u8> = shares.iter().flat_map(|share| share.to_le_bytes()).collect();
    std::fs::write(path, bytes).with_context(|| format!("writing {}", path.display()))
}

pub(super) fn read_shares(path: &Path) -> anyhow::Result<Vec<u16>> {
    let bytes = read_bytes(path, RUN_DATA_BYTES_MAX)
        .with_context(|| format!("reading {}", path.display()))?;
    let (shares, rest) = bytes.as_chunks::<2>();
    ensure!(rest.is_empty(), "{} is cut off", path.display());
    Ok(shares.iter().map(|share| u16::from_le_bytes(*share)).collect())
}

/// The ledger's state at the end of an envelope run.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct RushRecord {
    /// Every envelope, in the order in which they were sent.
    pub(crate) envelopes: Vec<Envelope>,
    /// The balance of each account that could be read.
    pub(crate) balances: Vec<(u32, i64)>,
}

pub(crate) fn write_envelopes(path: &Path, record: &RushRecord) -> anyhow::Result<()> {
    let mut bytes = Vec::new();
    for envelope in &record.envelopes {
        bytes.push(AN_ENVELOPE);
        encode_varint(envelope.remaining, &mut bytes);
        encode_varint(u64::try_from(envelope.shares.len())?, &mut bytes);
        for (receiver, amount) in &envelope.shares {
            encode_varint(u64::from(*receiver), &mut bytes);
            encode_varint(*amount, &mut bytes);
        }
    }
    for (account, balance) in &record.balances {
        bytes.push(AN_ACCOUNT);
        encode_varint(u64::from(*account), &mut bytes);
        encode_varint(zigzag(*balance), &mut bytes);
    }
    std::fs::write(path, bytes).with_context(|| format!("writing {}", path.display()))
}

const AN_ACCOUNT: u8 = 0;
const AN_ENVELOPE: u8 = 1;

pub(super) fn read_envelopes(path: &Path) -> anyhow::Result<RushRecord> {
    let bytes = read_bytes(path, RUN_DATA_BYTES_MAX)
        .with_context(|| format!("reading {}", path.display()))?;
    let mut record = RushRecord::default();
    let mut rest = bytes.as_slice();
    while let Some((kind, after)) = rest.split_first() {
        rest = after;
        let first = decode_varint(&mut rest)?;
        let second = decode_varint(&mut rest)?;
        if *kind == AN_ACCOUNT {
            record.balances.push((u32::try_from(first)?, unzigzag(second)));
            continue;
        }
        let mut envelope = Envelope { remaining: first, shares: Vec::new() };
        for _ in 0..second {
            let receiver = u32::try_from(decode_varint(&mut rest)?)?;
            envelope.shares.push((receiver, decode_varint(&mut rest)?));
        }
        record.envelopes.push(envelope);
    }
    Ok(record)
}

/// Writes `statements.bin`, account by account.
#[derive(Debug)]
pub(crate) struct StatementWriter {
    file: BufWriter<File>,
}

impl StatementWriter {
    pub(crate) fn create(path: &Path) -> anyhow::Result<Self> {
        let file = File::create(path).with_context(|| format!("creating {}", path.display()))?;
        Ok(Self { file: BufWriter::new(file) })
    }

    pub(crate) fn put(
        &mut self,
        account: u32,
        balance: i64,
        lines: &[(TransferNumber, Line)],
    ) -> anyhow::Result<()> {
        let mut bytes = Vec::with_capacity(lines.len().saturating_mul(8));
        encode_varint(u64::from(account), &mut bytes);
        encode_varint(zigzag(balance), &mut bytes);
        encode_varint(u64::try_from(lines.len())?, &mut bytes);
        let mut newer = 0_u64;
        for (transfer, line) in lines {
            let step = newer.wrapping_sub(transfer.to_u64()).cast_signed();
            encode_varint(zigzag(step), &mut bytes);
            encode_varint(line.amount << 1 | u64::from(line.is_debit), &mut bytes);
            encode_varint(u64::from(line.counter), &mut bytes);
            newer = transfer.to_u64();
        }
        Ok(self.file.write_all(&bytes)?)
    }

    pub(crate) fn finish(mut self) -> anyhow::Result<()> {
        Ok(self.file.flush()?)
    }
}

/// Reads `statements.bin`: `line` gets every line, `stands` every account's balance.
pub(super) fn read_statements(
    path: &Path,
    mut line: impl FnMut(TransferNumber, &Line),
    mut stands: impl FnMut(u32, i64),
) -> anyhow::Result<()> {
    let bytes = read_bytes(path, RUN_DATA_BYTES_MAX)
        .with_context(|| format!("reading {}", path.display()))?;
    let mut rest = bytes.as_slice();
    while !rest.is_empty() {
        let account = u32::try_from(decode_varint(&mut rest)?)?;
        let balance = unzigzag(decode_varint(&mut rest)?);
        let count = decode_varint(&mut rest)?;
        let mut newer = 0_u64;
        for _ in 0..count {
            newer = newer.wrapping_sub(unzigzag(decode_varint(&mut rest)?).cast_unsigned());
            let amount = decode_varint(&mut rest)?;
            let counter = u32::try_from(decode_varint(&mut rest)?)?;
            let is_debit = amount & 1 == 1;
            let read = Line { account, counter, amount: amount >> 1, is_debit };
            line(TransferNumber::from_u64(newer), &read);
        }
        stands(account, balance);
    }
    Ok(())
}

const fn zigzag(number: i64) -> u64 {
    ((number << 1) ^ (number >> 63)).cast_unsigned()
}

const fn unzigzag(bits: u64) -> i64 {
    (bits >> 1).cast_signed() ^ (bits & 1).cast_signed().wrapping_neg()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn envelopes_come_back_as_they_were() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("envelopes.bin");
        let envelopes = vec![
            Envelope { remaining: 7, shares: vec![(4_000_000_000, 20_000), (0, 1)] },
            Envelope { remaining: 100_000, shares: Vec::new() },
        ];
        let record = RushRecord { envelopes, balances: vec![(3, -17)] };
        write_envelopes(&path, &record).unwrap();
        assert_eq!(read_envelopes(&path).unwrap(), record);
        write_shares(&path, &[0, 20_000]).unwrap();
        assert_eq!(read_shares(&path).unwrap(), [0, 20_000]);
    }

    #[test]
    fn statements_come_back_as_they_were() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("statements.bin");
        let line = |account, counter, amount, is_debit| Line { account, counter, amount, is_debit };
        let transfer = TransferNumber::from_u64;
        let first = [
            (transfer(900 << 12 | 7), line(3, 4_000_000_000, 1_000, true)),
            (transfer(2 << 12), line(3, 0, 1, false)),
            // From another shard, so the numbers do not descend.
            (transfer(1 << 56 | 5 << 12), line(3, 9, 10_u64.pow(15), false)),
        ];
        let mut writer = StatementWriter::create(&path).unwrap();
        writer.put(3, -17, &first).unwrap();
        writer.put(4, i64::MAX, &[]).unwrap();
        writer.finish().unwrap();

        let (mut lines, mut balances) = (Vec::new(), Vec::new());
        read_statements(&path, |at, line| lines.push((at, *line)), |a, b| balances.push((a, b)))
            .unwrap();
        assert_eq!(lines, first);
        assert_eq!(balances, [(3, -17), (4, i64::MAX)]);
    }
}
