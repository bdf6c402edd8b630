//! The result of a request that the ledger applied.

use ledger::{AccountId, Amount, HoldId, TenantId, Time, TransferId};
use prost_types::Timestamp;
use wire::convert::{
    CardId, ChargeId, EnvelopeId, OfferId, RepaymentId, account_id, charge_id, envelope_id,
    hold_id, named_card, offer_id, repayment_id,
};
use wire::proto::v1;
use wire::proto::v1::outcome::Result as OutcomeResult;

use crate::error::Error;

/// The ledger applied the request. Final.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Posted {
    /// The request's position in the log, which is also the transfer's id if it moved money.
    pub transfer: TransferId,
    /// When it was posted, in log time.
    pub at: Time,
    /// Whether this is the stored outcome of an earlier request with the same key. If so, this attempt changed nothing.
    pub replayed: bool,
    /// The account that the request opened.
    pub account: Option<AccountId>,
    /// The hold that the request placed.
    pub hold: Option<HoldId>,
    /// The envelope that the request created.
    pub envelope: Option<EnvelopeId>,
    /// The offer that the request created.
    pub offer: Option<OfferId>,
    /// The repayment that the request created.
    pub repayment: Option<RepaymentId>,
    /// The charge that the request created.
    pub charge: Option<ChargeId>,
    /// The card that the request bound, with its account.
    pub card: Option<(AccountId, CardId)>,
    /// The claimed share, in the envelope's currency.
    pub share: Option<Amount>,
}

impl Posted {
    /// Converts the API's response. A malformed one becomes [`Error::Unknown`], because the request
    /// may have been applied.
    pub(crate) fn read(posted: &v1::Posted) -> Result<Self, Error> {
        let read = || {
            Some(Self {
                transfer: transfer_id(&posted.transfer)?,
                at: time(posted.post_time.as_ref())?,
                replayed: posted.replayed,
                account: account_id("resource", &posted.resource).ok(),
                hold: hold_id("resource", &posted.resource).ok(),
                envelope: envelope_id("resource", &posted.resource).ok(),
                offer: offer_id("resource", &posted.resource).ok(),
                repayment: repayment_id("resource", &posted.resource).ok(),
                charge: charge_id("resource", &posted.resource).ok(),
                card: named_card("resource", &posted.resource, TenantId(0)).ok(),
                share: u64::try_from(posted.share_minor)
                    .ok()
                    .and_then(|minor| Amount::from_minor(minor).ok()),
            })
        };
        read().ok_or_else(|| Error::Unknown {
            message: "the answer cannot be read: the server's release is newer".to_owned(),
        })
    }

    /// Converts one outcome of a batch or a frame.
    pub(crate) fn of_outcome(outcome: &v1::Outcome) -> Result<Self, Error> {
        match &outcome.result {
            Some(OutcomeResult::Posted(posted)) => Self::read(posted),
            Some(
                OutcomeResult::Rejected(rejected)
                | OutcomeResult::KeyInUse(rejected)
                | OutcomeResult::PartlyPaid(rejected),
            ) => Err(Error::of_rejected(rejected)),
            Some(OutcomeResult::Failed(failed)) => Err(Error::of_failed(failed)),
            None => Err(Error::Unknown { message: "an outcome came without a result".to_owned() }),
        }
    }

    /// `None` for a key that has no outcome yet.
    pub(crate) fn of_any_outcome(outcome: &v1::Outcome) -> Option<Result<Self, Error>> {
        outcome.result.is_some().then(|| Self::of_outcome(outcome))
    }
}

pub(crate) fn transfer_id(name: &str) -> Option<TransferId> {
    name.strip_prefix("transfers/").unwrap_or(name).parse().ok()
}

/// Converts a timestamp. `None` if it is absent or before 1970.
pub(crate) fn time(timestamp: Option<&Timestamp>) -> Option<Time> {
    let Timestamp { seconds, nanos } = timestamp?;
    let whole = u64::try_from(*seconds).ok()?.checked_mul(1_000)?;
    let part = u64::try_from(*nanos).ok()?.checked_div(1_000_000)?;
    whole.checked_add(part).map(Time)
}
