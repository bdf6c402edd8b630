//! Keeps a decision about a fee or a limit from being undone by accident.
//!
//! Each version of a table is whole. So a value is lost if a new version leaves it out, or if a version that is already scheduled
//! does not have it. Both are refused. Only the tables that paycore reads are checked: it does not know the format of others.
//! The ledger rejects a change if the table has changed since it was checked.

use ledger::directory::{Name, Record};
use ledger::{Directory, Rejection, Time};
use products::tables::{self, Change};
use serde_json::Value;
use wire::convert::{ChargeTariff, Refusal, timestamp};

use crate::write::WriteError;

/// The versions of one table, around the one that is published or withdrawn.
pub(super) struct Versions<'a> {
    pub(super) directory: &'a Directory,
    pub(super) tariff: ChargeTariff,
    pub(super) now: Time,
    pub(super) name: &'a str,
    pub(super) effective: Time,
}

impl Versions<'_> {
    pub(super) fn check_publication(
        &self,
        content: &str,
        previous_version: Option<u64>,
    ) -> Result<(), WriteError> {
        // The ledger answers a retry, and rejects any other content for the same time.
        if self.published().is_some() {
            return Ok(());
        }
        let previous = self.directory.table_at(self.name, self.effective);
        let previous = previous.filter(|(.., content)| tables::check(self.name, content).is_ok());
        let version = previous.map_or(0, |(_, version, _)| version);
        if previous_version.is_some_and(|sent| sent != version) {
            return Err(Rejection::TableChanged.into());
        }
        Ok(self.check_values(content)?)
    }

    fn check_values(&self, content: &str) -> Result<(), Refusal> {
        let Some((before, after)) = self.around(content) else { return Ok(()) };
        let written: Value = serde_json::from_str(content).unwrap_or_default();
        let describe = |Change { path, from, to }| format!("`{path}` from {from} to {to}");
        let resets = tables::resets(&self.earlier_values().unwrap_or_default(), &after, &written);
        let resets: Vec<_> = resets.into_iter().map(describe).collect();
        if !resets.is_empty() {
            let resets = resets.join(", and ");
            let why = format!(
                "leaves out values, which would change {resets}; name each with the value that it should have"
            );
            return Err(Refusal::field("table.content", why));
        }
        let undone = self.find_later(&before, &after, |change, later| *later != change.to);
        let Some((Change { path, to, .. }, since, later)) = undone else { return Ok(()) };
        let why = format!(
            "the version of {since} would change `{path}` from {to} to {later}; withdraw that version, publish this one, and then schedule that one again"
        );
        Err(Refusal::field("table.effective_time", why))
    }

    pub(super) fn check_withdrawal(&self) -> Result<(), Refusal> {
        let Some((before, after)) = self.published().and_then(|it| self.around(it)) else {
            return Ok(());
        };
        let kept = self.find_later(&before, &after, |change, later| *later == change.to);
        let Some((Change { path, to, .. }, since, _)) = kept else { return Ok(()) };
        let why = format!(
            "the version of {since} also has `{path}` at {to}, and would bring that change back; withdraw that version first"
        );
        Err(Refusal::field("effective_time", why))
    }

    fn published(&self) -> Option<&str> {
        let record = self.directory.get(&Name::Table(self.name.to_owned(), self.effective))?;
        if let Record::Table(content) = record { Some(content) } else { None }
    }

    /// The values at the effective time, without and with this content. `None` if there is nothing to check, also because the
    /// request is invalid or too late, and gets that error instead.
    fn around(&self, content: &str) -> Option<(Value, Value)> {
        let Self { directory, name, now, effective, .. } = *self;
        let is_initial = effective == Time(0) && directory.table_at(name, now).is_none();
        if !tables::is_built_in(name) || effective <= now && !is_initial {
            return None;
        }
        // A new credit product's first version is compared with the defaults.
        let before = self.earlier_values().or_else(|| self.values(Some("{}"), effective))?;
        Some((before, self.values(Some(content), effective)?))
    }

    fn earlier_values(&self) -> Option<Value> {
        let earlier = self.directory.table_at(self.name, self.effective.minus_ms(1));
        self.values(earlier.map(|(_, _, content)| content), self.effective)
    }

    /// The first change for which a later version's value is a conflict, with that version's time and value.
    fn find_later(
        &self,
        before: &Value,
        after: &Value,
        is_conflict: impl Fn(&Change, &Value) -> bool,
    ) -> Option<(Change, String, Value)> {
        let changes = tables::changes(before, after);
        self.directory.tables_after(self.name, self.effective).find_map(|(since, content)| {
            let later = self.values(Some(content), since)?;
            let change = changes.iter().find(|it| is_conflict(it, it.value_in(&later)))?;
            Some((change.clone(), timestamp(since).to_string(), change.value_in(&later).clone()))
        })
    }

    fn values(&self, content: Option<&str>, at: Time) -> Option<Value> {
        let Self { name, tariff, .. } = *self;
        content.map_or(Ok(()), |content| tables::check(name, content)).ok()?;
        let applied = tables::applied(name, content, at, tariff.fee, tariff.share_cap)?;
        Some(tables::complete(name, serde_json::from_str(&applied).ok()?))
    }
}
