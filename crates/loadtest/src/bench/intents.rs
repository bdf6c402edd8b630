//! Generates a run's requests. Request `n` is a function of the seed, so requests need not be
//! stored.
//!
//! An account's id embeds its number between random bits, so a statement's counterparty can be
//! identified without a table.
//!
//! ```text
//! 48 bits  when the run began, in ms     2 bits  10
//!  4 bits  7                            18 bits  of a hash
//! 12 bits  of a hash                    32 bits  the account's number
//!                                       12 bits  of a hash: a slot of the account's shard
//! ```

use ledger::{AccountId, SLOTS, Shards, Slot};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{xxh3_64_with_seed, xxh3_128_with_seed};

use super::flood::Traffic;
use super::flow::Flow;
use super::rush::Rush;
use crate::verify::Wanted;

/// Every account's opening balance, in fen. Ten million transfers cannot spend it, and the total of
/// a hundred million accounts still fits 64 bits.
pub(crate) const OPENING: u64 = 10_000_000_000;

/// The largest amount; the smallest is 1.
const AMOUNT_MAX: u32 = 1_000;

/// The merchant's account in transfer-hot, and the fee account in marketplace.
pub(super) const MERCHANT: u32 = 0;

const NUMBER_SHIFT: u32 = 12;
const VERSION_7: u128 = 7 << 76;
const VARIANT: u128 = 0b10 << 62;
/// The bits that a hash fills.
const RANDOM: u128 = 0xfff << 64 | 0x3_ffff << 44;

/// The salt of the hash that selects cross-shard transfers.
const CROSS_SALT: u64 = 0x6372_6f73_7369_6e67;

/// Separates the hashes of accounts from those of requests, which use the unsalted seed.
const ACCOUNT_SALT: u64 = 0x6163_636f_756e_7473;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Intents {
    pub(crate) seed: u64,
    /// The number of accounts, at least 2.
    pub accounts: u32,
    /// The percentage of transfers that pay the merchant.
    pub(crate) hot: u8,
    /// The number of shards. Accounts are assigned to them round-robin.
    pub(crate) shards: u16,
    /// The percentage of cross-shard transfers. `None` for random payees.
    pub(crate) cross: Option<u8>,
    /// Set if the run claims envelopes instead of making transfers.
    pub rush: Option<Rush>,
    /// Set for checkouts, offers and repayments.
    pub(crate) flow: Option<Flow>,
    pub(crate) is_wallet: bool,
    /// Whether each transfer is the first leg of a purchase.
    pub(crate) is_marketplace: bool,
    /// The first request of the flood, if there is one. The last account sends the flood, and is
    /// not used otherwise.
    pub(crate) flood_from: Option<u64>,
    /// The run's start as Unix time. It is part of every account id, so that runs never share
    /// accounts.
    pub(crate) began_ms: u64,
}

impl Default for Intents {
    fn default() -> Self {
        Self {
            seed: 0,
            accounts: 2,
            hot: 0,
            shards: 1,
            cross: None,
            rush: None,
            flow: None,
            is_wallet: false,
            is_marketplace: false,
            flood_from: None,
            began_ms: 0,
        }
    }
}

impl Intents {
    /// The transfer of request `n`.
    pub(crate) fn wanted(&self, n: u64) -> Wanted {
        if self.is_marketplace {
            // The fee account neither buys nor sells.
            let accounts = self.accounts.saturating_sub(1);
            let sale = Self { accounts, is_marketplace: false, ..*self }.wanted(n);
            let [debit, credit] = [sale.debit, sale.credit].map(|it| it.saturating_add(1));
            return Wanted { debit, credit, ..sale };
        }
        if self.flood_from.is_some() {
            let flooded = self.accounts.saturating_sub(1);
            let ordinary = Self { accounts: flooded, flood_from: None, ..*self }.wanted(n);
            return match self.traffic(n) {
                Traffic::Ordinary => ordinary,
                Traffic::Flood => Wanted { debit: flooded, ..ordinary },
            };
        }
        let hash = xxh3_128_with_seed(&n.to_le_bytes(), self.seed);
        let [amount, hot, debit, credit] = quarters(hash);
        let amount = u64::from(scaled(amount, AMOUNT_MAX)).saturating_add(1);
        let is_hot = self.pays_merchant(hot);
        if let Some(percent) = self.cross {
            let hash = xxh3_128_with_seed(&n.to_le_bytes(), self.seed ^ CROSS_SALT);
            let [crosses, shard, ..] = quarters(hash);
            let shard = (scaled(crosses, 100) < u32::from(percent)).then_some(shard);
            if is_hot {
                let debit = self.other(MERCHANT, shard, debit);
                return Wanted { debit, credit: MERCHANT, amount };
            }
            let debit = scaled(debit, self.accounts);
            return Wanted { debit, credit: self.other(debit, shard, credit), amount };
        }
        if is_hot {
            let others = self.accounts.saturating_sub(1);
            let debit = scaled(debit, others).saturating_add(1);
            return Wanted { debit, credit: MERCHANT, amount };
        }
        let debit = scaled(debit, self.accounts);
        // Any account but the payer: a random offset from it, modulo the number of accounts.
        let steps = u64::from(scaled(credit, self.accounts.saturating_sub(1))).saturating_add(1);
        let credit = u64::from(debit).saturating_add(steps).checked_rem(u64::from(self.accounts));
        let credit = u32::try_from(credit.unwrap_or(0))
            .expect("a remainder is below the number of accounts");
        Wanted { debit, credit, amount }
    }

