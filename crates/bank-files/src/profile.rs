//! The user's description of a bank account, with the rules that book its entries.

use std::path::Path;

use app::exit::Failure;
use client::AccountId;
use serde::Deserialize;
use spreadsheet::fold;

use crate::statement::{Entry, Statement};
use crate::text::{squeeze, tidy};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    pub(crate) mirror: String,
    pub(crate) number: String,
    #[serde(default)]
    other_numbers: Vec<String>,
    #[serde(default)]
    pub(crate) holder: String,
    #[serde(default)]
    pub(crate) bic: String,
    #[serde(default)]
    pub(crate) payout_format: PayoutFormat,
    #[serde(default)]
    pub(crate) rules: Vec<Rule>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, Deserialize)]
pub(crate) enum PayoutFormat {
    #[serde(rename = "pain.001.001.03")]
    V03,
    #[default]
    #[serde(rename = "pain.001.001.09")]
    V09,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Rule {
    pub(crate) account: String,
    #[serde(default)]
    direction: Direction,
    text: Option<String>,
    counterparty: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Direction {
    #[default]
    In,
    Out,
}

/// Turns an alias or id into an account.
pub(crate) type Resolve<'a> = &'a dyn Fn(&str) -> Result<AccountId, Failure>;

impl Profile {
    pub fn load(path: &Path) -> Result<Self, Failure> {
        let text = app::input::read_text(path).map_err(|why| Failure::io(path.display(), &why))?;
        Self::parse(&text).map_err(|why| Failure::config(format!("{}: {why}", path.display())))
    }

    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let mut profile: Self = toml::from_str(text).map_err(|why| why.to_string())?;
        for (rule, number) in profile.rules.iter_mut().zip(1..) {
            rule.text = rule.text.as_deref().map(|text| fold(&tidy(text)));
            rule.counterparty = rule.counterparty.as_deref().map(squeeze);
            if rule.text.iter().chain(&rule.counterparty).any(String::is_empty) {
                return Err(format!(
                    "rule {number} has an empty condition; fill it in or remove it"
                ));
            }
        }
        Ok(profile)
    }

    pub(crate) fn owns(&self, statement: &Statement) -> bool {
        // MT940 may append the currency to the number.
        let bare = |it: &str| squeeze(it).trim_end_matches(statement.currency.code()).to_owned();
        self.other_numbers
            .iter()
            .chain([&self.number])
            .any(|it| bare(it) == bare(&statement.account))
    }

    /// The rules that fit an entry. One without conditions counts only if no other fits.
    pub(crate) fn rules_for(&self, entry: &Entry) -> Vec<&Rule> {
        let direction = if entry.amount > 0 { Direction::In } else { Direction::Out };
        let texts: Vec<_> = entry.references().chain([entry.text.as_str()]).map(fold).collect();
        // MT940 without subfields has the account in its text.
        let is_party = |account: &String| match entry.party_account.as_str() {
            "" => texts.iter().any(|text| has_words(text, &account.to_lowercase())),
            own => own == account,
        };
        let fits = |rule: &&Rule| {
            rule.direction == direction
                && rule.counterparty.as_ref().is_none_or(is_party)
                && rule.text.as_ref().is_none_or(|it| texts.iter().any(|text| has_words(text, it)))
        };
        let (fallback, specific): (Vec<_>, Vec<_>) =
            self.rules.iter().filter(fits).partition(|rule| rule.is_fallback());
        if specific.is_empty() { fallback } else { specific }
    }
}

impl Rule {
    pub(crate) const fn is_fallback(&self) -> bool {
        self.text.is_none() && self.counterparty.is_none()
    }
}

/// Whole words only, so that the customer `C-10` does not get the money of `C-104`.
fn has_words(text: &str, words: &str) -> bool {
    // Chinese has no spaces between its words, and no case.
    let is_inner = |c: char| c.is_ascii_digit() || c.is_lowercase();
    text.match_indices(words).any(|(at, _)| {
        !text.split_at(at).0.ends_with(is_inner)
            && !text.split_at(at + words.len()).1.starts_with(is_inner)
    })
}
