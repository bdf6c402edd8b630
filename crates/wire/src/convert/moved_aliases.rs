//! The accounts that an alias has stood for. A key's scope follows from the account, so a retry must look for its key there too.
//!
//! Each former account is recorded as one more alias of that account, whose name is 32 hexadecimal digits: a hash of the alias, and
//! one of the account. Such a name reads as an id, so no caller can use, create or delete it. Gateways follow these records with the
//! rest of the directory, and an erasure removes them with the account's other aliases. Their names are stored, and must never change.
//!
//! A plain hash of a phone number would confirm a guess, so it must not outlive an erasure. But the erased account's keys do. So an erasure
//! first records the account again under a keyed hash, whose secret only gateways have. That record has the complement of the account's
//! id, and so the erasure leaves it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ledger::directory::{ERASED_TRAIL, Name, Record};
use ledger::{AccountId, Command, Directory, TenantId};
use sha2::{Digest, Sha256};

use super::context::read_alias;
use super::directory::direct;
use super::invalid;
use super::names::{read_account, untimed_key};
use super::refusal::Refusal;
use super::requests::Intent;

/// The metadata with which a client that sends ids says which aliases they came from: `acc_lin=acc_…,acc_wang=acc_…`.
pub const ALIASES_HEADER: &str = "paycore-aliases";

/// The most aliases in [`ALIASES_HEADER`]. They take under 7 kB, and a call's metadata may have 16.
pub const HEADER_ALIASES_MAX: usize = 64;

/// The most former accounts of one alias. Each costs a write in every payment that names the alias.
const FORMER_ACCOUNTS_MAX: usize = 32;

/// One tenant's former accounts, by the hash of their alias.
type Trails = BTreeMap<u64, Vec<AccountId>>;

/// For each account that a call has named by a moved alias, the other accounts of that alias.
pub type FormerAccounts = BTreeMap<AccountId, BTreeSet<AccountId>>;

/// Keys the hashes of erased accounts' aliases. It must never change.
#[derive(Clone, Copy)]
pub struct TrailSecret(pub [u8; 32]);

impl TrailSecret {
    fn hash(self, bytes: &[u8]) -> u64 {
        short_hash(&[&self.0[..], bytes].concat())
    }
}

impl fmt::Debug for TrailSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TrailSecret(…)")
    }
}

/// An alias's former accounts, erased or not.
fn trail(
    trails: &Trails,
    secret: Option<TrailSecret>,
    alias: &str,
) -> impl Iterator<Item = AccountId> {
    let hash = short_hash(alias.as_bytes());
    let keyed = secret.map(|it| it.hash(&hash.to_be_bytes()));
    keyed.into_iter().chain([hash]).filter_map(|it| trails.get(&it)).flatten().copied()
}

/// The former accounts of all aliases.
#[derive(Debug, Default)]
pub struct AliasMoves {
    tenants: BTreeMap<TenantId, Arc<Trails>>,
    secret: Option<TrailSecret>,
}

impl AliasMoves {
    #[must_use]
    pub fn of(directory: &Directory, secret: Option<TrailSecret>) -> Self {
        let mut tenants = BTreeMap::<TenantId, Trails>::new();
        for (_, name, record) in directory.changes(0) {
            if let (Name::Alias(tenant, name), Record::Alias(account)) = (name, record)
                && let Some(alias) = recorded_alias(name)
            {
                let account =
                    if name.starts_with(ERASED_TRAIL) { complement(*account) } else { *account };
                tenants.entry(*tenant).or_default().entry(alias).or_default().push(account);
            }
        }
        let tenants = tenants.into_iter().map(|(tenant, trails)| (tenant, Arc::new(trails)));
        Self { tenants: tenants.collect(), secret }
    }

    /// Whether the alias that `put` creates has had another account.
    #[must_use]
    pub fn is_move(&self, put: &Intent) -> bool {
        let Command::Direct { name: Name::Alias(tenant, alias), .. } = put.request.command.bare()
        else {
            return false;
        };
        self.tenants.get(tenant).is_some_and(|it| trail(it, self.secret, alias).next().is_some())
    }

    /// Starts to note the moved aliases of one call. `None` if the tenant has never moved one.
    #[inline]
    #[must_use]
    pub fn watch(&self, tenant: TenantId) -> Option<Arc<MovedAliases>> {
        let trails = Arc::clone(self.tenants.get(&tenant)?);
        Some(Arc::new(MovedAliases { trails, secret: self.secret, named: Mutex::default() }))
    }

