//! Runs `tests/scripts/credit`. `UPDATE_GOLDENFILES=1` rewrites their output for review.

use std::error::Error;

use goldenscript::{ArgumentConsumer, Command, Context};
use products::credit::line::{
    Allocation, Autopay, Due, EarlySettlement, Financed, Funds, Grant, LateCharge, LineRefusal,
    Operation, Options, Outcome, PlanRequest, Prepayment, Pricing, Receipt, Record, Spending,
    Statement,
};
use products::credit::{DayCount, Model};

use super::{Books, grant, ppm};

type Args<'a> = ArgumentConsumer<'a>;

#[derive(Default)]
struct Script {
    books: Option<Books>,
    receipt: Option<Receipt>,
    output: Vec<String>,
}

#[test]
fn golden_scripts() {
    for file in
        std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/scripts/credit")).unwrap()
    {
        goldenscript::run(&mut Script::default(), file.unwrap().path()).unwrap();
    }
}

impl goldenscript::Runner for Script {
    type Command = Command;

    fn run(&mut self, command: &Command, _: &Context) -> Result<String, Box<dyn Error>> {
        let mut args = command.consume_args();
        if let Err(refusal) = self.perform(&command.name, &mut args) {
            self.output.push(format!("refused: {refusal}"));
        }
        args.reject_next()?;
        Ok(std::mem::take(&mut self.output).join("\n"))
    }
}

impl Script {
    fn perform(&mut self, name: &str, args: &mut Args) -> Result<(), LineRefusal> {
        if name == "open" {
            let (day, limit) =
                (key(args, "day").unwrap_or(1), key(args, "limit").unwrap_or(500_000));
            let date = next(args);
            self.books = Some(Books::open(options(args), day, limit, date)?);
            return Ok(());
        }
        let books = self.books.as_mut().unwrap();
        let line = &books.line;
        match name {
            "on" => books.reach(next(args)),
            "show" => self.output.push(format!(
                "{:?}, owes {}, available {}, carry {}",
                line.status(),
                line.receivables().total(),
                line.available(),
                line.accruals()[0].carry
            )),
            "owed" => self.output.extend(line.owed().iter().map(|owed| format!("{owed:?}"))),
            "bounce" => books.apply(Operation::Bounce(self.receipt.take().unwrap()))?,
            _ => books.apply(operation(name, args))?,
        }
        for step in std::mem::take(&mut books.steps) {
            self.print(step);
        }
        Ok(())
    }

    fn print(&mut self, Outcome { line, entries, events, records }: Outcome) {
        let mut say = |text| self.output.push(format!("{} {text}", line.today()));
        for entry in entries {
            say(format!("Dr {:?} Cr {:?} {}", entry.debit, entry.credit, entry.amount));
        }
        for record in records {
            match record {
                Record::Bill(Statement { number, due, billed, past_due, minimum }) => say(format!(
                    "bill {number}: {} + {past_due} past due, minimum {minimum}, due {due}",
                    billed.total()
                )),
                Record::Schedule(number, periods) => {
                    let payments: Vec<_> = periods.iter().map(|period| period.payment()).collect();
                    say(format!("plan {number}: {payments:?}"));
                }
                Record::Repaid(receipt) => {
                    say(format!("repaid {}", receipt.paid.total() + receipt.recovered));
                    self.receipt = Some(receipt);
                }
                Record::BillEnded(..)
                | Record::PlanEnded(..)
                | Record::Credit(_)
                | Record::BillParts(..)
                | Record::Case(_) => {
                    say(format!("{record:?}"));
                }
            }
        }
        if !events.is_empty() {
            say(format!("{events:?}"));
        }
    }
}

pub(crate) fn next<T: std::str::FromStr>(args: &mut Args) -> T {
    args.next_pos().unwrap().parse().ok().unwrap()
}

pub(crate) fn key<T: std::str::FromStr>(args: &mut Args, name: &str) -> Option<T> {
    args.take_key(name).map(|text| text.parse().ok().unwrap())
}

