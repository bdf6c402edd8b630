//! The topology's `[archive]`.

use std::num::NonZeroU64;

use serde::Deserialize;
use utoipa::ToSchema;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// Most statements and refunds concern the last quarter.
const fn default_after_days() -> u16 {
    90
}

/// Where old history goes, and when.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ArchiveSpec {
    /// `s3://BUCKET/PREFIX`, or a folder that exists and that all nodes share. A bucket's credentials come from the `AWS_*` variables.
    pub location: String,
    /// History is archived once it is this many days old; at least 1. It moves in periods of as many days, or of 30 if that is less.
    #[serde(default = "default_after_days")]
    #[schema(default = default_after_days)]
    after_days: u16,
}

impl ArchiveSpec {
    #[must_use]
    pub fn after_ms(&self) -> NonZeroU64 {
        let ms = DAY_MS.saturating_mul(self.after_days.into());
        NonZeroU64::new(ms).expect("checked when the topology was read")
    }

    pub(super) fn wrong(&self) -> Option<String> {
        let is_location = match self.location.split_once("://") {
            Some((scheme, rest)) => scheme == "s3" && rest.starts_with(|first| first != '/'),
            None => !self.location.is_empty(),
        };
        if !is_location {
            let location = &self.location;
            return Some(format!(
                "`archive.location` is {location:?}; write a folder, or s3://BUCKET/PREFIX"
            ));
        }
        (self.after_days == 0).then(|| "`archive.after_days` is 0; use at least 1".to_owned())
    }
}
