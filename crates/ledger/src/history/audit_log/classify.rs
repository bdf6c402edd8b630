//! Which commands are privileged, and how the audit log describes them.

use crate::directory::{Placement, Reporter, TenantRecord};
use crate::feature::Feature;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::amount::{Amount, Currency};
use crate::model::freeze::{Authority, FreezeScope};
use crate::model::id::{AccountId, OrderId, TenantId, Time};
use crate::orders::product::Input;
use crate::protocol::audit::{Attribution, AuditAction, AuditRecord, Privileged, REFERENCE};
use crate::protocol::batch::{Command, Request};
use crate::protocol::directory::{CardGate, GateState, Name, Record};

const CLUSTER: TenantId = TenantId(0);

impl Ledger {
    /// Classifies an executed request: the privileged action, if any, and the tenant that it
    /// concerns.
    pub(super) fn classify(
        &self,
        Request { tenant, command, .. }: &Request,
        is_attributed: bool,
        fetched: &Fetched,
    ) -> Option<(TenantId, Privileged)> {
        let of_order = |id: &OrderId, input: Input<'_>| {
            self.products.of(*id)?.privileged(self.any_order(id, fetched)?, input, is_attributed)
        };
        #[expect(clippy::wildcard_enum_match_arm, reason = "most commands are not privileged")]
        let mut what = match command.bare() {
            Command::Open { account, currency, opening: Some(amount), .. } => {
                let money = money(*amount, *currency);
                AuditAction::OpeningBalance.on(account.to_string(), money)
            }
            Command::Freeze { account, scope, authority } => {
                freeze(*account, *authority, Some(*scope))
            }
            Command::Unfreeze { account, authority } => freeze(*account, *authority, None),
            Command::OperatorFreeze { account, scope } => freeze(*account, Authority::Risk, *scope),
            Command::Direct { name, record, .. } => return directory_change(name, record),
            Command::Make { order, terms, .. } => of_order(order, Input::Terms(terms))?,
            Command::Act { order, action } => of_order(order, Input::Action(action))?,
            // The only transfer that a gateway attributes is the one that collects a debt in suspense.
            Command::Transfer { debit, amount, currency, .. } if is_attributed => {
                let money = money(*amount, *currency);
                AuditAction::Suspense.on(debit.to_string(), format!("debited {money} to collect"))
            }
            Command::PayIncome { payout, .. } => {
                let detail = format!("sent {} of income", money(payout.amount, payout.currency));
                AuditAction::Treasury.on(payout.payee.to_string(), detail)
            }
            _ => return None,
        };
        if let Some(reference) = command.freeze_reference() {
            what.detail = format!("{}{REFERENCE}{reference}", what.detail);
        }
        Some((*tenant, what))
    }

    /// Records the new members that a group's leader reports. The node that made the change records
    /// its actor; this record exists even if that node died first.
    pub(crate) fn audit_report(&mut self, name: &Name, record: &Record) {
        if let (Name::Shard(group), Record::Placement(new)) = (name, record)
            && let Some(Record::Placement(old)) = self.directory.get(name)
            && (&old.voters, &old.learners) != (&new.voters, &new.learners)
            && self.has(Feature::AuditLog)
        {
            let Placement { voters, learners, .. } = new;
            let detail = format!("now has voters {} and learners {}", ids(voters), ids(learners));
            let what = AuditAction::Membership.on(format!("shards/{group}"), detail);
            self.record(&AuditRecord { tenant: CLUSTER, what, by: Attribution::default() });
        }
    }
}

fn money(amount: Amount, currency: Currency) -> String {
    format!("{} {}", currency.display(amount.minor().into()), currency.code())
}

fn ids(nodes: &[u64]) -> String {
    format!("[{}]", nodes.iter().map(u64::to_string).collect::<Vec<_>>().join(", "))
}

pub(super) fn freeze(
    account: AccountId,
    authority: Authority,
    scope: Option<FreezeScope>,
) -> Privileged {
    let authority = match authority {
        Authority::User => "user",
        Authority::Risk => "risk",
        Authority::Judicial => "judicial",
    };
    let change = match scope {
        Some(FreezeScope::Debit) => "placed on debits",
        Some(FreezeScope::All) => "placed on debits and credits",
        None => "lifted",
    };
    AuditAction::Freeze.on(account.to_string(), format!("{authority} freeze {change}"))
}

fn card_gate(bank: u16, record: &Record) -> Privileged {
    let is_forced =
        matches!(record, Record::CardGate(CardGate { state: GateState::Forced(_), .. }));
    let how = if is_forced { "without" } else { "after" };
    let detail = format!("opened its cards {how} booking the payments that a restore had lost");
    AuditAction::Bank.on(format!("banks/{bank}"), detail)
}

