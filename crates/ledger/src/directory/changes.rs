//! Directory changes, and their replication to the shards.
//!
//! The meta group validates each change. A shard stores what arrives over its channel without
//! further checks.

use std::sync::Arc;

use crate::directory::{Directory, HEARTBEAT_EVERY_MS, Heard, NodeRecord, TABLE_NOTICE_MS};
use crate::feature::{self, Feature};
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::id::{TenantId, Time};
use crate::protocol::batch::Request;
use crate::protocol::directory::{Name, Record};
use crate::protocol::message::Message;
use crate::protocol::outcome::{Answer, Posted};
use crate::protocol::rejection::Rejection;
use crate::protocol::treasury::LoanBook;

impl Ledger {
    /// The directory: all of it in the meta group, and the relevant part in a shard.
    #[must_use]
    pub fn directory(&self) -> &Directory {
        &self.directory
    }

    /// When the meta group's next heartbeat is due. `None` in a shard.
    pub(crate) fn next_heartbeat(&self) -> Option<Time> {
        self.is_meta().then(|| match self.directory.told() {
            Time(0) => Time(0),
            told => told.plus_ms(HEARTBEAT_EVERY_MS),
        })
    }

    pub(crate) fn is_meta(&self) -> bool {
        self.books.shard == self.books.shards.meta()
    }

    /// Writes a record. A tenant may write its own aliases, assets and defaults, and the operator
    /// may write any.
    pub(crate) fn direct(
        &mut self,
        request: &Request,
        name: &Name,
        record: &Record,
        fetched: &Fetched,
    ) -> Result<(), Rejection> {
        let tenant = request.tenant;
        let is_too_new = (name.is_treasury() && !self.has(Feature::Overdrafts))
            || (name.is_erased_trail() && !self.has(Feature::ErasedTrails));
        if !self.is_meta() || !name.takes(record) || is_too_new {
            return Err(Rejection::InvalidCommand);
        }
        let is_own = matches!(name, Name::Alias(owner, _) | Name::Asset(owner, _) | Name::ProtectedByDefault(owner) | Name::SupportUrl(owner) | Name::ClosedThrough(owner) | Name::Biller(owner, _) if *owner == tenant);
        if tenant != TenantId(0) && !is_own && name.risk_of() != Some(tenant) {
            return Err(Rejection::InvalidCommand);
        }
        if matches!(name, Name::AllTenants | Name::TenantPair(..)) {
            return self.set_permission(name, *record == Record::Allowed);
        }
        if name.risk_of().is_some() {
            return self.change_risk(name, record);
        }
        if *record == Record::Leaked {
            return self.revoke_leaked(request, name);
        }
        let is_known = self.directory.get(name);
        if is_known == Some(record) {
            return Ok(());
        }
        if is_known.is_none() && *record == Record::Gone {
            return Err(Rejection::RecordNotFound);
        }
        self.check_record(name, record, fetched)?;
        self.check_table_unchanged(request, name)?;
        if !self.directory.has_room(name) {
            return Err(Rejection::DirectoryFull);
        }

        self.note_issuer(request, name, record)?;
        self.note_rotation(name, record);
        self.open_census(name, record);
        self.date_change(name, record);
        self.begin_envelope_move(name, record, self.now);
        self.write_record(name, self.alias_tombstone(name, record).as_ref().unwrap_or(record));
        if let Name::LendingCap(tenant, currency) = *name {
            self.share_new_cap(LoanBook { tenant, currency });
        }
        Ok(())
    }

    fn change_risk(&mut self, name: &Name, record: &Record) -> Result<(), Rejection> {
        if !self.has(Feature::RiskRules) {
            return Err(Rejection::InvalidCommand);
        }
        match (name, record) {
            (&Name::RulePart(tenant, _, number), _) => self.write_rule_part(tenant, number, record),
            (&Name::RuleFile(tenant), Record::RuleFile(file)) => self.switch_rules(tenant, **file),
            (&Name::FraudReport(tenant, by, _), Record::FraudReport(report)) => {
                self.add_fraud_report(tenant, by, report)
            }
            (&Name::FraudReport(tenant, ..), &Record::Withdrawn(transfer)) => {
                self.withdraw_fraud_reports(tenant, transfer)
            }
            _ => self.write_if_room(name, record),
        }
    }

    pub(super) fn write_if_room(&mut self, name: &Name, record: &Record) -> Result<(), Rejection> {
        if !self.directory.has_room(name) {
            return Err(Rejection::DirectoryFull);
        }
        if self.directory.get(name) != Some(record) {
            self.write_record(name, record);
        }
        Ok(())
    }

