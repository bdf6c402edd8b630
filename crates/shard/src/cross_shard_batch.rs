//! Cross-shard batches: the messages from one group to another, as the records that the receiver's
//! log will hold.
//!
//! ```text
//! batch    version 1 │ from 2 │ count 4 │ length-prefixed records, and runs of payments
//! answer   version 1 │ kind 1 │ number 8       the first cursor, or the leader's node, or 0
//!                    │ group 4 │ cursors 8 each       only in a receipt
//! ```
//!
//! `from` is the sending shard, or [`MANY`] for several channels.
//!
//! Nodes use the same format for their reports to the meta group, with [`REPORTS`] as `from`. Audit
//! records and seals reach any group in the same way.
//!
//! Numbers are little-endian. The records are encoded once, here. The receiving leader checks each
//! of them and proposes the bytes unchanged.

use std::collections::BTreeMap;

use bytes::{BufMut, Bytes, BytesMut};
use consensus::Replica;
use consensus::failpoint::{Traffic, loses_payment};
use ledger::batch::{BATCH_REQUESTS_MAX, RunWriter, put_record, read_requests};
use ledger::directory::{Name, Record};
use ledger::{
    AccountId, Command, Feature, GroupId, Key, Ledger, Message, Request, Shards, Slot, TenantId,
};

use crate::proposer::{ENTRY_BYTES_MAX, addressed_to};

/// The version of the layout above. A node refuses any other.
const VERSION: u8 = 1;

const HEAD_BYTES: usize = 7;

/// The `from` of a batch of reports. It is not a shard number.
const REPORTS: u16 = u16::MAX;

/// The `from` of a batch with several channels.
const MANY: u16 = u16::MAX - 1;

/// An upper bound on the length of a message's record.
const RECORD_ROOM: usize = 4_096;

/// The channel from one shard to another. Channels sort by receiver, so those to one group are
/// adjacent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Channel {
    pub(crate) to: u16,
    pub(crate) from: u16,
}

/// A validated incoming batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CrossShardBatch {
    /// The channels of its messages, sorted.
    pub(crate) channels: Vec<Channel>,
    pub(crate) count: usize,
    pub(crate) records: Bytes,
}

/// The receiving leader's acknowledgement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Receipt {
    pub(crate) group: GroupId,
    /// The last applied message of each of the batch's channels. Empty if one of them ends outside
    /// the group, in which case nothing was proposed.
    pub(crate) cursors: Vec<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CrossShardAnswer {
    /// The leader has processed it.
    Read(Receipt),
    /// Another node leads the shard. Has its id, if known.
    NotLeader(Option<u64>),
    /// The batch was refused for now or its outcome is unknown, so send it again.
    Again,
}

/// Gathers as many messages as fit one log entry.
#[derive(Default)]
pub(crate) struct Writer {
    records: RunWriter,
    count: usize,
    channels: Vec<Channel>,
}

impl Writer {
    /// How many more messages may fit.
    pub(crate) fn room(&self) -> usize {
        let is_full = self.records.bytes().len().saturating_add(RECORD_ROOM) > ENTRY_BYTES_MAX;
        if is_full { 0 } else { BATCH_REQUESTS_MAX.saturating_sub(self.count) }
    }

    /// Whether it has several messages, and room for more.
    pub(crate) fn is_partly_filled(&self) -> bool {
        self.count > 1 && self.room() > 0
    }

    /// Adds up to `max` of a ledger's messages to a peer, and returns how many. Moves `after` to the last of them.
    pub(crate) fn add(&mut self, ledger: &Ledger, to: u16, after: &mut u64, max: usize) -> usize {
        let (before, may_join) = (self.count, ledger.has(Feature::PaymentRuns));
        for mut request in ledger.deliveries(to, *after).take(max) {
            if self.room() == 0 {
                break;
            }
            if let Command::Deliver { message: Some((number, message)), .. } = &mut request.command
            {
                *after = *number;
                if matches!(message, Message::Pay(_)) && loses_payment() {
                    *message = Message::Marker(0);
                }
            }
            self.records.push(&request, may_join).expect("a message fits into a record");
            self.count = self.count.saturating_add(1);
        }
        if self.count > before {
            self.channels.push(Channel { to, from: ledger.books().shard });
        }
        self.count.saturating_sub(before)
    }

