//! Generates calls on charges. Several callers pay the same charge while another closes it. Paid
//! charges get concurrent refunds, shares and returns of shares.

use std::collections::VecDeque;

use rand::RngExt;
use rand::rngs::StdRng;

use crate::history::{Call, End};

/// The number of merchants, `m…`.
pub(super) const MERCHANTS: u64 = 4;
/// The number of payers, `p…`.
pub(super) const PAYERS: u64 = 8;
const CHARGE_MAX: i64 = 300;
/// Charges that are paid, refunded and settled at the same time.
const RACED_FOR: usize = 6;
/// Maximum charges that are not known to be paid. Beyond that, payments replace new charges.
const UNPAID_MAX: usize = 64;
/// The number of recent refunds that another caller may repeat.
const COPIED: usize = 4;
/// One refund in this many is such a repeat.
const COPY_ONE_IN: u32 = 4;
/// Maximum shares that are remembered for returns.
const SHARED_MAX: usize = 32;
/// One return in this many exceeds the share.
const TOO_MUCH_ONE_IN: u32 = 8;
/// One payment in this many has the wrong amount.
const WRONG_ONE_IN: u32 = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Charge,
    Pay,
    Close,
    Refund,
    Share,
    ReturnShare,
    Settle,
    Read,
    /// A transfer from a merchant to a payer, so that payers do not run out of money.
    Supply,
}

#[derive(Clone, Debug)]
struct Made {
    id: String,
    amount: i64,
}

/// A partner's share of a charge.
#[derive(Clone, Debug)]
struct Shared {
    charge: String,
    partner: String,
    amount: i64,
}

/// Charges that later calls may build on, oldest first.
#[derive(Default)]
pub(super) struct Charges {
    unpaid: VecDeque<Made>,
    paid: VecDeque<Made>,
    refunds: VecDeque<Call>,
    shared: VecDeque<Shared>,
}

impl Charges {
    /// The next call. `id` is the name of a new key.
    pub(super) fn next(&mut self, kind: Kind, id: String, rng: &mut StdRng) -> Call {
        let (merchant, payer) = (one_of("m", MERCHANTS, rng), one_of("p", PAYERS, rng));
        let drawn = match kind {
            Kind::Charge if self.unpaid.len() < UNPAID_MAX => None,
            Kind::Charge | Kind::Pay => self.pay(&id, payer, rng),
            Kind::Close => {
                // Close either a charge that is being paid right now, or the newest one.
                let is_raced_for = rng.random();
                let made =
                    if is_raced_for { any(&self.unpaid, rng) } else { self.unpaid.back().cloned() };
                made.map(|Made { id: charge, .. }| Call::Close { id: id.clone(), charge })
            }
            Kind::Refund => self.refund(&id, rng),
            Kind::Share => self.share(&id, payer, rng),
            Kind::ReturnShare => {
                self.return_share(&id, rng).or_else(|| self.share(&id, payer, rng))
            }
            Kind::Settle => self.settle(&id, rng),
            Kind::Read => {
                let made = if rng.random() { any(&self.unpaid, rng) } else { any(&self.paid, rng) };
                made.map(|Made { id: charge, .. }| Call::ReadCharge { charge })
            }
            Kind::Supply => {
                let amount = rng.random_range(1..=CHARGE_MAX.saturating_mul(2));
                return Call::Transfer { id, from: merchant, to: payer, amount };
            }
        };
        // If there is no suitable charge yet, create one.
        drawn.unwrap_or_else(|| Call::Charge {
            id,
            merchant,
            amount: rng.random_range(1..=CHARGE_MAX),
        })
    }