fn directory_change(name: &Name, record: &Record) -> Option<(TenantId, Privileged)> {
    let is_set = *record != Record::Gone;
    let permission = if is_set { "allowed" } else { "forbidden" };
    let switch = if *record == Record::Switch(true) { "on" } else { "off" };
    Some(match name {
        Name::Node(_)
        | Name::Shard(_)
        | Name::Alias(..)
        | Name::OverdraftUsed(..)
        | Name::LendingUsed(..)
        | Name::ErasedAliases(_)
        | Name::CredentialCutOff(_)
        | Name::KeyIssuer(_)
        | Name::Restore
        | Name::NoteKey
        | Name::EnvelopesMoved
        | Name::RulePart(..)
        | Name::FraudReport(_, Reporter::Customer, _)
        | Name::EarlierTenant(_) => return None,
        Name::RevokedKey(name, _) if *record != Record::Leaked => api_key(name, &Record::Gone),
        Name::ApiKey(name) | Name::RevokedKey(name, _) => api_key(name, record),
        Name::Table(name, from) => (CLUSTER, table(name, *from, is_set)),
        Name::CardGate(bank) => (CLUSTER, card_gate(*bank, record)),
        Name::Tenant(tenant) => of_tenant(*tenant, tenant_settings(record)),
        Name::TenantPair(one, other) => {
            of_tenant(*one, format!("payments with tenant {} {permission}", other.0))
        }
        Name::ProtectedByDefault(tenant) => {
            of_tenant(*tenant, format!("protection of new wallets switched {switch}"))
        }
        Name::SupportUrl(tenant) => {
            let Record::Table(url) = record else { return None };
            of_tenant(*tenant, format!("support address set to \"{url}\""))
        }
        Name::Setting(tenant, setting) => {
            of_tenant(*tenant, format!("setting {} switched {switch}", setting.name()))
        }
        Name::Asset(tenant, asset) => (*tenant, new_asset(*asset)),
        Name::OverdraftCap(tenant, currency) | Name::LendingCap(tenant, currency) => {
            let kind = if matches!(name, Name::LendingCap(..)) { "lending" } else { "overdraft" };
            let Record::Number(cap) = *record else { return None };
            let detail = format!("{kind} cap set to {} {currency}", currency.display(cap.into()));
            (*tenant, AuditAction::Treasury.on(format!("tenants/{}", tenant.0), detail))
        }
        Name::MerchantFee(tenant, merchant) => {
            (*tenant, AuditAction::Treasury.on(merchant.to_string(), fee_rate(record)))
        }
        Name::Biller(tenant, account) => {
            of_tenant(*tenant, format!("bills from {account} {permission}"))
        }
        Name::RuleFile(tenant) | Name::RulesEnforced(tenant) | Name::FraudReport(tenant, ..) => {
            of_tenant(*tenant, risk_change(record))
        }
        Name::KeptMethods(tenant) => {
            of_tenant(*tenant, "earlier wallets keep their verification methods".to_owned())
        }
        Name::ClosedThrough(tenant) => {
            let Record::Date(date) = record else { return None };
            of_tenant(*tenant, format!("books closed through {date}"))
        }
        Name::AllTenants => {
            let detail = format!("payments between all tenants {permission}");
            (CLUSTER, AuditAction::Tenant.on("cluster", detail))
        }
        Name::Level => {
            let Record::Level(level) = record else { return None };
            (CLUSTER, Privileged::raise(*level))
        }
    })
}

fn table(name: &str, from: Time, is_set: bool) -> Privileged {
    let change = if is_set { "published" } else { "withdrew" };
    let detail = format!("{change} the version effective at {} ms", from.0);
    AuditAction::Table.on(format!("tables/{name}"), detail)
}

fn new_asset(asset: Currency) -> Privileged {
    AuditAction::Treasury.on(format!("assets/{}", asset.letters()), format!("created as {asset}"))
}

fn of_tenant(tenant: TenantId, detail: String) -> (TenantId, Privileged) {
    (tenant, AuditAction::Tenant.on(format!("tenants/{}", tenant.0), detail))
}

fn risk_change(record: &Record) -> String {
    if let Record::RuleFile(file) = record {
        format!("risk rules {:032x} published", file.digest)
    } else if let Record::FraudReport(report) = record {
        format!("{} to {} reported as fraud", report.transfer, report.payee)
    } else if let Record::Withdrawn(transfer) = record {
        format!("report of {transfer} withdrawn")
    } else if *record == Record::Switch(true) {
        "risk rules enforced".to_owned()
    } else {
        "risk rules limited to flags".to_owned()
    }
}

fn fee_rate(record: &Record) -> String {
    let Record::Number(ppm) = record else { return "own fee rate removed".to_owned() };
    format!("fee rate set to {ppm} ppm")
}

fn api_key(name: &str, record: &Record) -> (TenantId, Privileged) {
    let on = |detail: &str| AuditAction::ApiKey.on(format!("keys/{name}"), detail);
    if *record == Record::Leaked {
        return (CLUSTER, on("revoked, and ended the credentials and webhooks in its reach"));
    }
    let Record::ApiKey(key) = record else { return (CLUSTER, on("revoked")) };
    // One bit for each scope; the widest has the highest.
    let scope = match key.scopes {
        0..=1 => "read",
        2..=3 => "tenant",
        4.. => "admin",
    };
    (key.tenant, on(&format!("created with scope {scope}")))
}

fn tenant_settings(record: &Record) -> String {
    let Record::Tenant(TenantRecord { label, rate }) = record else { return "removed".to_owned() };
    match rate {
        Some((rate, burst)) => format!("label '{label}', {rate} requests a second, burst {burst}"),
        None => format!("label '{label}', no rate limit"),
    }
}