    /// The batch and its channels, sorted. `None` if it is empty.
    pub(crate) fn finish(mut self) -> Option<(Vec<Channel>, Bytes)> {
        self.channels.sort_unstable();
        self.channels.dedup();
        let count = u32::try_from(self.count).ok()?;
        let batch = seal(sender(&self.channels)?, count, self.records.bytes());
        Some((self.channels, batch))
    }
}

/// The `from` of a batch with these channels.
const fn sender(channels: &[Channel]) -> Option<u16> {
    match channels {
        [] => None,
        [only] => Some(only.from),
        _ => Some(MANY),
    }
}

/// Encodes a node's reports to the meta group as one batch. Their number and size are bounded.
pub(crate) fn report(reports: &BTreeMap<Name, Record>) -> Bytes {
    let mut records = Vec::new();
    let mut count = 0_u32;
    for (name, record) in reports {
        let (name, record) = (name.clone(), record.clone());
        let command = Command::Report { books: AccountId::from_u128(0), name, record };
        let request = Request { key: Key::from_u128(0), tenant: TenantId(0), command };
        put_record(&request, &mut records).expect("a report is shorter than a record may be");
        count = count.saturating_add(1);
    }
    seal(REPORTS, count, &records)
}

/// Writes one [`Command::Audit`], for a shard that is at feature level 2.
pub(crate) fn audit(replica: &Replica, request: Request) -> Bytes {
    let mut record = Vec::new();
    put_record(&addressed_to(replica, request), &mut record)
        .expect("an audit entry is shorter than a record may be");
    seal(REPORTS, 1, &record)
}

fn seal(from: u16, count: u32, records: &[u8]) -> Bytes {
    let mut bytes = BytesMut::with_capacity(HEAD_BYTES.saturating_add(records.len()));
    bytes.put_u8(VERSION);
    bytes.put_u16_le(from);
    bytes.put_u32_le(count);
    bytes.put_slice(records);
    bytes.freeze()
}

/// The kinds of traffic in a batch, for fault injection.
pub(crate) fn traffic(cross_shard_batch: &[u8]) -> Traffic {
    Traffic::of(cross_shard_batch.get(HEAD_BYTES..).unwrap_or_default())
}

impl CrossShardBatch {
    /// Decodes an incoming batch. `None` unless it holds only messages from the sender that it
    /// names, or only audit entries and, in the meta group, nodes' reports.
    #[must_use]
    pub fn read(bytes: &Bytes, shards: Shards, group: GroupId) -> Option<Self> {
        let (version, rest) = bytes.split_first()?;
        let (from, rest) = rest.split_first_chunk::<2>()?;
        let (count, _) = rest.split_first_chunk::<4>()?;
        let from = u16::from_le_bytes(*from);
        let count = usize::try_from(u32::from_le_bytes(*count)).ok()?;
        let body = bytes.slice(HEAD_BYTES..);
        let is_sound = *version == VERSION
            && (1..=BATCH_REQUESTS_MAX).contains(&count)
            && body.len() <= ENTRY_BYTES_MAX;
        if !is_sound {
            return None;
        }
        let (mut are_sound, mut channels) = (true, Vec::new());
        let is_meta = group.has(shards.meta());
        let read = read_requests(&body, count, |Request { tenant, command, .. }, _| {
            let is_sound = if let Command::Deliver { books, from, message, .. } = command {
                let to =
                    if is_meta { shards.meta() } else { shards.shard(Slot::of(books.to_u128())) };
                let channel = Channel { to, from };
                if channels.last() != Some(&channel) {
                    channels.push(channel);
                }
                from != to && from <= shards.meta() && message.is_some()
            } else {
                let is_report = matches!(command, Command::Report { .. });
                from == REPORTS
                    && ((is_report && is_meta) || matches!(command, Command::Audit { .. }))
            };
            are_sound &= tenant == TenantId(0) && is_sound;
        });
        channels.sort_unstable();
        channels.dedup();
        let is_whole =
            are_sound && read == Ok(count) && sender(&channels).unwrap_or(REPORTS) == from;
        is_whole.then_some(Self { channels, count, records: body })
    }

    /// Whether all its messages are for a group's shards. They are not if the sender has missed a split.
    pub(crate) fn is_within(&self, group: GroupId) -> bool {
        self.channels.iter().all(|channel| group.has(channel.to))
    }
}

