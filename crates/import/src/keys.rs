//! Idempotency keys and bookmark names. Each is a hash of what it stands for, so every run computes the same ones.
//!
//! They are stored in the cluster and must never change: a release that computed other keys would pay everything again.

use ledger::AccountId;
use sha2::{Digest, Sha256};

use super::row::Row;
use crate::history::hex;

/// How many times a rejected payment can be retried, each time under a new key.
pub(super) const RETRIES_MAX: usize = 100;

/// What identifies a row when the map has no `identity`.
#[derive(Clone, Copy, Debug)]
pub(super) enum Scheme {
    /// Its payer, payee, amount and value date. Rows that are alike are numbered.
    Content,
    /// Its line in the file with this digest. Feature level 1 uses this.
    Line([u8; 32]),
}

#[derive(Clone, Debug)]
pub(super) struct Keys {
    pub(super) namespace: String,
    /// What is hashed after the namespace: see [`crate::salt`].
    pub(super) salt: String,
    /// The SHA-256 of the file.
    pub(super) digest: [u8; 32],
    /// The sheet that the user chose, or empty.
    pub(super) sheet: String,
    pub(super) has_identity: bool,
}

impl Keys {
    /// The key of one row's payment in one period.
    pub(super) fn payment(&self, scheme: Scheme, row: &Row, period: u32) -> String {
        let hash = match (&row.identity, scheme) {
            (Some(identity), _) => {
                self.within(b"paycore/import/identity").chain_update(identity).chain_update([0])
            }
            (None, Scheme::Line(digest)) => begin(b"paycore/import/row")
                .chain_update(digest)
                .chain_update(row.line.to_be_bytes()),
            (None, Scheme::Content) => self
                .within(b"paycore/import/content")
                .chain_update(row.payer.to_u128().to_be_bytes())
                .chain_update(row.payee.to_u128().to_be_bytes())
                .chain_update(row.amount.minor().to_be_bytes())
                .chain_update(row.occurrence.to_be_bytes())
                .chain_update(wire::convert::value_date_text(row.value_date)),
        };
        hex(hash.chain_update(period.to_be_bytes()))
    }

    /// The key of the next attempt after a rejection.
    pub(super) fn retry(key: &str) -> String {
        hex(begin(b"paycore/import/retry").chain_update(key))
    }

    /// The key under which `--pay-again` repeats a payment.
    pub(super) fn again(key: &str, label: &str) -> String {
        hex(begin(b"paycore/import/again").chain_update(key).chain_update(label))
    }

    /// The digest for line keys if the first release reads the file differently. It distinguishes
    /// that release's runs from newer ones.
    pub(super) fn table_digest(&self) -> [u8; 32] {
        self.table().finalize().into()
    }

    /// The bookmark that holds the fingerprint of the payments first read from this file.
    pub(super) fn file_bookmark(&self) -> String {
        format!("import/file/{}", hex(self.table()))
    }

    /// The bookmark that exists if the rejected key is retried. An identity is the same payment in
    /// every file, so all files share its bookmark. Other rows have one for each file.
    pub(super) fn retry_bookmark(&self, key: &str) -> String {
        if self.has_identity {
            return format!("import/retry/{key}");
        }
        format!("{}/retry/{key}", self.file_bookmark())
    }

    /// The bookmark that is written when a key is rejected, because a rejection has no time.
    pub(super) fn rejection_bookmark(key: &str) -> String {
        format!("import/rejected/{key}")
    }

    /// The bookmark that exists if the payment was still unpaid when the `--pay-again` label first
    /// saw it. Such a payment is made under its ordinary key.
    pub(super) fn new_row_bookmark(key: &str, label: &str) -> String {
        format!("import/new/{}", Self::again(key, label))
    }

    /// The bookmark that holds the batch name of one run.
    pub(super) fn run_bookmark(&self, number: u64) -> String {
        format!("{}/{number}", self.run_log())
    }

    /// The log of the namespace's runs.
    pub(super) fn run_log(&self) -> String {
        format!("import/run/{}", self.namespace)
    }

    /// The log of the namespaces that have used a batch name.
    pub(super) fn batch_log(batch: &str) -> String {
        format!("import/batch/{}", hex(begin(b"paycore/import/batch").chain_update(batch)))
    }

    /// The name of a bookmark of some kind about a subject in this namespace.
    pub(super) fn bookmark(&self, kind: &str, subject: &str) -> String {
        format!(
            "import/{kind}/{}",
            hex(self.within(b"paycore/import/bookmark").chain_update(subject))
        )
    }

    fn table(&self) -> Sha256 {
        self.within(b"paycore/import/table").chain_update(self.digest).chain_update(&self.sheet)
    }

    fn within(&self, kind: &[u8]) -> Sha256 {
        begin(kind).chain_update(&self.namespace).chain_update(&self.salt).chain_update([0])
    }

    /// The key that opens an account, whichever file names it first.
    pub(super) fn open(&self, account: AccountId) -> String {
        hex(self.within(b"paycore/import/open").chain_update(account.to_u128().to_be_bytes()))
    }
}

/// The zero byte separates the kind from the rest of the input.
fn begin(kind: &[u8]) -> Sha256 {
    Sha256::new().chain_update(kind).chain_update([0])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_never_change() {
        let keys = Keys {
            namespace: "berka".to_owned(),
            salt: String::new(),
            digest: [7; 32],
            sheet: String::new(),
            has_identity: false,
        };
        let (payer, payee) = (AccountId::from_u128(1), AccountId::from_u128(2));
        let amount = ledger::Amount::from_minor(5).unwrap();
        let row = Row {
            line: 1,
            payer,
            payee,
            amount,
            identity: None,
            occurrence: 0,
            cells: 0,
            plain_identity: None,
            dated: crate::row::DatedIdentity::default(),
            trimmed: None,
            long_numbers: None,
            value_date: None,
            waits: false,
            annotation: ledger::Annotation::default(),
        };
        let named = Row { identity: Some("29401".to_owned()), ..row.clone() };
        for (key, golden) in [
            (
                keys.payment(Scheme::Line(keys.digest), &row, 1),
                "cbe1c7dcde6a88cb36417f71f896a7eb890adddca41a6bcc5131ce9d6b10101b",
            ),
            (
                keys.payment(Scheme::Content, &row, 1),
                "f08d8befb16a4e6bbd61c47e0b0fb4323dfe8ec6fcf772d09570fce0f05da6cb",
            ),
            (
                keys.payment(Scheme::Content, &named, 1),
                "918b10d5b7983e4b75f3f3103f4ea1bf52adafdc2b5016a14796675df6d1f853",
            ),
            (
                keys.open(AccountId::from_u128(5)),
                "24c2d9dbc1b8906778f6d60c76aa29de0db81106d82de27d608c3fdfd0a51cd1",
            ),
        ] {
            assert_eq!(key, golden);
            assert_eq!(wire::convert::key(&key).unwrap().time(), None);
        }
    }
}
