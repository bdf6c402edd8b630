//! Reads a rule file.
//!
//! ```text
//! challenge at 50                  # the points that give a verdict
//! rule night: 30 if hour < 5
//!     and amount_minor >= 100_000
//! shadow busy: deny if payments_hour > 5
//! ```
//!
//! Shards read a published file again after each restart, so what parses at a released level must keep its meaning.

use ledger::Currency;

use super::features::{Feature, Kind, Method, Source};
use super::rules::{Condition, Rule, Rules};
use crate::event::risk::Verdict;

pub const DEFAULT_RULES: &str = include_str!("default.rules");

/// Room for about a hundred trees of eight leaves.
pub const RULE_FILE_BYTES_MAX: usize = 128 << 10;

/// Bounds the work of one payment, together with [`CONDITIONS_MAX`].
const RULES_MAX: usize = 1_024;

const CONDITIONS_MAX: usize = 16;

/// A score has one bit for each name.
const NAMES_MAX: usize = 128;

/// With this, all names fit into one finding.
const NAME_BYTES_MAX: usize = 48;

/// With this, no sum overflows.
const POINTS_MAX: i32 = 1_000_000;

const SIGNS: [char; 4] = ['<', '>', '=', '!'];

/// A mistake in a rule file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {why}")]
pub struct RuleError {
    /// From 1.
    pub line: usize,
    pub why: String,
}

impl Rules {
    /// # Errors
    /// The first mistake.
    pub fn parse(text: &str) -> Result<Self, RuleError> {
        let (mut rules, mut first_points, mut is_in_rule) = (Self::default(), None, false);
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        if text.trim().is_empty() {
            let why =
                "the file is empty; to screen nothing, write a comment such as \"# No rules.\"";
            return Err(RuleError { line: 1, why: why.to_owned() });
        }
        let (mut bytes, mut stops_at_zero) = (0_usize, None);
        for (text, line) in text.split_inclusive('\n').zip(1..=usize::MAX) {
            let at_line = |why| RuleError { line, why };
            bytes = bytes.saturating_add(text.len());
            if bytes > RULE_FILE_BYTES_MAX {
                return Err(at_line(format!(
                    "the file is longer than {} KiB",
                    RULE_FILE_BYTES_MAX >> 10
                )));
            }
            let words = words(text).map_err(at_line)?;
            rules.read_line(&words, is_in_rule).map_err(at_line)?;
            is_in_rule =
                words.first().map_or(is_in_rule, |it| matches!(*it, "rule" | "shadow" | "and"));
            first_points =
                first_points.or(rules.rules.last().filter(|it| it.points != 0).map(|_| line));
            stops_at_zero = stops_at_zero.or((rules.verdict_at(0) > Verdict::Flag).then_some(line));
        }
        if let Some(line) =
            stops_at_zero.filter(|_| rules.rules.iter().all(|it| it.is_shadow || it.points >= 0))
        {
            let why = "this threshold would stop every payment, because no rule in force takes points away";
            return Err(RuleError { line, why: why.to_owned() });
        }
        match first_points.filter(|_| rules.thresholds.is_empty()) {
            None => Ok(rules),
            Some(line) => {
                let why =
                    "points do nothing without a threshold; add a line such as \"flag at 50\"";
                Err(RuleError { line, why: why.to_owned() })
            }
        }
    }

    fn read_line(&mut self, words: &[&str], is_in_rule: bool) -> Result<(), String> {
        match *words {
            [] => Ok(()),
            [kind @ ("rule" | "shadow"), name, ":", effect, "if", ref conditions @ ..] => {
                self.add_rule(name, kind == "shadow", effect)?.add_conditions(conditions)
            }
            [kind @ ("rule" | "shadow"), ..] => Err(format!(
                "expected \"{kind} NAME: VERDICT if CONDITION\", or points in place of the verdict"
            )),
            ["and", ref conditions @ ..] => {
                let rule = self.rules.last_mut().filter(|_| is_in_rule);
                rule.ok_or("\"and\" must continue a rule")?.add_conditions(conditions)
            }
            [word, "at", least] if let Some(verdict) = verdict(word) => {
                self.add_threshold(verdict, points(least)?)
            }
            [word, ..] => Err(format!(
                "{word:?} begins no statement; expected \"rule\", \"shadow\", \"and\", or a threshold such as \"flag at 50\""
            )),
        }
    }

