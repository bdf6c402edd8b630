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

use self::plain::{Head, Leg, Side, take_transfer};
use super::fields::{Reader, Window, put_change, put_number};
use super::keys::put_place;
use super::kinds::flag;
use crate::codec::{Buffer, Short};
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
    /// The block that is being unpacked.
    plain: Buffer,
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
            plain: Buffer::default(),
        }
    }

    /// Appends a block to a run. `None` if it is not a journal block.
    pub(super) fn pack(&mut self, key: Sequence, block: &[u8], run: &mut Buffer) -> Option<()> {
        let from = &mut Reader(block);
        let at = from.short(|from| from.cold()).filter(|_| key.at == Time(0))?;
        run.append(|to| {
            put_place(key.into(), self.place, to);
            put_change(at, self.at, to);
            put_number(block.len() as u64, to);
        });
        (self.place, self.at) = (key.into(), at);
        let (mut position, mut legs_left) = (key.journal().1, 0);
        while legs_left > 0 || !from.0.is_empty() {
            from.short(|from| {
                run.append(|to| {
                    if legs_left == 0 {
                        position = self.pack_head(from, position, to)?;
                        legs_left = self.head.legs;
                    }
                    let Some(left) = legs_left.checked_sub(1) else { return Some(()) };
                    legs_left = left;
                    self.pack_leg(from, position, to)
                })
            })?;
        }
        Some(())
    }

    /// Decodes a run's next block.
    pub(super) fn unpack(&mut self, from: &mut Reader<'_>, block: &mut ColdRecord) -> Option<()> {
        (self.place, self.at) = (from.place(self.place)?, from.change(self.at)?);
        let (key, len) = (self.place.position(Time(0)), usize::try_from(from.number()?).ok()?);
        let (mut position, mut plain) = (key.journal().1, std::mem::take(&mut self.plain));
        plain.clear();
        plain.append(|to| to.put_cold(self.at));
        while plain.len() < len {
            let distance = from.number()?;
            position = position.wrapping_add((distance >> 1).try_into().ok()?);
            if distance & 1 != 0 {
                self.head = from.short(Head::take)?;
            }
            plain.append(|to| {
                to.put_cold(position);
                self.head.put(to);
            });
            for _ in 0..self.head.legs {
                let leg = self.take_leg(from, position)?;
                plain.append(|to| leg.put(to));
            }
        }
        block.set_child(Parent::JOURNAL, key, plain.bytes());
        self.plain = plain;
        (block.value.len() == len).then_some(())
    }

    /// Returns the journal's position.
    #[inline(always)]
    fn pack_head(&mut self, from: &mut Window<'_>, before: u16, to: &mut Short<'_>) -> Option<u16> {
        let (position, head) = (u16::try_from(from.cold()?).ok()?, Head::take(from)?);
        let is_new = head != self.head;
        put_number(u64::from(position.wrapping_sub(before)) << 1 | u64::from(is_new), to);
        if is_new {
            self.head = head;
            self.head.put(to);
        }
        Some(position)
    }

    /// Each field is written as soon as it is read, because a whole leg would not fit the registers.
    #[inline(always)]
    fn pack_leg(&mut self, from: &mut Window<'_>, position: u16, to: &mut Short<'_>) -> Option<()> {
        let (debit, credit) = (self.pack_side(from, to)?, self.pack_side(from, to)?);
        let (amount, currency) = (from.cold()?, from.cold()?);
        let [has_counterparty @ ..=1] = from.bytes()? else { return None };
        let counterparty = if has_counterparty == 0 { 0 } else { from.cold_wide()? };
        let [has_more @ ..=0b11] = from.bytes()? else { return None };
        let (debit_form, credit_form) = (debit.form(amount), credit.form(amount));
        let flags = debit_form
            | credit_form << 2
            | flag(currency != self.currency, NEW_CURRENCY)
            | has_counterparty << HAS_COUNTERPARTY.ilog2()
            | has_more << HAS_PART_OF.ilog2();
        to.put([flags]);
        put_number(amount, to);
        debit.put_balance(debit_form, to);
        credit.put_balance(credit_form, to);
        if flags & NEW_CURRENCY != 0 {
            self.currency = currency;
            put_number(currency, to);
        }
        if flags & HAS_COUNTERPARTY != 0 {
            self.put_id(counterparty, to);
        }
        if flags & HAS_PART_OF != 0 {
            let [shard, step, its_position] = take_transfer(from)?;
            put_number(shard, to);
            put_change(step, std::mem::replace(self.steps.at(shard.to_le_bytes()[0]), step), to);
            put_change(its_position, position.into(), to);
        }
        if flags & HAS_VALUE_DATE != 0 {
            put_number(from.cold()?, to);
        }
        Some(())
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

    /// Appends a side's account, and returns the rest of the side.
    #[inline(always)]
    fn pack_side(&mut self, from: &mut Window<'_>, to: &mut Short<'_>) -> Option<Moved> {
        let slot = self.put_id(from.cold_wide()?, to);
        let (tenant, balance) = (from.cold()?, from.cold_signed()?);
        let change = balance.wrapping_sub(std::mem::replace(self.balances.at(slot), balance));
        let new_tenant = (tenant != self.tenant_of(slot)).then(|| {
            self.tenant = tenant;
            tenant
        });
        Some(Moved { new_tenant, balance, change })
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
            _ => from.short(|from| from.cold_signed())?,
        };
        Some(Side { account, tenant, balance: *balance })
    }

    const fn tenant_of(&self, slot: u8) -> u64 {
        if slot < SYSTEM_SLOTS { 0 } else { self.tenant }
    }

    /// Returns the id's slot.
    #[inline(always)]
    fn put_id(&mut self, id: u128, to: &mut Short<'_>) -> u8 {
        let slot = slot_of(id);
        if std::mem::replace(self.ids.at(slot), id) == id {
            to.put([slot]);
            return slot;
        }
        // Bit 79 tells an order's UUIDv8 from an account's UUIDv7.
        let class = NEW_ID | flag(slot < SYSTEM_SLOTS, 1 << 5) | flag(id >> 79 & 1 != 0, 1 << 4);
        let before = std::mem::replace(self.ids.at(class), id);
        let shared = ((id ^ before) | 1).leading_zeros().to_le_bytes()[0] / 8;
        to.put_marked(class | shared, id.to_le_bytes(), 16_u8.wrapping_sub(shared));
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

/// A side's tenant and balance, compared with what the cache predicts.
struct Moved {
    new_tenant: Option<u64>,
    balance: i128,
    change: i128,
}

impl Moved {
    /// How its balance is stored.
    #[inline(always)]
    fn form(&self, amount: u64) -> u8 {
        if self.new_tenant.is_some() {
            WRITTEN_WITH_TENANT
        } else if self.change == i128::from(amount) {
            RISES
        } else if self.change.wrapping_add(amount.into()) == 0 {
            FALLS
        } else {
            WRITTEN
        }
    }

    #[inline(always)]
    fn put_balance(&self, form: u8, to: &mut Short<'_>) {
        if let Some(tenant) = self.new_tenant {
            put_number(tenant, to);
        }
        if matches!(form, WRITTEN | WRITTEN_WITH_TENANT) {
            to.put_cold_signed(self.balance);
        }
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
