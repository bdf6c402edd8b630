//! The fields of a journal block's plain form, as bare numbers. Decoding a [`crate::BookedLeg`]
//! would cost more than packing it.

use crate::codec::Short;
use crate::history::runs::fields::Window;

/// A transfer's shard, step and position.
pub(super) type Transfer = [u64; 3];

/// What stands between a journal's position and its legs.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Head {
    kind: u8,
    reverses: Option<Transfer>,
    pub(super) legs: u64,
}

impl Head {
    #[inline(always)]
    pub(super) fn take(from: &mut Window<'_>) -> Option<Self> {
        let [kind, tag @ ..=1] = from.bytes()? else { return None };
        let reverses = if tag == 0 { None } else { Some(take_transfer(from)?) };
        Some(Self { kind, reverses, legs: from.cold()? })
    }

    #[inline(always)]
    pub(super) fn put(&self, to: &mut Short<'_>) {
        to.put([self.kind, self.reverses.is_some().into()]);
        if let Some([shard, step, position]) = self.reverses {
            to.put_cold(shard);
            to.put_cold(step);
            to.put_cold(position);
        }
        to.put_cold(self.legs);
    }
}

#[derive(Clone, Copy)]
pub(super) struct Side {
    pub(super) account: u128,
    pub(super) tenant: u64,
    pub(super) balance: i128,
}

pub(super) struct Leg {
    pub(super) debit: Side,
    pub(super) credit: Side,
    pub(super) amount: u64,
    pub(super) currency: u64,
    pub(super) counterparty: Option<u128>,
    pub(super) part_of: Option<Transfer>,
    pub(super) value_date: Option<u64>,
}

impl Leg {
    pub(super) fn put(&self, to: &mut Short<'_>) {
        for side in [&self.debit, &self.credit] {
            to.put_cold(side.account);
            to.put_cold(side.tenant);
            to.put_cold_signed(side.balance);
        }
        to.put_cold(self.amount);
        to.put_cold(self.currency);
        to.put([self.counterparty.is_some().into()]);
        if let Some(counterparty) = self.counterparty {
            to.put_cold(counterparty);
        }
        to.put([u8::from(self.part_of.is_some()) | u8::from(self.value_date.is_some()) << 1]);
        let rest = self.part_of.into_iter().flatten().chain(self.value_date);
        rest.for_each(|number| to.put_cold(number));
    }
}

#[inline(always)]
pub(super) fn take_transfer(from: &mut Window<'_>) -> Option<Transfer> {
    Some([from.cold()?, from.cold()?, from.cold()?])
}
