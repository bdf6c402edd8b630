//! Runs `tests/scripts/score`. `UPDATE_GOLDENFILES=1` rewrites their output for review.

use std::error::Error;

use goldenscript::{ArgumentConsumer, Context};
use jiff::civil::DateTime;
use ledger::directory::{Name, Record};
use ledger::{AccountId, ChildScan, Command, Direction, EventPlace, OrderId, Rejection, Time};
use products::score::{
    Action, Benefit, BirthDate, Change, CreditMessage, DailyCounts, Decision, Gate, Inputs,
    Message, Reason, ReasonClass, ScoreEvent, Terms, history,
};
use products::{EventKind, tables};

use super::{CNY, Shard, adult, credit_line, make, record, service_order, verify};
use crate::cluster::person;
use crate::lines::scripts::{key, next};
use crate::scene::minor;
use crate::world::request;

type Args<'a> = ArgumentConsumer<'a>;

struct Script {
    shard: Shard,
    rows_shown: usize,
    events_shown: EventPlace,
    output: Vec<String>,
}

#[test]
fn golden_scripts() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/scripts/score");
    for file in std::fs::read_dir(folder).unwrap() {
        let path = file.unwrap().path();
        // Its bytes have Unix times.
        if path.ends_with("stored") && ledger::DayOffset::current().unless_default().is_some() {
            continue;
        }
        let (shard, events_shown) = (Shard::new(), EventPlace::default());
        let mut script = Script { shard, rows_shown: 0, events_shown, output: Vec::new() };
        goldenscript::run(&mut script, path).unwrap();
        assert_eq!(script.shard.0.ledger.failed_steps(), 0);
    }
}

impl goldenscript::Runner for Script {
    type Command = goldenscript::Command;

    fn run(&mut self, command: &Self::Command, _: &Context) -> Result<String, Box<dyn Error>> {
        let mut args = command.consume_args();
        if let Err(why) = self.perform(&command.name, &mut args) {
            self.output.push(format!("{}: {why}", why.code()));
        }
        args.reject_next()?;
        self.print_news();
        self.shard.0.checkpoint();
        Ok(std::mem::take(&mut self.output).join("\n"))
    }
}

impl Script {
    fn perform(&mut self, name: &str, args: &mut Args) -> Result<(), Rejection> {
        let shard = &mut self.shard;
        let at = key(args, "at").map_or(shard.0.at, local_time);
        let (debit, credit) = (person(0), person(1));
        let pay = |units| Command::Transfer { debit, credit, amount: minor(units), currency: CNY };
        match name {
            "at" => {
                shard.0.at = local_time(next(args));
                shard.settle();
            }
            "verify" => {
                let checks = ["name", "face", "card"].map(|it| key(args, it).unwrap_or(true));
                let _repeats_are_rejected = verify(debit, checks).map(|command| shard.ask(command));
            }
            "open" => {
                let born: String = key(args, "born").unwrap_or_else(|| "1990-05-17".to_owned());
                let born = BirthDate::parse(&born).unwrap();
                let guardian_consent = key(args, "consent").unwrap_or_default();
                let terms = Terms { born, guardian_consent, inputs: inputs(args), ..adult(debit) };
                shard.ask(make(record(), terms.encode()))?;
            }
            "pay" => (0..next::<u32>(args)).try_for_each(|_| shard.ask(pay(1)).map(drop))?,
            "on_time" => {
                (0..next::<u32>(args))
                    .try_for_each(|_| shard.send(Message::OnTime { at }).map(drop))?;
            }
            "default" => shard.send(Message::Defaulted { at, amount: next(args) }).map(drop)?,
            "close" => {
                shard.ask(pay(10_000))?;
                shard.ask(Command::Close { account: debit })?;
            }
            "waiver" => self.gate(Benefit::DepositWaiver, args),
            "pay_later" => self.gate(Benefit::PayLater, args),
            "bytes" => self.print_bytes(),
            "table" => self.publish(next(args)),
            _ => shard.act(&action(name, args)).map(drop)?,
        }
        Ok(())
    }

    fn gate(&mut self, benefit: Benefit, args: &mut Args) {
        let (amount, threshold) = (key(args, "amount").unwrap_or(9_900), next(args));
        self.shard.send(Message::Gate(Gate { benefit, threshold, amount })).unwrap();
        let Decision { refused, .. } = Decision::read(&self.take(service_order())).unwrap();
        let said = refused.map_or("granted", ReasonClass::name);
        self.output.push(format!("{benefit:?} of {amount} at {threshold}: {said}"));
    }

