//! `paycore closure`: sweeps, claims, forced closes and erasure.

use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;
use app::output::{Paint, Show};
use clap::Subcommand;
use client::{AccountId, CardId, Client, Closure, ClosureRequest, ClosureState, Currency};
use products::closure::IDLE_DAYS_DEFAULT;
use serde::{Serialize, Serializer};

use super::bank_result::WaitArg;
use super::context::{CliContext, read_money};
use super::password::Password;
use super::views::{Amount, Done};

/// Close a wallet that has a balance, close one by force, or erase one
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Close a wallet, and sweep its balance to a card or else to unclaimed money
    #[command(
        after_help = "Example:\n  paycore closure sweep acc_mei --card salary --amount 123.45 --currency CNY"
    )]
    Sweep {
        #[command(flatten)]
        password: Password,
        #[command(flatten)]
        payout: Payout,
    },
    /// Pay a closed wallet's unclaimed money to a card
    #[command(
        after_help = "Example:\n  paycore closure claim acc_mei --card salary --amount 123.45 --currency CNY"
    )]
    #[command(group = clap::ArgGroup::new("payee").arg("card").required(true))]
    Claim(Payout),
    /// Give notice automatically once a wallet is idle
    #[command(after_help = "Example:\n  paycore closure dormancy acc_mei --days 365")]
    Dormancy {
        #[command(flatten)]
        change: Change,
        /// Days without a change to the wallet, 30 to 3650
        #[arg(long, value_name = "N", default_value_t = IDLE_DAYS_DEFAULT.into())]
        days: u32,
        /// Stop the timer
        #[arg(long, conflicts_with = "days")]
        off: bool,
    },
    /// Freeze a wallet for risk, and close it after 30 days' notice (operators only)
    #[command(after_help = "Example:\n  paycore closure force acc_mei --reason 'case 4711'")]
    Force(Change),
    /// Object to a notice for the wallet's owner
    #[command(after_help = "Example:\n  paycore closure object acc_mei 'These payments were mine'")]
    Object {
        #[command(flatten)]
        change: Change,
        /// The owner's reasons
        #[arg(value_name = "STATEMENT")]
        statement: String,
    },
    /// Withdraw a notice and lift its freeze (operators only)
    #[command(after_help = "Example:\n  paycore closure cancel acc_mei")]
    Cancel(Change),
    /// Dismiss an objection (operators only)
    #[command(after_help = "Example:\n  paycore closure dismiss acc_mei")]
    Dismiss(Change),
    /// Erase a closed wallet's personal data permanently. Lists whatever blocks it
    #[command(after_help = "Example:\n  paycore closure erase acc_mei")]
    Erase(Change),
    /// Show a wallet's notice, blockers and unclaimed money
    #[command(after_help = "Example:\n  paycore closure show acc_mei")]
    Show(Target),
}

#[derive(Debug, clap::Args)]
struct Target {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
}

#[derive(Debug, clap::Args)]
struct Change {
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, clap::Args)]
struct Payout {
    /// Label or id of one of the owner's cards
    #[arg(long, value_name = "CARD", requires_all = ["amount", "currency"])]
    card: Option<String>,
    /// Amount for the card; a sweep takes the whole balance
    #[arg(long, value_name = "AMOUNT", requires = "card")]
    amount: Option<String>,
    /// ISO 4217 currency code
    #[arg(long, value_name = "CODE", requires = "card")]
    currency: Option<String>,
    #[command(flatten)]
    wait: WaitArg,
    #[command(flatten)]
    change: Change,
}

impl Payout {
    fn read(
        &self,
        wallet: AccountId,
        context: &CliContext<'_>,
    ) -> Result<Option<(CardId, client::Money)>, Failure> {
        let (Some(card), Some(amount), Some(code)) = (&self.card, &self.amount, &self.currency)
        else {
            return Ok(None);
        };
        let money = read_money(amount, code)?;
        let find = async { super::card::find(&context.connect().await?, wallet, card).await };
        Ok(Some((app::block_on(find)?, money)))
    }
}

