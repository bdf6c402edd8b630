//! The key file: a gateway's keyring as TOML.
//!
//! ```toml
//! mac_key = "64 hexadecimal digits"      # the secret under which new keys are stored
//! also_accept = []                       # secrets under which other keys were stored
//!
//! [[tenants]]
//! id = 7
//! requests_per_second = 1000
//! burst = 2000
//!
//! [[keys]]
//! name = "shop"
//! tenant = 7
//! scopes = ["tenant"]                    # read, lender, tenant or admin
//! mac = "64 hexadecimal digits"
//! expires = "2027-01-01T00:00:00Z"       # optional
//! ```
//!
//! The file is replaced atomically, so a gateway reads either the old version or the new one.
//!
//! Deleting an entry ends nothing that its key has created. So the header lists the keys that can create something, and a file that
//! lacks one of them is refused. The list is a comment because release 0.5.0 refuses unknown fields.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::Path;

use access::keyring::{self, KeyEntry, Keyring, KeyringError, Rate, Scope};
use access::{ApiKey, KeyMac, MacKey, Secrets};
use jiff::Timestamp;
use ledger::TenantId;
use serde::{Deserialize, Serialize};

use crate::config::Problem;
use crate::exit::Failure;
use crate::replace_file;

/// Ten thousand keys take half of this.
const FILE_BYTES_MAX: u64 = 4 << 20;

/// Begins the line with the names of the `tenant` and `admin` keys.
const ISSUERS: &str = "# Remove these only with `paycore keys revoke NAME --file`:";

