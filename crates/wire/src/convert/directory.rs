//! The directory: converts API requests to commands for the meta group, and its records to API
//! responses.

use ledger::directory::{
    ApiKeyRecord, NAME_BYTES_MAX, Name, Record, TABLE_BYTES_MAX, TenantRecord, is_name,
};
use ledger::{AccountId, Command, Directory, Key, Request, TenantId, Time};
use products::tables;
use prost_types::Timestamp;

use super::answers::timestamp;
use super::charges::ChargeTariff;
use super::context::{TenantContext, read_alias};
use super::fields::Fields;
use super::invalid;
use super::moved_aliases::is_former_account;
use super::names::key;
use super::refusal::Refusal;
use super::requests::{Intent, ToIntent};
use crate::proto::v1;

const NAME: &str = "1 to 64 letters, digits, `_`, `-` or `.`";
pub(super) const TIME: &str =
    "missing or not a valid timestamp; give seconds since 1970 and nanos from 0 to 999999999";

/// A change of the directory.
pub(crate) fn direct(key: Key, tenant: TenantId, name: Name, record: Record) -> Intent {
    let command = Command::Direct { books: AccountId::from_u128(0), name, record };
    Intent::from(Request { key, tenant, command })
}

const OPERATOR: TenantId = TenantId(0);

impl ToIntent for v1::PutTenantRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let wanted = self.tenant.clone().unwrap_or_default();
        if wanted.tenant == 0 {
            fields.wrong("tenant.tenant", "0 is reserved for the operator; use 1 or more");
        }
        if wanted.label.len() > NAME_BYTES_MAX {
            fields.wrong("tenant.label", invalid::length(&wanted.label, "at most 64"));
        }
        let rate = wanted.rate.map(|rate| (rate.requests_per_second, rate.burst));
        if rate.is_some_and(|(rate, burst)| rate == 0 || burst == 0) {
            fields
                .wrong("tenant.rate", "has a rate or burst of 0; use 1 or more, or omit the limit");
        }
        fields.done(Some(()))?;
        let record = TenantRecord { label: wanted.label, rate };
        Ok(direct(key, OPERATOR, Name::Tenant(TenantId(wanted.tenant)), Record::Tenant(record)))
    }
}

fn permission(key: Key, name: Name, is_allowed: bool) -> Intent {
    direct(key, OPERATOR, name, if is_allowed { Record::Allowed } else { Record::Gone })
}

impl ToIntent for v1::SetTenantIsolationRequest {
    fn to_intent<'a>(&self, _: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        Ok(permission(key(&self.idempotency_key)?, Name::AllTenants, self.is_open))
    }
}

impl ToIntent for v1::SetTenantPairRequest {
    fn to_intent<'a>(&self, _: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let key = key(&self.idempotency_key)?;
        let v1::TenantPair { tenant, other_tenant } = self.pair.unwrap_or_default();
        if tenant == other_tenant {
            let wrong = format!("both tenants are {tenant}; name two different tenants");
            return Err(Refusal::field("pair", wrong));
        }
        let name = Name::tenant_pair(TenantId(tenant), TenantId(other_tenant));
        Ok(permission(key, name, self.is_allowed))
    }
}

impl ToIntent for v1::RevokeApiKeyRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let name = named(&mut fields, "name", &self.name);
        let is_leaked = self.credentials() == v1::CredentialAction::End;
        let record = if is_leaked { Record::Leaked } else { Record::Gone };
        Ok(direct(key, OPERATOR, Name::ApiKey(fields.done(name)?), record))
    }
}

impl ToIntent for v1::PutAliasRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let wanted = self.alias.clone().unwrap_or_default();
        let alias = aliased(&mut fields, "alias.alias", &wanted.alias);
        let account = fields.account("alias.account", &wanted.account);
        let (alias, account) = fields.done(alias.zip(account))?;
        let tenant = context.tenant;
        Ok(direct(key, tenant, Name::Alias(tenant, alias), Record::Alias(account)))
    }
}

impl ToIntent for v1::DeleteAliasRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let alias = aliased(&mut fields, "alias", &self.alias);
        let tenant = context.tenant;
        Ok(direct(key, tenant, Name::Alias(tenant, fields.done(alias)?), Record::Gone))
    }
}

impl ToIntent for v1::PublishTableRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let wanted = self.table.clone().unwrap_or_default();
        let name = named(&mut fields, "table.name", &wanted.name);
        let effective = timed(&mut fields, "table.effective_time", wanted.effective_time.as_ref());
        if !(1..=TABLE_BYTES_MAX).contains(&wanted.content.len()) {
            fields.wrong(
                "table.content",
                invalid::length(&wanted.content, "1 to 3,072 bytes of JSON"),
            );
        } else if let Err(why) = tables::check(&wanted.name, &wanted.content) {
            fields.wrong("table.content", why);
        }
        let (name, effective) = fields.done(name.zip(effective))?;
        Ok(direct(key, OPERATOR, Name::Table(name, effective), Record::Table(wanted.content)))
    }
}