    fn add_threshold(&mut self, verdict: Verdict, least: i32) -> Result<(), String> {
        let is_wrong = |(other, at): &&(Verdict, i32)| {
            *other == verdict || other.cmp(&verdict) != at.cmp(&least)
        };
        if let Some((other, at)) = self.thresholds.iter().find(is_wrong) {
            return Err(format!(
                "\"{} at {least}\" conflicts with \"{} at {at}\"; give each verdict one threshold, and a stricter verdict more points",
                verdict.name(),
                other.name()
            ));
        }
        self.thresholds.push((verdict, least));
        self.thresholds.sort_unstable();
        Ok(())
    }

    fn add_rule(&mut self, name: &str, is_shadow: bool, effect: &str) -> Result<&mut Rule, String> {
        let (verdict, points) = match verdict(effect) {
            Some(verdict) => (verdict, 0),
            None if effect.starts_with(char::is_alphabetic) => {
                return Err(format!(
                    "{effect:?} is no verdict; write flag, challenge, hold, deny, or a number of points"
                ));
            }
            None => (Verdict::Allow, points(effect)?),
        };
        if self.rules.len() >= RULES_MAX {
            return Err(format!("a file has at most {RULES_MAX} rules"));
        }
        let name = 1 << self.place_of(name, is_shadow)?;
        Ok(self.rules.push_mut(Rule { name, is_shadow, verdict, points, conditions: Vec::new() }))
    }

    /// Rules that share a name are reported as one, such as the leaves of a model.
    fn place_of(&mut self, name: &str, is_shadow: bool) -> Result<usize, String> {
        let is_plain = |it: u8| it.is_ascii_alphanumeric() || b"_-.".contains(&it);
        if name.len() > NAME_BYTES_MAX || !name.bytes().all(is_plain) {
            return Err(format!(
                "{name:?} is no name; use up to {NAME_BYTES_MAX} ASCII letters, digits, \"_\", \"-\" and \".\""
            ));
        }
        let known = self.names.iter().enumerate().find(|(_, (known, _))| known == name);
        match known {
            Some((place, (_, was_shadow))) if *was_shadow == is_shadow => Ok(place),
            Some(_) => Err(format!("{name:?} names both a rule and a shadow rule; rename one")),
            None if self.names.len() >= NAMES_MAX => {
                Err(format!("a file has at most {NAMES_MAX} names; several rules can share one"))
            }
            None => {
                self.names.push((name.to_owned(), is_shadow));
                Ok(self.names.len().saturating_sub(1))
            }
        }
    }
}

impl Rule {
    fn add_conditions(&mut self, words: &[&str]) -> Result<(), String> {
        if words.contains(&"or") {
            return Err("there is no \"or\"; write two rules with the same name".to_owned());
        }
        for words in words.split(|word| *word == "and") {
            let &[feature, sign, value] = words else {
                return Err(format!(
                    "{:?} is no condition; write one such as \"amount_minor >= 100_000\"",
                    words.join(" ")
                ));
            };
            let new = condition(feature, sign, value)?;
            self.conditions.push(new);
            let ranges =
                self.conditions.iter().filter(|it| it.feature == new.feature && it.is_within);
            let greatest = if new.feature == Feature::Hour { 23 } else { u64::MAX };
            let least = u64::from(matches!(
                new.feature,
                Feature::Amount | Feature::PaymentsHour | Feature::PaymentsDay
            ));
            let (min, max) =
                ranges.fold((least, greatest), |(min, max), it| (it.min.max(min), it.max.min(max)));
            if min > max {
                return Err(format!(
                    "with \"{feature} {sign} {value}\" the rule can never match; for either of two conditions, write two rules"
                ));
            }
        }
        if self.conditions.len() > CONDITIONS_MAX {
            return Err(format!("a rule has at most {CONDITIONS_MAX} conditions"));
        }
        Ok(())
    }
}

