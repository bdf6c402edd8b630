//! A filter on event types.

use bincode::{Decode, Encode};

pub const TYPES_MAX: usize = 32;

const PATTERN_BYTES_MAX: usize = 64;

/// The event types that a reader wants, each as `charge.paid` or `charge.*`. An empty filter admits all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Types(Vec<String>);

impl Types {
    /// Reads patterns. A full type, such as `paycore.charge.paid.v1`, is accepted too.
    ///
    /// # Errors
    /// A description of the first malformed pattern.
    pub fn parse(patterns: &[String]) -> Result<Self, String> {
        if patterns.len() > TYPES_MAX {
            return Err(format!("has {} types; use at most {TYPES_MAX}", patterns.len()));
        }
        if let Some(wrong) = patterns.iter().find(|pattern| !is_pattern(short(pattern))) {
            let wrong: String = wrong.chars().take(PATTERN_BYTES_MAX).collect();
            return Err(format!("{wrong:?} is not an event type; write charge.paid or charge.*"));
        }
        Ok(Self(patterns.iter().map(|pattern| short(pattern).to_owned()).collect()))
    }

    #[must_use]
    pub fn patterns(&self) -> &[String] {
        &self.0
    }

    /// Whether an event of this type passes.
    #[must_use]
    pub fn admits(&self, event_type: &str) -> bool {
        let name = short(event_type);
        let matches = |pattern: &String| {
            pattern.strip_suffix('*').map_or(name == pattern, |subject| name.starts_with(subject))
        };
        self.0.is_empty() || self.0.iter().any(matches)
    }

    /// Whether postings can pass. If not, a reader skips the journal, which is most of a tenant's history.
    #[must_use]
    pub fn admits_postings(&self) -> bool {
        self.0.is_empty() || self.0.iter().any(|pattern| pattern.starts_with("account."))
    }

    pub(super) fn is_valid(&self) -> bool {
        self.0.len() <= TYPES_MAX && self.0.iter().all(|pattern| is_pattern(pattern))
    }
}

fn short(event_type: &str) -> &str {
    let name = event_type.strip_prefix("paycore.").unwrap_or(event_type);
    name.strip_suffix(".v1").unwrap_or(name)
}

fn is_pattern(pattern: &str) -> bool {
    let is_word = |word: &str| {
        let is_allowed = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_');
        !word.is_empty() && word.bytes().all(is_allowed)
    };
    let is_well_formed = |(subject, change)| is_word(subject) && (change == "*" || is_word(change));
    pattern.len() <= PATTERN_BYTES_MAX && pattern.split_once('.').is_some_and(is_well_formed)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(patterns: &str) -> Result<Types, String> {
        Types::parse(&patterns.split(' ').map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn a_pattern_admits_its_type_or_its_subject() {
        let types = parse("paycore.charge.paid.v1 service.*").unwrap();
        assert!(types.admits("paycore.charge.paid.v1") && types.admits("paycore.service.live.v1"));
        assert!(!types.admits("paycore.charge.closed.v1"));
        assert!(!types.admits("paycore.service_order.created.v1"));
        assert!(!types.admits_postings() && parse("account.*").unwrap().admits_postings());
    }

    #[test]
    fn malformed_patterns_are_refused() {
        for wrong in ["", "*", "charge", "*.paid", "charge.pa*", "Charge.paid", "a.b.c"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
