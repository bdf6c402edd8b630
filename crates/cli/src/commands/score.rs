//! `paycore score`: Pay Score, its risk tiers and appeals.

mod args;
mod view;

use app::Invocation;
use app::exit::Failure;
use client::scores::{IncidentId, NewScore, Verdict};
use client::{AccountId, Client, Posted};

pub use self::args::Args;
use self::args::{Change, Command, Decide};
use super::context::CliContext;

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = &CliContext::new(invocation)?;
    let account = context.account(&args.customer().account)?;
    let id = |number: &u32| IncidentId { account, number: *number };
    let target = Target { context, account };
    match &args.command {
        Command::Show(_) => target.show(),
        Command::History { limit, cursor, .. } => app::block_on(async {
            let client = context.connect().await?;
            let page = client.score_history(account, *limit, cursor.as_deref()).await?;
            view::history(context.screen(), &page)
        }),
        Command::Open { change, born, guardian_consent, inputs } => {
            let new = NewScore::new(account, born)
                .with_guardian_consent(guardian_consent.clone().unwrap_or_default())
                .with_inputs(inputs.read()?);
            target.send(change, async |client, key| client.open_score(&new.with_key(key)).await)
        }
        Command::Inputs { change, inputs } => {
            let inputs = inputs.read()?;
            target.send(change, async |client, key| {
                client.set_score_inputs(account, inputs, key).await
            })
        }
        Command::Complaint { change, case } => target
            .send(change, async |client, key| client.record_complaint(account, case, key).await),
        Command::Blacklist { change, decision } => target.send(change, async |client, key| {
            client.blacklist_customer(account, decision, key).await
        }),
        Command::Appeal { change, incident, statement } => target
            .send(change, async |client, key| {
                client.submit_appeal(id(incident), statement, key).await
            }),
        Command::Review { change, incident } => {
            target.send(change, async |client, key| client.review_appeal(id(incident), key).await)
        }
        Command::Uphold(args) => target.decide(args, Verdict::Upheld(&args.decision)),
        Command::Reject(args) => target.decide(args, Verdict::Rejected(&args.decision)),
    }
}

struct Target<'a> {
    context: &'a CliContext<'a>,
    account: AccountId,
}

impl Target<'_> {
    fn show(&self) -> Result<(), Failure> {
        app::block_on(async {
            let score = self.context.connect().await?.score(self.account).await?;
            let screen = self.context.screen();
            screen.show(&view::report(&score, screen.paint()))
        })
    }

    /// Makes a change, and shows the report after it.
    fn send(
        &self,
        change: &Change,
        ask: impl AsyncFnOnce(&Client, &str) -> Result<Posted, client::Error>,
    ) -> Result<(), Failure> {
        let key = change.key.idempotency_key.clone().unwrap_or_else(client::new_key);
        let sent = app::block_on(async { Ok(ask(&self.context.connect().await?, &key).await?) });
        sent.and_then(|_| self.show()).map_err(|failure| failure.with_key(&key))
    }

    fn decide(&self, args: &Decide, verdict: Verdict<'_>) -> Result<(), Failure> {
        let incident = IncidentId { account: self.account, number: args.incident };
        self.send(&args.change, async |client, key| {
            client.decide_appeal(incident, verdict, key).await
        })
    }
}
