//! The context file, which stores a user's endpoint, CA, API key and local account aliases between
//! commands.
//!
//! An alias (`acc_lin`) is a name for an account. The cluster stores aliases, and the context file
//! gets only those that the cluster did not accept. Files from earlier releases may also hold
//! copies of the cluster's aliases, so `meaning` checks every name with the cluster. The file is
//! locked and replaced atomically on each change.

mod labels;
mod meaning;
mod named;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use figment::value::Value;
use ledger::{AccountId, Time};
use serde::{Deserialize, Serialize};

use self::labels::Label;
pub use self::meaning::Meaning;
pub use self::named::{Contexts, DEFAULT};
use crate::config::settings::Secret;
use crate::config::{Problem, nearest};
use crate::exit::Failure;
use crate::replace_file;

/// Limited because every command reads the whole file.
const ALIASES_MAX: usize = 10_000;

const ALIAS_BYTES_MAX: usize = 64;

/// Strips the `accounts/` prefix from an id or an alias.
pub fn bare(text: &str) -> &str {
    text.strip_prefix("accounts/").unwrap_or(text)
}

pub fn path_in_environment() -> Option<PathBuf> {
    std::env::var_os("PAYCORE_CONTEXT").filter(|value| !value.is_empty()).map(PathBuf::from)
}

/// The context file to use if no named context is selected: `$PAYCORE_CONTEXT`, else `context.toml`
/// beside the user's settings.
///
/// # Errors
/// When neither that variable nor a home directory is set.
pub fn path() -> Result<PathBuf, Failure> {
    path_in_environment()
        .or_else(|| crate::config::config_home().map(|home| home.join("context.toml")))
        .ok_or_else(|| {
            Failure::config("cannot locate the context file: no home directory")
                .with_hint("set HOME, or set PAYCORE_CONTEXT to a file path")
        })
}

/// The file's TOML format.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Kept {
    /// The gateways' URLs. It overrides settings files, and is overridden by the environment and
    /// flags.
    #[serde(skip_serializing_if = "Option::is_none")]
    endpoint: Option<String>,
    /// Has the same precedence as `endpoint`.
    #[serde(skip_serializing_if = "Option::is_none")]
    api_key: Option<Secret>,
    /// Whether the key may go to another machine without TLS.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    plaintext: bool,
    /// The CA of the endpoint. Paths are relative to the file.
    #[serde(skip_serializing_if = "Option::is_none")]
    ca: Option<PathBuf>,
    /// The topology, for `paycore cluster`.
    #[serde(skip_serializing_if = "Option::is_none")]
    topology: Option<PathBuf>,
    /// Account ids by alias.
    aliases: BTreeMap<String, String>,
}

/// The cluster that a new context points at. Paths are relative to the context file.
#[derive(Clone, Debug)]
pub struct Target {
    /// The gRPC URLs of the gateways, separated by commas.
    pub endpoint: String,
    /// The gateway's CA, unless the system trusts it.
    pub ca: Option<PathBuf>,
    pub api_key: Option<Secret>,
    pub plaintext: bool,
    pub topology: Option<PathBuf>,
}

impl Target {
    /// Writes a context file that only its owner can read.
    pub fn write(&self, path: &Path) -> Result<(), Failure> {
        let Self { endpoint, ca, api_key, plaintext, topology } = self.clone();
        write(
            path,
            &Kept { endpoint: Some(endpoint), api_key, plaintext, ca, topology, ..Kept::default() },
        )
    }
}

/// A context file with its local aliases.
#[derive(Clone, Debug, Default)]
pub struct Aliases {
    path: PathBuf,
    kept: Kept,
    labels: Vec<Label>,
}

impl Aliases {
    /// Reads a context file. A missing file counts as empty.
    pub fn open(path: PathBuf) -> Result<Self, Failure> {
        let kept = read(&path)?;
        Ok(Self { labels: labels::read(&path), path, kept })
    }

