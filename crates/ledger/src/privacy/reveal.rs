//! Decrypts the text of products' records for a read. Apply never sees the result.
//!
//! Text that was stored in plain cannot be destroyed. A read hides it if its wallet is erased.

use std::sync::Arc;

use crate::history::children::Child;
use crate::ledger::Ledger;
use crate::model::event::Event;
use crate::model::id::{AccountId, OrderId};
use crate::orders::order::Order;
use crate::orders::product::Input;
use crate::privacy::cipher::{Ciphertext, ERASED, ciphertext};
use crate::protocol::audit::Privileged;
use crate::protocol::child::Parent;

/// Is called with each personal text of a record, and may change it.
pub type Rewrite<'a> = &'a mut dyn FnMut(&mut String);

/// Where products keep personal text. Each method returns the rewritten bytes, or `None` for a
/// record without such text.
pub trait TextRules {
    fn body(&self, order: &Order, each: Rewrite<'_>) -> Option<Vec<u8>>;

    /// The order that a parent belongs to, if its children may have text.
    fn order_of(&self, parent: Parent) -> Option<OrderId>;

    fn child(&self, parent: Parent, value: &[u8], each: Rewrite<'_>) -> Option<Vec<u8>>;

    fn event(&self, event: &Event, each: Rewrite<'_>) -> Option<Vec<u8>>;

    fn audited(&self, what: &mut Privileged, each: Rewrite<'_>);
}

impl Ledger {
    /// The wallet whose text an order has, if it is erased.
    #[must_use]
    pub fn erased_person(&self, order: &Order) -> Option<AccountId> {
        self.erased_at()?;
        let wallet = self.products.of(order.id)?.person(Some(order), Input::Action(&[]));
        wallet.filter(|wallet| self.is_erased(*wallet))
    }

    pub fn reveal_order(&self, order: &mut Order) {
        let Some(rules) = self.products.text_rules() else { return };
        let mut wallet = None;
        let body = rules.body(order, &mut |text| {
            self.reveal(*wallet.get_or_insert_with(|| self.erased_person(order)), text);
        });
        replace(&mut order.body, body);
    }

    /// See [`TextRules::order_of`].
    #[must_use]
    pub fn order_with_text(&self, parent: Parent) -> Option<OrderId> {
        self.products.text_rules()?.order_of(parent)
    }

    /// `wallet` is the [erased person](Self::erased_person) of the parent's order.
    pub fn reveal_child(&self, parent: Parent, child: &mut Child, wallet: Option<AccountId>) {
        let Some(rules) = self.products.text_rules() else { return };
        let value = rules.child(parent, &child.value, &mut |text| self.reveal(wallet, text));
        replace(&mut child.value, value);
    }

    /// `wallet` is the [erased person](Self::erased_person) of the event's order.
    pub fn reveal_event(&self, event: &mut Event, wallet: Option<AccountId>) {
        let Some(rules) = self.products.text_rules() else { return };
        let what = rules.event(event, &mut |text| self.reveal(wallet, text));
        replace(&mut event.what, what);
    }

    pub(super) fn reveal(&self, wallet: Option<AccountId>, text: &mut String) {
        let bytes = ciphertext(text).unwrap_or_default();
        if let Some(plain) = self.keys.decrypt(&bytes).and_then(|it| String::from_utf8(it).ok()) {
            *text = plain;
        } else if Ciphertext::read(&bytes).is_some_and(|it| self.keys.is_erased(it.id.person))
            || wallet.is_some_and(|wallet| !text.is_empty() && self.is_erased(wallet))
        {
            ERASED.clone_into(text);
        }
    }
}

fn replace(stored: &mut Arc<[u8]>, rewritten: Option<Vec<u8>>) {
    if let Some(bytes) = rewritten {
        *stored = bytes.into();
    }
}
