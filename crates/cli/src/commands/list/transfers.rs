//! `paycore list transfers`.

use app::exit::Failure;
use client::{TransferFilter, TransferState};

use super::flags::{ListFlags, metadata_pair};
use crate::commands::context::CliContext;
use crate::commands::get_transfer::TransferView;

/// List transfers, newest first
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore list transfers --account acc_lin --state returned")]
pub(super) struct Transfers {
    /// List the transfers on this account's statement, including what it received
    #[arg(long, value_name = "ACCOUNT")]
    account: Option<String>,
    /// List only transfers in this state
    #[arg(long, value_enum)]
    state: Option<State>,
    /// List only transfers with this metadata pair
    #[arg(long, value_name = "KEY=VALUE", value_parser = metadata_pair)]
    metadata: Option<(String, String)>,
    #[command(flatten)]
    flags: ListFlags,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum State {
    /// Waiting for a payee's shard
    Pending,
    /// Every payee is credited
    Posted,
    /// At least one leg was refused and went back
    Returned,
}

impl Transfers {
    pub(super) fn run(&self, context: &CliContext<'_>) -> Result<(), Failure> {
        let mut filter = TransferFilter::default();
        if let Some(account) = &self.account {
            filter = filter.account(context.account(account)?);
        }
        if let Some(state) = self.state {
            filter = filter.state(match state {
                State::Pending => TransferState::Pending,
                State::Posted => TransferState::Posted,
                State::Returned => TransferState::Returned,
            });
        }
        if let Some((key, value)) = &self.metadata {
            filter = filter.metadata(key, value);
        }
        let page = app::block_on(async {
            let client = context.connect().await?;
            Ok(self.flags.search(async |query| client.list_transfers(&filter, query).await).await?)
        })?;
        ListFlags::show(context.screen(), &page, TransferView::HEADER, |transfer| {
            let view = TransferView::new(transfer, context);
            let cells = view.cells();
            (view, cells)
        })
    }
}