    pub(super) fn learn(&mut self, call: &Call, end: &End) {
        let is_done = matches!(end, End::Ok(_));
        let forget = |all: &mut VecDeque<Made>, id: &str| {
            let place = all.iter().position(|made| made.id == id);
            place.and_then(|place| all.remove(place))
        };
        if let Call::Charge { id, amount, .. } = call
            && is_done
        {
            self.unpaid.push_back(Made { id: id.clone(), amount: *amount });
        }
        if let Call::Pay { charge, amount, .. } = call {
            let asked = self.unpaid.iter().find(|made| &made.id == charge);
            let is_wrong = asked.is_some_and(|made| made.amount != *amount);
            let is_poor = matches!(end, End::Fail(_, code) if code == "insufficient");
            if !is_wrong && !is_poor {
                forget(&mut self.unpaid, charge);
            }
            if is_done {
                self.paid.push_back(Made { id: charge.clone(), amount: *amount });
            }
        }
        if let Call::Share { charge, partner, amount, .. } = call
            && is_done
        {
            let (charge, partner, amount) = (charge.clone(), partner.clone(), *amount);
            self.shared.push_back(Shared { charge, partner, amount });
            if self.shared.len() > SHARED_MAX {
                self.shared.pop_front();
            }
        }
        // The charge is now closed, or was already paid.
        if let Call::Close { charge, .. } = call {
            forget(&mut self.unpaid, charge);
        }
    }

    fn pay(&self, id: &str, payer: String, rng: &mut StdRng) -> Option<Call> {
        let Made { id: charge, amount } = any(&self.unpaid, rng)?;
        let more = i64::from(rng.random_ratio(1, WRONG_ONE_IN));
        Some(Call::Pay { id: id.to_owned(), charge, payer, amount: amount.saturating_add(more) })
    }

    /// A partial refund, or a repeat of a recent one.
    fn refund(&mut self, id: &str, rng: &mut StdRng) -> Option<Call> {
        if !self.refunds.is_empty() && rng.random_ratio(1, COPY_ONE_IN) {
            let place = rng.random_range(0..self.refunds.len());
            return self.refunds.get(place).cloned();
        }
        let Made { id: charge, amount: paid } = any(&self.paid, rng)?;
        let amount = rng.random_range(1..=(paid / 2).max(1));
        let refund = Call::Refund { id: id.to_owned(), charge, amount };
        self.refunds.push_back(refund.clone());
        if self.refunds.len() > COPIED {
            self.refunds.pop_front();
        }
        Some(refund)
    }

    /// A share that is small enough for several to fit.
    fn share(&self, id: &str, partner: String, rng: &mut StdRng) -> Option<Call> {
        let Made { id: charge, amount: paid } = any(&self.paid, rng)?;
        let amount = rng.random_range(1..=(paid / 10).max(1));
        Some(Call::Share { id: id.to_owned(), charge, partner, amount })
    }

    /// Returns part or all of a share, and sometimes more. Another caller may return the same
    /// share.
    fn return_share(&mut self, id: &str, rng: &mut StdRng) -> Option<Call> {
        let place = rng.random_range(0..self.shared.len().max(1));
        let Shared { charge, partner, amount } = if rng.random_ratio(4, 5) {
            self.shared.remove(place)?
        } else {
            self.shared.get(place).cloned()?
        };
        let more = i64::from(rng.random_ratio(1, TOO_MUCH_ONE_IN));
        let amount = rng.random_range(1..=amount).saturating_add(amount.saturating_mul(more));
        Some(Call::ReturnShare { id: id.to_owned(), charge, partner, amount })
    }

    /// Usually the charge is then forgotten. Otherwise later calls on it are paid by the merchant,
    /// or rejected.
    fn settle(&mut self, id: &str, rng: &mut StdRng) -> Option<Call> {
        let Made { id: charge, .. } = any(&self.paid, rng)?;
        if rng.random_ratio(4, 5) {
            self.paid.retain(|made| made.id != charge);
        }
        Some(Call::Settle { id: id.to_owned(), charge })
    }
}

/// One of the oldest charges.
fn any(of: &VecDeque<Made>, rng: &mut StdRng) -> Option<Made> {
    let raced_for = of.len().clamp(1, RACED_FOR);
    of.get(rng.random_range(0..raced_for)).cloned()
}

fn one_of(part: &str, many: u64, rng: &mut StdRng) -> String {
    format!("{part}{}", rng.random_range(0..many))
}
