//! Stops a run that reads a file in another encoding than an earlier run did. Its names would be other names, so its rows would
//! look unpaid, even to `--skip-paid`.

use app::exit::Failure;

use super::job::Import;
use super::resume::Admitted;
use crate::history::{History, Written};

impl Import {
    /// `has_changed` is true if this same file was imported before and gave other payments.
    pub(super) async fn check_encoding(
        &self,
        history: &impl History,
        run: &Admitted,
        has_changed: bool,
    ) -> Result<(), Failure> {
        let Some(encoding) = run.plan.assumed_encoding else { return Ok(()) };
        let (cause, remedy) = match history.bookmark(&bookmark(run)).await? {
            Some(first) if first.content == encoding => return Ok(()),
            Some(first) => (
                format!("an earlier import read this file as {}", first.content),
                format!("pass --encoding {}", first.content),
            ),
            // The earlier run did not record its encoding.
            None if has_changed => (
                "an earlier import read other payments from this file, perhaps in another encoding"
                    .to_owned(),
                "use its map and its --encoding, which is gb18030 for a file from Chinese Excel"
                    .to_owned(),
            ),
            None => return Ok(()),
        };
        Err(self.source.error(
            format!("{cause}, so paid rows could be paid again; nothing was paid now"),
            format!("{remedy}; or import the unpaid rows from a file of their own"),
        ))
    }

    pub(super) async fn record_encoding(
        &self,
        history: &impl History,
        run: &Admitted,
    ) -> Result<(), Failure> {
        let Some(encoding) = run.plan.assumed_encoding else { return Ok(()) };
        if history.write(&bookmark(run), encoding).await? == Written::Conflict {
            // Another importer was first.
            self.check_encoding(history, run, false).await?;
        }
        Ok(())
    }
}

fn bookmark(run: &Admitted) -> String {
    run.keys.bookmark("encoding", &run.keys.file_bookmark())
}
