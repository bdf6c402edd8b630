//! `paycore card`: an account's bank cards, top-ups, withdrawals and autopay.

pub mod customer;
mod fee;
mod plan;
mod show;
mod verify;

use clap::Subcommand;
use client::{
    AccountId, CardBill, CardId, CardRequest, Client, CustomerRequest, Freshness, Identity,
    NewCard, Part, Posted, Schedule,
};
use ledger::Currency;

use self::show::{BillView, CustomerView};
use super::balance::freshness;
use super::bank_result::WaitArg;
use super::context::{CliContext, read_money};
use super::omitted;
use super::password::Password;
use super::views::Done;
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;

/// The hour and minute of a repayment without `--at`.
const AT_DEFAULT: (u32, u32) = (9, 0);

/// Manage bank cards, top-ups, withdrawals and autopay
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Bind(Bind),
    /// Have a card's bank verify its holder and send a one-time code
    ///
    /// Reads the card number and then the holder's name from standard input. `paycore card confirm` then binds the card.
    /// A protected wallet binds cards only this way, after `paycore password check`.
    #[command(after_help = "Example:\n  paycore card verify acc_lin sim --label salary")]
    Verify(Bind),
    /// Bind a verified card with its one-time code, read from standard input
    #[command(after_help = "Example:\n  paycore card confirm acc_lin salary")]
    Confirm(One),
    List(List),
    /// Change a card's label
    #[command(after_help = "Example:\n  paycore card label acc_lin salary travel")]
    Label(Label),
    /// Unbind a card and cancel its autopay
    #[command(after_help = "Example:\n  paycore card unbind acc_lin travel")]
    Unbind(One),
    /// Fetch a card's current bill from its bank
    #[command(after_help = "Example:\n  paycore card bill acc_lin salary")]
    Bill(One),
    /// Top up an account from one of its cards
    #[command(after_help = "Example:\n  paycore card top-up acc_lin salary 100.00")]
    TopUp(Money),
    /// Withdraw from an account to one of its cards
    ///
    /// The fee is 0.1% unless a published table sets another.
    #[command(after_help = "Example:\n  paycore card withdraw acc_lin salary 100.00")]
    Withdraw(Money),
    Fee(fee::Fee),
    Autopay(Autopay),
    /// Cancel a card's autopay
    #[command(after_help = "Example:\n  paycore card stop-autopay acc_lin salary")]
    StopAutopay(One),
    Plan(plan::Plan),
    /// Cancel a card's repayment plan
    #[command(after_help = "Example:\n  paycore card cancel-plan acc_lin visa")]
    CancelPlan(One),
    Remind(Remind),
    ShareReminder(plan::Share),
    Limit(Limit),
    Level(Level),
    Identity(Identify),
}

/// Bind a card to an account
///
/// The card number is read from standard input, which keeps it out of process listings and shell history. The bank
/// exchanges it for a token; paycore never stores the number.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore card bind acc_lin sim --label salary")]
struct Bind {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Issuing bank, as named in the topology
    #[arg(value_name = "BANK")]
    bank: String,
    /// Label to refer to the card by
    #[arg(long, value_name = "TEXT", default_value = "")]
    label: String,
    /// The card belongs to another person. It is never debited, and has a lower limit per repayment
    #[arg(long)]
    others: bool,
    #[command(flatten)]
    key: KeyArg,
}

/// List an account's cards and today's remaining repayment limit
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore card list acc_lin")]
struct List {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Allow a stale read; the result includes its log position
    #[arg(long)]
    stale_ok: bool,
}

#[derive(Debug, clap::Args)]
struct Label {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Card label or resource name
    #[arg(value_name = "CARD")]
    card: String,
    /// New label
    #[arg(value_name = "LABEL")]
    label: String,
    #[command(flatten)]
    key: KeyArg,
}

#[derive(Debug, clap::Args)]
struct One {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Card label or resource name
    #[arg(value_name = "CARD")]
    card: String,
    #[command(flatten)]
    key: KeyArg,
}

#[derive(Debug, clap::Args)]
struct Money {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Card label or resource name
    #[arg(value_name = "CARD")]
    card: String,
    /// Amount in the account's currency, such as 100.00
    #[arg(value_name = "AMOUNT")]
    amount: String,
    #[command(flatten)]
    wait: WaitArg,
    #[command(flatten)]
    key: KeyArg,
}

