//! Erasure of a wallet's text from history that cannot be rewritten.
//!
//! Apply encrypts the text on its way into history, under a key of that wallet. Keys are live
//! state: they are only in checkpoints and in the log, both of which nodes replace. Erasing a
//! wallet destroys its keys on every shard.
//!
//! A shard derives a wallet's key from its own seed when it first needs it. A copy of the key goes
//! ahead of the text to any other shard, so a read or a webhook never asks another shard for one.
//! The seed comes from the leader, through the log. Until it has arrived, text is stored in plain.
//!
//! A payment's text has one key, because a key for each pair of wallets would not fit into memory. It lists its other parties, and
//! is not decrypted once one of them is erased.
//!
//! Invariants:
//! - No record of history holds a key or the seed.
//! - After an erasure, nothing in the ledger yields the wallet's keys, and a late copy is ignored.
//! - A request without text touches no key.

mod audit;
mod author;
mod cipher;
pub(crate) mod keys;
mod reveal;

pub(crate) use self::cipher::Author;
pub use self::cipher::{Cipher, ERASED, text_len};
pub use self::reveal::{Rewrite, TextRules};
pub use crate::protocol::message::privacy::{PrivacyMessage, Secret};

use crate::feature::Feature;
use crate::history::children::ChildScan;
use crate::ledger::Ledger;
use crate::model::id::{AccountId, OrderId};
use crate::orders::product::Present;
use crate::protocol::child::{Family, Parent};
use crate::protocol::message::privacy::Person;
use crate::protocol::message::{Annotated, Message};
use crate::protocol::rejection::Rejection;

/// A charge's text is written before its payer is known, and older texts name no parties. A shard with a copy of one learns whom it
/// is about in a record of this family.
const SUBJECTS: Family = Family(37);

impl Ledger {
    /// Whether the leader should propose [`crate::AuditEntry::Entropy`].
    #[must_use]
    pub fn needs_entropy(&self) -> bool {
        self.has(Feature::Erasure) && (self.keys.needs_entropy(self.now) || self.needs_note_key())
    }

    pub(crate) fn add_entropy(&mut self, entropy: Secret) -> Result<(), Rejection> {
        if !self.has(Feature::Erasure) {
            return Err(Rejection::InvalidCommand);
        }
        self.derive_note_key();
        self.keys.add_entropy(entropy, self.now);
        self.derive_note_key();
        Ok(())
    }

    /// The key of bank payments' notes follows from the seed that the meta group had before the raise, if it had one. So a backup from
    /// before the raise can read the notes of later payments.
    pub(crate) fn derive_note_key(&mut self) {
        if self.needs_note_key()
            && let Some(key) = self.keys.derive_from_seed(cipher::Purpose::Notes)
        {
            self.keep_note_key(key);
        }
    }

    #[must_use]
    pub fn is_erased(&self, wallet: AccountId) -> bool {
        self.erased_at().is_some() && self.keys.is_erased(Person::of(wallet))
    }

    /// The step of this ledger's latest erasure, or of a later entry with an erased wallet's text.
    #[must_use]
    pub const fn erased_at(&self) -> Option<u64> {
        self.keys.head.erased_at
    }

    /// Runs [`crate::Closing::Erase`].
    pub(crate) fn erase_everywhere(&mut self, wallet: AccountId) {
        self.erase(wallet);
        let own = self.books.shard;
        for peer in self.books.shards.groups().filter(|peer| *peer != own) {
            self.channels.send(peer, Message::Privacy(Box::new(PrivacyMessage::Erased(wallet))));
        }
    }

    /// Runs on every shard and in the meta group.
    fn erase(&mut self, wallet: AccountId) {
        self.keys.erase(Person::of(wallet), self.books.shards, self.index);
        self.erase_aliases(wallet);
    }

    /// An erased wallet's text or key has entered the log again, so nodes must purge it again.
    fn note_if_erased(&mut self, person: Person) {
        if self.keys.is_erased(person) {
            self.keys.head.erased_at = Some(self.index);
        }
    }

