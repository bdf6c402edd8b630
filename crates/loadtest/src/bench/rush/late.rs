//! Chooses the envelopes of claims and views that come after the last share was paid.
//!
//! Such a claim has one correct outcome, so it is checked when it is answered and is not stored.

use std::collections::VecDeque;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use app::output::duration;

/// `--late`: how long after an envelope's end its late claims and views come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::bench) struct Lateness {
    pub(super) from_ms: u64,
    to_ms: u64,
}

impl Lateness {
    pub(in crate::bench) const MINUTE: Self = Self { from_ms: 0, to_ms: 60_000 };
}

impl FromStr for Lateness {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let ms = |text| duration(text).map(|it| u64::try_from(it.as_millis()).unwrap_or(u64::MAX));
        let (from_ms, to_ms) = match text.split_once("..") {
            Some((from, to)) => (ms(from)?, ms(to)?),
            None => (0, ms(text)?),
        };
        if from_ms >= to_ms {
            return Err("the range must end after it begins; write it as 60s..65s".to_owned());
        }
        Ok(Self { from_ms, to_ms })
    }
}

impl fmt::Display for Lateness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.from_ms > 0 {
            write!(f, "{}ms..", self.from_ms)?;
        }
        write!(f, "{}ms", self.to_ms)
    }
}

/// The envelopes that ended within the lateness, and at least the last one.
#[derive(Debug, Default)]
pub(super) struct Ended {
    /// When each ended, in milliseconds of the run, and its number. The oldest is first.
    envelopes: VecDeque<(u64, u32)>,
    /// How many of them have reached the least age.
    old_enough: usize,
}

impl Ended {
    pub(super) fn push(&mut self, envelope: u32, late: Lateness, now_ms: u64) {
        self.envelopes.push_back((now_ms, envelope));
        let age = |(ended, _): &(u64, u32)| now_ms.saturating_sub(*ended);
        while self.envelopes.get(self.old_enough).is_some_and(|it| age(it) >= late.from_ms) {
            self.old_enough = self.old_enough.saturating_add(1);
        }
        while self.old_enough > 1
            && self.envelopes.pop_front_if(|it| age(it) > late.to_ms).is_some()
        {
            self.old_enough = self.old_enough.saturating_sub(1);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.envelopes.is_empty()
    }

    /// Picks an envelope, half of the time from the first eighth of the lateness. Until one is old
    /// enough, it picks among the newest.
    pub(super) fn pick(&self, random: u64) -> Option<u32> {
        /// Enough to spread a frame over all shards.
        const NEWEST: usize = 64;
        let (end, among) = match self.old_enough {
            0 => (self.envelopes.len(), self.envelopes.len().min(NEWEST)),
            count => (count, count),
        };
        let cube = u128::from(random >> 40).pow(3);
        let back = usize::try_from(cube.saturating_mul(among as u128) >> 72).ok()?;
        self.envelopes.get(end.checked_sub(back)?.checked_sub(1)?).map(|(_, envelope)| *envelope)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The least, median and greatest age in seconds, when an envelope ends every 10 ms.
    fn ages(late: &str, seconds: u32) -> [u32; 3] {
        let (mut ended, last) = (Ended::default(), seconds.saturating_mul(100));
        for envelope in 0..=last {
            ended.push(envelope, late.parse().unwrap(), envelope.saturating_mul(10).into());
        }
        assert!(ended.envelopes.len() <= 6_501);
        [0, 1 << 63, u64::MAX].map(|random| last.abs_diff(ended.pick(random).unwrap()) / 100)
    }

    #[test]
    fn late_requests_keep_to_their_range() {
        assert_eq!(ages("1m", 600), [0, 7, 60]);
        assert_eq!(ages("60s..65s", 600), [60, 60, 65]);
        assert_eq!(ages("60s..65s", 59), [0, 0, 0], "none is old enough yet");
        for wrong in ["", "60", "..1s", "2s..1s", "1s..1s"] {
            assert!(wrong.parse::<Lateness>().is_err(), "{wrong}");
        }
    }
}
