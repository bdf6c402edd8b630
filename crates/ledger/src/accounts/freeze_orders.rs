//! The orders behind an account's risk and judicial freezes, from [`Feature::FreezeOrders`] on.
//!
//! Payments see only the account's [`Freezes`]. The orders are in a child record, which only a freeze or an unfreeze reads.
//!
//! Invariants:
//! - Each of those freezes has the widest scope of its orders, and ends with the last of them.
//! - No two orders of an account ever have the same number, so a repeated unfreeze cannot lift a later one.
//! - A wallet's references are stored under its key, and so end with its erasure.

use bincode::{Decode, Encode};

use crate::accounts::account::{Account, Freezes};
use crate::codec;
use crate::feature::Feature;
use crate::history::children::Child;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::freeze::{Authority, FreezeScope, Placer};
use crate::model::id::{AccountId, TenantId};
use crate::privacy::{Author, Cipher};
use crate::protocol::batch::Request;
use crate::protocol::child::{Family, Parent};
use crate::protocol::rejection::Rejection;

const FREEZE_ORDERS: Family = Family(96);

/// Enough for a case number.
pub const FREEZE_REFERENCE_BYTES_MAX: usize = 64;

/// For each placer, so that a tenant cannot crowd a court out. All of them fit into one child record.
const ORDERS_MAX: usize = 32;

/// Begins the name of an order without a reference.
const UNNAMED: &str = "unnamed-";

/// One reason for which an account is frozen, such as a court order or a risk case.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct FreezeOrder {
    pub placer: Placer,
    pub scope: FreezeScope,
    number: u64,
    /// Unique within the account and the authority. Empty if there was none, or if it is erased.
    reference: String,
}

impl FreezeOrder {
    #[must_use]
    pub fn parent(tenant: TenantId, account: AccountId) -> Parent {
        Parent::named(FREEZE_ORDERS, &(tenant, account))
    }

    /// An account's orders, given the newest child of its [parent](Self::parent) as a read shows it.
    #[must_use]
    pub fn standing(account: &Account, newest: Option<&[u8]>) -> Vec<Self> {
        Orders::of(account, newest).standing
    }

    /// The reference by which a request names it.
    #[must_use]
    pub fn name(&self) -> String {
        match self.reference.as_str() {
            "" => format!("{UNNAMED}{}", self.number),
            reference => reference.to_owned(),
        }
    }

    fn is(&self, authority: Authority, name: Option<&str>) -> bool {
        self.placer.authority() == authority && name.is_none_or(|it| it == self.name())
    }
}

/// The child record.
#[derive(Default, Encode, Decode)]
struct Orders {
    /// How many the account has ever had.
    count: u64,
    standing: Vec<FreezeOrder>,
    /// The ciphertext of their references, which are then empty above.
    references: Vec<u8>,
}

impl Orders {
    /// Without a record, each of the account's freezes counts as one order.
    fn of(account: &Account, newest: Option<&[u8]>) -> Self {
        newest.and_then(|value| codec::get_cold(value).ok()).unwrap_or_else(|| {
            let mut orders = Self::default();
            for placer in Placer::ALL {
                if let Some(scope) = account.freezes.placed_by(placer) {
                    orders.add(placer, scope, "");
                }
            }
            orders
        })
    }

    fn bytes(&self) -> Vec<u8> {
        let mut value = Vec::with_capacity(64);
        codec::put_cold(self, &mut value);
        value
    }

    fn add(&mut self, placer: Placer, scope: FreezeScope, reference: &str) {
        self.count = self.count.saturating_add(1);
        let (number, reference) = (self.count, reference.to_owned());
        self.standing.push(FreezeOrder { placer, scope, number, reference });
    }

    fn place(
        &mut self,
        placer: Placer,
        scope: FreezeScope,
        name: Option<&str>,
    ) -> Result<(), Rejection> {
        let is_same = |it: &FreezeOrder| name.is_some() && it.is(placer.authority(), name);
        let same = self.standing.extract_if(.., |it| is_same(it)).next();
        let is_full = self.standing.iter().filter(|it| it.placer == placer).count() >= ORDERS_MAX;
        match (same, name.unwrap_or_default()) {
            (Some(same), _) if placer == Placer::Tenant && same.placer != placer => {
                return Err(Rejection::AccountFrozen);
            }
            _ if is_full => return Err(Rejection::TooManyFreezes),
            (Some(same), _) => self.standing.push(FreezeOrder { placer, scope, ..same }),
            (None, name) if name.starts_with(UNNAMED) => return Err(Rejection::NotFrozen),
            (None, name) if name.len() > FREEZE_REFERENCE_BYTES_MAX => {
                return Err(Rejection::InvalidCommand);
            }
            (None, name) => self.add(placer, scope, name),
        }
        Ok(())
    }