    /// Runs [`crate::Effect::ShareKey`].
    #[cold]
    pub(crate) fn share_key(&mut self, wallet: AccountId, reader: AccountId) {
        if let Cipher::Key(key) = self.kept_cipher(wallet)
            && !self.is_here(&reader)
        {
            let message = Message::Privacy(Box::new(PrivacyMessage::Key(key)));
            self.channels.send(self.shard_of(&reader), message);
        }
    }

    /// Runs [`crate::Effect::NameSubject`].
    pub(crate) fn name_subject(&mut self, order: OrderId, wallet: AccountId, reader: AccountId) {
        if self.has(Feature::ErasedPayers) && !self.is_here(&reader) {
            let message = PrivacyMessage::Subject(wallet, vec![Annotated::Order(order)]);
            self.channels.send(self.shard_of(&reader), Message::Privacy(Box::new(message)));
        }
    }

    /// Runs [`crate::AuditEntry::Subject`], in the meta group.
    pub(crate) fn name_subject_everywhere(
        &mut self,
        wallet: AccountId,
        objects: Vec<Annotated>,
    ) -> Result<(), Rejection> {
        if !(self.has(Feature::ErasedPayers) && self.is_meta()) {
            return Err(Rejection::InvalidCommand);
        }
        let message = Message::Privacy(Box::new(PrivacyMessage::Subject(wallet, objects)));
        for shard in 0..self.books.shards.count() {
            self.channels.send(shard, message.clone());
        }
        Ok(())
    }

    /// The scan that finds the subject of an annotation's copy.
    #[must_use]
    pub fn subject_scan(object: Annotated) -> ChildScan {
        ChildScan::newest(Parent { family: SUBJECTS, ..object.parent() })
    }

    /// The wallet in a child of [`Self::subject_scan`], if it is erased.
    #[must_use]
    pub fn erased_subject(&self, value: &[u8]) -> Option<AccountId> {
        let wallet = AccountId::from_u128(u128::from_be_bytes(value.try_into().ok()?));
        self.is_erased(wallet).then_some(wallet)
    }

    #[inline(never)]
    pub(crate) fn take_privacy(&mut self, from: u16, number: u64, message: &PrivacyMessage) {
        self.output.unanswered.push((from, number, None));
        if let PrivacyMessage::Key(key) | PrivacyMessage::Annotation(key, ..) = message {
            self.note_if_erased(key.id.person);
        }
        match message {
            PrivacyMessage::Key(key) => self.keys.keep(*key),
            PrivacyMessage::Annotation(key, object, value) => {
                self.keys.keep(*key);
                self.store_annotation(*object, value);
            }
            PrivacyMessage::Erased(wallet) => self.erase(*wallet),
            PrivacyMessage::Subject(wallet, objects) => {
                for object in objects {
                    self.add_child(
                        Self::subject_scan(*object).parent,
                        &wallet.to_u128().to_be_bytes(),
                    );
                }
            }
        }
    }

    /// A wallet's cipher, whose key is stored from now on.
    pub(crate) fn kept_cipher(&mut self, wallet: AccountId) -> Cipher {
        let cipher = self.keys.cipher(Person::of(wallet), self.books.shard);
        if let Cipher::Key(key) = cipher {
            self.keys.keep(key);
        } else {
            self.note_if_erased(Person::of(wallet));
        }
        cipher
    }
}

impl Present<'_> {
    #[must_use]
    pub fn is_erased(self, wallet: AccountId) -> bool {
        self.ledger.is_erased(wallet)
    }

    /// The stored form of a text in the caller's input. See [`crate::Product::person`].
    #[must_use]
    pub fn protect(self, text: &str) -> String {
        self.ledger.output.author.cipher.text(text)
    }

    /// A wallet's cipher, for text that is not the caller's. The step needs [`crate::Effect::ShareKey`].
    #[must_use]
    pub fn cipher(self, wallet: AccountId) -> Cipher {
        self.ledger.keys.cipher(Person::of(wallet), self.ledger.books.shard)
    }

    /// Whether `stored` is the [protected](Cipher::fingerprint) or the plain form of a fingerprint.
    /// `None` if an erasure has made that impossible to tell.
    #[must_use]
    pub fn is_fingerprint(self, stored: u128, plain: u128) -> Option<bool> {
        self.ledger.keys.is_fingerprint(stored, plain, self.ledger.books.shard)
    }
}