/// Splits a line without its comment. A colon or a comparison needs no spaces.
fn words(line: &str) -> Result<Vec<&str>, String> {
    // With old Mac line ends, the first comment would swallow the whole file.
    if line.trim_end().contains('\r') {
        return Err(
            "a line ends with a carriage return alone; save the file with LF or CRLF".to_owned()
        );
    }
    let (mut words, mut rest) =
        (Vec::new(), line.split('#').next().unwrap_or_default().trim_start());
    while let Some(first) = rest.chars().next() {
        let is_next = |it: char| match first {
            ':' => true,
            _ if SIGNS.contains(&first) => !SIGNS.contains(&it),
            _ => it.is_whitespace() || it == ':' || SIGNS.contains(&it),
        };
        let end = rest.char_indices().skip(1).find(|(_, it)| is_next(*it));
        let (word, after) = rest.split_at(end.map_or(rest.len(), |(end, _)| end));
        words.push(word);
        rest = after.trim_start();
    }
    Ok(words)
}

fn verdict(word: &str) -> Option<Verdict> {
    Verdict::ALL.into_iter().find(|it| *it != Verdict::Allow && it.name() == word)
}

fn points(word: &str) -> Result<i32, String> {
    let points =
        word.replace('_', "").parse().ok().filter(|it| (-POINTS_MAX..=POINTS_MAX).contains(it));
    points.ok_or_else(|| format!("{word:?} is no number of points; write a whole number from -{POINTS_MAX} to {POINTS_MAX}"))
}

fn condition(name: &str, sign: &str, word: &str) -> Result<Condition, String> {
    let feature = Feature::ALL.iter().copied().find(|it| it.name() == name);
    let feature = feature.ok_or_else(|| {
        format!("{name:?} is no feature; there are {}", Feature::WORDS.join(", "))
    })?;
    let named = named_value(feature, word);
    let is_ordered = named.is_none();
    let value = named.unwrap_or_else(|| {
        let unit = if name.ends_with("_minor") {
            " of minor units, such as 100_000 for 1,000.00"
        } else {
            ""
        };
        word.replace('_', "")
            .parse()
            .map_err(|_| format!("{name}: {word:?} is not a whole number{unit}"))
    })?;
    const NOTHING: (u64, u64) = (1, 0);
    let (min, max) = match sign {
        "=" | "==" | "!=" => (value, value),
        _ if !is_ordered => {
            return Err(format!("{name}: {sign:?} cannot compare it; write = or !="));
        }
        "<" => value.checked_sub(1).map_or(NOTHING, |max| (0, max)),
        "<=" => (0, value),
        ">" => value.checked_add(1).map_or(NOTHING, |min| (min, u64::MAX)),
        ">=" => (value, u64::MAX),
        _ => return Err(format!("{name}: {sign:?} is no comparison; write <, <=, =, !=, >= or >")),
    };
    Ok(Condition { feature, min, max, is_within: sign != "!=" })
}

/// The number of a word. `None` if the feature takes numbers.
fn named_value(feature: Feature, word: &str) -> Option<Result<u64, String>> {
    if feature == Feature::Currency {
        let number = Currency::from_code(word).map(|it| it.number().into());
        return Some(number.map_err(|_| {
            format!("currency: {word:?} is no currency code; write one such as CNY")
        }));
    }
    let lists = [
        (Feature::Kind, Kind::WORDS),
        (Feature::Source, Source::WORDS),
        (Feature::Method, Method::WORDS),
    ];
    let (_, words) = lists.into_iter().find(|(it, _)| *it == feature)?;
    let number = words.iter().position(|it| *it == word).map(|place| place as u64);
    Some(
        number.ok_or_else(|| {
            format!("{}: {word:?} is not one of {}", feature.name(), words.join(", "))
        }),
    )
}
