//! `paycore list transactions`.

use app::exit::Failure;
use client::{TransactionFilter, TransactionState};

use super::flags::{ListFlags, metadata_pair};
use crate::commands::context::CliContext;
use crate::commands::transaction::view;

/// List transactions, newest first
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore list transactions --state held")]
pub(super) struct Transactions {
    /// List only transactions in which this account pays or is paid, or was held
    #[arg(long, value_name = "ACCOUNT")]
    account: Option<String>,
    /// List only transactions in this state
    #[arg(long, value_enum)]
    state: Option<State>,
    /// List only transactions with this metadata pair
    #[arg(long, value_name = "KEY=VALUE", value_parser = metadata_pair)]
    metadata: Option<(String, String)>,
    #[command(flatten)]
    flags: ListFlags,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum State {
    /// Its debits are held
    Held,
    /// Its legs are posted
    Posted,
    /// It was held, and then released
    Voided,
    /// It was held until its time ran out
    Expired,
}

impl Transactions {
    pub(super) fn run(&self, context: &CliContext<'_>) -> Result<(), Failure> {
        let mut filter = TransactionFilter::default();
        if let Some(account) = &self.account {
            filter = filter.account(context.account(account)?);
        }
        if let Some(state) = self.state {
            filter = filter.state(match state {
                State::Held => TransactionState::Held,
                State::Posted => TransactionState::Posted,
                State::Voided => TransactionState::Voided,
                State::Expired => TransactionState::Expired,
            });
        }
        if let Some((key, value)) = &self.metadata {
            filter = filter.metadata(key, value);
        }
        let page = app::block_on(async {
            let client = context.connect().await?;
            Ok(self
                .flags
                .search(async |query| client.list_transactions(&filter, query).await)
                .await?)
        })?;
        ListFlags::show(context.screen(), &page, view::HEADER, |it| view::row(it, context))
    }
}
