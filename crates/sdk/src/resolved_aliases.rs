//! The aliases that a client has looked up.
//!
//! A key's scope follows from the account, so a program that looks an alias up again after it has moved would pay twice under one key.
//! A call therefore tells the gateway which aliases its ids came from, and the gateway looks for the key at their former accounts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{PoisonError, RwLock};

use ledger::AccountId;
use prost::Message;
use tonic::metadata::AsciiMetadataValue;
use wire::convert::{HEADER_ALIASES_MAX, account_id, read_alias};

/// As many aliases as a tenant can have. A look-up is remembered until at least this many other accounts have followed it.
const ACCOUNTS_MAX: usize = 10_000;

/// `acc_` and 32 hexadecimal digits.
const ID_BYTES: usize = 36;

type Generation = BTreeMap<AccountId, BTreeSet<String>>;

/// The latest look-ups, and those before them.
#[derive(Debug, Default)]
pub(crate) struct ResolvedAliases(RwLock<[Generation; 2]>);

impl ResolvedAliases {
    pub(crate) fn copy(&self) -> Self {
        Self(RwLock::new(self.0.read().unwrap_or_else(PoisonError::into_inner).clone()))
    }

    /// Does nothing if the name is no alias.
    pub(crate) fn remember(&self, name: &str, account: AccountId) {
        let Some(alias) = read_alias(name) else { return };
        let mut generations = self.0.write().unwrap_or_else(PoisonError::into_inner);
        let [latest, earlier] = &mut *generations;
        if latest.len() >= ACCOUNTS_MAX && !latest.contains_key(&account) {
            *earlier = std::mem::take(latest);
        }
        latest.entry(account).or_default().insert(format!("acc_{alias}"));
    }

    /// The header for a request, if it has the id of such an account in any field.
    pub(crate) fn header_for(&self, request: &impl Message) -> Option<AsciiMetadataValue> {
        let named = self.named_by(request);
        if named.is_empty() {
            return None;
        }
        // A payer comes before its payees.
        let pairs =
            named.iter().take(HEADER_ALIASES_MAX).map(|(alias, id)| format!("{alias}={id}"));
        let mut header = AsciiMetadataValue::try_from(Vec::from_iter(pairs).join(",")).ok()?;
        // An alias may be a person's name or phone number.
        header.set_sensitive(true);
        Some(header)
    }

    /// The aliases of the accounts in a request, each once and in their order there.
    pub(crate) fn named_by(&self, request: &impl Message) -> Vec<(String, AccountId)> {
        let generations = self.0.read().unwrap_or_else(PoisonError::into_inner);
        let mut named = Vec::new();
        if generations.iter().all(BTreeMap::is_empty) {
            return named;
        }
        let (bytes, mut seen) = (request.encode_to_vec(), BTreeSet::new());
        let ids = bytes.windows(ID_BYTES).filter(|text| text.starts_with(b"acc_"));
        for account in ids.filter_map(|id| account_id("", str::from_utf8(id).ok()?).ok()) {
            for alias in generations.iter().filter_map(|it| it.get(&account)).flatten() {
                if seen.insert((alias, account)) {
                    named.push((alias.clone(), account));
                }
            }
        }
        named
    }
}