    /// The gateway compares a table's versions, because the ledger cannot read them. That holds only if none has changed since.
    fn check_table_unchanged(&self, request: &Request, name: &Name) -> Result<(), Rejection> {
        let checked = request.command.attachments().and_then(|it| it.checked_version);
        let checked = checked.filter(|_| self.has(Feature::CheckedTables));
        let (Name::Table(table, _), Some(checked)) = (name, checked) else { return Ok(()) };
        let names = self.directory.names_from(Name::Table(table.clone(), Time(0)));
        let mut versions = names.take_while(|it| matches!(it, Name::Table(it, _) if it == table));
        let has_changed = versions.any(|it| self.directory.version_of(it) > checked);
        if has_changed { Err(Rejection::TableChanged) } else { Ok(()) }
    }

    /// The checks that are specific to each kind of name. The record differs from the current one.
    fn check_record(
        &self,
        name: &Name,
        record: &Record,
        fetched: &Fetched,
    ) -> Result<(), Rejection> {
        let is_taken = self.directory.get(name).is_some() && *record != Record::Gone;
        let earliest = self.now.plus_ms(TABLE_NOTICE_MS);
        let is_initial = |at| *record != Record::Gone && self.is_initial_table(at, fetched);
        let needs = |feature| self.has(feature).then_some(()).ok_or(Rejection::InvalidCommand);
        match name {
            // Only reports from nodes and shards change these.
            Name::Node(_)
            | Name::Shard(_)
            | Name::OverdraftUsed(..)
            | Name::LendingUsed(..)
            | Name::EarlierTenant(_)
            | Name::ErasedAliases(_)
            | Name::CredentialCutOff(_)
            | Name::KeyIssuer(_)
            | Name::Restore
            | Name::NoteKey
            | Name::EnvelopesMoved => Err(Rejection::InvalidCommand),
            Name::Asset(tenant, asset) => self.directory.check_new_asset(*tenant, *asset),
            Name::OverdraftCap(tenant, of) => self.directory.check_cap(*tenant, *of, record),
            Name::ProtectedByDefault(_) => needs(Feature::ProtectedWallets),
            Name::Setting(_, setting)
                if !self.has(setting.feature()) || self.has(Feature::UniformRules) =>
            {
                Err(Rejection::InvalidCommand)
            }
            Name::LendingCap(..) => needs(Feature::LendingCaps),
            Name::SupportUrl(_) => needs(Feature::SupportUrls),
            Name::RevokedKey(..) => needs(Feature::LeakedKeys),
            Name::KeptMethods(_) => needs(Feature::EnabledMethods),
            Name::Biller(tenant, account) => {
                needs(Feature::HouseholdBills)?;
                self.directory.check_biller(*tenant, *account)
            }
            Name::Tenant(_)
            | Name::Setting(..)
            | Name::AllTenants
            | Name::MerchantFee(..)
            | Name::RuleFile(_)
            | Name::RulePart(..)
            | Name::RulesEnforced(_)
            | Name::FraudReport(..)
            | Name::TenantPair(..) => Ok(()),
            Name::Alias(..) if matches!(record, Record::Alias(it) if self.is_erased(*it)) => {
                Err(Rejection::AccountClosed)
            }
            Name::Table(_, effective) if *effective < earliest && !is_initial(*effective) => {
                Err(Rejection::TableTooSoon { earliest })
            }
            // A name must be deleted before it is reassigned.
            Name::ApiKey(_) | Name::Alias(..) | Name::Table(..) => {
                (!is_taken).then_some(()).ok_or(Rejection::NameTaken)
            }
            Name::CardGate(bank) => self.directory.check_opening(*bank, record),
            Name::ClosedThrough(_) => self.check_period_end(record),
            Name::Level => self.check_raise(record),
        }
    }

    /// Applies a node's report about itself or about a group that it leads. A report has no
    /// idempotency key: a repeated or stale one changes nothing.
    pub(crate) fn report(
        &mut self,
        position: u16,
        tenant: TenantId,
        name: &Name,
        record: &Record,
    ) -> Answer {
        let outcome = if tenant == TenantId(0) && self.is_meta() && name.takes(record) {
            self.check_report(name, record)
        } else {
            Err(Rejection::InvalidCommand)
        };
        let outcome = outcome.map(|is_new| {
            if is_new {
                self.audit_report(name, record);
                self.write_record(name, record);
            }
            Posted { transfer: self.transfer_at(position), at: self.now }
        });
        Answer { outcome, replayed: false }
    }

