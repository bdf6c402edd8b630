//! The user's description of a bank account, with the rules that book its entries.

use std::path::Path;

use app::exit::Failure;
use client::AccountId;
use serde::Deserialize;
use spreadsheet::fold;

use crate::statement::{Entry, Statement};
use crate::text::{squeeze, tidy};
use crate::wording::Presence;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    pub(crate) mirror: String,
    /// The bank account's first mirror, if the user means to leave its records behind.
    pub(crate) former_mirror: Option<String>,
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

    pub fn parse(text: &str) -> Result<Self, String> {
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

    pub(crate) fn numbers(&self) -> impl Iterator<Item = &String> {
        self.other_numbers.iter().chain([&self.number])
    }

    pub(crate) fn owns(&self, statement: &Statement) -> bool {
        // MT940 may append the currency to the number.
        let bare = |it: &str| squeeze(it).trim_end_matches(statement.currency.code()).to_owned();
        self.numbers().any(|it| bare(it) == bare(&statement.account))
    }

    /// The rules with a condition that an entry meets or may meet.
    pub(crate) fn rules_for(&self, entry: &Entry) -> Vec<(&Rule, Presence)> {
        let readings = entry.wording.readings();
        let party = |account: &String| match entry.party_account.as_str() {
            // MT940 without subfields has the account in its text.
            "" => readings.find(&account.to_lowercase()) != Presence::Absent,
            own => own == account,
        };
        let rules = self.rules_in(entry.amount).filter(|rule| !rule.is_fallback());
        let rules = rules.filter(|rule| rule.counterparty.as_ref().is_none_or(party));
        let found = rules.map(|rule| {
            (rule, rule.text.as_ref().map_or(Presence::Certain, |it| readings.find(it)))
        });
        found.filter(|(_, presence)| *presence != Presence::Absent).collect()
    }

    /// The rules for the direction of an amount.
    pub(crate) fn rules_in(&self, amount: i128) -> impl Iterator<Item = &Rule> {
        let direction = if amount > 0 { Direction::In } else { Direction::Out };
        self.rules.iter().filter(move |rule| rule.direction == direction)
    }
}

impl Rule {
    pub(crate) const fn is_fallback(&self) -> bool {
        self.text.is_none() && self.counterparty.is_none()
    }
}
