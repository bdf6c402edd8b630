//! Each tenant's file of risk rules, which the ledger stores and does not read.
//!
//! A file can be longer than a log record, so it arrives in parts. A tenant has two sets of them. Parts are written to the set that
//! is not in force, and then one record switches to that set, if its hash is the expected one.
//!
//! Invariant: a payment sees the whole old file or the whole new one, on every shard.

use std::any::Any;
use std::sync::{Arc, OnceLock};

use crate::directory::Directory;
use crate::feature::Feature;
use crate::hash;
use crate::ledger::Ledger;
use crate::model::id::TenantId;
use crate::protocol::directory::{Name, Record};
use crate::protocol::rejection::Rejection;
use crate::protocol::risk::RuleFile;

/// What the products have made of a rule file. It follows from the file, so it is no part of the state.
#[derive(Clone, Debug, Default)]
pub(super) struct Compiled(Arc<OnceLock<Box<dyn Any + Send + Sync>>>);

impl PartialEq for Compiled {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Compiled {}

impl Directory {
    /// The text of a tenant's rules, if it has published any.
    #[must_use]
    pub fn rule_text(&self, tenant: TenantId) -> Option<String> {
        self.text_of(tenant, self.rule_file(tenant)?)
    }

    /// A tenant's published rules. `compile` runs once for each version.
    #[inline]
    pub fn compiled_rules<T: Any + Send + Sync>(
        &self,
        tenant: TenantId,
        compile: impl FnOnce(Option<String>) -> T,
    ) -> Option<&T> {
        let Compiled(rules) = self.compiled.get(&tenant)?;
        rules.get_or_init(|| Box::new(compile(self.rule_text(tenant)))).downcast_ref()
    }

    /// Whether a tenant's rules may stop payments. One from before the rules starts with flags, because its programs may not
    /// answer a challenge.
    #[must_use]
    pub fn enforces_rules(&self, tenant: TenantId) -> bool {
        match self.get(&Name::RulesEnforced(tenant)) {
            Some(choice) => *choice == Record::Switch(true),
            None => self.has(Feature::RiskRules) && !self.predates(tenant, Feature::RiskRules),
        }
    }

    /// Whether a tenant's rules only flag, although it has never chosen so.
    #[must_use]
    pub fn flags_unasked(&self, tenant: TenantId) -> bool {
        self.get(&Name::RulesEnforced(tenant)).is_none() && !self.enforces_rules(tenant)
    }

    fn rule_file(&self, tenant: TenantId) -> Option<RuleFile> {
        if let Record::RuleFile(file) = self.get(&Name::RuleFile(tenant))? {
            Some(**file)
        } else {
            None
        }
    }

    fn text_of(&self, tenant: TenantId, file: RuleFile) -> Option<String> {
        let part = |number| {
            let record = self.get(&Name::RulePart(tenant, file.set, number))?;
            if let Record::Table(text) = record { Some(text.as_str()) } else { None }
        };
        let text: String = (0..file.parts).map(part).collect::<Option<_>>()?;
        (hash::name(text.as_bytes()) == file.digest).then_some(text)
    }

    fn spare_set(&self, tenant: TenantId) -> bool {
        self.rule_file(tenant).is_some_and(|file| !file.set)
    }
}

impl Ledger {
    pub(super) fn write_rule_part(
        &mut self,
        tenant: TenantId,
        number: u8,
        text: &Record,
    ) -> Result<(), Rejection> {
        let name = Name::RulePart(tenant, self.directory.spare_set(tenant), number);
        self.write_if_room(&name, text)
    }

    /// Fails if another publication has replaced a part, or has switched the sets.
    pub(super) fn switch_rules(
        &mut self,
        tenant: TenantId,
        file: RuleFile,
    ) -> Result<(), Rejection> {
        if self.directory.rule_file(tenant).is_some_and(|it| it.digest == file.digest) {
            return Ok(());
        }
        let file = RuleFile { set: self.directory.spare_set(tenant), ..file };
        self.directory.text_of(tenant, file).ok_or(Rejection::TableChanged)?;
        self.write_if_room(&Name::RuleFile(tenant), &Record::RuleFile(Box::new(file)))
    }
}
