//! The feature level: how a group gets one, when it may be raised, and what it gates.
//! [`crate::feature`] lists the features of each level.
//!
//! Invariant: below the level that introduces an action, terms or an event, apply gives exactly the
//! same result as a release without them.

use std::sync::Arc;

use super::settings::COUNTED_FOR;
use crate::feature::{self, Feature, LEVEL_FIRST, LEVEL_MAX};
use crate::ledger::Ledger;
use crate::model::id::{OrderId, Time};
use crate::orders::product::{Input, Products};
use crate::protocol::audit::AuditEntry;
use crate::protocol::batch::Command;
use crate::protocol::directory::{Name, Record};
use crate::protocol::rejection::Rejection;

/// A feature level that this release does not know. It would misread everything decided since the
/// level was raised.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("feature level {level} is not known to this release, which knows up to {}", LEVEL_MAX)]
pub struct LevelUnknown {
    pub level: u32,
}

/// Given to a product in place of terms or an action from a higher level. No product can decode it,
/// so it is rejected at the same point where an older release rejects the original bytes.
const UNDECODABLE: &[u8] = &[];

impl Ledger {
    #[inline]
    #[must_use]
    pub fn has(&self, feature: Feature) -> bool {
        self.directory.has(feature)
    }

    /// Starts the catch-up work for the features that a level raise has just enabled.
    pub(super) fn begin_features(&mut self, level_before: u32) {
        let level = self.directory.level();
        let is_new = |feature: Feature| feature.is_on_at(level) && !feature.is_on_at(level_before);
        if is_new(Feature::Journals) {
            self.begin_backfill();
        }
        if is_new(Feature::OrderFreezes) {
            self.send_earlier_freezes(|_| true);
        }
        if is_new(Feature::Lists) {
            self.begin_migration();
        }
        if is_new(Feature::ClosedAccountFreezes) {
            self.send_earlier_freezes(|account| account.closed);
        }
        if COUNTED_FOR.into_iter().any(is_new) {
            self.answer_census();
        }
        if is_new(Feature::UniformRules) {
            self.retire_earlier_wallets();
        }
    }

    /// Sets the level that a new group starts at. Called once, for the first entry of its log.
    ///
    /// # Errors
    /// When this release does not know the level. The replica must stop.
    pub fn start_at_level(&mut self, level: u32) -> Result<(), LevelUnknown> {
        if !feature::is_known(level) {
            return Err(LevelUnknown { level });
        }
        if feature::is_recorded(level) {
            let record = Record::Level(level);
            if self.is_meta() {
                // Written before the level, so that no shard mistakes this for an upgraded cluster
                // without tenant isolation.
                self.write_record(&Name::AllTenants, &Record::AllowedUntil(Time(0)));
                self.write_record(&Name::Level, &record);
            } else {
                // Versions belong to the meta group, and start at 1. Its record replaces this one.
                Arc::make_mut(&mut self.directory).take(Name::Level, 0, record);
            }
        }
        Ok(())
    }

    /// The log time from which history is indexed for lists, if it is.
    #[must_use]
    pub fn indexed_since(&self) -> Option<Time> {
        self.has(Feature::Lists).then(|| self.lists_since().unwrap_or_default())
    }

    /// The level rises by one step, and only when every node has reported a release that knows it.
    pub(super) fn check_raise(&self, record: &Record) -> Result<(), Rejection> {
        let Record::Level(level) = *record else { return Err(Rejection::InvalidCommand) };
        let before = self.directory.level();
        if level != feature::step(before, level) {
            return Err(Rejection::InvalidCommand);
        }
        let mut nodes = self.directory.nodes().filter(|(_, node)| !node.is_retired).peekable();
        let no_node = nodes.peek().is_none().then_some(0);
        let too_old =
            nodes.find(|(_, node)| !feature::knows(node.level_max, level)).map(|(node, _)| node);
        match too_old.or(no_node).or_else(|| self.unreported_member()) {
            // An older release knows no step of two levels, and its replicas must get the same result.
            Some(_) if level != before.saturating_add(1) => Err(Rejection::InvalidCommand),
            Some(node) => Err(Rejection::LevelNotReady { level: level.into(), node }),
            None => Ok(()),
        }
    }

    /// A node that holds a replica and has not reported its release yet.
    fn unreported_member(&self) -> Option<u64> {
        let groups = self.directory.placements().map(|(_, placement)| placement);
        let mut members = groups.flat_map(|group| group.voters.iter().chain(&group.learners));
        members.find(|node| self.directory.get(&Name::Node(**node)).is_none()).copied()
    }

    /// Makes apply stop after this request if the record is a level that this release lacks.
    pub(super) const fn note_level(&mut self, record: &Record) {
        if let Record::Level(level) = *record
            && !feature::is_known(level)
        {
            self.unknown_level = Some(LevelUnknown { level });
        }
    }

    fn is_in_force(&self, needs: impl FnOnce() -> u32) -> bool {
        feature::allows(self.directory.level(), needs)
    }