    /// Whether request `n` belongs to a flood.
    pub(super) fn traffic(&self, n: u64) -> Traffic {
        Traffic::of(n, self.flood_from)
    }

    /// Whether request `n` pays the merchant.
    pub(super) fn is_hot(&self, n: u64) -> bool {
        let [_, hot, ..] = quarters(xxh3_128_with_seed(&n.to_le_bytes(), self.seed));
        self.pays_merchant(hot)
    }

    fn pays_merchant(&self, random: u32) -> bool {
        scaled(random, 100) < u32::from(self.hot)
    }

    /// The shard that receives request `n`: that of the payer, or of the envelope's sender.
    pub(super) fn home(&self, n: u64) -> u16 {
        // Fast path for a single shard.
        if self.shards < 2 {
            return 0;
        }
        self.shard(match self.rush {
            Some(rush) => rush.sender(rush.claim(n, self.accounts).envelope, self.accounts),
            None => self.wanted(n).debit,
        })
    }

    /// Picks an account other than `account`. With `shard`, that random number selects another
    /// shard. Otherwise the account is on the same shard.
    fn other(&self, account: u32, shard: Option<u32>, which: u32) -> u32 {
        let shards = u32::from(self.shards);
        let of = |number: u32| number.checked_rem(shards).unwrap_or(0);
        let place = account.checked_div(shards).unwrap_or(0);
        let accounts_of = |shard: u32| self.accounts.saturating_sub(shard).div_ceil(shards);
        let (shard, place) = match shard {
            Some(steps) => {
                let steps = scaled(steps, shards.saturating_sub(1)).saturating_add(1);
                let shard = of(of(account).saturating_add(steps));
                (shard, scaled(which, accounts_of(shard)))
            }
            None => {
                let shard = of(account);
                let others = accounts_of(shard);
                let steps = scaled(which, others.saturating_sub(1)).saturating_add(1);
                (shard, place.saturating_add(steps).checked_rem(others).unwrap_or(0))
            }
        };
        place.saturating_mul(shards).saturating_add(shard)
    }

    /// An account's id, in one of its shard's slots.
    pub(crate) fn account(&self, number: u32) -> AccountId {
        let hash = xxh3_128_with_seed(&number.to_le_bytes(), self.seed ^ ACCOUNT_SALT);
        let time = u128::from(self.began_ms) << 80;
        let bits = time | VERSION_7 | VARIANT | hash & RANDOM | u128::from(number) << NUMBER_SHIFT;
        AccountId::in_slot(bits, self.slot(number, hash))
    }

    /// The numbers of a shard's accounts, in the order of their ids.
    pub(super) fn in_order(&self, shard: u16) -> Vec<u32> {
        // The 64 bits above the slot decide the order of a run's ids, and they end with the number.
        let place = |number| {
            let bits = self.account(number).to_u128() >> NUMBER_SHIFT & u128::from(u64::MAX);
            u64::try_from(bits).expect("64 bits fit")
        };
        let numbers = (u32::from(shard)..self.accounts).step_by(self.shards.into());
        let mut places: Vec<u64> = numbers.map(place).collect();
        places.sort_unstable();
        let number = |place: &u64| u32::try_from(place & u64::from(u32::MAX)).expect("32 bits fit");
        places.iter().map(number).collect()
    }

    pub(super) fn shard(&self, number: u32) -> u16 {
        let shard = number.checked_rem(u32::from(self.shards)).unwrap_or(0);
        u16::try_from(shard).expect("below the number of shards")
    }