/// Set up monthly autopay for a card
///
/// Repays the full bill by default. If the account cannot pay, the repayment is retried for several hours.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore card autopay acc_lin salary --day 8 --at 09:00")]
struct Autopay {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Card label or resource name
    #[arg(value_name = "CARD")]
    card: String,
    /// Day of the month; shorter months use their last day
    #[arg(long, value_name = "DAY", value_parser = clap::value_parser!(u8).range(1..=31))]
    day: u8,
    /// Time of day, at the cluster's day offset. Returning to the default needs --replace
    #[arg(long, value_name = "HH:MM", default_value = "09:00", value_parser = read_time)]
    at: (u32, u32),
    /// Repay only the minimum due
    #[arg(long, conflicts_with = "amount")]
    minimum: bool,
    /// Repay this fixed amount, regardless of the bill
    #[arg(long, value_name = "AMOUNT")]
    amount: Option<String>,
    /// Do not repay; only emit an event with the amount due (see `paycore event watch`)
    #[arg(long, conflicts_with_all = ["amount", "minimum", "or_card"])]
    remind: bool,
    /// Fallback card to pay from if the account cannot, at the fee in force that day
    #[arg(long, value_name = "CARD")]
    or_card: Option<String>,
    /// Reset the settings that you leave out. Without it, that is refused
    #[arg(long)]
    replace: bool,
    #[command(flatten)]
    password: Password,
    #[command(flatten)]
    key: KeyArg,
}

/// Set or remove a customer's own daily limit on payments and repayments
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore card limit acc_lin 5000.00")]
struct Limit {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Daily limit, such as 5000.00
    #[arg(value_name = "AMOUNT")]
    amount: Option<String>,
    /// Return to the limit of the customer's level
    #[arg(long, conflicts_with = "amount")]
    remove: bool,
    #[command(flatten)]
    key: KeyArg,
}

/// Set a customer's level, which limits repayments and withdrawals
///
/// Levels 1 to 5 allow 10,000, 20,000, 50,000, 100,000 and 200,000 a day, unless the `cards` table sets other limits.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore card level acc_lin 3")]
struct Level {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Customer level, 1 to 5
    #[arg(value_name = "LEVEL", value_parser = clap::value_parser!(u32).range(1..=5))]
    level: u32,
    #[command(flatten)]
    key: KeyArg,
}

/// Set a customer's identity class, which limits payments from the balance
///
/// Class 1 allows 1,000 in total, class 2 allows 100,000 a year and class 3 allows 200,000 a year, unless the
/// `payments` table sets other limits.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore card identity acc_lin --class 2 --name-checked")]
struct Identify {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Identity class, 1 to 3
    #[arg(long, value_name = "CLASS", value_parser = clap::value_parser!(u32).range(1..=3))]
    class: u32,
    /// The customer's name was verified against an identity register (required for classes 2 and 3)
    #[arg(long)]
    name_checked: bool,
    /// The customer's face was verified (required for class 3)
    #[arg(long)]
    face_checked: bool,
    /// The verified date of birth, which a session needs to open a score or apply for credit
    #[arg(long, value_name = "YYYY-MM-DD")]
    born: Option<String>,
    /// The account's owner, whose accounts share their limits and fee-free quota [default: the --owner that it was opened with]
    #[arg(long, value_name = "NAME")]
    owner: Option<String>,
    /// Remove the checks that the customer has passed and the command leaves out
    #[arg(long)]
    replace: bool,
    #[command(flatten)]
    key: KeyArg,
}