    /// Validates a report, and returns whether it changes anything.
    fn check_report(&self, name: &Name, record: &Record) -> Result<bool, Rejection> {
        let known = self.directory.get(name);
        match (name, record, known) {
            (Name::Node(node), Record::Node(new), known) => {
                let is_too_old =
                    !new.is_retired && !feature::knows(new.level_max, self.directory.level());
                let is_kept = new.is_retired && self.directory.is_placed(*node);
                let is_other = match known {
                    // A node id is bound to one disk, and retirement is permanent.
                    Some(Record::Node(NodeRecord { disk, is_retired, .. })) => {
                        *disk != new.disk || (*is_retired && !new.is_retired)
                    }
                    Some(_) | None => false,
                };
                if is_too_old || is_kept || is_other {
                    return Err(Rejection::InvalidCommand);
                }
            }
            (Name::Shard(shard), Record::Placement(new), known) => {
                if *shard > self.books.shards.meta() {
                    return Err(Rejection::InvalidCommand);
                }
                if let Some(Record::Placement(old)) = known
                    && new.index <= old.index
                {
                    return Ok(false);
                }
            }
            _ => return Err(Rejection::InvalidCommand),
        }
        if !self.directory.has_room(name) {
            return Err(Rejection::DirectoryFull);
        }
        Ok(known != Some(record))
    }

    pub(crate) fn write_record(&mut self, name: &Name, record: &Record) {
        let version = Arc::make_mut(&mut self.directory).write(name.clone(), record.clone());
        self.note_level(record);
        if name.is_for_shards() {
            let (name, record) = (name.clone(), record.clone());
            self.broadcast(&Message::Record { name, version, record });
        }
    }

    /// Sends the meta group's log time to every shard, if a heartbeat is due.
    pub(crate) fn send_due_heartbeat(&mut self) {
        if self.next_heartbeat().is_some_and(|due| due <= self.now) && self.now > Time(0) {
            self.note_creation();
            self.end_envelope_move();
            self.delete_expired_reports();
            Arc::make_mut(&mut self.directory).record_heartbeat(self.now);
            self.broadcast(&Message::Told(self.now));
        }
    }

    /// Sends the meta group one acknowledgement for all of its messages in this batch.
    pub(crate) fn answer_meta(&mut self) {
        if std::mem::take(&mut self.output.owes_meta_ack) {
            let (at, version) = (self.directory.told(), self.directory.version());
            self.channels.send(self.books.shards.meta(), Message::Heard { at, version });
        }
    }

    fn broadcast(&mut self, message: &Message) {
        for shard in 0..self.books.shards.count() {
            self.channels.send(shard, message.clone());
        }
    }

    /// Stores a record of the meta group in a shard.
    pub(super) fn take_record(&mut self, name: &Name, version: u64, record: &Record) {
        let level_before = self.directory.level();
        Arc::make_mut(&mut self.directory).take(name.clone(), version, record.clone());
        self.begin_features(level_before);
        if let Name::LendingCap(tenant, currency) = *name {
            self.lending.release(LoanBook { tenant, currency }, 0, self.now);
        }
        if let Name::CredentialCutOff(whose) = *name {
            self.cut_off_endpoints(whose);
        }
        self.note_level(record);
    }

    /// Applies a directory message. Rejects one that was sent in the wrong direction.
    pub(crate) fn apply_directory_message(
        &mut self,
        from: u16,
        message: &Message,
    ) -> Result<(), Rejection> {
        let is_from_meta = from == self.books.shards.meta();
        match (message, is_from_meta) {
            (Message::Record { name, version, record }, true) => {
                let is_adopted = self.has(Feature::RestoredSchedules)
                    && *version <= self.directory.version_of(name);
                if !is_adopted {
                    self.take_record(name, *version, record);
                }
                self.output.owes_meta_ack = true;
            }
            (Message::Told(at), true) => {
                Arc::make_mut(&mut self.directory).record_heartbeat(*at);
                self.output.owes_meta_ack = true;
            }
            (Message::Heard { at, version }, false) if self.is_meta() => {
                let heard = Heard { at: *at, version: *version };
                Arc::make_mut(&mut self.directory).record_ack(from, heard);
                self.close_census();
            }
            (Message::Record { name: Name::EarlierTenant(Some(tenant)), .. }, false)
                if self.is_meta() =>
            {
                self.count_tenant(*tenant);
            }
            // The wrong sender or receiver for this message.
            _ => return Err(Rejection::InvalidCommand),
        }
        Ok(())
    }
}