impl Args {
    const fn target(&self) -> &Target {
        match &self.command {
            Command::Sweep { payout: Payout { change, .. }, .. }
            | Command::Claim(Payout { change, .. })
            | Command::Dormancy { change, .. }
            | Command::Force(change)
            | Command::Object { change, .. }
            | Command::Cancel(change)
            | Command::Dismiss(change)
            | Command::Erase(change) => &change.target,
            Command::Show(target) => target,
        }
    }
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    let wallet = context.account(&args.target().account)?;
    let mut currency = None;
    let (done, change, request) = match &args.command {
        Command::Sweep { payout, .. } | Command::Claim(payout) => {
            match payout.read(wallet, &context)? {
                None => ("closed", &payout.change, ClosureRequest::SweepToUnclaimed),
                Some((card, money)) => {
                    currency = Some(money.currency);
                    if matches!(args.command, Command::Sweep { .. }) {
                        ("closed", &payout.change, ClosureRequest::SweepToCard(card, money))
                    } else {
                        ("claimed", &payout.change, ClosureRequest::Claim(card, money))
                    }
                }
            }
        }
        Command::Dormancy { change, off: true, .. } => {
            ("stopped", change, ClosureRequest::SetDormancy(None))
        }
        Command::Dormancy { change, days, .. } => {
            ("set", change, ClosureRequest::SetDormancy(Some(*days)))
        }
        Command::Force(change) => ("notified", change, ClosureRequest::Force),
        Command::Object { change, statement } => {
            ("objected", change, ClosureRequest::Object(statement.clone()))
        }
        Command::Cancel(change) => ("cancelled", change, ClosureRequest::Cancel),
        Command::Dismiss(change) => ("dismissed", change, ClosureRequest::Dismiss),
        Command::Erase(change) => ("erased", change, ClosureRequest::Erase),
        Command::Show(_) => {
            return app::block_on(async {
                context.screen().show(&View(context.connect().await?.closure(wallet).await?))
            });
        }
    };
    let password = if let Command::Sweep { password, .. } = &args.command {
        password.read(&context)?
    } else {
        String::new()
    };
    app::block_on(async {
        let send = async |client: &Client, key: &str| {
            let client = client.with_payment_password(&password);
            Box::pin(client.change_closure(wallet, &request, key)).await
        };
        let sent = context.send_new(currency, &change.key, send).await?;
        if let Command::Sweep { payout, .. } | Command::Claim(payout) = &args.command {
            payout.wait.repayment(&sent, &context).await?;
        }
        context.screen().show(&Done::new(done, &sent))?;
        if matches!(args.command, Command::Erase(_)) {
            context.aliases().clone().forget(wallet)?;
        }
        Ok(())
    })
}

/// Serializes to the same JSON as the HTTP API.
struct View(Closure);

impl Serialize for View {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        transcode::to_json(&self.0).serialize(serializer)
    }
}

impl Show for View {
    fn text(&self, _: Paint) -> String {
        let Self(closure) = self;
        let json = transcode::to_json(closure);
        let text = |path| json.pointer(path).and_then(|value| value.as_str()).map(str::to_owned);
        let is_closed = closure.state() == ClosureState::Closed;
        let unclaimed = closure.unclaimed.as_ref().filter(|_| is_closed).and_then(|money| {
            Some(Amount::new(money.units_minor, Currency::from_code(&money.currency_code).ok()?))
        });
        let blockers = closure.notice.as_ref().filter(|notice| !notice.blockers.is_empty());
        let pending = closure.pending_payouts;
        let rows = [
            ("state", text("/state")),
            ("erased", text("/erase_time")),
            ("dormant after", closure.idle_days.map(|days| format!("{days} days"))),
            ("cause", text("/notice/cause")),
            ("notice ends", text("/notice/close_time")),
            ("blocked by", blockers.map(|notice| notice.blockers.join(", "))),
            ("objection", text("/notice/objection")),
            ("review by", text("/notice/review_time")),
            ("unclaimed", unclaimed.map(|amount| amount.to_string())),
            ("last payout", text("/payout")),
            ("payouts pending", (pending > 0).then(|| pending.to_string())),
        ];
        let rows =
            rows.into_iter().filter_map(|(name, value)| Some(format!("{name:<16} {}", value?)));
        rows.collect::<Vec<_>>().join("\n")
    }
}