/// Set a reminder before a card's bill is due
///
/// Emits one card.owes event for each unpaid bill, with or without autopay.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore card remind acc_lin salary --days 3")]
struct Remind {
    /// Days before the due date, up to 25; 0 removes the reminder
    #[arg(long, value_name = "N")]
    days: u32,
    #[command(flatten)]
    one: One,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Bind(args) => bind(args, &context),
        Command::Verify(args) => verify::start(args, &context),
        Command::Confirm(args) => verify::confirm(args, &context),
        Command::Plan(args) => plan::set(args, &context),
        Command::CancelPlan(args) => plan::cancel(args, &context),
        Command::ShareReminder(args) => plan::share(args, &context),
        Command::List(args) => list(args, &context),
        Command::Label(args) => {
            let label = |card| CustomerRequest::label(card, &args.label);
            change("labelled", (&args.account, &args.card), label, &args.key, &context)
        }
        Command::Unbind(args) => {
            let named = (args.account.as_str(), args.card.as_str());
            change("unbound", named, CustomerRequest::unbind, &args.key, &context)
        }
        Command::StopAutopay(args) => {
            let named = (args.account.as_str(), args.card.as_str());
            change("stopped", named, CustomerRequest::stop_autopay, &args.key, &context)
        }
        Command::Bill(args) => {
            let account = context.account(&args.account)?;
            app::block_on(async {
                let client = context.connect().await?;
                let card = find(&client, account, &args.card).await?;
                let bill = client.card_bill((account, card)).await?;
                if bill.full > 0 && bill.value_date > bill.due_date {
                    let CardBill { value_date, due_date, .. } = &bill;
                    context.screen().warn(format_args!(
                        "a repayment made now counts on {value_date}, after the due date of {due_date}"
                    ));
                }
                context.screen().show(&BillView::new(card, &bill))
            })
        }
        Command::TopUp(args) => move_money("top-up", args, CustomerRequest::top_up, &context),
        Command::Withdraw(args) => {
            move_money("withdrawal", args, CustomerRequest::withdraw, &context)
        }
        Command::Remind(Remind { days, one }) => {
            let remind = |card| CustomerRequest::remind(card, *days);
            change("set", (&one.account, &one.card), remind, &one.key, &context)
        }
        Command::Fee(args) => fee::run(args, &context),
        Command::Autopay(args) => autopay(args, &context),
        Command::Limit(args) => set_limit(args, &context),
        Command::Level(args) => set_level(args, &context),
        Command::Identity(args) => set_identity(args, &context),
    }
}

fn list(args: &List, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = context.account(&args.account)?;
    app::block_on(async {
        let client = context.connect().await?;
        let (customer, cards) = client.customer_cards(account, freshness(args.stale_ok)).await?;
        context.screen().show(&CustomerView::new(&customer, &cards, context))
    })
}

fn set_limit(args: &Limit, context: &CliContext<'_>) -> Result<(), Failure> {
    if args.amount.is_none() && !args.remove {
        return Err(Failure::usage("add the AMOUNT of the new limit, or --remove")
            .with_hint("`paycore customer show` shows the limit"));
    }
    let account = context.account(&args.account)?;
    let currency = currency_of(context, account)?;
    let amount = args.amount.as_deref().map(|amount| read_money(amount, currency.code()));
    let amount = amount.transpose()?.map(|money| money.amount);
    send("limited", &CustomerRequest::limit(account, amount), &args.key, context)
}

fn set_level(args: &Level, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = context.account(&args.account)?;
    send("trusted", &CustomerRequest::level(account, args.level), &args.key, context)
}

fn set_identity(args: &Identify, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = context.account(&args.account)?;
    let (is_name_checked, is_face_checked) = (args.name_checked, args.face_checked);
    let identity = Identity { class: args.class, is_name_checked, is_face_checked };
    let owner = args.owner.as_deref().unwrap_or_default();
    let born = args.born.as_deref().unwrap_or_default();
    let request =
        CustomerRequest::identity_born(account, identity, owner, born).replace(args.replace);
    send("identified", &request, &args.key, context)
}

fn read_card(args: &Bind, context: &CliContext<'_>) -> Result<NewCard, Failure> {
    let account = context.account(&args.account)?;
    let number = context.read_secret("the card's number")?;
    let new = NewCard::new(account, &args.bank, number.trim()).with_label(&args.label);
    Ok(if args.others { new.of_somebody_else() } else { new })
}

fn bind(args: &Bind, context: &CliContext<'_>) -> Result<(), Failure> {
    let new = read_card(args, context)?;
    let bind = async |client: &Client, key: &str| client.bind_card(&new.with_key(key)).await;
    finish("bound", None, &args.key, context, bind)
}

fn autopay(args: &Autopay, context: &CliContext<'_>) -> Result<(), Failure> {
    let part = match &args.amount {
        Some(amount) => {
            let currency = currency_of(context, context.account(&args.account)?)?;
            Part::Fixed(read_money(amount, currency.code())?.amount)
        }
        None if args.minimum => Part::Minimum,
        None if args.remind => Part::Nothing,
        None => Part::Full,
    };
    let (hour, minute) = args.at;
    let or_card = match &args.or_card {
        Some(other) => {
            let account = context.account(&args.account)?;
            let find = async { find(&context.connect().await?, account, other).await };
            Some(app::block_on(find)?)
        }
        None => None,
    };
    let schedule = Schedule { day: args.day.into(), hour, minute, part, or_card };
    let card = plan::resolve(&args.account, &args.card, context)?;
    if !args.replace
        && !omitted::is_retry(context, card.0, &args.key)?
        && let Some(old) = plan::details(card, context)?.and_then(|it| it.card.autopay)
    {
        let (old, has_no_part) = (old.schedule, matches!(part, Part::Full));
        let flags = [
            ("--at", args.at == AT_DEFAULT && (old.hour, old.minute) != AT_DEFAULT),
            ("--amount", has_no_part && matches!(old.part, Part::Fixed(_))),
            ("--minimum", has_no_part && matches!(old.part, Part::Minimum)),
            ("--remind", has_no_part && matches!(old.part, Part::Nothing)),
            ("--or-card", or_card.is_none() && !args.remind && old.or_card.is_some()),
        ];
        omitted::check("the card's autopay", &flags)?;
    }
    // The check above knows which flags were left out, and the gateway does not.
    let request = CustomerRequest::autopay(card, schedule).replace(true);
    let password = args.password.read(context)?;
    finish("scheduled", None, &args.key, context, async |client, key| {
        client.with_payment_password(&password).change_customer(&request.with_key(key)).await
    })
}