/// The file's TOML format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Kept {
    mac_key: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    also_accept: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    tenants: Vec<KeptTenant>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    keys: Vec<KeptKey>,
    /// `None` in a file from before the header had them.
    #[serde(skip)]
    issuers: Option<BTreeSet<String>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct KeptTenant {
    id: u32,
    requests_per_second: u32,
    burst: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct KeptKey {
    name: String,
    tenant: u32,
    scopes: Vec<String>,
    mac: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    expires: Option<String>,
}

#[derive(Clone, Debug)]
pub struct NewKey {
    pub name: String,
    pub tenant: u32,
    pub scope: Scope,
    pub expires: Option<Timestamp>,
    /// A new rate limit for the tenant: requests per second, and burst.
    pub rate: Option<(u32, u32)>,
}

/// Why a file cannot be used.
#[derive(Debug)]
pub struct Invalid {
    pub problem: Problem,
    /// Whether the entry of a key that can create something was deleted by hand.
    pub is_deletion: bool,
}

pub fn load(path: &Path) -> Result<Keyring, Problem> {
    reload(path, None).map_err(|invalid| invalid.problem)
}

/// Like [`load`]. The file's previous keyring stands in for a header without the list.
pub fn reload(path: &Path, before: Option<&Keyring>) -> Result<Keyring, Invalid> {
    let wrong = |what: String| Problem::new(path.display().to_string(), what);
    let invalid = |problem| Invalid { problem, is_deletion: false };
    let kept = open(path).map_err(invalid)?;
    let keyring = keyring(&kept).map_err(|what| invalid(wrong(what)))?;
    let names: BTreeSet<_> = kept.keys.into_iter().map(|key| key.name).collect();
    let issuers = kept.issuers.unwrap_or_else(|| before.into_iter().flat_map(issuers_of).collect());
    let Some(name) = issuers.difference(&names).next() else { return Ok(keyring) };
    let problem = wrong(format!(
        "key `{name}` was deleted by hand, which ends nothing that it has created; run `paycore keys new --file` with its name, tenant and scope, and then `paycore keys revoke {name} --file`"
    ));
    Err(Invalid { problem, is_deletion: true })
}

/// Generates a key and adds its entry to the file. Creates the file if necessary.
///
/// # Errors
/// When the file cannot be read or replaced, or the result would be invalid.
pub fn add(path: &Path, new: NewKey) -> Result<ApiKey, Failure> {
    let _lock = replace_file::lock(path)?;
    let no_randomness = |why| Failure::internal(format!("the system has no randomness: {why}"));
    let text = read(path).map_err(|why| Failure::config(format!("{}: {why}", path.display())))?;
    let mut kept = match text {
        Some(text) => parse(path, &text).map_err(|wrong| Failure::of_problems(&[wrong]))?,
        None => {
            let mac_key = MacKey::random().map_err(no_randomness)?.reveal();
            Kept {
                mac_key,
                also_accept: Vec::new(),
                tenants: Vec::new(),
                keys: Vec::new(),
                issuers: None,
            }
        }
    };
    let key = ApiKey::random().map_err(no_randomness)?;
    let secrets = read_secrets(&kept).map_err(Failure::config)?;
    if let Some((requests_per_second, burst)) = new.rate {
        kept.tenants.retain(|tenant| tenant.id != new.tenant);
        kept.tenants.push(KeptTenant { id: new.tenant, requests_per_second, burst });
    }
    kept.keys.push(KeptKey {
        name: new.name,
        tenant: new.tenant,
        scopes: vec![new.scope.name().to_owned()],
        mac: key.mac(secrets.current()).text(),
        expires: new.expires.map(|at| at.to_string()),
    });
    write(path, &kept)?;
    Ok(key)
}

/// Whether the file has an entry for a key, which may otherwise be only in its header.
///
/// # Errors
/// When the file cannot be read, or does not know the key.
pub fn has_entry(path: &Path, name: &str) -> Result<bool, Failure> {
    let kept = open(path).map_err(|wrong| Failure::of_problems(&[wrong]))?;
    let has_entry = kept.keys.iter().any(|key| key.name == name);
    if has_entry || kept.issuers.is_some_and(|it| it.contains(name)) {
        return Ok(has_entry);
    }
    Err(Failure::usage(format!("{} has no key `{name}`", path.display())))
}

/// Removes a revoked key from the file.
///
/// # Errors
/// When the file cannot be read or replaced.
pub fn remove(path: &Path, name: &str) -> Result<(), Failure> {
    let _lock = replace_file::lock(path)?;
    let mut kept = open(path).map_err(|wrong| Failure::of_problems(&[wrong]))?;
    kept.keys.retain(|key| key.name != name);
    kept.issuers.get_or_insert_default().remove(name);
    write(path, &kept)
}

fn open(path: &Path) -> Result<Kept, Problem> {
    let wrong = |what: String| Problem::new(path.display().to_string(), what);
    parse(path, &read(path).map_err(wrong)?.ok_or_else(|| wrong("no such file".to_owned()))?)
}

fn issuers_of(keyring: &Keyring) -> impl Iterator<Item = String> {
    keyring.entries().filter(|key| key.scopes.allow(Scope::Tenant)).map(|key| key.name.clone())
}

/// The file's text; `None` when there is no such file.
fn read(path: &Path) -> Result<Option<String>, String> {
    match crate::input::read_text_within(path, FILE_BYTES_MAX) {
        Ok(text) => Ok(Some(text)),
        Err(why) if why.kind() == ErrorKind::NotFound => Ok(None),
        Err(why) => Err(why.to_string()),
    }
}

fn parse(path: &Path, text: &str) -> Result<Kept, Problem> {
    crate::config::check_toml(path, text)?;
    // Report only the message and position. An excerpt of the file could reveal a secret.
    let kept = toml::from_str(text).map_err(|why| Problem::in_toml(path, text, &why))?;
    let names = text.lines().find_map(|line| line.strip_prefix(ISSUERS));
    Ok(Kept { issuers: names.map(|it| it.split_whitespace().map(str::to_owned).collect()), ..kept })
}

fn keyring(kept: &Kept) -> Result<Keyring, String> {
    let told = |wrong: KeyringError| wrong.to_string();
    let mut rates: BTreeMap<TenantId, Rate> = BTreeMap::new();
    for KeptTenant { id, requests_per_second, burst } in &kept.tenants {
        let tenant = TenantId(*id);
        let rate = keyring::rate(tenant, *requests_per_second, *burst).map_err(told)?;
        if rates.insert(tenant, rate).is_some() {
            return Err(format!("tenant {id} is listed twice"));
        }
    }
    let entries = kept.keys.iter().map(entry).collect::<Result<_, _>>()?;
    Keyring::new(read_secrets(kept)?, entries, rates).map_err(told)
}

fn entry(kept: &KeptKey) -> Result<KeyEntry, String> {
    let KeptKey { name, tenant, scopes, mac, expires } = kept;
    let scopes = scopes.iter().map(|scope| scope.parse::<Scope>());
    let scopes =
        scopes.collect::<Result<_, _>>().map_err(|wrong| format!("key `{name}`: {wrong}"))?;
    let mac = KeyMac::read(mac)
        .ok_or_else(|| format!("key `{name}`: `mac` must be 64 hexadecimal digits"))?;
    let expires = expires.as_ref().map(|text| text.parse::<Timestamp>()).transpose();
    let expires = expires.map_err(|_| {
        format!("key `{name}`: `expires` is no time; one reads 2027-01-01T00:00:00Z")
    })?;
    let expires = expires.map(crate::system_time);
    Ok(KeyEntry { name: name.clone(), tenant: TenantId(*tenant), scopes, mac, expires })
}

fn read_secrets(kept: &Kept) -> Result<Secrets, String> {
    let current = MacKey::read(&kept.mac_key).ok_or("`mac_key` must be 64 hexadecimal digits")?;
    let others: Option<_> = kept.also_accept.iter().map(|text| MacKey::read(text)).collect();
    Secrets::new(current, others.ok_or("each of `also_accept` must be 64 hexadecimal digits")?)
}

fn write(path: &Path, kept: &Kept) -> Result<(), Failure> {
    let mut issuers = kept.issuers.clone().unwrap_or_default();
    issuers.extend(issuers_of(&keyring(kept).map_err(Failure::usage)?));
    let issuers = Vec::from_iter(issuers).join(" ");
    let text = toml::to_string(kept)
        .map_err(|why| Failure::internal(format!("cannot encode the keys as TOML: {why}")))?;
    let header = "# Made by `paycore keys new`. A gateway notices a change within seconds.";
    replace_file::write(path, &format!("{header}\n{ISSUERS} {issuers}\n{text}"))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    fn new(name: &str, tenant: u32, scope: Scope) -> NewKey {
        NewKey { name: name.to_owned(), tenant, scope, expires: None, rate: None }
    }

    #[test]
    fn keys_are_added_and_only_their_macs_are_stored() {
        let home = tempfile::tempdir().unwrap();
        let path = home.path().join("keys.toml");
        let shop = add(&path, new("shop", 7, Scope::Tenant)).unwrap();
        let expires = Some("2027-01-01T00:00:00Z".parse().unwrap());
        let clerk = NewKey { expires, rate: Some((10, 20)), ..new("clerk", 7, Scope::Read) };
        let clerk = add(&path, clerk).unwrap();
        assert_eq!(load(&path).unwrap().len(), 2);
        let text = fs::read_to_string(&path).unwrap();
        for key in [shop, clerk] {
            let digits = key.reveal();
            assert!(!text.contains(digits.trim_start_matches("pk_")), "{text}");
        }
        assert!(text.contains("requests_per_second = 10") && text.contains("2027-01-01T00:00:00Z"));
        let mode = fs::metadata(&path).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
    }

    #[test]
    fn an_entry_that_is_deleted_by_hand_is_missed() {
        let home = tempfile::tempdir().unwrap();
        let path = home.path().join("keys.toml");
        add(&path, new("clerk", 7, Scope::Read)).unwrap();
        add(&path, new("shop", 7, Scope::Tenant)).unwrap();
        let (before, text) = (load(&path).unwrap(), fs::read_to_string(&path).unwrap());
        let edited = text.rsplit_once("[[keys]]").unwrap().0;

        fs::write(&path, edited.replace(ISSUERS, "#")).unwrap();
        assert!(reload(&path, Some(&before)).unwrap_err().is_deletion, "a file without the list");
        fs::write(&path, edited).unwrap();
        add(&path, new("other", 7, Scope::Tenant)).unwrap();
        assert!(load(&path).unwrap_err().to_string().contains("`shop` was deleted by hand"));
        assert!(!has_entry(&path, "shop").unwrap());
        remove(&path, "shop").unwrap();
        assert_eq!(reload(&path, Some(&before)).unwrap().len(), 2);
    }

    #[test]
    fn an_invalid_keyring_is_refused_and_the_file_is_unchanged() {
        let home = tempfile::tempdir().unwrap();
        let path = home.path().join("keys.toml");
        add(&path, new("shop", 7, Scope::Tenant)).unwrap();
        let before = fs::read_to_string(&path).unwrap();
        for bad in [
            new("shop", 8, Scope::Read),
            new("", 7, Scope::Read),
            new("boss", 7, Scope::Admin),
            NewKey { rate: Some((0, 1)), ..new("x", 7, Scope::Read) },
        ] {
            assert_eq!(add(&path, bad).unwrap_err().exit(), 64);
            assert_eq!(fs::read_to_string(&path).unwrap(), before);
        }
        for broken in ["", "mac_key = 1", "mac_key = \"12\"", "keys = {}", "[[keys]"] {
            fs::write(&path, broken).unwrap();
            assert!(load(&path).is_err(), "{broken}");
            assert_eq!(add(&path, new("x", 7, Scope::Read)).unwrap_err().exit(), 78, "{broken}");
        }
        assert!(load(&home.path().join("none.toml")).is_err());
    }
}