    fn lift(&mut self, authority: Authority, name: Option<&str>) -> Result<(), Rejection> {
        match self.standing.extract_if(.., |it| it.is(authority, name)).count() {
            0 => Err(Rejection::NotFrozen),
            1 => Ok(()),
            _ => Err(Rejection::SeveralFreezes),
        }
    }
}

fn with_orders(freezes: Freezes, orders: &[FreezeOrder]) -> Freezes {
    let widest = |placer| {
        let scopes = orders.iter().filter(|it| it.placer == placer).map(|it| it.scope);
        scopes.max_by_key(|scope| *scope == FreezeScope::All)
    };
    freezes
        .with_operator_risk(widest(Placer::Operator))
        .with(Authority::Risk, widest(Placer::Tenant))
        .with(Authority::Judicial, widest(Placer::Court))
}

impl Ledger {
    /// The account after a request has placed a freeze, or lifted one if `scope` is `None`. Nothing may fail afterwards.
    pub(super) fn ordered_freeze(
        &mut self,
        request: &Request,
        account: &Account,
        placer: Placer,
        scope: Option<FreezeScope>,
        fetched: &Fetched,
    ) -> Result<Account, Rejection> {
        // A restore can reach this level before the operator takes a freeze of level 1 over, which must add no second order.
        let is_takeover = placer == Placer::Operator && request.key == Self::takeover_key();
        if is_takeover || !self.has(Feature::FreezeOrders) {
            return Ok(if placer == Placer::Operator && self.has(Feature::OperatorFreezes) {
                account.after_operator_freeze(scope)
            } else {
                account.after_freeze(placer.authority(), scope)
            });
        }
        let parent = FreezeOrder::parent(account.tenant, account.id);
        let mut orders = Orders::of(account, self.newest_child(parent, fetched));
        self.decrypt_references(&mut orders);
        let reference = request.command.freeze_reference();
        match scope {
            Some(scope) => orders.place(placer, scope, reference)?,
            None => orders.lift(placer.authority(), reference)?,
        }

        self.encrypt_references(account.id, &mut orders);
        self.add_child(parent, &orders.bytes());
        Ok(Account { freezes: with_orders(account.freezes, &orders.standing), ..account.changed() })
    }

    /// Decrypts the references for a read, if these are an account's freeze orders.
    pub fn reveal_freezes(&self, parent: Parent, children: &mut [Child]) {
        for child in children.iter_mut().filter(|_| parent.family == FREEZE_ORDERS) {
            if let Ok(mut orders) = codec::get_cold(&child.value) {
                self.decrypt_references(&mut orders);
                child.value = orders.bytes().into();
            }
        }
    }

    fn decrypt_references(&self, orders: &mut Orders) {
        let plain = self.keys.decrypt(&std::mem::take(&mut orders.references));
        let references = plain.and_then(|it| codec::get_cold::<Vec<String>>(&it).ok());
        for (order, reference) in orders.standing.iter_mut().zip(references.unwrap_or_default()) {
            order.reference = reference;
        }
    }

    fn encrypt_references(&mut self, account: AccountId, orders: &mut Orders) {
        let has_text = orders.standing.iter().any(|it| !it.reference.is_empty());
        let Some(wallet) = self.personal(account).filter(|_| has_text) else { return };
        let author = Author::new(self.kept_cipher(wallet));
        if author.cipher == Cipher::Plain {
            return;
        }
        let take = |order: &mut FreezeOrder| std::mem::take(&mut order.reference);
        let references: Vec<_> = orders.standing.iter_mut().map(take).collect();
        if let Some(key) = author.key {
            let mut plain = Vec::with_capacity(64);
            codec::put_cold(&references, &mut plain);
            key.encrypt(&plain, &mut orders.references);
        }
    }
}