    /// An order's terms as its product may see them at the present level.
    pub(crate) fn terms_in_force<'a>(&self, order: OrderId, terms: &'a [u8]) -> &'a [u8] {
        if self.is_in_force(|| self.products.level(order, Input::Terms(terms))) {
            terms
        } else {
            UNDECODABLE
        }
    }

    /// An action as its product may see it at the present level.
    pub(crate) fn action_in_force<'a>(&self, order: OrderId, action: &'a [u8]) -> &'a [u8] {
        let is_known = self.is_in_force(|| self.products.level(order, Input::Action(action)));
        if is_known { action } else { UNDECODABLE }
    }

    /// Whether an event may be reported. Only the reporting shard checks this, because the
    /// receiving shard may learn of a new level later and must still keep the event.
    pub(crate) fn is_event_in_force(&self, event: &[u8]) -> bool {
        self.is_in_force(|| self.products.event_level(event))
    }
}

impl Command {
    /// The feature level that the command needs. Below that level, the leader does not propose it.
    #[must_use]
    pub fn level(&self, products: &dyn Products) -> u32 {
        match self {
            Self::SetLimit { .. } => Feature::Overdrafts.level(),
            Self::PayIncome { .. } => Feature::IncomePayouts.level(),
            Self::Direct { name, record, .. } => level_of_change(name, record),
            Self::Open { kind, .. } if kind.has_limit() => Feature::Overdrafts.level(),
            Self::Open { currency, .. }
            | Self::Transfer { currency, .. }
            | Self::MultiTransfer { currency, .. }
            | Self::Hold { currency, .. }
            | Self::Make { currency, .. }
                if currency.is_asset() =>
            {
                Feature::Assets.level()
            }
            Self::Make { order, terms, .. } => products.level(*order, Input::Terms(terms)),
            Self::Act { order, action } => products.level(*order, Input::Action(action)),
            Self::Allow(allowed) => allowed.command.level(products),
            Self::Attached(_) if self.is_denial() => Feature::MarkedPayments.level(),
            Self::Attached(_) if self.is_dated_post() => Feature::DatedPosts.level(),
            Self::Attached(attached) => {
                attached.command.level(products).max(attached.attachments.level())
            }
            Self::Audit { entry, .. } if matches!(**entry, AuditEntry::Subject(..)) => {
                Feature::ErasedPayers.level()
            }
            Self::Audit { entry, .. } if matches!(**entry, AuditEntry::OperatorWrite(_)) => {
                Feature::OperatorWrites.level()
            }
            Self::Transaction { action, .. } => action.feature().level(),
            Self::OperatorFreeze { .. } => Feature::OperatorFreezes.level(),
            Self::Remember { .. } => Feature::CardRecovery.level(),
            Self::Backfill { .. } => Feature::Journals.level(),
            Self::Audit { .. } => Feature::AuditLog.level(),
            Self::SetMetadata { .. } => Feature::Attachments.level(),
            Self::Open { .. }
            | Self::Freeze { .. }
            | Self::Unfreeze { .. }
            | Self::Close { .. }
            | Self::Transfer { .. }
            | Self::MultiTransfer { .. }
            | Self::Hold { .. }
            | Self::Post { .. }
            | Self::Void { .. }
            | Self::Reverse { .. }
            | Self::ForgetKeys { .. }
            | Self::Deliver { .. }
            | Self::Cut { .. }
            | Self::Report { .. }
            | Self::WholeCut { .. }
            | Self::StateCut { .. }
            | Self::Deny { .. }
            | Self::Defer(_) => LEVEL_FIRST,
            #[cfg(next_level)]
            Self::Extend { .. } => Feature::NextRelease.level(),
        }
    }
}

/// The first arm that fits decides.
const fn level_of_change(name: &Name, record: &Record) -> u32 {
    let feature = match (name, record) {
        (Name::CredentialCutOff(_) | Name::RevokedKey(..) | Name::KeyIssuer(_), _)
        | (_, Record::Leaked) => Feature::LeakedKeys,
        (Name::CardGate(_) | Name::NoteKey, _) | (_, Record::CardGate(_) | Record::Secret(_)) => {
            Feature::CardRecovery
        }
        (Name::Restore, _) => Feature::RestoredAccess,
        (_, Record::RuleFile(_) | Record::FraudReport(_) | Record::Withdrawn(_)) => {
            Feature::RiskRules
        }
        _ if name.risk_of().is_some() => Feature::RiskRules,
        _ if name.is_treasury() => Feature::Overdrafts,
        (Name::Setting(_, setting), _) => setting.feature(),
        (Name::EarlierTenant(_), _) => Feature::TenantSettings,
        (Name::SupportUrl(_), _) => Feature::SupportUrls,
        (Name::ErasedAliases(_), _) | (_, Record::DeletedAlias(_)) => Feature::Erasure,
        (Name::Biller(..), _) => Feature::HouseholdBills,
        (Name::KeptMethods(_), _) => Feature::EnabledMethods,
        (Name::EnvelopesMoved, _) => Feature::LocalEnvelopes,
        (Name::LendingCap(..) | Name::LendingUsed(..), _) => Feature::LendingCaps,
        (Name::ClosedThrough(_), _) | (_, Record::Date(_)) => Feature::ValueDates,
        (Name::ProtectedByDefault(_), _) | (_, Record::Switch(_)) => Feature::ProtectedWallets,
        (Name::AllTenants | Name::TenantPair(..), _)
        | (_, Record::Allowed | Record::AllowedUntil(_)) => Feature::TenantIsolation,
        _ => return LEVEL_FIRST,
    };
    feature.level()
}
