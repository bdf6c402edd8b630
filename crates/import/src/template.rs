//! Derives account ids from columns. For example, `berka:acc:{2}` with `17` in column 2 always
//! gives the same account.
//!
//! The filled template is hashed with the map's namespace, and the hash is formatted as an ordinary
//! id. Different values must never give the same text, as `x:y`, `z` and `x`, `y:z` would in
//! `a:{1}:{2}`. So special bytes in a value are percent-encoded, and a template must separate two
//! columns with such a special byte.

use ledger::{AccountId, Slot};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use sha2::{Digest, Sha256};
use spreadsheet::{BadRow, ColumnName, Record};

use super::map::{Column, Columns};

const TEMPLATE_BYTES_MAX: usize = 256;

const VERSION_7: u128 = 7 << 76;
const VERSION_MASK: u128 = 0xf << 76;
const VARIANT: u128 = 0b10 << 62;
const VARIANT_MASK: u128 = 0b11 << 62;

/// A function that returns another spelling of a cell.
pub(super) type Spell = fn(&str) -> String;

/// A text with column placeholders.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Template {
    parts: Vec<Part>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Part {
    Text(String),
    Value(Column),
}

impl Template {
    /// Parses a template. Braces enclose a column's number or name.
    pub(super) fn read(text: &str, columns: &Columns) -> Result<Self, String> {
        if text.len() > TEMPLATE_BYTES_MAX {
            return Err(format!("a template has at most {TEMPLATE_BYTES_MAX} bytes"));
        }
        let mut parts = Vec::new();
        let mut rest = text;
        while let Some((before, inside)) = rest.split_once('{') {
            let (name, after) =
                inside.split_once('}').ok_or_else(|| format!("`{text}`: a brace is not closed"))?;
            if !before.is_empty() {
                parts.push(Part::Text(before.to_owned()));
            }
            parts.push(Part::Value(columns.find(name)?));
            rest = after;
        }
        if !rest.is_empty() {
            parts.push(Part::Text(rest.to_owned()));
        }
        let template = Self { parts };
        if template.runs_together() {
            return Err(format!(
                "`{text}`: two columns need a separator between them, such as `:`"
            ));
        }
        Ok(template)
    }

    /// Fills in one row, with each cell passed through `spell`.
    ///
    /// # Errors
    /// When a column is missing or does not have the shape that the map requires.
    pub(super) fn fill(&self, record: &Record, spell: Spell) -> Result<String, BadRow> {
        let mut text = String::new();
        for part in &self.parts {
            match part {
                Part::Text(literal) => text.push_str(literal),
                Part::Value(column) => {
                    text.extend(utf8_percent_encode(&spell(column.text(record)?), ESCAPED));
                }
            }
        }
        Ok(text)
    }

    /// The text of a row that [`Self::fill`] accepts, without escapes.
    pub(super) fn name(&self, record: &Record) -> String {
        let texts = self.parts.iter().map(|part| match part {
            Part::Text(literal) => literal.as_str(),
            Part::Value(column) => column.text(record).unwrap_or_default(),
        });
        texts.collect()
    }

    /// Renders the template, using `name` to name each column.
    pub(super) fn describe(&self, name: fn(&ColumnName) -> String) -> String {
        let texts = self.parts.iter().map(|part| match part {
            Part::Text(literal) => literal.clone(),
            Part::Value(column) => format!("{{{}}}", name(&column.name)),
        });
        texts.collect()
    }

    pub(super) fn columns(&self) -> impl Iterator<Item = &ColumnName> {
        self.parts.iter().filter_map(|part| match part {
            Part::Text(_) => None,
            Part::Value(column) => Some(&column.name),
        })
    }

    /// Whether two columns lack an unambiguous separator between them.
    fn runs_together(&self) -> bool {
        let mut open = false;
        for part in &self.parts {
            match part {
                Part::Value(_) if open => return true,
                Part::Value(_) => open = true,
                Part::Text(literal) => open = open && literal.bytes().all(may_be_in_value),
            }
        }
        false
    }
}