impl ToIntent for v1::WithdrawTableRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let name = named(&mut fields, "name", &self.name);
        let effective = timed(&mut fields, "effective_time", self.effective_time.as_ref());
        let (name, effective) = fields.done(name.zip(effective))?;
        Ok(direct(key, OPERATOR, Name::Table(name, effective), Record::Gone))
    }
}

impl ToIntent for v1::RaiseLevelRequest {
    fn to_intent<'a>(&self, _: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let key = key(&self.idempotency_key)?;
        Ok(direct(key, OPERATOR, Name::Level, Record::Level(self.level)))
    }
}

/// The request that stores an API key's MAC. It needs a fresh `request_key`, because each attempt
/// generates a new secret.
///
/// # Errors
/// [`Refusal::InvalidField`] if the key's settings are invalid.
pub fn api_key_intent(
    wanted: &v1::ApiKey,
    mac: [u8; 32],
    request_key: Key,
) -> Result<Intent, Refusal> {
    let mut fields = Fields::of(OPERATOR);
    let name = named(&mut fields, "api_key.name", &wanted.name);
    let scopes = match wanted.scope() {
        v1::ApiKeyScope::Unspecified => {
            fields.wrong(
                "api_key.scope",
                invalid::choice(wanted.scope, "read, lender, tenant or admin"),
            );
            0
        }
        v1::ApiKeyScope::Read => READ,
        v1::ApiKeyScope::Lender => LENDER,
        v1::ApiKeyScope::Tenant => TENANT,
        v1::ApiKeyScope::Admin => ADMIN,
    };
    if scopes == ADMIN && wanted.tenant != 0 {
        let remedy = "use tenant 0, the operator, or a narrower scope";
        fields.wrong(
            "api_key.tenant",
            format!("{} cannot have an admin key; {remedy}", wanted.tenant),
        );
    }
    let expires = wanted.expire_time.as_ref();
    let expires = expires.and_then(|at| timed(&mut fields, "api_key.expire_time", Some(at)));
    let name = fields.done(name)?;
    let record = ApiKeyRecord { tenant: TenantId(wanted.tenant), scopes, mac, expires };
    Ok(direct(request_key, OPERATOR, Name::ApiKey(name), Record::ApiKey(record)))
}

/// The bits of an API key's scopes, as the directory stores them.
const READ: u8 = 1;
const TENANT: u8 = 2;
const ADMIN: u8 = ApiKeyRecord::ADMIN;
const LENDER: u8 = 8;

/// The widest scope among those of a key.
#[must_use]
pub const fn scope(scopes: u8) -> v1::ApiKeyScope {
    if scopes & ADMIN != 0 {
        v1::ApiKeyScope::Admin
    } else if scopes & TENANT != 0 {
        v1::ApiKeyScope::Tenant
    } else if scopes & LENDER != 0 {
        v1::ApiKeyScope::Lender
    } else if scopes & READ != 0 {
        v1::ApiKeyScope::Read
    } else {
        v1::ApiKeyScope::Unspecified
    }
}

fn named(fields: &mut Fields<'_>, field: &'static str, name: &str) -> Option<String> {
    if !is_name(name) {
        fields.wrong(field, invalid::text(name, "is not a valid name", NAME));
        return None;
    }
    Some(name.to_owned())
}

fn aliased(fields: &mut Fields<'_>, field: &'static str, text: &str) -> Option<String> {
    let alias = read_alias(text);
    if alias.is_none() {
        fields.wrong(field, invalid::alias(text));
    }
    alias.map(str::to_owned)
}

pub(super) fn timed(
    fields: &mut Fields<'_>,
    field: &'static str,
    at: Option<&Timestamp>,
) -> Option<Time> {
    let read = at.and_then(read_time);
    if read.is_none() {
        fields.wrong(field, TIME);
    }
    read
}

/// A timestamp as log time: rounded down to a millisecond, and 0 if it is before 1970. `None` if it is malformed.
#[must_use]
pub fn read_time(at: &Timestamp) -> Option<Time> {
    let nanos = u64::try_from(at.nanos).ok().filter(|nanos| *nanos < 1_000_000_000)?;
    let Ok(seconds) = u64::try_from(at.seconds) else { return Some(Time(0)) };
    seconds.checked_mul(1_000)?.checked_add(nanos / 1_000_000).map(Time)
}

