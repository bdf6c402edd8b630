//! The totals of a statement's summary. Nodes add up the parts that they scan, and the gateway adds up those.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};
use ledger::Posting;

use super::posting_kind::PostingKind;
use super::refusal::Refusal;
use super::repayment_kinds::RepaymentKinds;
use crate::proto::v1;

/// The API's numbers for a kind of posting, a kind of repayment and a side.
type Line = (i32, i32, i32);

/// The totals of consecutive postings, which are added newest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Totals {
    /// The balance after the newest posting. It comes from the same postings, so the totals agree even while payments continue.
    closing: Option<i64>,
    /// Each line's count and sum.
    lines: BTreeMap<Line, (u64, i64)>,
    /// Whether an amount or a balance exceeds what the API can show.
    has_overflow: bool,
}

impl Totals {
    pub fn add(&mut self, postings: &[Posting], kinds: &RepaymentKinds) {
        for posting in postings {
            let (Ok(amount), Ok(balance)) =
                (i64::try_from(posting.amount), i64::try_from(posting.balance))
            else {
                self.has_overflow = true;
                continue;
            };
            self.closing.get_or_insert(balance);
            let kind = PostingKind::of_posting(posting).listed;
            let side = if posting.key.is_credit() { v1::Side::Credit } else { v1::Side::Debit };
            self.count((kind.into(), kinds.of(posting).into(), side.into()), 1, amount);
        }
    }

    /// Adds the totals of the postings that follow.
    pub fn append(&mut self, older: Self) {
        self.closing = self.closing.or(older.closing);
        self.has_overflow |= older.has_overflow;
        for (line, (count, sum)) in older.lines {
            self.count(line, count, sum);
        }
    }

    fn count(&mut self, line: Line, postings: u64, amount: i64) {
        let (count, sum) = self.lines.entry(line).or_default();
        (*count, *sum) = (count.saturating_add(postings), sum.saturating_add(amount));
    }

    /// The summary of an account, without its credit lines.
    pub fn summary(self, account: String, opening: v1::Money) -> Result<v1::Summary, Refusal> {
        if self.has_overflow {
            return Err(Refusal::BalanceUnrepresentable);
        }
        let money = |units_minor| Some(v1::Money { units_minor, ..opening.clone() });
        let line = |((kind, repayment_kind, side), (count, sum))| v1::SummaryLine {
            kind,
            repayment_kind,
            side,
            count,
            amount: money(sum),
        };
        let lines = self.lines.into_iter().map(line).collect();
        let closing = money(self.closing.unwrap_or(opening.units_minor));
        Ok(v1::Summary { account, opening: Some(opening), closing, lines, ..Default::default() })
    }
}
