//! The delta encoding of journal blocks. These bytes are part of feature level 4.
//!
//! A block keeps its *plain* form in memory and in every read, because the books hash those bytes.
//! Only a volume packs it. A run spans several log entries, so small entries pack as well as full
//! ones.
//!
//! Writer and reader keep the same small cache of accounts. A cached account takes one byte, and
//! its balance none. Nearly every system account is cached.
//!
//! ```text
//! block     place │ time │ length of its plain form │ journals
//! journal   position │ kind, reversed transfer and number of legs, if they changed │ legs
//! leg       debit │ credit │ flags │ amount │ the fields that the flags name, in their order
//! ```

mod plain;

use self::plain::{Head, Leg, Side};
use super::fields::{Reader, put_change, put_number};
use super::keys::put_place;
use super::kinds::flag;
use crate::codec::Short;
use crate::history::cold::ColdRecord;
use crate::model::account_kind::AccountKind;
use crate::model::event::EventPlace;
use crate::model::id::{AccountId, Time};
use crate::protocol::child::{Parent, Sequence};

/// The lowest two flags say how the debit's balance is stored, and the next two the credit's.
const WRITTEN: u8 = 0;
const RISES: u8 = 1;
const FALLS: u8 = 2;
const WRITTEN_WITH_TENANT: u8 = 3;
const NEW_CURRENCY: u8 = 1 << 4;
const HAS_COUNTERPARTY: u8 = 1 << 5;
const HAS_PART_OF: u8 = 1 << 6;
const HAS_VALUE_DATE: u8 = 1 << 7;

/// The cache has these slots for system accounts, so that wallets do not evict them.
const SYSTEM_SLOTS: u8 = 128;
const OTHER_SLOTS: u8 = 64;

/// An id's first byte is its slot in the cache. Or it has these bits, then two for the id's class,
/// and four for the number of leading bytes that it shares with the last new id of that class.
const NEW_ID: u8 = SYSTEM_SLOTS | OTHER_SLOTS;

/// Has an item for each value of a byte, so that no index is out of bounds.
struct ByteTable<T>([T; 256]);

impl<T> ByteTable<T> {
    #[inline(always)]
    fn at(&mut self, index: u8) -> &mut T {
        self.0.get_mut(usize::from(index)).expect("there is an item for each byte")
    }
}

/// What the earlier blocks of a run predict.
pub(super) struct Context {
    /// The cached ids by slot. From [`NEW_ID`] on, the last new id of each class.
    ids: ByteTable<u128>,
    balances: ByteTable<i128>,
    /// The last step that each shard sent money in.
    steps: ByteTable<u64>,
    /// The last tenant of a customer's account. System accounts have tenant 0.
    tenant: u64,
    currency: u64,
    head: Head,
    place: EventPlace,
    at: u64,
}

impl Context {
    pub(super) fn new(first: Sequence) -> Self {
        Self {
            ids: ByteTable([0; _]),
            balances: ByteTable([0; _]),
            steps: ByteTable([first.index; _]),
            tenant: 0,
            currency: 0,
            head: Head::default(),
            place: first.into(),
            at: 0,
        }
    }

    /// Appends a block to a run. `None` if it is not a journal block.
    pub(super) fn pack(&mut self, key: Sequence, block: &[u8], run: &mut Vec<u8>) -> Option<()> {
        let (from, to) = (&mut Reader(block), &mut Short::new());
        let at = from.cold().filter(|_| key.at == Time(0))?;
        put_place(key.into(), self.place, to);
        put_change(at, self.at, to);
        put_number(block.len() as u64, to);
        to.move_to(run);
        (self.place, self.at) = (key.into(), at);
        let mut before = key.journal().1;
        while !from.0.is_empty() {
            let (position, head) = (u16::try_from(from.cold()?).ok()?, Head::take(from)?);
            let is_new = head != self.head;
            put_number(u64::from(position.wrapping_sub(before)) << 1 | u64::from(is_new), to);
            before = position;
            if is_new {
                self.head = head;
                self.head.put(to);
            }
            if head.legs == 0 {
                to.move_to(run);
            }
            for _ in 0..head.legs {
                self.put_leg(&Leg::take(from)?, position, to);
                to.move_to(run);
            }
        }
        Some(())
    }

    /// Decodes a run's next block.
    pub(super) fn unpack(&mut self, from: &mut Reader<'_>, block: &mut ColdRecord) -> Option<()> {
        (self.place, self.at) = (from.place(self.place)?, from.change(self.at)?);
        let (key, len) = (self.place.position(Time(0)), usize::try_from(from.number()?).ok()?);
        let (mut position, to) = (key.journal().1, &mut Short::new());
        block.set_child(Parent::JOURNAL, key, &[]);
        to.put_cold(self.at);
        to.move_to(&mut block.value);
        while block.value.len() < len {
            let distance = from.number()?;
            position = position.wrapping_add((distance >> 1).try_into().ok()?);
            if distance & 1 != 0 {
                self.head = Head::take(from)?;
            }
            to.put_cold(position);
            self.head.put(to);
            to.move_to(&mut block.value);
            for _ in 0..self.head.legs {
                self.take_leg(from, position)?.put(to);
                to.move_to(&mut block.value);
            }
        }
        (block.value.len() == len).then_some(())
    }

