//! A shard's keys, the seed of new ones, and the marks of erased wallets.

use std::sync::Arc;

use bincode::{Decode, Encode};

use crate::collections::table::{Page, Record, Table};
use crate::hash;
use crate::model::id::Time;
use crate::model::slots::Shards;
use crate::privacy::cipher::{Cipher, Ciphertext, Purpose};
use crate::protocol::message::privacy::{KeyId, Person, Secret, TextKey};

/// A seed that is in use is renewed at this age, so that an old backup yields no much later key.
const SEED_MS: u64 = 24 * 60 * 60 * 1_000;

/// An erased wallet has one row, with this shard number and an empty secret.
const ERASED: u16 = u16::MAX;

/// Table pages in one page of an image: about 55 KiB.
const PAGES_TOGETHER: usize = 16;

impl Record for TextKey {
    type Id = u128;

    fn id(&self) -> u128 {
        row_id(self.id)
    }
}

/// One number is hashed and compared faster than a key id's fields.
#[inline]
fn row_id(KeyId { person, shard }: KeyId) -> u128 {
    let mut bytes = [0; 16];
    bytes[..10].copy_from_slice(&person.0);
    bytes[10..12].copy_from_slice(&shard.to_le_bytes());
    u128::from_le_bytes(bytes)
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct Head {
    seed: Option<Secret>,
    seeded_at: Time,
    has_new_keys: bool,
    pub(super) erased_at: Option<u64>,
}

#[derive(Debug)]
pub(crate) struct Keys {
    pub(super) head: Head,
    table: Table<TextKey>,
    rows_digest: u128,
}

impl Keys {
    pub(crate) fn new() -> Self {
        Self { head: Head::default(), table: Table::new(), rows_digest: 0 }
    }

    pub(super) const fn is_seeded(&self) -> bool {
        self.head.seed.is_some()
    }

    pub(super) fn derive_from_seed(&self, purpose: Purpose) -> Option<Secret> {
        Some(Secret(self.head.seed?.derive(purpose, &[])))
    }

    pub(super) fn needs_entropy(&self, now: Time) -> bool {
        !self.is_seeded() || (self.head.has_new_keys && self.head.seeded_at.plus_ms(SEED_MS) <= now)
    }

    pub(super) fn add_entropy(&mut self, entropy: Secret, now: Time) {
        let seed = Secret(self.head.seed.unwrap_or_default().derive(Purpose::Seed, &entropy.0));
        self.head = Head { seed: Some(seed), seeded_at: now, has_new_keys: false, ..self.head };
    }

    /// A new key must be [kept](Self::keep) before the seed changes.
    pub(super) fn cipher(&self, person: Person, shard: u16) -> Cipher {
        let id = KeyId { person, shard };
        match (self.get(id), self.head.seed) {
            (Some(key), _) => Cipher::Key(key),
            _ if self.is_erased(person) => Cipher::Erased,
            (None, Some(seed)) => {
                Cipher::Key(TextKey { id, secret: Secret(seed.derive(Purpose::Key, &person.0)) })
            }
            (None, None) => Cipher::Plain,
        }
    }

    pub(crate) fn keep(&mut self, key: TextKey) {
        if !self.is_erased(key.id.person) && self.put(key) {
            self.head.has_new_keys = true;
        }
    }

    /// Returns whether the key is new.
    fn put(&mut self, key: TextKey) -> bool {
        let is_new = self.table.put_new(key);
        if is_new {
            self.rows_digest = self.rows_digest.wrapping_add(hash::part(&key));
        }
        is_new
    }

    pub(crate) fn is_erased(&self, person: Person) -> bool {
        self.head.erased_at.is_some() && self.get(KeyId { person, shard: ERASED }).is_some()
    }

    pub(super) fn erase(&mut self, person: Person, shards: Shards, step: u64) {
        for shard in shards.groups().chain([ERASED]) {
            if let Some(key) = self.table.remove(&row_id(KeyId { person, shard })) {
                self.rows_digest = self.rows_digest.wrapping_sub(hash::part(&key));
            }
        }
        self.put(TextKey { id: KeyId { person, shard: ERASED }, secret: Secret::default() });
        // The present seed may be the one from which the key was derived.
        self.head.seed = self.head.seed.map(|seed| Secret(seed.derive(Purpose::Seed, &[])));
        self.head.erased_at = Some(step);
    }

    /// `None` if it was erased, or has not reached this shard.
    #[inline]
    pub(crate) fn get(&self, id: KeyId) -> Option<TextKey> {
        self.table.get(&row_id(id)).copied()
    }

    pub(crate) fn key_of(&self, ciphertext: &[u8]) -> Option<TextKey> {
        self.get(KeyId::of(ciphertext)?)
    }

    pub(crate) fn decrypt(&self, ciphertext: &[u8]) -> Option<Vec<u8>> {
        Ciphertext::read(ciphertext)?.decrypt(self.key_of(ciphertext)?.secret)
    }

    /// See [`crate::Present::is_fingerprint`].
    pub(super) fn is_fingerprint(&self, stored: u128, plain: u128, shard: u16) -> Option<bool> {
        let person = Person::of_fingerprint(stored);
        match self.get(KeyId { person, shard }) {
            Some(key) => Some(Cipher::Key(key).fingerprint(plain) == stored),
            None => (!self.is_erased(person)).then_some(plain == stored),
        }
    }

    pub(crate) fn digest(&self) -> u128 {
        let head = if self.head == Head::default() { 0 } else { hash::part(&self.head) };
        head.wrapping_add(self.rows_digest)
    }

    pub(crate) fn image(&mut self) -> KeysImage {
        KeysImage { head: self.head, rows: self.table.image() }
    }

    pub(crate) fn restore(&mut self, page: KeysPage) {
        match page {
            KeysPage::Head(head) => self.head = head,
            KeysPage::Rows(keys) => keys.into_iter().for_each(|key| _ = self.put(key)),
        }
    }
}

#[derive(Debug)]
pub(crate) struct KeysImage {
    head: Head,
    rows: Vec<Arc<Page<TextKey>>>,
}

#[derive(Encode, Decode)]
pub(crate) enum KeysPage {
    Head(Head),
    Rows(Vec<TextKey>),
}

impl KeysImage {
    /// There are none below feature level 4.
    pub(crate) fn pages(&self) -> impl Iterator<Item = KeysPage> {
        let rows = self.rows.chunks(PAGES_TOGETHER).map(|pages| {
            KeysPage::Rows(pages.iter().flat_map(|page| page.iter().flatten()).copied().collect())
        });
        (self.head != Head::default()).then_some(KeysPage::Head(self.head)).into_iter().chain(rows)
    }
}