/// One end of the range `since <= time < until`. Log times are whole milliseconds, so rounding both
/// ends up keeps the range exact.
#[must_use]
pub fn read_bound(at: &Timestamp) -> Option<Time> {
    Some(read_time(at)?.plus_ms((at.nanos % 1_000_000 != 0).into()))
}

/// The table in force at a time: the published version, or else the built-in one. `initial_since` is when its initial
/// version was published. A read at the epoch itself gets that version, because a publication is based on such a read.
///
/// # Errors
/// [`Refusal::InvalidField`] if the name or the time is invalid, and [`Refusal::TableNotFound`] if
/// there is no such table.
pub fn table(
    directory: &Directory,
    asked: &v1::GetTableRequest,
    now: Time,
    initial_since: Option<Time>,
    tariff: ChargeTariff,
) -> Result<v1::Table, Refusal> {
    let mut fields = Fields::of(OPERATOR);
    let name = named(&mut fields, "name", &asked.name);
    let at = match &asked.at_time {
        Some(at) => timed(&mut fields, "at_time", Some(at)),
        None => Some(now),
    };
    let (name, at) = fields.done(name.zip(at))?;
    let is_too_early = at > Time(0) && initial_since.is_some_and(|since| at < since);
    let published = directory.table_at(&name, at).filter(|_| !is_too_early);
    // The products ignore a table that they cannot parse.
    let published = published.filter(|(_, _, content)| tables::check(&name, content).is_ok());
    let content = published.map(|(_, _, content)| content);
    let applied = tables::applied(&name, content, at, tariff.fee, tariff.share_cap);
    // The result must be publishable, so it omits keys that the feature level does not know.
    let applied = applied.map(|it| tables::at_level(&name, it, directory.level()));
    let content = content.or(applied.as_deref()).ok_or(Refusal::TableNotFound)?.to_owned();
    Ok(v1::Table {
        name,
        effective_time: published.map(|(effective, _, _)| timestamp(effective)),
        content,
        version: published.map_or(0, |(_, version, _)| version),
        is_built_in: published.is_none(),
        applied_content: applied.unwrap_or_default(),
    })
}

/// The API's view of the directory, without the aliases.
#[must_use]
pub fn directory(directory: &Directory) -> v1::GetDirectoryResponse {
    let mut all = v1::GetDirectoryResponse {
        version: directory.version(),
        level: directory.level(),
        are_tenants_isolated: directory.isolates_tenants(),
        tell_time: Some(timestamp(directory.told())),
        ..Default::default()
    };
    let mut changes: Vec<_> = directory.changes(0).collect();
    changes.sort_unstable_by_key(|(_, name, _)| *name);
    for (version, name, record) in changes {
        show(&mut all, directory, version, name, record);
    }
    all
}

fn show(
    all: &mut v1::GetDirectoryResponse,
    directory: &Directory,
    version: u64,
    name: &Name,
    record: &Record,
) {
    match (name, record) {
        (Name::Node(node), Record::Node(record)) => all.nodes.push(v1::DirectoryNode {
            node_id: *node,
            address: record.address.clone(),
            disk: record.disk.to_vec(),
            level_max: record.level_max,
            is_retired: record.is_retired,
        }),
        (Name::Shard(shard), Record::Placement(placement)) => {
            let heard = directory.heard().get(shard);
            all.shards.push(v1::DirectoryShard {
                shard: (*shard).into(),
                voters: placement.voters.clone(),
                learners: placement.learners.clone(),
                heard_time: heard.map(|heard| timestamp(heard.at)),
                heard_version: heard.map_or(0, |heard| heard.version),
            });
        }
        (Name::Tenant(tenant), Record::Tenant(record)) => all.tenants.push(v1::Tenant {
            tenant: tenant.0,
            label: record.label.clone(),
            rate: record
                .rate
                .map(|(requests_per_second, burst)| v1::RequestRate { requests_per_second, burst }),
        }),
        (Name::ApiKey(name), Record::ApiKey(record)) => all.api_keys.push(v1::ApiKey {
            name: name.clone(),
            tenant: record.tenant.0,
            scope: scope(record.scopes).into(),
            expire_time: record.expires.map(timestamp),
        }),
        (Name::Table(name, effective), Record::Table(_)) => all.tables.push(v1::Table {
            name: name.clone(),
            effective_time: Some(timestamp(*effective)),
            version,
            ..v1::Table::default()
        }),
        (Name::TenantPair(one, other), Record::Allowed) => {
            all.tenant_pairs.push(v1::TenantPair { tenant: one.0, other_tenant: other.0 });
        }
        (Name::Alias(_, alias), Record::Alias(_)) if !is_former_account(alias) => {
            all.aliases = all.aliases.saturating_add(1);
        }
        // The level has its own field, and deleted records are not shown.
        _ => {}
    }
}