    #[inline(always)]
    fn put_leg(&mut self, leg: &Leg, position: u16, to: &mut Short) {
        let debit = self.put_side(&leg.debit, leg.amount, to);
        let credit = self.put_side(&leg.credit, leg.amount, to);
        let is_new_currency = leg.currency != self.currency;
        to.put([debit
            | credit << 2
            | flag(is_new_currency, NEW_CURRENCY)
            | flag(leg.counterparty.is_some(), HAS_COUNTERPARTY)
            | flag(leg.part_of.is_some(), HAS_PART_OF)
            | flag(leg.value_date.is_some(), HAS_VALUE_DATE)]);
        put_number(leg.amount, to);
        put_balance(&leg.debit, debit, to);
        put_balance(&leg.credit, credit, to);
        if is_new_currency {
            self.currency = leg.currency;
            put_number(leg.currency, to);
        }
        if let Some(counterparty) = leg.counterparty {
            self.put_id(counterparty, to);
        }
        if let Some([shard, step, its_position]) = leg.part_of {
            put_number(shard, to);
            put_change(step, std::mem::replace(self.steps.at(shard.to_le_bytes()[0]), step), to);
            put_change(its_position, position.into(), to);
        }
        if let Some(date) = leg.value_date {
            put_number(date, to);
        }
    }

    fn take_leg(&mut self, from: &mut Reader<'_>, position: u16) -> Option<Leg> {
        let (debit, credit) = (self.take_id(from)?, self.take_id(from)?);
        let ([flags], amount) = (from.bytes()?, from.number()?);
        let debit = self.take_side(debit, flags & 0b11, amount, from)?;
        let credit = self.take_side(credit, flags >> 2 & 0b11, amount, from)?;
        let has = |flag: u8| flags & flag != 0;
        if has(NEW_CURRENCY) {
            self.currency = from.number()?;
        }
        let counterparty = if has(HAS_COUNTERPARTY) { Some(self.take_id(from)?) } else { None };
        let mut part_of = None;
        if has(HAS_PART_OF) {
            let shard = from.number()?;
            let step = self.steps.at(shard.to_le_bytes()[0]);
            *step = from.change(*step)?;
            part_of = Some([shard, *step, from.change(position.into())?]);
        }
        let value_date = if has(HAS_VALUE_DATE) { Some(from.number()?) } else { None };
        let currency = self.currency;
        Some(Leg { debit, credit, amount, currency, counterparty, part_of, value_date })
    }

    /// Appends a side's account, and returns how its balance is stored.
    #[inline(always)]
    fn put_side(&mut self, side: &Side, amount: u64, to: &mut Short) -> u8 {
        let slot = self.put_id(side.account, to);
        let before = std::mem::replace(self.balances.at(slot), side.balance);
        if side.tenant != self.tenant_of(slot) {
            self.tenant = side.tenant;
            WRITTEN_WITH_TENANT
        } else if side.balance == before.wrapping_add(amount.into()) {
            RISES
        } else if side.balance == before.wrapping_sub(amount.into()) {
            FALLS
        } else {
            WRITTEN
        }
    }

    fn take_side(
        &mut self,
        account: u128,
        form: u8,
        amount: u64,
        from: &mut Reader<'_>,
    ) -> Option<Side> {
        let slot = slot_of(account);
        let mut tenant = self.tenant_of(slot);
        if form == WRITTEN_WITH_TENANT {
            tenant = from.number()?;
            self.tenant = tenant;
        }
        let balance = self.balances.at(slot);
        *balance = match form {
            RISES => balance.wrapping_add(amount.into()),
            FALLS => balance.wrapping_sub(amount.into()),
            _ => from.cold_signed()?,
        };
        Some(Side { account, tenant, balance: *balance })
    }

    const fn tenant_of(&self, slot: u8) -> u64 {
        if slot < SYSTEM_SLOTS { 0 } else { self.tenant }
    }

    /// Returns the id's slot.
    #[inline(always)]
    fn put_id(&mut self, id: u128, to: &mut Short) -> u8 {
        let slot = slot_of(id);
        if std::mem::replace(self.ids.at(slot), id) == id {
            to.put([slot]);
            return slot;
        }
        // Bit 79 tells an order's UUIDv8 from an account's UUIDv7.
        let class = NEW_ID | flag(slot < SYSTEM_SLOTS, 1 << 5) | flag(id >> 79 & 1 != 0, 1 << 4);
        let before = std::mem::replace(self.ids.at(class), id);
        let shared = ((id ^ before) | 1).leading_zeros().to_le_bytes()[0] / 8;
        to.put([class | shared]);
        to.put_first(id.to_le_bytes(), 16_u8.wrapping_sub(shared));
        slot
    }

    fn take_id(&mut self, from: &mut Reader<'_>) -> Option<u128> {
        let [first] = from.bytes()?;
        if first < NEW_ID {
            return Some(*self.ids.at(first));
        }
        let class = first & 0xf0;
        let id = from.rest_of_id(*self.ids.at(class), first & 0x0f)?;
        *self.ids.at(class) = id;
        *self.ids.at(slot_of(id)) = id;
        Some(id)
    }
}

#[inline(always)]
fn put_balance(side: &Side, form: u8, to: &mut Short) {
    if form == WRITTEN_WITH_TENANT {
        put_number(side.tenant, to);
    }
    if matches!(form, WRITTEN | WRITTEN_WITH_TENANT) {
        to.put_cold_signed(side.balance);
    }
}

/// An id's slot in the cache, from the bits in which a system account has its kind and its peer.
/// The due accounts of up to 40 shards do not collide.
#[inline(always)]
const fn slot_of(id: u128) -> u8 {
    let (kind, peer) = ((id >> 44).to_le_bytes()[0], (id >> 12).to_le_bytes()[0]);
    if AccountKind::reserves(AccountId::from_u128(id)) {
        kind.wrapping_mul(40).wrapping_add(peer) % SYSTEM_SLOTS
    } else {
        SYSTEM_SLOTS | (peer % OTHER_SLOTS)
    }
}