/// Values are percent-encoded, so that they cannot contain a separator. Account ids derive from the result.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'_').remove(b'-').remove(b'.');

/// Bytes that can occur in an escaped value. Any other byte is a separator.
const fn may_be_in_value(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-' | b'.' | b'%')
}

/// Derives an account's id within a namespace. All accounts of one owner share a slot.
pub(super) fn account_id(namespace: &str, account: &str, owner: &str) -> AccountId {
    let bits = hash(b"paycore/import/account", namespace, account) & !VERSION_MASK & !VARIANT_MASK;
    let slot = Slot::of(hash(b"paycore/import/owner", namespace, owner));
    AccountId::in_slot(bits | VERSION_7 | VARIANT, slot)
}

/// A tenant's own id for a derived account that another tenant opened first. It keeps the slot.
pub(super) fn tenant_account_id(derived: AccountId, tenant: u32) -> AccountId {
    let hash = hash(b"paycore/import/tenant", &tenant.to_string(), &derived.to_string());
    AccountId::in_slot(hash & !VERSION_MASK & !VARIANT_MASK | VERSION_7 | VARIANT, derived.slot())
}

/// A namespace cannot contain the zero byte that terminates it, so the hash input is unambiguous.
fn hash(purpose: &[u8], namespace: &str, text: &str) -> u128 {
    let digest = Sha256::new()
        .chain_update(purpose)
        .chain_update([0])
        .chain_update(namespace)
        .chain_update([0])
        .chain_update(text)
        .finalize();
    let half = digest.first_chunk::<16>().expect("a SHA-256 has 32 bytes");
    u128::from_be_bytes(*half)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::map::Shape;

    fn columns() -> Columns {
        Columns::declared([
            ("account", Column::at(2, "account", Shape::Digits)),
            ("bank", Column::at(3, "bank", Shape::Letters)),
        ])
    }

    fn fill(template: &str, fields: &[&str]) -> String {
        let record = Record::new(1, fields.iter().map(ToString::to_string).collect());
        let template = Template::read(template, &columns()).unwrap();
        template.fill(&record, str::to_owned).unwrap()
    }

    #[test]
    fn a_template_refers_to_columns_by_number_or_name() {
        assert_eq!(fill("berka:acc:{2}", &["9", "17", "YZ"]), "berka:acc:17");
        assert_eq!(fill("{bank}/{account}", &["9", "17", "YZ"]), "YZ/17");
        assert_eq!(fill("a:{1}", &["x:y%家"]), "a:x%3Ay%25%E5%AE%B6");
    }

    #[test]
    fn no_two_rows_are_spelt_alike() {
        let one = fill("a:{1}:{4}", &["x:y", "0", "a", "z"]);
        let other = fill("a:{1}:{4}", &["x", "0", "a", "y:z"]);
        assert_ne!(one, other);
        for bad in ["{1}{2}", "{1}-{2}", "{1}a%{2}", "{1", "{1}:{nobody}", "{0}"] {
            assert!(Template::read(bad, &columns()).is_err(), "{bad}");
        }
        assert!(Template::read("{1}:{2}", &columns()).is_ok());
    }

    #[test]
    fn an_id_is_the_same_for_ever() {
        // Golden value: every later release must derive the same ids, to find the accounts again.
        let id = account_id("berka", "berka:acc:17", "berka:acc:17");
        assert_eq!(id.to_string(), "acc_b4ae8fe234317e9fadd9c32c33a36ee1");
        assert_ne!(account_id("other", "berka:acc:17", "berka:acc:17"), id);
        let sibling = account_id("berka", "berka:acc:17:savings", "berka:acc:17");
        assert_eq!(sibling.slot(), id.slot(), "an owner's accounts share a slot");
        assert_ne!(sibling, id);
        assert_eq!(id.to_u128() >> 76 & 0xf, 7);
    }
}
