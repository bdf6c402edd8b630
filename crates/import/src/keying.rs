//! Detects an `identity` that was added, edited or removed, which gives every paid row a new key.
//! Without an `identity`, a changed `value_date` has the same effect.
//!
//! The namespace and the file each have a bookmark with their first `identity`, plus one for every
//! `identity` that has been accepted.

use app::exit::Failure;
use app::output::one_line;
use spreadsheet::{ColumnName, fold};

use super::job::Import;
use super::resume::Admitted;
use crate::history::{History, Period, Written};

pub(super) const NO_IDENTITY: &str = "no `identity`";

/// The two bookmarks, and what this run would write to them. Columns may move between files, but not within one.
fn keyings(run: &Admitted) -> [(String, String); 2] {
    let describe = |name: fn(&ColumnName) -> String| match &run.plan.reading.identity {
        Some(identity) => format!("the identity `{}`", identity.describe(name)),
        None if run.plan.reading.dates.is_some() => format!("{NO_IDENTITY} and a `value_date`"),
        None => NO_IDENTITY.to_owned(),
    };
    let by_name =
        describe(|column| column.name.as_deref().map_or_else(|| column.number.to_string(), fold));
    let by_number = describe(|column| column.number.to_string());
    [
        (run.keys.bookmark("keying", ""), by_name),
        (run.keys.bookmark("keying", &run.keys.file_bookmark()), by_number),
    ]
}

fn accepted_bookmark(run: &Admitted, first_bookmark: &str, keying: &str) -> String {
    run.keys.bookmark("accepted", &format!("{first_bookmark} {keying}"))
}

/// It exists from when a second `identity` was accepted.
fn rekeyed_bookmark(run: &Admitted, first_bookmark: &str) -> String {
    run.keys.bookmark("rekeyed", first_bookmark)
}

impl Import {
    /// When the namespace may have paid under another `identity` than this run's.
    pub(super) async fn other_keying(
        &self,
        history: &impl History,
        run: &Admitted,
    ) -> Result<Option<Period>, Failure> {
        let [(name, keying), _] = keyings(run);
        let since = history.bookmark(&run.keys.run_bookmark(1)).await?.map(|first| first.at);
        Ok(match history.bookmark(&name).await? {
            Some(first) if first.content != keying => {
                let accepted = history.bookmark(&accepted_bookmark(run, &name, &keying)).await?;
                Some(Period { since, until: accepted.map(|it| it.at) })
            }
            _ if self.job.has_new_identity => since.map(|_| Period { since, until: None }),
            _ => {
                let rekeyed = history.bookmark(&rekeyed_bookmark(run, &name)).await?;
                rekeyed.map(|it| Period { since: Some(it.at), until: None })
            }
        })
    }

    pub(super) async fn check_keying(
        &self,
        history: &impl History,
        run: &Admitted,
    ) -> Result<(), Failure> {
        for (name, keying) in keyings(run) {
            if let Some(first) = history.bookmark(&name).await?
                && first.content != keying
                && history.bookmark(&accepted_bookmark(run, &name, &keying)).await?.is_none()
            {
                return Err(self.rekeyed(&first.content, &keying));
            }
        }
        Ok(())
    }

    pub(super) async fn record_keying(
        &self,
        history: &impl History,
        run: &Admitted,
        is_accepted: bool,
    ) -> Result<(), Failure> {
        for (name, keying) in keyings(run) {
            let is_other = history.write(&name, &keying).await? == Written::Conflict;
            if is_accepted && is_other {
                history.write(&rekeyed_bookmark(run, &name), "").await?;
            }
            if is_accepted {
                history.write(&accepted_bookmark(run, &name, &keying), "").await?;
            }
        }
        // Another importer may have been first.
        self.check_keying(history, run).await
    }

    pub(super) fn rekeyed(&self, earlier: &str, now: &str) -> Failure {
        let cause = format!(
            "an earlier import of `{}` had {earlier}, but the map has {now}, so paid rows would be paid again; nothing was paid now",
            self.map.namespace
        );
        self.source.error(one_line(&cause), "restore `payment.identity` and `payment.value_date`; or use --new-identity with a file that has only unpaid rows")
    }
}
