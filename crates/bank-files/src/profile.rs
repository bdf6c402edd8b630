//! The user's description of a bank account, with the rules that book its entries.

use std::path::Path;

use app::exit::Failure;
use client::AccountId;
use serde::Deserialize;
use spreadsheet::fold;

use crate::payouts::Address;
use crate::statement::Statement;
use crate::text::squeeze;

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
    pub(crate) address: Option<Address>,
    /// The bank's own transaction codes, and the elements, that it uses only for a single, ordinary transfer.
    #[serde(default)]
    pub(crate) transfer_codes: Vec<String>,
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
    pub(crate) direction: Direction,
    pub(crate) text: Option<String>,
    pub(crate) counterparty: Option<String>,
    pub(crate) virtual_account: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Direction {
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
            let conditions = [&mut rule.text, &mut rule.counterparty, &mut rule.virtual_account];
            for it in conditions.into_iter().flatten() {
                *it = squeeze(&fold(it));
                if it.is_empty() {
                    return Err(format!(
                        "rule {number} has a condition without a letter or digit; fill it in or remove it"
                    ));
                }
            }
            let has_more = rule.text.is_some()
                || rule.counterparty.is_some()
                || rule.direction == Direction::Out;
            if rule.virtual_account.is_some() && has_more {
                return Err(format!(
                    "rule {number} has a virtual_account, so it takes no other condition"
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
}