fn move_money(
    what: &'static str,
    args: &Money,
    request: impl FnOnce((AccountId, CardId), client::Money) -> CustomerRequest,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    let account = context.account(&args.account)?;
    let currency = currency_of(context, account)?;
    let money = read_money(&args.amount, currency.code())?;
    let card = async { find(&context.connect().await?, account, &args.card).await };
    let request = request((account, app::block_on(card)?), money).no_wait(args.wait.no_wait);
    let send = async |client: &Client, key: &str| {
        client.change_customer(&request.clone().with_key(key)).await
    };
    app::block_on(async {
        let sent = context.send_new(currency, &args.key, send).await?;
        args.wait.repayment(&sent, context).await?;
        context.screen().show(&Done::new(what, &sent))
    })
}

pub(super) fn currency_of(
    context: &CliContext<'_>,
    account: AccountId,
) -> Result<Currency, Failure> {
    app::block_on(async {
        let client = context.connect().await?;
        Ok(client.account(account, Freshness::Linearizable).await?.currency)
    })
}

/// Finds a card by its id or its label.
///
/// # Errors
/// `CARD_NOT_FOUND` if no card has the label, or several do.
pub(super) async fn find(
    client: &Client,
    account: AccountId,
    text: &str,
) -> Result<CardId, Failure> {
    if let Ok(card) = text.parse() {
        return Ok(card);
    }
    let customer = client.customer(account, Freshness::Linearizable).await?;
    let mut named = customer.cards.iter().filter(|card| card.label == text);
    match (named.next(), named.next()) {
        (Some(card), None) => Ok(card.id),
        (None, _) => Err(Failure::coded(
            "CARD_NOT_FOUND",
            format!("this account has no card labelled `{text}`; see `paycore card list`"),
        )),
        (Some(_), Some(_)) => {
            let what = format!(
                "several cards are labelled `{text}`; use the `card_…` name from `paycore card list`"
            );
            Err(Failure::coded("CARD_NOT_FOUND", what))
        }
    }
}

fn change(
    what: &'static str,
    (account, card): (&str, &str),
    request: impl FnOnce((AccountId, CardId)) -> CustomerRequest,
    key: &KeyArg,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    let account = context.account(account)?;
    let card = app::block_on(async { find(&context.connect().await?, account, card).await })?;
    send(what, &request((account, card)), key, context)
}

fn send(
    what: &'static str,
    request: &CustomerRequest,
    key: &KeyArg,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    let send = async |client: &Client, key: &str| {
        client.change_customer(&request.clone().with_key(key)).await
    };
    finish(what, None, key, context, send)
}

fn change_card(
    what: &'static str,
    request: CardRequest,
    key: &KeyArg,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    let send = async |client: &Client, key: &str| client.change_card(&request.with_key(key)).await;
    finish(what, None, key, context, send)
}

/// Sends a request and prints the result. `currency` formats the amounts in a rejection.
fn finish(
    what: &'static str,
    currency: Option<Currency>,
    key: &KeyArg,
    context: &CliContext<'_>,
    send: impl AsyncFnOnce(&Client, &str) -> Result<Posted, client::Error>,
) -> Result<(), Failure> {
    app::block_on(async {
        let sent = context.send_new(currency, key, send).await?;
        context.screen().show(&Done::new(what, &sent))
    })
}

fn read_time(text: &str) -> Result<(u32, u32), String> {
    let read = text.split_once(':').and_then(|(hour, minute)| {
        let (hour, minute) = (hour.parse::<u32>().ok()?, minute.parse::<u32>().ok()?);
        (hour < 24 && minute < 60).then_some((hour, minute))
    });
    read.ok_or_else(|| "not a time of day; write it as 09:00".to_owned())
}