    pub fn settings(&self) -> Vec<(&'static str, Value)> {
        let endpoint = self.kept.endpoint.iter().map(|url| ("client.endpoint", url.clone()));
        let secret = self.kept.api_key.iter();
        let api_key = secret.map(|key| ("client.api_key", key.reveal().to_owned()));
        let ca = self.kept.ca.as_deref().map(|file| self.resolve(file));
        let files = [("client.ca", ca), ("cluster.topology", self.topology())].into_iter();
        let files = files.filter_map(|(key, file)| Some((key, file?.display().to_string())));
        let texts =
            endpoint.chain(api_key).chain(files).map(|(key, text)| (key, Value::from(text)));
        texts.chain(self.kept.plaintext.then(|| ("client.plaintext", Value::from(true)))).collect()
    }

    pub fn topology(&self) -> Option<PathBuf> {
        self.kept.topology.as_deref().map(|file| self.resolve(file))
    }

    /// Resolves a path against the context file's directory, after following symbolic links.
    fn resolve(&self, file: &Path) -> PathBuf {
        let own = self.path.canonicalize().unwrap_or_else(|_| self.path.clone());
        own.parent().unwrap_or(&own).join(file)
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The context file's entry for an alias. Use [`Self::meaning`] to decide whom to pay.
    ///
    /// # Errors
    /// When the entry is not an account id.
    pub fn local(&self, alias: &str) -> Result<Option<AccountId>, Failure> {
        let id = self.kept.aliases.get(alias);
        id.map(|id| id.parse::<AccountId>().map_err(|_| self.spoilt(alias, id))).transpose()
    }

    /// The error for a text that is neither an account id nor a known alias.
    pub fn unknown(&self, text: &str) -> Failure {
        let name = bare(text);
        let known = self.kept.aliases.keys().chain(self.labels.iter().map(|label| &label.alias));
        let hint = if let Some(id) = self.given(name).last() {
            format!(
                "it named {id}, but was deleted or belongs to another cluster or tenant; check --endpoint and --tenant, or use the id"
            )
        } else if let Some(alias) = nearest(name, known.map(String::as_str)) {
            format!("did you mean `{alias}`?")
        } else {
            "an id is acc_ and 32 hexadecimal digits; create aliases with `paycore alias put`"
                .to_owned()
        };
        Failure::coded("INVALID_FIELD", format!("`{text}` is not an account id or alias"))
            .with_hint(hint)
    }

    pub fn contains(&self, text: &str) -> bool {
        self.kept.aliases.contains_key(bare(text))
    }

    /// The accounts that were given an alias on this machine, in any cluster or tenant, oldest first.
    pub fn given(&self, alias: &str) -> Vec<AccountId> {
        let labels = self.labels.iter().filter(|label| label.alias == alias);
        labels.map(|label| label.account).chain(self.local(alias).ok().flatten()).collect()
    }

    /// The aliases that an account was given on this machine. They may mean another account by now.
    pub fn labels_of(&self, account: AccountId) -> Vec<&str> {
        let id = account.to_string();
        let local = self.kept.aliases.iter().filter(|(_, named)| **named == id);
        let labels = self.labels.iter().filter(|label| label.account == account);
        local.map(|(alias, _)| alias.as_str()).chain(labels.map(|it| it.alias.as_str())).collect()
    }

    pub fn label(
        &mut self,
        alias: &str,
        account: AccountId,
        opened_at: Option<Time>,
    ) -> Result<(), Failure> {
        check_alias(alias)?;
        let _lock = self.lock()?;
        self.labels =
            labels::add(&self.path, Label { alias: alias.to_owned(), account, opened_at })?;
        Ok(())
    }

    /// Checks that an alias is valid and unused. Call it before opening an account for the alias.
    pub fn check_new(&self, alias: &str) -> Result<(), Failure> {
        check_alias(alias)?;
        match self.kept.aliases.get(alias) {
            Some(id) => Err(taken(alias, id)),
            None => Ok(()),
        }
    }

    /// Adds a local alias. Idempotent.
    ///
    /// # Errors
    /// When the alias is invalid or refers to another account, or the file cannot be written.
    pub fn add(&mut self, alias: &str, account: AccountId) -> Result<(), Failure> {
        let id = account.to_string();
        self.change(alias, |aliases| match aliases.get(alias) {
            Some(other) if *other != id => Err(taken(alias, other)),
            Some(_) | None => {
                aliases.insert(alias.to_owned(), id);
                Ok(())
            }
        })
    }

    /// Removes a local alias, and keeps it as a label.
    pub fn remove(&mut self, alias: &str) -> Result<(), Failure> {
        let Some(account) = self.local(alias)? else { return Ok(()) };
        self.label(alias, account, None)?;
        self.change(alias, |aliases| {
            aliases.remove(alias);
            Ok(())
        })
    }

    /// Removes every local alias and label of an account.
    pub fn forget(&mut self, account: AccountId) -> Result<(), Failure> {
        if self.labels_of(account).is_empty() {
            return Ok(());
        }
        let (_lock, id) = (self.lock()?, account.to_string());
        let mut kept = read(&self.path)?;
        if kept.aliases.values().any(|named| *named == id) {
            kept.aliases.retain(|_, named| *named != id);
            write(&self.path, &kept)?;
        }
        self.kept = kept;
        self.labels = labels::remove(&self.path, account)?;
        Ok(())
    }

    /// Re-reads the file under the lock and changes it, so that concurrent changes are not lost.
    fn change(
        &mut self,
        alias: &str,
        change: impl FnOnce(&mut BTreeMap<String, String>) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        check_alias(alias)?;
        let _lock = self.lock()?;
        let mut kept = read(&self.path)?;
        change(&mut kept.aliases)?;
        if kept.aliases.len() > ALIASES_MAX {
            let what =
                format!("more than {ALIASES_MAX} aliases in {}; remove some", self.path.display());
            return Err(Failure::config(what));
        }
        write(&self.path, &kept)?;
        self.kept = kept;
        Ok(())
    }

    /// Locks a separate file, because the context file gets a new inode when it is replaced.
    fn lock(&self) -> Result<File, Failure> {
        if let Some(directory) = self.path.parent() {
            fs::create_dir_all(directory).map_err(|why| Failure::io(directory.display(), &why))?;
        }
        replace_file::lock(&self.path)
    }

    fn spoilt(&self, alias: &str, id: &str) -> Failure {
        let what =
            format!("alias `{alias}` is `{id}`, which is not an account id; correct or remove it");
        Failure::config(Problem::new(self.path.display().to_string(), what).to_string())
    }
}

fn check_alias(alias: &str) -> Result<(), Failure> {
    let plain = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'_' | b'-' | b'.');
    let well_formed = (1..=ALIAS_BYTES_MAX).contains(&alias.len()) && alias.bytes().all(plain);
    // An alias that looks like an id would shadow the account with that id.
    if !well_formed || alias.parse::<AccountId>().is_ok() {
        return Err(Failure::usage(format!("`{alias}` is not a valid alias")).with_hint(format!(
            "use 1 to {ALIAS_BYTES_MAX} letters, digits, `_`, `-` or `.`, and not an account id"
        )));
    }
    Ok(())
}