    /// The request that must precede `put`, if that would take an alias from an account that is not recorded yet.
    ///
    /// # Errors
    /// If the alias has too many former accounts.
    pub fn record_before(
        &self,
        put: &Intent,
        directory: &Directory,
    ) -> Result<Option<Intent>, Refusal> {
        let Command::Direct { name: Name::Alias(tenant, alias), record, .. } =
            put.request.command.bare()
        else {
            return Ok(None);
        };
        let former = last_account(directory, *tenant, alias);
        let Some(former) = former.filter(|it| *record != Record::Alias(*it)) else {
            return Ok(None);
        };
        let hash = short_hash(alias.as_bytes());
        let trails = self.tenants.get(tenant).into_iter();
        let trail: BTreeSet<_> = trails.flat_map(|it| trail(it, self.secret, alias)).collect();
        if trail.contains(&former) {
            return Ok(None);
        }
        if trail.len() >= FORMER_ACCOUNTS_MAX {
            let why = format!(
                "`acc_{alias}` has {FORMER_ACCOUNTS_MAX} former accounts, which is the limit; choose another alias"
            );
            return Err(Refusal::field("alias.alias", why));
        }
        let name = format!("{hash:016x}{:016x}", short_hash(&former.to_u128().to_be_bytes()));
        Ok(Some(direct(untimed_key(), *tenant, Name::Alias(*tenant, name), Record::Alias(former))))
    }

    /// The requests that must precede an account's erasure, so that its aliases still lead to its keys.
    ///
    /// # Errors
    /// If it has had an alias, and there is no secret.
    pub fn record_erased(
        secret: Option<TrailSecret>,
        tenant: TenantId,
        account: AccountId,
        directory: &Directory,
    ) -> Result<Vec<Intent>, Refusal> {
        let hashes = directory.aliases_of(account).filter_map(|name| {
            let Name::Alias(owner, alias) = name else { return None };
            let hash = || recorded_alias(alias).unwrap_or_else(|| short_hash(alias.as_bytes()));
            (*owner == tenant).then(hash)
        });
        let record = |hash: u64| {
            let secret = secret.ok_or(Refusal::NotConfigured("passwords"))?;
            let (alias, id) = (hash.to_be_bytes(), account.to_u128().to_be_bytes());
            let name =
                format!("{ERASED_TRAIL}{:016x}{:016x}", secret.hash(&alias), secret.hash(&id));
            let (name, record) = (Name::Alias(tenant, name), Record::Alias(complement(account)));
            Ok(direct(untimed_key(), tenant, name, record))
        };
        BTreeSet::from_iter(hashes).into_iter().map(record).collect()
    }
}

/// The moved aliases that one call has named so far.
#[derive(Debug, Default)]
pub struct MovedAliases {
    trails: Arc<Trails>,
    secret: Option<TrailSecret>,
    named: Mutex<FormerAccounts>,
}

impl MovedAliases {
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.named().is_empty()
    }

    #[must_use]
    pub fn former_accounts(&self) -> FormerAccounts {
        self.named().clone()
    }

    /// Notes the aliases of an [`ALIASES_HEADER`]. The client's copy of the directory may be newer or older than this one. A
    /// restricted credential is not believed then, because it could use up the keys of any account that has an alias.
    ///
    /// # Errors
    /// If the header is malformed or too long.
    pub fn note_header(
        &self,
        header: &[u8],
        tenant: TenantId,
        directory: &Directory,
        is_restricted: bool,
    ) -> Result<(), Refusal> {
        let header = String::from_utf8_lossy(header);
        let count = header.split(',').count();
        if count > HEADER_ALIASES_MAX {
            return Err(Refusal::field(ALIASES_HEADER, invalid::list(count, HEADER_ALIASES_MAX)));
        }
        for pair in header.split(',') {
            let read = pair.trim().split_once('=');
            let read = read.and_then(|(alias, id)| read_alias(alias).zip(read_account(id).ok()));
            let (alias, account) = read.ok_or_else(|| {
                let why = invalid::text(pair, "is malformed", "an alias, `=` and its account's id");
                Refusal::field(ALIASES_HEADER, why)
            })?;
            let known = last_account(directory, tenant, alias);
            if known == Some(account) || !is_restricted {
                self.note(alias, account, known);
            }
        }
        Ok(())
    }

    /// Notes that the call means `account` by an alias. `also` is one more account that the alias has had.
    pub(super) fn note(&self, alias: &str, account: AccountId, also: Option<AccountId>) {
        for former in
            trail(&self.trails, self.secret, alias).chain(also).filter(|it| *it != account)
        {
            self.named().entry(account).or_default().insert(former);
        }
    }

    fn named(&self) -> MutexGuard<'_, FormerAccounts> {
        self.named.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Whether the name of an alias's record stands for a former account, and so is no alias of the tenant's.
#[must_use]
pub fn is_former_account(name: &str) -> bool {
    recorded_alias(name).is_some()
}

/// The hash of the alias whose former account is recorded under this name.
fn recorded_alias(name: &str) -> Option<u64> {
    let name = name.strip_prefix(ERASED_TRAIL).unwrap_or(name);
    let is_hexadecimal = |digit: u8| matches!(digit, b'0'..=b'9' | b'a'..=b'f');
    let is_record = name.len() == 32 && name.bytes().all(is_hexadecimal);
    u64::from_str_radix(name.get(..16).filter(|_| is_record)?, 16).ok()
}

