//! Whose text a request carries, and the fingerprint that hides it.

use std::cmp::Reverse;

use crate::feature::Feature;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::id::{AccountId, HoldId, OrderId};
use crate::model::key::Operation;
use crate::orders::product::Input;
use crate::privacy::{Author, Cipher};
use crate::protocol::audit::AuditEntry;
use crate::protocol::batch::{Attachments, Command};
use crate::protocol::directory::{Name, Record};
use crate::protocol::message::privacy::Person;

/// The fingerprint of deleting an alias that does not exist. It may have been an erased wallet's.
const UNKNOWN_ALIAS: u128 = 1;

impl Attachments {
    fn has_text(&self) -> bool {
        let by = self.attribution.as_ref().or(self.operator_write.as_ref().map(|it| &it.by));
        !self.annotation.is_empty()
            || self.freeze_reference.is_some()
            || by.is_some_and(|by| !by.reason.is_empty())
    }
}

impl Ledger {
    /// Selects the cipher for a new request's text, and returns the fingerprint to store.
    /// [`Self::end_text`] must follow its execution.
    #[inline(never)]
    pub(crate) fn begin_text(&mut self, command: &Command, plain: u128, fetched: &Fetched) -> u128 {
        if matches!(command, Command::Audit { entry, .. } if matches!(**entry, AuditEntry::Entropy(_)))
        {
            // Its fingerprint would give the seed away.
            return 0;
        }
        let wallet = self.keys.is_seeded().then(|| self.person_of(command, fetched)).flatten();
        let Some(wallet) = wallet else {
            return if self.keys.is_seeded() && deletes_alias(command) {
                UNKNOWN_ALIAS
            } else {
                plain
            };
        };
        self.output.author = Author::new(self.kept_cipher(wallet));
        if self.output.author.cipher == Cipher::Erased {
            return Person::of(wallet).fingerprint([0; 6]);
        }
        self.output.author.fingerprint(plain)
    }

    pub(crate) fn end_text(&mut self) {
        self.output.author = Author::default();
    }

    /// Has the log purged again if a request that is not executed has brought an erased wallet's text.
    #[cold]
    pub(crate) fn note_retry(&mut self, command: &Command, fetched: &Fetched) {
        if self.has(Feature::PurgedRetries)
            && let Some(wallet) = self.person_of(command, fetched)
        {
            self.note_if_erased(Person::of(wallet));
        }
    }

    /// Whether a command repeats the one whose fingerprint is stored under its key.
    #[inline]
    pub(crate) fn is_retry(
        &self,
        stored: u128,
        plain: u128,
        command: &Command,
        fetched: &Fetched,
    ) -> bool {
        stored == plain || self.is_protected_retry(stored, plain, command, fetched)
    }

    /// An erased wallet's requests cannot be compared, so its keys replay for any text of that wallet.
    #[cold]
    fn is_protected_retry(
        &self,
        stored: u128,
        plain: u128,
        command: &Command,
        fetched: &Fetched,
    ) -> bool {
        if stored == UNKNOWN_ALIAS {
            return deletes_alias(command);
        }
        if self.has(Feature::CardRecovery) && stored == command.receipt_fingerprint() {
            return true;
        }
        self.keys.is_fingerprint(stored, plain, self.books.shard).unwrap_or_else(|| {
            deletes_alias(command)
                || self.person_of(command, fetched).map(Person::of)
                    == Some(Person::of_fingerprint(stored))
        })
    }

