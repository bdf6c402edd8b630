//! The text in audit records. The books hash its ciphertext, so they verify after an erasure.

use crate::codec;
use crate::ledger::Ledger;
use crate::model::id::AccountId;
use crate::privacy::{Cipher, Rewrite};
use crate::protocol::audit::{AUDIT_RECORDS, AuditAction, AuditRecord, REFERENCE};
use crate::protocol::child::Parent;

impl Ledger {
    /// A record as it is stored.
    pub(crate) fn protect_record(&mut self, record: &AuditRecord) -> AuditRecord {
        let (mut record, mut has_text) = (record.clone(), false);
        self.rewrite_record(&mut record, &mut |text| has_text |= !text.is_empty());
        if has_text {
            let wallet = account_of(&record).and_then(|id| self.personal(id));
            let cipher: Cipher =
                wallet.map_or(self.output.author.cipher, |it| self.kept_cipher(it));
            self.rewrite_record(&mut record, &mut |text| *text = cipher.text(text));
        }
        record
    }

    /// A stored audit record as the operator reads it. `None` for a child of another kind.
    #[must_use]
    pub fn reveal_record(&self, parent: Parent, value: &[u8]) -> Option<Vec<u8>> {
        let mut record =
            (parent.family == AUDIT_RECORDS).then(|| codec::get_cold(value).ok())??;
        let wallet = account_of(&record);
        self.rewrite_record(&mut record, &mut |text| self.reveal(wallet, text));
        let mut bytes = Vec::with_capacity(value.len());
        codec::put_cold(&record, &mut bytes);
        Some(bytes)
    }

    fn rewrite_record(&self, AuditRecord { what, by, .. }: &mut AuditRecord, each: Rewrite<'_>) {
        each(&mut by.reason);
        if let Some(mut alias) = what.subject.strip_prefix("aliases/").map(str::to_owned) {
            each(&mut alias);
            what.subject = format!("aliases/{alias}");
        }
        if what.action == AuditAction::Freeze
            && let Some((change, reference)) = what.detail.split_once(REFERENCE)
        {
            let mut reference = reference.to_owned();
            each(&mut reference);
            what.detail = format!("{change}{REFERENCE}{reference}");
        }
        if let Some(rules) = self.products.text_rules() {
            rules.audited(what, each);
        }
    }
}

fn account_of(record: &AuditRecord) -> Option<AccountId> {
    record.what.subject.parse().ok()
}
