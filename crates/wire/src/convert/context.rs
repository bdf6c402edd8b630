//! The tenant for which a request is parsed, and its aliases.

use ledger::directory::{Name, Record};
use ledger::{AccountId, Directory, IdError, TenantId};

use super::{MovedAliases, Refusal, names};

/// A caller's tenant, and where its aliases are looked up.
#[derive(Clone, Copy, Debug)]
pub struct TenantContext<'a> {
    pub tenant: TenantId,
    directory: Option<&'a Directory>,
    moved: Option<&'a MovedAliases>,
    is_directory_read: bool,
    is_signed: bool,
    /// Whether the caller is outside the tenant, and so must not read its metadata.
    pub is_restricted: bool,
}

impl From<TenantId> for TenantContext<'_> {
    /// A tenant without aliases.
    fn from(tenant: TenantId) -> Self {
        Self { is_directory_read: true, ..Self::before_directory(tenant) }
    }
}

impl<'a> TenantContext<'a> {
    #[must_use]
    pub const fn new(tenant: TenantId, directory: &'a Directory) -> Self {
        Self {
            directory: Some(directory),
            is_directory_read: true,
            ..Self::before_directory(tenant)
        }
    }

    /// A tenant at a gateway that has not read the directory yet, and so cannot tell whether an alias exists.
    #[must_use]
    pub const fn before_directory(tenant: TenantId) -> Self {
        Self {
            tenant,
            directory: None,
            moved: None,
            is_directory_read: false,
            is_signed: false,
            is_restricted: false,
        }
    }

    /// The same context, which notes each moved alias that it resolves.
    #[must_use]
    pub const fn noting(self, moved: Option<&'a MovedAliases>) -> Self {
        Self { moved, ..self }
    }

    /// The context of a call that a device has signed. It has no aliases, because one could be pointed at another payee afterwards.
    #[must_use]
    pub const fn signed(self) -> Self {
        Self { directory: None, is_signed: true, ..self }
    }

    pub(super) const fn is_signed(&self) -> bool {
        self.is_signed
    }

    /// Checks that the directory has been read, so that an answer may rely on it.
    pub const fn check_directory(&self) -> Result<(), Refusal> {
        if self.is_directory_read { Ok(()) } else { Err(Refusal::DirectoryUnread) }
    }

    /// Parses an account id, or resolves an alias. An alias is `acc_` followed by anything but 32
    /// hexadecimal digits.
    pub(super) fn account(&self, text: &str) -> Result<AccountId, IdError> {
        names::read_account(text).or_else(|error| self.alias(text).ok_or(error))
    }

    fn alias(&self, text: &str) -> Option<AccountId> {
        let alias = read_alias(text)?;
        let name = Name::Alias(self.tenant, alias.to_owned());
        let Record::Alias(account) = self.directory?.get(&name)? else { return None };
        if let Some(moved) = self.moved {
            moved.note(alias, *account, None);
        }
        Some(*account)
    }
}

/// The alias in a text such as `acc_lin`, with or without `accounts/`. `None` if there is none. An
/// account id is never read as an alias.
#[must_use]
pub fn read_alias(text: &str) -> Option<&str> {
    let is_alias = names::read_account(text).is_err();
    let alias = names::bare_account(text).strip_prefix("acc_")?;
    (is_alias && ledger::directory::is_name(alias)).then_some(alias)
}