    /// The wallet whose text a command carries. `None` if it has no text, or names no wallet.
    #[expect(clippy::wildcard_enum_match_arm, reason = "most commands have no text of their own")]
    fn person_of(&self, command: &Command, fetched: &Fetched) -> Option<AccountId> {
        let has_text = command.attachments().is_some_and(Attachments::has_text);
        let of_order = |id: OrderId, input| {
            let product = self.products.of(id).filter(|it| has_text || it.has_text(input))?;
            let order = self.any_order(&id, fetched);
            product.person(order, input).or_else(|| self.products.owner(order?))
        };
        let of_hold = |id: HoldId| {
            let hold = self.hold(&id).or_else(|| fetched.hold(&id).copied())?;
            self.author([(hold.debit, hold.credit, 0)])
        };
        match command.bare() {
            Command::Make { order, terms, .. } => of_order(*order, Input::Terms(terms)),
            Command::Act { order, action } => of_order(*order, Input::Action(action)),
            Command::SetMetadata { account } => self.personal(*account),
            // It has the fingerprint of a request that may have had text.
            Command::Deny { subject, operation: Operation::Transfer | Operation::Hold, .. } => {
                self.personal(AccountId::from_u128(*subject))
            }
            Command::Deny { subject, operation: Operation::Act, .. }
                if self.has(Feature::KeyedMetadata) =>
            {
                self.products.owner(self.orders.get(&OrderId::from_u128(*subject))?)
            }
            Command::Direct { record: Record::Alias(account), .. } => Some(*account),
            Command::Direct { name: name @ Name::Alias(..), .. } => {
                self.directory.alias_owner(name)
            }
            _ if !has_text => None,
            Command::Open { account, kind, .. } => is_personal(*kind).then_some(*account),
            Command::Transfer { debit, credit, .. } | Command::Hold { debit, credit, .. } => {
                self.author([(*debit, *credit, 0)])
            }
            Command::MultiTransfer { legs, .. } => {
                self.author(legs.iter().map(|leg| (leg.debit, leg.credit, leg.amount.minor())))
            }
            Command::Transaction { action, .. } => self.author(
                action.legs().iter().map(|leg| (leg.debit, leg.credit, leg.amount.minor())),
            ),
            Command::Post { hold, .. } | Command::Void { hold } => of_hold(*hold),
            other => self.personal(AccountId::from_u128(other.subject())),
        }
    }

    /// The accounts of a bare payment besides the author of its text. The text may be about any of them.
    #[expect(clippy::wildcard_enum_match_arm, reason = "most commands have one party")]
    pub(crate) fn other_parties(&self, command: &Command, fetched: &Fetched) -> Vec<Person> {
        let mut parties = Vec::new();
        let Cipher::Key(own) = self.output.author.cipher else { return parties };
        let mut add = |id: AccountId| {
            let person = OrderId::of_payee(id).is_none().then(|| Person::of(id));
            parties.extend(person.filter(|it| *it != own.id.person));
        };
        match command {
            _ if !self.has(Feature::ErasedParties) => {}
            Command::Transfer { credit, .. } | Command::Hold { credit, .. } => add(*credit),
            Command::MultiTransfer { legs, .. } => {
                legs.iter().flat_map(|leg| [leg.debit, leg.credit]).for_each(add);
            }
            Command::Transaction { action, .. } => action.accounts().for_each(add),
            Command::Post { hold, .. } => {
                if let Some(hold) = self.hold(hold).or_else(|| fetched.hold(hold).copied()) {
                    add(hold.credit);
                }
            }
            Command::Act { order, action } => {
                if let Some(product) = self.products.of(*order) {
                    product.recipients(Input::Action(action), &mut add);
                }
            }
            _ => {}
        }
        parties.sort_unstable_by_key(|it| it.0);
        parties.dedup();
        parties
    }

    /// A payment's text is its first payer's. If that is an external account, the text belongs to the wallet that gets the largest
    /// leg, and so not to an account that takes a fee. An account of another shard may be a wallet, and is taken for one.
    fn author(
        &self,
        legs: impl IntoIterator<Item = (AccountId, AccountId, u64)>,
    ) -> Option<AccountId> {
        let mut legs = legs.into_iter().peekable();
        let (payer, payee, _) = *legs.peek()?;
        self.personal(payer).or_else(|| {
            if !self.has(Feature::PayeesText) {
                return self.personal(payee).filter(|_| legs.all(|(_, other, _)| other == payee));
            }
            let to_wallets = legs.filter(|(_, payee, _)| self.personal(*payee).is_some());
            to_wallets.min_by_key(|(.., minor)| Reverse(*minor)).map(|(_, payee, _)| payee)
        })
    }

    /// The account, unless this shard knows that it is not a wallet.
    pub(crate) fn personal(&self, id: AccountId) -> Option<AccountId> {
        let may_be = match self.accounts.get(&id) {
            Some(stored) => is_personal(stored.account.kind),
            None => !self.is_here(&id) && OrderId::of_payee(id).is_none(),
        };
        may_be.then_some(id)
    }
}

fn deletes_alias(command: &Command) -> bool {
    matches!(command.bare(), Command::Direct { name: Name::Alias(..), record: Record::Gone, .. })
}

const fn is_personal(kind: AccountKind) -> bool {
    matches!(kind, AccountKind::Wallet | AccountKind::Overdraft)
}
