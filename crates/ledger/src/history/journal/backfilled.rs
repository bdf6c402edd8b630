//! Journals of level 1, as the backfill indexes them.
//!
//! Old volumes have postings only by account, so the backfill meets a journal's lines far apart. It
//! copies each line to a key in log order, and the reader puts the journal together.

use bincode::{Decode, Encode};

use super::Posting;
use super::blocks::take;
use super::booked::{BookedJournal, BookedLeg, BookedSide};
use super::settlement::{ReturnedLeg, returned_sequence};
use crate::codec;
use crate::history::children::{Child, ChildScan, Direction};
use crate::history::cold::Corrupt;
use crate::ledger::Ledger;
use crate::model::amount::{Amount, Currency};
use crate::model::id::{AccountId, Time, TransferId};
use crate::model::posting::JournalKind;
use crate::protocol::backfill::NewChild;
use crate::protocol::child::{Parent, Sequence};

const LINES: Parent = Parent { owner: 1, ..Parent::JOURNAL };

/// A journal's lines are numbered by one byte.
const LINES_MAX: u16 = 256;

/// A placeholder for a returned leg's number, which level 1 did not record.
const UNKNOWN_LEG: u8 = u8::MAX;

#[derive(Encode, Decode)]
struct Line {
    side: BookedSide,
    counter: AccountId,
    amount: Amount,
    currency: Currency,
    at: Time,
    kind: JournalKind,
    reverses: Option<TransferId>,
    part_of: Option<TransferId>,
}

impl BookedJournal {
    /// A scan for the lines of the level-1 journal at a log index and position.
    #[must_use]
    pub fn scan_lines(place: (u64, u16)) -> ChildScan {
        let first = Sequence::of_journal(Time(0), place);
        ChildScan {
            after: Sequence { number: first.number.saturating_sub(1), ..first },
            before: Sequence { number: first.number.saturating_add(LINES_MAX.into()), ..first },
            ..ChildScan::new(LINES, Direction::OldestFirst, LINES_MAX)
        }
    }

    /// Assembles a journal from the result of [`Self::scan_lines`]. The backfill must have ended.
    pub fn from_lines(id: TransferId, lines: &[Child]) -> Result<Option<Self>, Corrupt> {
        let lines = lines.iter().map(|child| take(&mut child.value.as_ref()));
        let lines: Vec<Line> = lines.collect::<Result<_, _>>()?;
        let stands_for = |own: &Line, other: &Line| {
            Some(other.counter).filter(|counter| *counter != own.side.account)
        };
        let legs = lines.as_chunks().0.iter().map(|[debit, credit]| BookedLeg {
            debit: debit.side,
            credit: credit.side,
            amount: debit.amount,
            currency: debit.currency,
            counterparty: stands_for(debit, credit).or(stands_for(credit, debit)),
            part_of: debit.part_of,
            value_date: None,
        });
        let whole = |&Line { at, kind, reverses, .. }| Self {
            id,
            at,
            kind,
            reverses,
            legs: legs.collect(),
        };
        Ok(lines.first().map(whole))
    }
}

impl Ledger {
    /// The children that index a posting of level 1. The returned legs of one transfer all give the
    /// same child of [`Parent::returned_to`].
    pub(crate) fn posting_children(&self, posting: &Posting) -> Option<Vec<NewChild>> {
        let Posting { key, counter, balance, at, kind, reverses, part_of, .. } = *posting;
        let account = self.accounts.get(&key.account)?.account;
        let side = BookedSide { account: account.id, tenant: account.tenant, balance };
        let (amount, currency) = (Amount::from_minor(posting.amount).ok()?, account.currency);
        let line = Line { side, counter, amount, currency, at, kind, reverses, part_of };
        let (sequence, mut bytes) = (posting.sequence(), Vec::with_capacity(80));
        codec::put_cold(&line, &mut bytes);

        let mut children = vec![(LINES, Sequence { at: Time(0), ..sequence }, bytes)];
        let pointers = if key.is_credit() { Parent::received_by } else { Parent::paid_by };
        children.extend(side.owner().map(|tenant| (pointers(tenant), sequence, Vec::new())));
        if let Some(transfer) = part_of.filter(|_| kind == JournalKind::Return && key.is_credit()) {
            let mark = ReturnedLeg { payee: counter, amount: posting.amount };
            children.push((Parent::returns_of(transfer), sequence, mark.bytes()));
            let place = returned_sequence(transfer, UNKNOWN_LEG);
            children.extend(
                side.owner().map(|tenant| (Parent::returned_to(tenant), place, Vec::new())),
            );
        }
        Some(children)
    }
}
