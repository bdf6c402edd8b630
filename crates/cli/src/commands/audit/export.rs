//! `paycore audit export`.

use app::exit::Failure;
use app::{Invocation, block_on};

/// Export the sealed books of a range of days
///
/// Writes every shard's journals, audit records, balances and hashes to standard output, as JSON Lines. A day ends at
/// midnight, and can be exported from then on.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore audit export --from 2026-12-01 --to 2026-12-07")]
pub(super) struct Export {
    /// First date, such as 2026-12-01 [default: the start of the chain]
    #[arg(long, value_name = "DATE")]
    from: Option<String>,
    /// Last date [default: yesterday]
    #[arg(long, value_name = "DATE")]
    to: Option<String>,
}

impl Export {
    pub(super) fn run(&self, invocation: &Invocation) -> Result<(), Failure> {
        block_on(async {
            let client = invocation.settings.client.connect().await?;
            let mut export = client.export_books(self.from.as_deref(), self.to.as_deref());
            let mut count = 0_usize;
            while let Some(lines) = export.next_lines().await? {
                let text: String = lines.iter().flat_map(|line| [line.as_str(), "\n"]).collect();
                invocation.screen.write(text.as_bytes())?;
                count = count.saturating_add(lines.len());
            }
            // Only the header and the end record.
            if count <= 2 {
                invocation.screen.warn(format_args!("no day in this range is sealed"));
            }
            Ok(())
        })
    }
}