    fn publish(&mut self, content: String) {
        if let Err(why) = tables::check(tables::SCORE, &content) {
            return self.output.push(why);
        }
        let world = &mut self.shard.0;
        let (name, record) = (Name::Table(tables::SCORE.into(), world.at), Record::Table(content));
        let version = world.ledger.inbox(1) + 1;
        let message = Some((version, ledger::Message::Record { name, version, record }));
        let deliver =
            Command::Deliver { books: AccountId::from_u128(0), from: 1, acked: 0, message };
        world.apply(vec![request(0, deliver)])[0].outcome.unwrap();
    }

    /// The message that a stand-in has received since the last call.
    fn take(&mut self, order: OrderId) -> Vec<u8> {
        let message = self.shard.0.order(&order).unwrap().body.to_vec();
        self.shard.ask(Command::Act { order, action: Vec::new() }).unwrap();
        message
    }

    fn history(&self) -> Vec<ledger::Child> {
        self.shard.0.children(&ChildScan::new(history(record()), Direction::OldestFirst, u16::MAX))
    }

    fn print_bytes(&mut self) {
        let rows = self.history().into_iter().map(|row| row.value);
        for bytes in rows.chain([self.shard.0.order(&record()).unwrap().body]) {
            self.output.push(bytes.iter().map(|byte| format!("{byte:02x}")).collect());
        }
    }

    fn print_news(&mut self) {
        for row in self.history().split_off(self.rows_shown) {
            self.rows_shown += 1;
            let Change { reason, previous, score, zone, sub_scores: parts, snapshot, .. } =
                Change::read(&row.value).unwrap();
            let parts = [parts.payment, parts.compliance, parts.social, parts.assets];
            if !matches!(reason, Reason::Checked(..)) {
                let line =
                    format!("{reason:?}: {previous} -> {score} {zone:?} {parts:?} {snapshot}");
                self.output.push(line.trim_end().to_owned());
            }
        }
        let mut events = Vec::new();
        for (place, event) in self.shard.0.events(person(0), self.events_shown) {
            self.events_shown = place;
            match EventKind::read(&event.what) {
                Some(EventKind::Score(ScoreEvent::Appeal { incident, state, .. })) => {
                    events.push(format!("Appeal({incident}, {state:?})"));
                }
                Some(EventKind::Score(event)) => events.push(format!("{event:?}")),
                _ => {}
            }
        }
        if !events.is_empty() {
            self.output.push(format!("  events: {}", events.join(", ")));
        }
        if let Some(CreditMessage::Uplift { ppm }) = CreditMessage::read(&self.take(credit_line()))
        {
            self.output.push(format!("  credit limit: +{ppm} ppm"));
        }
    }
}

fn action(name: &str, args: &mut Args) -> Action {
    let decision = key(args, "decision").unwrap_or_else(|| "D-1".to_owned());
    match name {
        "earlier" => {
            let mut payments = DailyCounts::default();
            while let Some(day) = args.next_pos() {
                payments.add(day.parse().unwrap(), next(args));
            }
            Action::CountEarlier(payments)
        }
        "inputs" => Action::SetInputs(inputs(args)),
        "complaint" => Action::Complain { case: "C-1".to_owned() },
        "blacklist" => Action::Blacklist { decision },
        "appeal" => Action::Appeal { incident: next(args), statement: "Paid in cash".to_owned() },
        "review" => Action::Review { incident: next(args) },
        "uphold" | "reject" => {
            Action::Decide { incident: next(args), is_upheld: name == "uphold", decision }
        }
        _ => panic!("unknown command {name}"),
    }
}

fn inputs(args: &mut Args) -> Inputs {
    Inputs {
        social: key(args, "social"),
        assets: key(args, "assets"),
        good_friends: key(args, "friends"),
        money_fund: key(args, "fund"),
        snapshot: key(args, "snapshot").unwrap_or_default(),
    }
}

fn local_time(local: DateTime) -> Time {
    let time: jiff::Timestamp = format!("{local}{}", ledger::DayOffset::current()).parse().unwrap();
    Time(time.as_millisecond().try_into().unwrap())
}
