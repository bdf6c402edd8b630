//! Merchants' services. `UPDATE_GOLDENFILES=1` rewrites the output of `tests/scripts/onboarding` for review.
#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    clippy::panic,
    reason = "a test that cannot go on has failed"
)]

mod shard;

use std::error::Error;

use goldenscript::{ArgumentConsumer, Command, Context};
use ledger::{Currency, TenantId};
use products::service::{
    Action, Admission, Admit, Body, BreakerSettings, GrayRelease, Message, Outcome, SandboxRun,
    ServiceEvent, Settings, Stage, record_id,
};
use strum::IntoEnumIterator as _;

use self::shard::{Shard, service, terms};
use crate::mutants::Mutants;
use crate::scene::minor;
use crate::world::{START, account};

#[test]
fn golden_scripts() {
    let scripts = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/scripts/onboarding");
    for file in std::fs::read_dir(scripts).unwrap() {
        goldenscript::run(&mut Shard::new(), file.unwrap().path()).unwrap();
    }
}

#[test]
fn a_gray_sample_has_its_size_and_differs_between_services() {
    let gray = Body::new(terms(String::new()), START).gray;
    let sample = (0..20_000).map(account).filter(|customer| gray.includes(service(), *customer));
    let other = record_id(TenantId(0), account(0), "umbrellas");
    let in_both = sample.clone().filter(|customer| gray.includes(other, *customer)).count();
    assert!((1_850..2_150).contains(&sample.count()));
    assert!((150..250).contains(&in_both), "{in_both}");
}

#[test]
fn a_service_survives_damaged_terms_actions_and_messages() {
    let breaker = Some(BreakerSettings { min_calls: 1, ..BreakerSettings::DEFAULT });
    let actions = [
        Action::Configure(Settings { gray_one_in: Some(1), breaker, ..Settings::default() }),
        Action::Sign { contract: "C-1".into(), testers: vec![account(1)] },
        Action::RecordSandbox(SandboxRun { passed: 30, calls: 9, failures: 0 }),
    ];
    let messages = ["order", "paid", "failed"].map(|name| message(name, 1, 100).unwrap().encode());
    let mut applications = Mutants::of(vec![terms("ICP-1".into()).encode()]);
    let mut actions = Mutants::of(actions.iter().map(Action::encode).collect::<Vec<_>>());
    let mut messages = Mutants::of(messages.to_vec());
    let (mut accepted, mut answered) = (0, 0);
    for to in [Stage::Sandbox, Stage::Gray, Stage::Live].repeat(10) {
        let mut shard = Shard::new();
        assert!((0..1_000).any(|_| shard.make(service(), applications.next()).is_ok()));
        shard.act(Action::Waive { to }.encode()).unwrap();
        for _ in 0..50 {
            accepted += usize::from(shard.act(actions.next()).is_ok());
            answered += usize::from(shard.send(messages.next()).is_some());
        }
    }
    assert!(accepted > 20 && answered > 20, "{accepted} actions, {answered} messages");
}

impl goldenscript::Runner for Shard {
    type Command = Command;

    fn run(&mut self, command: &Command, _: &Context) -> Result<String, Box<dyn Error>> {
        let mut args = command.consume_args();
        let mut lines = self.perform(&command.name, &mut args);
        args.reject_next()?;
        assert_eq!(self.world.ledger.failed_steps(), 0);
        for event in self.new_events() {
            lines.push(if let ServiceEvent::OrderFlagged(finding) = event {
                format!("flagged {:?} {}", finding.anomaly, finding.amount)
            } else {
                format!("{event:?}")
            });
        }
        let runs = lines.chunk_by(String::eq).map(|run| match run {
            [line] => line.clone(),
            _ => format!("{} x {}", run.len(), run[0]),
        });
        Ok(runs.collect::<Vec<_>>().join("\n"))
    }
}

