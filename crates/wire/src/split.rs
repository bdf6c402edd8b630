//! The returned legs of a multi-leg transfer, as the gateway writes them and the SDK reads them.
//!
//! The ledger stores `RETURNED` whether some legs came back or all. A caller answers a rejection by sending the request again
//! under a new key, so the API says [`PARTLY_PAID`] if any leg stays paid. The details travel in the metadata.

use std::collections::HashMap;

use ledger::{Refusal, RefusedLeg, Rejection, TransferId};

use crate::convert::{transfer_id, transfer_name};
use crate::proto::v1;
use crate::reply;

/// The error code of a transfer of which some legs stay paid.
pub const PARTLY_PAID: &str = "PARTLY_PAID";

const TRANSFER: &str = "transfer";
const PAID_LEGS: &str = "paid_legs";
const RETURNED_LEGS: &str = "returned_legs";
const RETURNED_REASONS: &str = "returned_reasons";

/// A multi-leg transfer of which some legs came back. **Every other leg stays paid**, so resend only `returned`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReturnedSplit {
    /// The transfer. `None` below feature level 3, or if the gateway could not read it in time.
    pub transfer: Option<TransferId>,
    /// The legs that came back, in the order of the request.
    pub returned: Vec<ReturnedLeg>,
    /// The indexes of the legs that stay paid. `None` in a look-up of a transfer from below feature level 3, and then
    /// all other legs are paid.
    pub paid: Option<Vec<usize>>,
}

/// A leg whose money went back to its payer.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReturnedLeg {
    /// Its index in the request, from 0.
    pub index: usize,
    /// An error code, such as `ACCOUNT_CLOSED`. Below feature level 3, it is known only if no other leg came back.
    pub reason: Option<String>,
}

impl ReturnedSplit {
    /// Reads the metadata of a rejection. `None` if it names no returned legs.
    #[must_use]
    pub fn read(metadata: &[(String, String)]) -> Option<Self> {
        let field = |name: &str| metadata.iter().find(|it| it.0 == name).map(|it| it.1.as_str());
        let mut reasons = field(RETURNED_REASONS).unwrap_or_default().split(',');
        let returned = read_indexes(field(RETURNED_LEGS)?)?.into_iter().map(|index| {
            let reason = reasons.next().filter(|code| !code.is_empty()).map(str::to_owned);
            ReturnedLeg { index, reason }
        });
        Some(Self {
            transfer: field(TRANSFER).and_then(|name| transfer_id(TRANSFER, name).ok()),
            returned: returned.collect(),
            paid: field(PAID_LEGS).and_then(read_indexes),
        })
    }

    /// Whether any leg stays paid.
    #[must_use]
    pub fn is_partly_paid(&self) -> bool {
        self.paid.as_ref().is_none_or(|paid| !paid.is_empty())
    }
}

/// What a gateway knows of a multi-leg transfer whose outcome is [`Rejection::Returned`].
#[derive(Clone, Debug)]
pub struct SplitOutcome {
    /// The first refusal that the payer's shard received.
    pub why: Refusal,
    /// One bit for each returned leg.
    pub mask: u64,
    /// Whether the outcome is that of an earlier request.
    pub replayed: bool,
    /// The number of legs in the request.
    pub legs: Option<usize>,
    /// The shard's records of the returned legs.
    pub refused: Vec<RefusedLeg>,
}

impl SplitOutcome {
    /// The rejection with its details. The message does not depend on `refused`, which a failed read leaves empty.
    #[must_use]
    pub fn rejected(&self) -> v1::Rejected {
        let rejection = Rejection::Returned { why: self.why, legs: self.mask };
        let (returned, mut paid): (Vec<u8>, Vec<u8>) =
            (0..64_u8).partition(|leg| self.mask.wrapping_shr(u32::from(*leg)) & 1 == 1);
        paid.retain(|leg| self.legs.is_none_or(|legs| usize::from(*leg) < legs));
        let reasons: Vec<&str> = returned.iter().map(|leg| self.reason(*leg)).collect();
        let returned = write_indexes(&returned);
        let cause = self.why.rejection();
        let message = if paid.is_empty() {
            format!("every leg was returned, so nothing is paid: {cause}")
        } else {
            format!(
                "returned legs, counted from 0: {returned} (first refusal: {cause}); all other legs stay paid"
            )
        };
        let details = [
            (RETURNED_LEGS, Some(returned)),
            (RETURNED_REASONS, Some(reasons.join(","))),
            (PAID_LEGS, self.legs.map(|_| write_indexes(&paid))),
            (TRANSFER, self.refused.first().map(|leg| transfer_name(leg.transfer))),
        ];
        let known = details.into_iter().filter_map(|(name, value)| Some((name, value?)));
        let metadata: HashMap<String, String> =
            reply::operands(&rejection).chain(known).map(|it| (it.0.to_owned(), it.1)).collect();
        let code = if paid.is_empty() { rejection.code() } else { PARTLY_PAID };
        v1::Rejected { code: code.into(), message, metadata, replayed: self.replayed }
    }

    /// A leg's error code, or an empty text. Shards answer in any order, so `why` need not belong to the lowest leg.
    fn reason(&self, leg: u8) -> &'static str {
        let recorded = self.refused.iter().find(|it| it.leg == leg).map(|it| it.why);
        let why = recorded.or(self.mask.is_power_of_two().then_some(self.why));
        why.map_or("", |why| why.rejection().code())
    }
}

fn write_indexes(legs: &[u8]) -> String {
    legs.iter().map(u8::to_string).collect::<Vec<_>>().join(",")
}

fn read_indexes(text: &str) -> Option<Vec<usize>> {
    text.split_terminator(',').map(|index| index.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unrecorded(mask: u64, legs: Option<usize>) -> ReturnedSplit {
        let why = Refusal::AccountClosed;
        let outcome = SplitOutcome { why, mask, replayed: false, legs, refused: Vec::new() };
        ReturnedSplit::read(&Vec::from_iter(outcome.rejected().metadata)).unwrap()
    }

    #[test]
    fn only_a_transfer_that_paid_nothing_is_a_rejection() {
        let is_rejected = |mask, legs| {
            let (why, refused) = (Refusal::AccountClosed, Vec::new());
            let split = SplitOutcome { why, mask, replayed: false, legs, refused };
            let result = v1::Outcome::from(split.rejected()).result;
            matches!(result, Some(v1::outcome::Result::Rejected(_)))
        };
        assert!(is_rejected(0b11, Some(2)));
        assert!(!is_rejected(0b11, Some(3)) && !is_rejected(0b11, None));
    }

    #[test]
    fn without_records_the_legs_are_named_and_no_reason_is_guessed() {
        let one = unrecorded(0b100, Some(5));
        assert_eq!(one.returned, [ReturnedLeg { index: 2, reason: Some("ACCOUNT_CLOSED".into()) }]);
        assert_eq!((one.paid, one.transfer), (Some(vec![0, 1, 3, 4]), None));
        let two = unrecorded(1 << 63 | 1, None);
        assert_eq!(two.returned, [0, 63].map(|index| ReturnedLeg { index, reason: None }));
        assert_eq!(two.paid, None);
        assert_eq!(unrecorded(u64::MAX, Some(64)).paid, Some(Vec::new()));
    }
}
