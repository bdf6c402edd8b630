//! The holder of a bank account, and what a bank demands of one.

use iban::{Iban, ParseIbanError};
use serde::{Deserialize, Serialize};
use spreadsheet::{fold, shown};

use super::sepa;
use crate::text::{squeeze, tidy};

/// The length of the shortest IBAN.
const IBAN_CHARS_MIN: usize = 15;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Party {
    pub(crate) name: String,
    pub(crate) account: String,
    pub(crate) bic: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) address: Option<Address>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Address {
    #[serde(default)]
    pub(crate) street: String,
    #[serde(default)]
    pub(crate) postcode: String,
    pub(crate) town: String,
    pub(crate) country: String,
}

impl Party {
    pub(super) fn new(name: &str, account: &str, bic: &str, address: Option<Address>) -> Self {
        Self { name: tidy(name), account: squeeze(&fold(account)), bic: squeeze(bic), address }
    }

    pub(super) fn check(&self) -> Result<(), String> {
        check_text("name", &self.name, 70)?;
        if self.name.is_empty() {
            return Err("the account holder's name is missing".to_owned());
        }
        if !self.bic.is_empty() && !is_bic(&self.bic) {
            return Err(format!(
                "bic `{}` is not a BIC such as DEUTDEFF or DEUTDEFF500",
                shown(&self.bic)
            ));
        }
        self.check_account().map_err(|why| format!("account `{}` {why}", shown(&self.account)))?;
        self.address.iter().try_for_each(Address::check)
    }

    fn check_account(&self) -> Result<(), &'static str> {
        if !self.account.is_ascii() || !(5..=34).contains(&self.account.len()) {
            return Err("does not have 5 to 34 letters and digits");
        }
        match (self.has_iban(), self.account.parse::<Iban>()) {
            // The registry gains countries. Their check digits are right all the same.
            (true, Ok(_) | Err(ParseIbanError::UnknownCountry(_))) => Ok(()),
            (true, Err(ParseIbanError::InvalidBban(_))) => {
                Err("has the wrong length or form for an IBAN of its country")
            }
            (true, Err(_)) => Err("is an IBAN with wrong check digits"),
            (false, _) if self.resembles_iban() => {
                Err("looks like a mistyped IBAN, which begins with two letters and two digits")
            }
            (false, _) if self.bic.is_empty() => Err("is not an IBAN, so it needs a `bic`"),
            (false, _) => Ok(()),
        }
    }

    fn resembles_iban(&self) -> bool {
        let country = self.bic.get(4..6).unwrap_or_default();
        let has_letters = self.account.bytes().take(2).any(|byte| byte.is_ascii_alphabetic());
        let head = self.account.get(..2).unwrap_or_default();
        self.account.len() >= IBAN_CHARS_MIN
            && has_letters
            && (self.account.starts_with("IBAN")
                || head == country
                || sepa::has(head)
                || sepa::has(country))
    }

    pub(super) fn has_iban(&self) -> bool {
        matches!(self.account.as_bytes(), [b'A'..=b'Z', b'A'..=b'Z', b'0'..=b'9', b'0'..=b'9', ..])
    }

    /// Swiss banks have a second bank code, from 30000 to 31999, for the payments of QR-bills.
    pub(super) fn has_qr_iban(&self) -> bool {
        self.has_iban()
            && matches!(self.country(), "CH" | "LI")
            && matches!(self.account.get(4..6), Some("30" | "31"))
    }

    /// Whether banks demand the addresses of both for a payment from this party to the other.
    pub(super) fn needs_addresses(&self, payee: &Self) -> bool {
        let (from, to) = (self.country(), payee.country());
        from == "CH"
            || payee.has_qr_iban()
            || from != to && !(sepa::is_in_eea(from) && sepa::is_in_eea(to))
    }

    /// The country of its bank.
    pub(super) fn country(&self) -> &str {
        if self.has_iban() { self.account.get(..2) } else { self.bic.get(4..6) }.unwrap_or_default()
    }
}

impl Address {
    fn check(&self) -> Result<(), String> {
        check_text("address_street", &self.street, 70)?;
        check_text("address_postcode", &self.postcode, 16)?;
        check_text("address_town", &self.town, 35)?;
        if self.town.is_empty() {
            return Err("the address has no address_town".to_owned());
        }
        if !matches!(self.country.as_bytes(), [b'A'..=b'Z', b'A'..=b'Z']) {
            return Err(format!(
                "address_country `{}` is not a code such as CH",
                shown(&self.country)
            ));
        }
        Ok(())
    }
}

pub(super) fn check_text(field: &str, text: &str, chars_max: usize) -> Result<(), String> {
    if text.chars().count() > chars_max {
        return Err(format!("{field} `{}` has more than {chars_max} characters", shown(text)));
    }
    if text.contains(['\u{fffd}', '\u{fffe}', '\u{ffff}']) {
        return Err(format!("{field} `{}` has a damaged character; enter it again", shown(text)));
    }
    Ok(())
}

/// By the stricter pattern of the two schemas.
fn is_bic(bic: &str) -> bool {
    bic.is_ascii()
        && matches!(bic.len(), 8 | 11)
        && bic.bytes().take(6).all(|byte| byte.is_ascii_uppercase())
        && !matches!(bic.as_bytes().get(6..8), Some([b'0' | b'1', _] | [_, b'O']))
}