impl Shard {
    fn perform(&mut self, name: &str, args: &mut ArgumentConsumer) -> Vec<String> {
        let mut lines = Vec::new();
        match name {
            "reset" => *self = Self::new(),
            "restart" => self.world.checkpoint(),
            "wait" => self.world.at = self.world.at.plus_ms(key(args, "ms").unwrap()),
            "gray" => lines.push(format!("{:?}", self.body().gray)),
            "counts" => lines.push(format!("{:?}", self.body().orders)),
            "retries" => {
                lines.push(format!("{} s", products::endpoint::AGAIN_S.iter().sum::<u64>()));
            }
            "promote_with" => {
                let mut body = self.body();
                let [users, conversions] =
                    ["users", "conversions"].map(|it| key(args, it).unwrap());
                body.gray = GrayRelease { users, conversions, ..body.gray };
                lines.push(format!("{:?}", body.perform(Action::Promote, ledger::LEVEL_MAX)));
            }
            "apply" => {
                let terms = terms(key(args, "licence").unwrap_or_default()).encode();
                lines.extend(
                    self.make(service(), terms).err().map(|why| format!("rejected: {why}")),
                );
            }
            _ if message(name, 0, 1).is_some() => {
                let (first, amount) =
                    (key(args, "customer").unwrap_or(1), key(args, "amount").unwrap_or(100));
                for customer in first..first + key(args, "customers").unwrap_or(1) {
                    match self.send(message(name, customer, amount).unwrap().encode()) {
                        Some(Admission::Granted(policy)) => {
                            lines.push(format!("granted from {}", policy.threshold));
                        }
                        Some(Admission::Refused(why)) => lines.push(format!("refused: {why}")),
                        None => {}
                    }
                }
            }
            _ => {
                let before = self.body();
                if let Err(why) = self.act(action(name, args).encode()) {
                    assert_eq!(self.body(), before);
                    lines.push(format!("rejected: {why}"));
                }
            }
        }
        lines
    }
}

fn message(name: &str, customer: u128, amount: u64) -> Option<Message> {
    let customer = account(customer);
    let draft = Admit {
        merchant: account(0),
        currency: Currency::CNY,
        customer: None,
        risk_fund: minor(amount),
    };
    let outcome = match name {
        "draft" => return Some(Message::Admit(draft)),
        "order" => return Some(Message::Admit(Admit { customer: Some(customer), ..draft })),
        "paid" => Outcome::Paid,
        "failed" => Outcome::CollectionFailed,
        "defaulted" => Outcome::Defaulted,
        "cancelled" => Outcome::Cancelled,
        _ => return None,
    };
    Some(Message::Outcome { customer, amount, outcome })
}

fn action(name: &str, args: &mut ArgumentConsumer) -> Action {
    match name {
        "review" => Action::StartReview,
        "approve" => Action::Approve,
        "reject" => Action::Reject("no licence".into()),
        "sign" => Action::Sign {
            contract: key(args, "contract").unwrap_or_default(),
            testers: key(args, "tester").map(account).into_iter().collect(),
        },
        "sandbox" => {
            let [passed, calls, failures] =
                ["passed", "calls", "failures"].map(|it| key(args, it).unwrap());
            Action::RecordSandbox(SandboxRun { passed, calls, failures })
        }
        "configure" => Action::Configure(Settings {
            threshold: key(args, "threshold"),
            risk_cap: key(args, "cap").map(minor),
            gray_one_in: key(args, "one_in"),
            gray_users: key(args, "users"),
            breaker: key(args, "breaker").unwrap_or(false).then_some(BreakerSettings::DEFAULT),
        }),
        "promote" => Action::Promote,
        "waive" => {
            let to: String = key(args, "to").unwrap();
            Action::Waive { to: Stage::iter().find(|stage| stage.name() == to).unwrap() }
        }
        "suspend" => Action::Suspend("complaints".into()),
        "resume" => Action::Resume,
        "offboard" => Action::Offboard,
        _ => panic!("unknown command {name}"),
    }
}

fn key<T: std::str::FromStr>(args: &mut ArgumentConsumer, name: &str) -> Option<T> {
    args.take_key(name).map(|text| text.parse().ok().unwrap())
}
