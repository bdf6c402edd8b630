//! What an entry looks like, without its text: short hashes, which can be compared but not read.

use serde::{Deserialize, Serialize};

use crate::statement::{Entry, Format, Nature};
use crate::text::{account_tail, clip, digest, squeeze};

/// A shorter reference may be a serial number, which other senders use too.
const REFERENCE_CHARS_MIN: usize = 4;

/// 48 bits of a hash. It is compared only among entries of one amount.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) struct Mark(u64);

impl Mark {
    pub(crate) fn of_digest(digest: &str) -> Self {
        Self(u64::from_str_radix(clip(digest, 12), 16).unwrap_or_default())
    }

    pub(crate) fn of_reference(reference: &str) -> Option<Self> {
        let reference = squeeze(reference);
        let is_telling = reference.trim_start_matches('0').len() >= REFERENCE_CHARS_MIN;
        is_telling.then(|| Self::of_digest(&digest(&reference)))
    }

    pub(super) fn of_text(squeezed: &str) -> Self {
        Self::of_digest(&digest(clip(squeezed, 400)))
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Looks {
    /// All that the file says about it.
    pub(crate) print: Option<Mark>,
    pub(crate) text: Option<Mark>,
    /// The sender's reference.
    pub(crate) reference: Option<Mark>,
    /// The reference is a whole end-to-end id, so an entry with another one is another payment.
    pub(crate) is_exact: bool,
    pub(crate) bank_reference: Option<Mark>,
    /// So few bits of the counterparty's account that they identify nobody.
    pub(crate) party: Option<u16>,
    /// Enough bits of a sender's account to know it again, and too few to work it out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) sender: Option<u32>,
    /// A few bits of the one customer's reference that it quotes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) customer: Option<u16>,
    /// It names a sender or a reference, so it is not the sum of a batch.
    pub(crate) is_single: bool,
    pub(crate) is_batch: bool,
}

impl Looks {
    pub(crate) fn of(entry: &Entry, format: Format) -> Self {
        // Only in MT940 is the sender's reference among the others. In camt they include a position in the file.
        let others =
            if format == Format::Mt940 { entry.other_references.concat() } else { String::new() };
        let text = format!("{} {others}", entry.text);
        let texts =
            [&entry.bank_reference, &entry.end_to_end, &entry.party_account, &text, &entry.party]
                .map(|it| squeeze(it));
        // WeChat Pay numbers each trade once and for all.
        let exact =
            if format == Format::TradeBill { &entry.bank_reference } else { &entry.end_to_end };
        let exact = Mark::of_reference(exact);
        let reference = exact.or_else(|| Mark::of_reference(&entry.quoted_reference));
        // MT940's field for it may also hold something of the bank's, even in a batch.
        let listed = entry.other_references.first().filter(|_| format == Format::Mt940);
        // Formats differ in which party they name for a return.
        let party = Self::party_of(&entry.party_account).filter(|_| !entry.is_return);
        let is_batch = entry.nature == Nature::Batch;
        Self {
            print: Some(Mark::of_digest(&digest(&texts.join("/")))),
            text: Some(Mark::of_text(&texts[3])),
            reference: reference.or_else(|| Mark::of_reference(listed?)),
            is_exact: exact.is_some(),
            bank_reference: Mark::of_reference(&entry.bank_reference),
            party,
            sender: Self::sender_of(entry)
                .filter(|_| entry.amount > 0 && !entry.is_return && !is_batch),
            customer: Self::customer_of(entry).filter(|_| !is_batch),
            is_single: !is_batch && (reference.is_some() || party.is_some()),
            is_batch,
        }
    }

    pub(crate) fn sender_of(entry: &Entry) -> Option<u32> {
        let account = Some(&entry.party_account).filter(|it| !it.is_empty())?;
        u32::from_str_radix(clip(&digest(account), 6), 16).ok()
    }

    fn customer_of(entry: &Entry) -> Option<u16> {
        let all = entry.wording.references();
        let only = all.first().filter(|first| all.iter().all(|it| it == *first))?;
        u16::from_str_radix(clip(&digest(&only.to_string()), 3), 16).ok()
    }

    pub(crate) fn are_for_other_customers(&self, other: &Self) -> bool {
        self.customer.zip(other.customer).is_some_and(|(one, other)| one != other)
    }

    pub(crate) fn share_bank_reference(&self, other: &Self) -> bool {
        self.bank_reference.is_some() && self.bank_reference == other.bank_reference
    }

    pub(super) fn party_of(account: &str) -> Option<u16> {
        let bits = || u16::from_str_radix(clip(&digest(account_tail(account)), 3), 16).ok();
        if account.is_empty() { None } else { bits() }
    }

    /// Whether the two are different payments.
    pub(crate) fn contradict(&self, other: &Self) -> bool {
        self.is_exact && other.is_exact && self.reference != other.reference
            || self.party.zip(other.party).is_some_and(|(one, other)| one != other)
    }

    /// Whether two entries may be one payment, or one of them a batch that has the other.
    pub(crate) fn may_overlap(&self, amount: i128, other: &Self, other_amount: i128) -> bool {
        let may_contain =
            |whole: &Self, sum: i128, part: i128| !whole.is_single && sum.abs() >= part.abs();
        // A bank may take its charges from a wire between two reports of it.
        let is_same = self.reference.is_some() && self.reference == other.reference;
        amount.signum() == other_amount.signum()
            && ((is_same || amount == other_amount) && !self.contradict(other)
                || may_contain(self, amount, other_amount)
                || may_contain(other, other_amount, amount))
    }
}
