//! `paycore audit log` and `paycore audit seals`.

use app::exit::Failure;
use app::output::time;
use app::{Invocation, block_on};
use clap::builder::PossibleValuesParser;
use client::AuditFilter;
use ledger::{AuditAction, TenantId};
use strum::IntoEnumIterator as _;
use wire::convert::read_time;
use wire::proto::v1;

use crate::commands::context::CliContext;
use crate::commands::list::flags::ListFlags;

/// List privileged actions
///
/// Shows who did what, when and why. With --tenant, lists only the actions that concern that tenant.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore audit log --action freeze")]
pub(super) struct Log {
    /// List only actions of this kind
    #[arg(long, value_name = "ACTION", value_parser = PossibleValuesParser::new(AuditAction::iter().map(AuditAction::name)))]
    action: Option<String>,
    /// List only actions on this subject, such as an account or keys/NAME
    #[arg(long, value_name = "SUBJECT")]
    subject: Option<String>,
    /// List only actions by this actor, such as key:NAME
    #[arg(long, value_name = "ACTOR")]
    actor: Option<String>,
    #[command(flatten)]
    page: ListFlags,
}

impl Log {
    pub(super) fn run(&self, invocation: &Invocation) -> Result<(), Failure> {
        let context = CliContext::new(invocation)?;
        let filter = self.filter(&context)?;
        let page = block_on(async {
            let client = context.connect().await?;
            Ok(self
                .page
                .search(async |query| client.list_audit_records(&filter, query).await)
                .await?)
        })?;
        let header = ["time", "action", "tenant", "subject", "detail", "actor", "reason"];
        ListFlags::show(context.screen(), &page, header, |record| {
            let action = record.action().as_str_name().replace("AUDIT_ACTION_", "").to_lowercase();
            let at = time(record.create_time.as_ref().and_then(read_time).unwrap_or_default());
            let v1::AuditRecord { tenant, subject, detail, actor, reason, .. } = record.clone();
            let json = transcode::to_json(record);
            let subject = subject.parse().map_or(subject, |account| context.name(account));
            (json, [at, action, tenant.to_string(), subject, detail, actor, reason])
        })
    }

    fn filter(&self, context: &CliContext<'_>) -> Result<AuditFilter, Failure> {
        let action = self.action.as_deref().unwrap_or_default().to_uppercase();
        let action = v1::AuditAction::from_str_name(&format!("AUDIT_ACTION_{action}"));
        let subject = match self.subject.as_deref() {
            Some(account) if account.starts_with("acc_") => {
                // The log spans all tenants, so the name may be one that the operator gave for another.
                let found = match context.aliases().given(account).as_slice() {
                    [only] if context.credentials().tenant.is_none() => {
                        context.find_account(account)?.unwrap_or(*only)
                    }
                    _ => context.account(account)?,
                };
                Some(found.to_string())
            }
            other => other.map(str::to_owned),
        };
        let mut filter = AuditFilter::default().action(action.unwrap_or_default());
        if let Some(subject) = subject {
            filter = filter.subject(subject);
        }
        if let Some(actor) = &self.actor {
            filter = filter.actor(actor);
        }
        Ok(match context.credentials().tenant {
            Some(tenant) => filter.tenant(TenantId(tenant)),
            None => filter,
        })
    }
}

/// One for each of 64 shards, and one for the meta group.
const SEALS_OF_A_DAY_MAX: u32 = 65;

/// List the hash that seals each shard's days
///
/// Keep these hashes outside the cluster, and pass them to `paycore audit verify --trusted-hash`. The highest shard
/// number is the meta group. With the default limit, a page that cannot hold one day's seals is lengthened.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore audit seals --limit 4")]
pub(super) struct Seals {
    #[command(flatten)]
    page: ListFlags,
}

impl Seals {
    pub(super) fn run(&self, invocation: &Invocation) -> Result<(), Failure> {
        let (settings, query) = (&invocation.settings.client, self.page.query());
        let page = block_on(async {
            let client = settings.connect().await?;
            let page = client.list_seals(&query).await?;
            if self.page.has_default_limit() && may_lack_shards(&page) {
                return Ok(client.list_seals(&query.limit(SEALS_OF_A_DAY_MAX)).await?);
            }
            Ok(page)
        })?;
        ListFlags::show(&invocation.screen, &page, ["date", "shard", "hash"], |seal| {
            let v1::DaySeal { shard, date, hash } = seal.clone();
            (transcode::to_json(seal), [date, shard.to_string(), hash])
        })
    }
}

/// Whether a page ends within its first day.
fn may_lack_shards(page: &client::ListPage<v1::DaySeal>) -> bool {
    page.next_cursor.is_some() && page.items.is_sorted_by(|one, next| one.date == next.date)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_that_ends_within_its_first_day_may_lack_shards() {
        let lacks = |dates: [&str; 2], cursor: &str| {
            let seals =
                dates.map(|date| v1::DaySeal { date: date.to_owned(), ..Default::default() });
            may_lack_shards(&client::ListPage::new(seals.into(), cursor.to_owned()))
        };
        assert!(lacks(["2027-03-02", "2027-03-02"], "more"));
        assert!(!lacks(["2027-03-02", "2027-03-02"], ""));
        assert!(!lacks(["2027-03-02", "2027-03-01"], "more"));
    }
}