fn options(args: &mut Args) -> Options {
    let mut options = Options::default();
    while let Some(word) = args.next_pos() {
        match word {
            "pay-later" => options = Options::pay_later(),
            "cash-loan" => options = Options::cash_loan(),
            "all-fees-due" => options.early_settlement = EarlySettlement::AllFeesDue,
            "late-fee" => options.late_charge = LateCharge::Once(ppm(50_000), 500),
            "penalty" => options.late_charge = LateCharge::Daily(ppm(next(args))),
            "penalty-on-minimum" => {
                options.late_charge = LateCharge::DailyOnMinimum(ppm(next(args)));
            }
            "interest" => options.daily_interest = ppm(next(args)),
            "due-after" => options.due = Due::AfterDays(next(args)),
            "due-on" => options.due = Due::OnDay(next(args)),
            "exposure" => options.exposure_cap = Some(next(args)),
            _ => panic!("unknown option {word}"),
        }
    }
    options
}

fn operation(name: &str, args: &mut Args) -> Operation {
    match name {
        "limit" => Operation::SetLimit(Grant {
            exposure_elsewhere: key(args, "elsewhere").unwrap_or(0),
            ..grant(next(args))
        }),
        "freeze" | "unfreeze" => Operation::SetFrozen(name == "freeze"),
        "autopay" => Operation::SetAutopay(Autopay::Full),
        "autopay-minimum" => Operation::SetAutopay(Autopay::Minimum),
        "buy" => Operation::Spend(Spending::Purchase, next(args)),
        "draw" => Operation::Spend(Spending::Draw(Funds::Wallet), next(args)),
        "hold" => Operation::Hold(next(args), next(args)),
        "capture" => Operation::Capture(next(args), Spending::Draw(Funds::Card), next(args)),
        "release" => Operation::Release(next(args)),
        "cancel" => Operation::CancelDraw(next(args)),
        "cancel-loan" => Operation::CancelLoan(next(args)),
        "refund" => Operation::Refund(next(args), key(args, "plan")),
        "repay" => Operation::Repay(Funds::Wallet, next(args), Allocation::OldestFirst),
        "repay-by-card" => Operation::Repay(Funds::Card, next(args), Allocation::OldestFirst),
        "repay-dearest" => Operation::Repay(Funds::Wallet, next(args), Allocation::DearestFirst),
        "plan" => Operation::StartPlan(plan(args)),
        "settle" => Operation::Settle(next(args), Funds::Wallet),
        "shorten" => Operation::Prepay(next(args), Funds::Wallet, next(args), Prepayment::Shorten),
        "lower" => {
            Operation::Prepay(next(args), Funds::Wallet, next(args), Prepayment::LowerPayment)
        }
        "accelerate" => Operation::Accelerate,
        "write-off" => Operation::WriteOff,
        "close" => Operation::Close,
        _ => panic!("unknown command {name}"),
    }
}

fn plan(args: &mut Args) -> PlanRequest {
    let financed = match args.next_pos().unwrap() {
        "purchase" => Financed::New(Spending::Purchase, next(args), None),
        "loan" => Financed::New(Spending::Draw(Funds::Wallet), next(args), None),
        "unbilled" => Financed::Unbilled(next(args)),
        "bill" => Financed::Bill,
        "arrears" => Financed::Arrears(key(args, "waive").unwrap_or(0)),
        other => panic!("unknown principal {other}"),
    };
    let days = DayCount::Thirty360;
    let pricing = match args.next_pos() {
        None => Pricing::Listed,
        Some("merchant-paid") => Pricing::MerchantPaid,
        Some("daily") => Pricing::Daily,
        Some("flat") => Pricing::Agreed(Model::FlatFee(ppm(next(args)))),
        Some("annuity") => Pricing::Agreed(Model::Annuity(ppm(next(args)), days)),
        Some("equal-principal") => Pricing::Agreed(Model::EqualPrincipal(ppm(next(args)), days)),
        Some(other) => panic!("unknown pricing {other}"),
    };
    PlanRequest { financed, periods: key(args, "periods").unwrap(), pricing }
}