/// The account of an alias, also if it has been deleted.
fn last_account(directory: &Directory, tenant: TenantId, alias: &str) -> Option<AccountId> {
    let version = directory.version_of(&Name::Alias(tenant, alias.to_owned()));
    let (_, _, record) = directory.changes(version.checked_sub(1)?).next()?;
    let (Record::Alias(account) | Record::DeletedAlias(account)) = record else { return None };
    Some(*account)
}

const fn complement(account: AccountId) -> AccountId {
    AccountId::from_u128(!account.to_u128())
}

fn short_hash(bytes: &[u8]) -> u64 {
    let digest = Sha256::new().chain_update(b"paycore/move").chain_update(bytes).finalize();
    digest.iter().take(8).fold(0, |bits, byte| bits << 8 | u64::from(*byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TENANT: TenantId = TenantId(7);

    fn account(number: u128) -> AccountId {
        AccountId::from_u128(number)
    }

    /// Points `acc_lin` at an account as a gateway does, and returns the name under which that recorded the former one.
    fn put(directory: &mut Directory, number: u128) -> Result<Option<Name>, Refusal> {
        let (name, record) = (Name::Alias(TENANT, "lin".into()), Record::Alias(account(number)));
        let put = direct(untimed_key(), TENANT, name, record);
        let before = AliasMoves::of(directory, None).record_before(&put, directory)?;
        let mut names = Vec::new();
        for intent in before.into_iter().chain([put]) {
            let Command::Direct { name, record, .. } = intent.request.command else { panic!() };
            names.push(name.clone());
            directory.take(name, directory.version().saturating_add(1), record);
        }
        names.pop();
        Ok(names.pop())
    }

    #[test]
    fn an_alias_has_a_bounded_trail_under_names_that_no_caller_can_use() {
        let mut directory = Directory::default();
        assert_eq!(put(&mut directory, 1), Ok(None));
        assert!(AliasMoves::of(&directory, None).watch(TENANT).is_none());
        let Ok(Some(Name::Alias(_, name))) = put(&mut directory, 2) else { panic!() };
        assert_eq!(name, "ddb33a23b9240560cf6633882c73e957");
        assert_eq!(read_alias(&format!("acc_{name}")), None);
        for number in 3..=33 {
            assert!(put(&mut directory, number).unwrap().is_some());
        }
        assert!(format!("{:?}", put(&mut directory, 34)).contains("32 former accounts"));
    }

    #[test]
    fn an_erased_account_stays_on_the_trail_for_those_who_have_the_secret() {
        let (mut directory, secret) = (Directory::default(), Some(TrailSecret([7; 32])));
        // The first account is erased after the alias has moved, and the second while it has the alias.
        put(&mut directory, 1).unwrap();
        put(&mut directory, 2).unwrap();
        for erased in [1, 2].map(account) {
            assert!(AliasMoves::record_erased(None, TENANT, erased, &directory).is_err());
            for intent in AliasMoves::record_erased(secret, TENANT, erased, &directory).unwrap() {
                let Command::Direct { name, record, .. } = intent.request.command else { panic!() };
                directory.take(name, directory.version().saturating_add(1), record);
            }
            directory.remove_aliases(erased);
        }
        put(&mut directory, 3).unwrap();
        let formers = |secret| {
            let moved = AliasMoves::of(&directory, secret).watch(TENANT).unwrap();
            moved.note("lin", account(3), None);
            moved.former_accounts().into_values().flatten().collect::<Vec<_>>()
        };
        assert_eq!(formers(secret), [account(1), account(2)]);
        assert!(formers(Some(TrailSecret([8; 32]))).is_empty());
    }

    #[test]
    fn only_an_api_key_is_believed_against_the_directory() {
        let mut directory = Directory::default();
        put(&mut directory, 1).unwrap();
        put(&mut directory, 2).unwrap();
        let noted = |header: &str, is_restricted| {
            let moved = AliasMoves::of(&directory, None).watch(TENANT).unwrap();
            moved.note_header(header.as_bytes(), TENANT, &directory, is_restricted)?;
            Ok::<_, Refusal>(moved.former_accounts().into_values().flatten().collect::<Vec<_>>())
        };
        let [current, newer] = [2, 3].map(|number| format!("acc_lin={}", account(number)));
        assert_eq!(noted(&current, true), Ok(vec![account(1)]));
        assert_eq!(noted(&newer, false), Ok(vec![account(1), account(2)]));
        assert_eq!(noted(&newer, true), Ok(Vec::new()));
        for bad in ["acc_lin".to_owned(), [current.as_str(); 65].join(",")] {
            assert!(noted(&bad, false).is_err(), "{bad}");
        }
    }
}