fn taken(alias: &str, id: &str) -> Failure {
    Failure::usage(format!("alias `{alias}` already refers to {id}"))
        .with_hint("choose another alias, or remove this one from the context file")
}

fn read(path: &Path) -> Result<Kept, Failure> {
    let text = match crate::input::read_text(path) {
        Ok(text) => text,
        Err(why) if why.kind() == ErrorKind::NotFound => return Ok(Kept::default()),
        Err(why) => return Err(Failure::io(path.display(), &why)),
    };
    toml::from_str(&text)
        .map_err(|why| Failure::config(Problem::in_toml(path, &text, &why).to_string()))
}

fn write(path: &Path, kept: &Kept) -> Result<(), Failure> {
    let text = toml::to_string(kept)
        .map_err(|why| Failure::internal(format!("cannot encode the context as TOML: {why}")))?;
    replace_file::write(path, &text)
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIN: AccountId = AccountId::from_u128(0x0192_0000_0000_7000_8000_0000_dead_b123);
    const WANG: AccountId = AccountId::from_u128(0x0192_0000_0000_7000_8000_0000_beef_b456);

    fn aliases() -> (tempfile::TempDir, Aliases) {
        let home = tempfile::tempdir().unwrap();
        let aliases = Aliases::open(home.path().join("deep/context.toml")).unwrap();
        (home, aliases)
    }

    #[test]
    fn an_added_alias_is_stored() {
        let (_home, mut aliases) = aliases();
        aliases.add("acc_lin", LIN).unwrap();
        aliases.add("acc_wang", WANG).unwrap();
        let again = Aliases::open(aliases.path().to_path_buf()).unwrap();
        assert_eq!(again.local("acc_lin"), Ok(Some(LIN)));
        assert!(again.contains("accounts/acc_lin"));
        assert_eq!(again.literal_meaning(&WANG.to_string()), Some(Ok(Some(WANG))));
        assert_eq!(again.labels_of(WANG), ["acc_wang"]);
    }

    #[test]
    fn an_alias_is_never_moved_by_accident() {
        let (_home, mut aliases) = aliases();
        // This copy is read before acc_lin is added.
        let mut late = aliases.clone();
        aliases.add("acc_lin", LIN).unwrap();
        late.add("acc_lin", LIN).unwrap();
        assert_eq!(late.add("acc_lin", WANG).unwrap_err().exit(), 64);
        assert_eq!(late.check_new("acc_lin").unwrap_err().exit(), 64);
        assert_eq!(Aliases::open(aliases.path().into()).unwrap().local("acc_lin"), Ok(Some(LIN)));
        late.remove("acc_lin").unwrap();
        let again = Aliases::open(aliases.path().into()).unwrap();
        assert_eq!((again.local("acc_lin"), again.given("acc_lin")), (Ok(None), vec![LIN]));
    }

    #[test]
    fn an_unknown_alias_is_refused_with_a_suggestion() {
        let (_home, mut aliases) = aliases();
        aliases.add("acc_wang", LIN).unwrap();
        let wrong = aliases.unknown("acc_wnag");
        assert_eq!((wrong.exit(), wrong.hint()), (2, Some("did you mean `acc_wang`?")));
        for bad in ["", "a b", "家", &"a".repeat(65), &LIN.to_string()] {
            assert_eq!(aliases.check_new(bad).unwrap_err().exit(), 64, "{bad}");
        }
    }

    #[test]
    fn a_corrupt_file_is_refused_and_left_unchanged() {
        let (_home, mut aliases) = aliases();
        aliases.add("acc_lin", LIN).unwrap();
        for spoilt in ["aliases = 1", "alias = {}", "[aliases"] {
            fs::write(aliases.path(), spoilt).unwrap();
            assert_eq!(Aliases::open(aliases.path().into()).unwrap_err().exit(), 78, "{spoilt}");
            assert_eq!(aliases.add("acc_wang", WANG).unwrap_err().exit(), 78, "{spoilt}");
            assert_eq!(fs::read_to_string(aliases.path()).unwrap(), spoilt);
        }
        fs::write(aliases.path(), "[aliases]\nacc_lin = \"acc_1\"\n").unwrap();
        let aliases = Aliases::open(aliases.path().into()).unwrap();
        assert_eq!(aliases.local("acc_lin").unwrap_err().exit(), 78);
    }
}