    fn slot(&self, number: u32, hash: u128) -> Slot {
        let shards = Shards::new(self.shards).expect("a run has 1 to 64 shards");
        let shard = self.shard(number);
        let first = shards.first_slot(shard).number();
        let next = shard.saturating_add(1);
        let end = if next < self.shards { shards.first_slot(next).number() } else { SLOTS };
        let [random, ..] = quarters(hash);
        let step = scaled(random, u32::from(end.saturating_sub(first)));
        let slot = u32::from(first).saturating_add(step);
        Slot::new(u16::try_from(slot).expect("a slot")).expect("a slot of the shard")
    }

    /// The account number in an id, if the id belongs to this run.
    pub(crate) fn number(&self, id: AccountId) -> Option<u32> {
        let bits = id.to_u128() >> NUMBER_SHIFT & u128::from(u32::MAX);
        let number = u32::try_from(bits).expect("32 bits fit");
        (number < self.accounts && self.account(number) == id).then_some(number)
    }

    /// 64 pseudorandom bits for a request's key.
    pub(super) fn mark(&self, n: u64) -> u64 {
        xxh3_64_with_seed(&n.to_le_bytes(), self.seed)
    }
}

fn quarters(hash: u128) -> [u32; 4] {
    let bytes = hash.to_le_bytes();
    let (words, _) = bytes.as_chunks::<4>();
    let mut quarters = [0; 4];
    for (quarter, word) in quarters.iter_mut().zip(words) {
        *quarter = u32::from_le_bytes(*word);
    }
    quarters
}

/// Maps a random number to `0..end`, with negligible bias.
fn scaled(random: u32, end: u32) -> u32 {
    let wide = u64::from(random).wrapping_mul(u64::from(end)) >> 32;
    u32::try_from(wide).expect("below a number of 32 bits")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn intents(accounts: u32, hot: u8) -> Intents {
        Intents { seed: 7, accounts, hot, began_ms: 1_760_000_000_000, ..Intents::default() }
    }

    #[test]
    fn nobody_pays_themselves_and_amounts_are_in_range() {
        for (accounts, hot) in [(2, 0), (2, 80), (3, 100), (10_000, 80)] {
            let intents = intents(accounts, hot);
            for n in 0..10_000 {
                let Wanted { debit, credit, amount } = intents.wanted(n);
                assert!(debit != credit && debit < accounts && credit < accounts, "{n}");
                assert!((1..=1_000).contains(&amount), "{n}");
            }
        }
    }

    #[test]
    fn the_hot_merchant_gets_its_share_and_uniform_has_none() {
        let paid = |hot| {
            let intents = intents(10_000, hot);
            let is_paid = |n: &u64| intents.wanted(*n).credit == MERCHANT;
            assert!((0..100_000).filter(|n| intents.is_hot(*n)).all(|n| is_paid(&n)));
            (0..100_000).filter(is_paid).count()
        };
        assert!((79_000..81_000).contains(&paid(80)), "{}", paid(80));
        assert!(paid(0) < 100, "{}", paid(0));
    }

    #[test]
    fn the_cross_shard_percentage_is_met() {
        for (shards, accounts, hot, cross) in
            [(4, 10_001, 0, 50), (4, 8, 0, 100), (3, 6, 0, 0), (16, 1_000, 80, 30), (1, 2, 0, 0)]
        {
            let intents = Intents { shards, cross: Some(cross), ..intents(accounts, hot) };
            let of = Shards::new(shards).unwrap();
            let shard = |number: u32| of.shard(intents.account(number).slot());
            let mut crossed = 0;
            for n in 0..10_000 {
                let Wanted { debit, credit, .. } = intents.wanted(n);
                assert!(debit != credit && debit < accounts && credit < accounts, "{n}");
                assert_eq!(u32::from(shard(debit)), debit % u32::from(shards));
                crossed += u32::from(shard(debit) != shard(credit));
            }
            let percent = u32::from(cross);
            assert!(crossed.abs_diff(percent * 100) < 300, "{crossed} of {percent} %");
        }
    }

    #[test]
    fn an_account_is_known_by_its_id_alone() {
        let intents = intents(10_000, 0);
        for number in [0, 1, 4_095, 9_999] {
            let id = intents.account(number);
            assert_eq!(intents.number(id), Some(number));
            let uuid = uuid::Uuid::from_u128(id.to_u128());
            assert_eq!((uuid.get_version_num(), uuid.get_variant()), (7, uuid::Variant::RFC4122));
        }
        assert_eq!(intents.number(AccountId::from_u128(5 << 12)), None, "not an id of this run");
        let other_run = Intents { began_ms: 1, ..intents };
        assert_eq!(other_run.number(intents.account(5)), None);
        let slots: std::collections::HashSet<_> =
            (0..10_000).map(|n| intents.account(n).slot().number()).collect();
        assert!(slots.len() > 3_000, "accounts are spread over the slots: {}", slots.len());
    }
}