impl CrossShardAnswer {
    pub(crate) fn write(&self) -> Bytes {
        let (what, number) = match self {
            Self::Read(receipt) => (1, receipt.cursors.first().copied().unwrap_or(0)),
            Self::NotLeader(leader) => (2, leader.unwrap_or(0)),
            Self::Again => (3, 0),
        };
        let mut bytes = BytesMut::with_capacity(32);
        bytes.put_u8(VERSION);
        bytes.put_u8(what);
        bytes.put_u64_le(number);
        if let Self::Read(Receipt { group, cursors }) = self {
            bytes.put_u32_le(group.to_bits());
            cursors.iter().for_each(|cursor| bytes.put_u64_le(*cursor));
        }
        bytes.freeze()
    }

    /// Reads the answer to a batch that was sent to a shard.
    pub(crate) fn read(bytes: &[u8], shard: u16) -> Option<Self> {
        let (head, rest) = bytes.split_first_chunk::<2>()?;
        let (number, rest) = rest.split_first_chunk::<8>()?;
        let number = u64::from_le_bytes(*number);
        match *head {
            [VERSION, 1] => {
                let (group, rest) = rest.split_first_chunk::<4>()?;
                let group = GroupId::from_bits(u32::from_le_bytes(*group));
                let (cursors, rest) = rest.as_chunks::<8>();
                let cursors = cursors.iter().copied().map(u64::from_le_bytes).collect();
                (group.has(shard) && rest.is_empty())
                    .then_some(Self::Read(Receipt { group, cursors }))
            }
            [VERSION, 2] => Some(Self::NotLeader((number != 0).then_some(number))),
            [VERSION, 3] => Some(Self::Again),
            _ => None,
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use ledger::batch::records;
    use ledger::{AccountKind, Amount, Batch, Books, Currency, Time};

    use super::*;
    use crate::mutants::Mutants;

    const SHARDS: fn() -> Shards = || Shards::new(2).unwrap();

    /// A ledger with the given number of unsettled payments to each peer.
    pub(crate) fn paying(shards: Shards, shard: u16, peers: &[(u16, usize)]) -> Ledger {
        paying_on(Ledger::new(Books { shard, shards }), peers)
    }

    fn paying_on(mut ledger: Ledger, peers: &[(u16, usize)]) -> Ledger {
        let Books { shard, shards } = ledger.books();
        let debit = AccountId::in_slot(1 << 20, shards.first_slot(shard));
        let minor = |minor| Amount::from_minor(minor).unwrap();
        let (currency, kind) = (Currency::CNY, AccountKind::Wallet);
        let open =
            Command::Open { account: debit, currency, kind, opening: Some(minor(1_000_000)) };
        let pays = peers.iter().flat_map(|&(peer, count)| {
            let credit = AccountId::in_slot(2 << 20, shards.first_slot(peer));
            vec![Command::Transfer { debit, credit, amount: minor(1), currency }; count]
        });
        let requests = std::iter::once(open).chain(pays).zip(0_u128..).map(|(command, n)| {
            Request { key: Key::from_digest(n.to_be_bytes()), tenant: TenantId(0), command }
        });
        for (index, chunk) in (1..).zip(requests.collect::<Vec<_>>().chunks(2_000)) {
            let batch = Batch::new(Time(1_767_225_600_000), chunk.to_vec()).unwrap();
            let fetched = ledger.begin_fetch();
            assert!(!ledger.apply(index, &batch, &fetched).sent_to.is_empty());
        }
        ledger
    }

    /// A batch of three payments from shard 0 to shard 1, without the first `after`.
    fn written(mut after: u64) -> Bytes {
        let mut writer = Writer::default();
        writer.add(&paying(SHARDS(), 0, &[(1, 3)]), 1, &mut after, usize::MAX);
        writer.finish().unwrap().1
    }

    fn read_at(bytes: &Bytes, (shards, shard): (Shards, u16)) -> Option<CrossShardBatch> {
        let group = GroupId::single(shard);
        CrossShardBatch::read(bytes, shards, group).filter(|batch| batch.is_within(group))
    }

    #[test]
    fn one_channel_travels_in_the_released_format() {
        assert_eq!(written(0)[..HEAD_BYTES], [1, 0, 0, 3, 0, 0, 0]);
        let released = [1, 1, 3, 0, 0, 0, 0, 0, 0, 0];
        let answer =
            CrossShardAnswer::Read(Receipt { group: GroupId::single(1), cursors: vec![3] });
        assert!(answer.write().starts_with(&released));
        assert_eq!(CrossShardAnswer::read(&answer.write(), 1), Some(answer));
    }

    #[test]
    fn payments_travel_as_a_run_from_level_5() {
        let bytes_at = |level| {
            let mut ledger = Ledger::new(Books { shard: 0, shards: SHARDS() });
            ledger.start_at_level(level).unwrap();
            let mut writer = Writer::default();
            writer.add(&paying_on(ledger, &[(1, 100)]), 1, &mut 0, usize::MAX);
            let (channels, bytes) = writer.finish().unwrap();
            let read = read_at(&bytes, (SHARDS(), 1)).unwrap();
            assert_eq!((read.channels, read.count), (channels, 100));
            (records(&read.records).all(|record| record.is_ok()), bytes.len())
        };
        let level = Feature::PaymentRuns.level();
        let ((are_records, before), (_, after)) = (bytes_at(level - 1), bytes_at(level));
        assert!(are_records, "the released formats have no runs");
        assert!(after < before / 2, "{after} bytes, and {before} without runs");
    }

    #[test]
    fn a_malformed_batch_is_refused() {
        let good = written(0);
        let place = (SHARDS(), 1);
        assert!(read_at(&good, place).is_some());
        assert_eq!(read_at(&good, (SHARDS(), 0)), None, "the batch is for another shard");
        for length in 0..good.len() {
            assert_eq!(read_at(&good.slice(..length), place), None, "cut at {length}");
        }
        let mut longer = good.to_vec();
        longer.extend_from_slice(&good[HEAD_BYTES..]);
        assert_eq!(read_at(&longer.into(), place), None, "more records than its count");
        for (at, byte) in [(0, 9), (1, 1), (3, 0), (6, 1)] {
            let mut changed = good.to_vec();
            changed[at] = byte;
            assert_eq!(read_at(&changed.into(), place), None, "byte {at}");
        }
    }

    #[test]
    fn a_mutated_batch_round_trips_or_is_refused() {
        let place = (SHARDS(), 1);
        let good = [0, 1, 2].map(|after| written(after).to_vec());
        let mut mutants = Mutants::of(good);
        let mut read = 0_u32;
        for _ in 0..30_000 {
            let bytes = Bytes::from(mutants.next());
            let _answer = CrossShardAnswer::read(&bytes, 1);
            let Some(cross_shard_batch) = read_at(&bytes, place) else { continue };
            read += 1;
            assert_eq!(cross_shard_batch.records, bytes.slice(HEAD_BYTES..));
            assert_eq!(records(&cross_shard_batch.records).count(), cross_shard_batch.count);
        }
        assert!(read > 300, "too few inputs decoded: {read}");
    }

    #[test]
    fn reports_are_the_meta_groups_to_read() {
        let name = |node| Name::Node(node);
        let reports = BTreeMap::from([(name(1), Record::Gone), (name(2), Record::Gone)]);
        let cross_shard_batch = report(&reports);
        let read = read_at(&cross_shard_batch, (SHARDS(), 2)).unwrap();
        assert_eq!((read.channels.len(), read.count), (0, 2));
        assert_eq!(read_at(&cross_shard_batch, (SHARDS(), 1)), None, "no shard's");
        let mut by_shard = cross_shard_batch.to_vec();
        by_shard[1..3].copy_from_slice(&[1, 0]);
        assert_eq!(read_at(&by_shard.into(), (SHARDS(), 2)), None, "a shard reports nothing");
    }

    #[test]
    fn a_clients_request_is_no_message() {
        let shards = SHARDS();
        let account = AccountId::in_slot(1 << 20, shards.first_slot(1));
        let request = Request {
            key: Key::from_u128(0),
            tenant: TenantId(0),
            command: Command::Close { account },
        };
        let mut bytes = vec![VERSION, 0, 0, 1, 0, 0, 0];
        put_record(&request, &mut bytes).unwrap();
        assert_eq!(read_at(&bytes.into(), (shards, 1)), None);
    }

    #[test]
    fn answers_are_read_as_they_were_written() {
        let group = GroupId::new(0..=3, 2).unwrap();
        let answers = [
            CrossShardAnswer::Read(Receipt { group, cursors: vec![u64::MAX, 0, 7] }),
            CrossShardAnswer::Read(Receipt { group, cursors: Vec::new() }),
            CrossShardAnswer::NotLeader(Some(3)),
            CrossShardAnswer::NotLeader(None),
            CrossShardAnswer::Again,
        ];
        for answer in answers {
            assert_eq!(CrossShardAnswer::read(&answer.write(), 1), Some(answer));
        }
        for noise in [&b""[..], &[1], &[1, 1, 0], &[2; 10]] {
            assert_eq!(CrossShardAnswer::read(noise, 1), None);
        }
    }
}
