//! Runs `tests/scripts/closure` on a cluster that takes a checkpoint after every command.
//! Amounts are in fen. `UPDATE_GOLDENFILES=1` rewrites the output for review.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic fails the test"
)]

use std::error::Error;

use ledger::directory::{LEVEL_2, Name, Record};
use ledger::{
    AccountKind, Authority, Command, Currency, EventPlace, FreezeScope, OrderId, Outcome, Setting,
};
use products::bank::Word;
use products::closure::{Action, Body, CardPayout, ClosureEvent, Terms, Wallet};
use products::credit::line::Allocation;
use products::credit::order::{self as credit, Purchase, line_id};
use products::customer::access::{AccessAction, CredentialId};
use products::customer::wallet::{Payee, Verification, WalletAction, record_id};
use products::customer::{self, CardId, Proof};
use products::handle::Handle;
use products::tables::PAY_LATER;
use products::{BusinessDate, EventKind, envelope};

use super::operations::{self, pays};
use super::scene::{BANK, Layout, OPENING, Scene, minor};
use crate::mutants::Mutants;

const CNY: Currency = Currency::CNY;
const CARD: CardId = CardId(1);
const PASSWORD: Proof = Proof([1; 32]);

struct Script {
    scene: Scene,
    wallet: Wallet,
    seen: EventPlace,
    repaid: Option<ledger::TransferId>,
}

#[test]
fn golden_scripts() {
    for file in
        std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/scripts/closure")).unwrap()
    {
        goldenscript::run(&mut Script::new(), file.unwrap().path()).unwrap();
    }
}

#[test]
fn damaged_and_untimely_actions_lose_no_money() {
    let account = Script::new().wallet.account;
    let payout = |units| CardPayout { card: CARD, amount: minor(units), currency: CNY };
    let sound = [
        Action::Close { account, to_card: Some(payout(12_345)) },
        Action::Claim { payout: payout(5_000), is_approved: true },
        Action::SetDormancy(Some(30)),
        Action::ForceClose,
        Action::Object("No".to_owned()),
        Action::Cancel,
        Action::Dismiss,
    ]
    .map(|action| action.encode());
    let (mut mutants, mut paid) = (Mutants::of(sound.to_vec()), 0);
    for _ in 0..30 {
        let mut script = Script::new();
        let payer = script.scene.payer;
        operations::customer(&mut script.scene, payer);
        for _ in 0..40 {
            let action = sound.get(mutants.below(2 * sound.len())).cloned();
            _ = script.act(script.wallet.closure(), action.unwrap_or_else(|| mutants.next()));
            script.scene.bank_says([Word::Paid, Word::Declined][mutants.below(2)]);
            script.scene.pass(8 * 24 * 3_600_000);
        }
        let Script { scene, wallet, .. } = &script;
        let to_claim = scene.home(account).order(&wallet.closure()).unwrap().balance;
        let on_card = scene.total(AccountKind::BankOut(BANK));
        assert_eq!(scene.balance(payer) + i128::from(to_claim) + on_card, 12_345);
        assert_eq!(scene.groups[0].ledger.failed_steps(), 0);
        paid += on_card;
    }
    assert!(paid > 0);
}

impl goldenscript::Runner for Script {
    type Command = goldenscript::Command;

    fn run(
        &mut self,
        command: &Self::Command,
        _: &goldenscript::Context,
    ) -> Result<String, Box<dyn Error>> {
        let mut args = command.consume_args();
        let number = args.next_pos().map_or(Ok(0), |arg| arg.parse())?;
        args.reject_next()?;
        let mut lines = Vec::new();
        match command.name.as_str() {
            "reset" => *self = Self::new(),
            "show" => lines.push(self.show()),
            "show_record" => lines.push(self.show_record()),
            "raise" => self.scene.raise_level_to(number.try_into()?),
            "retire_wallets" => {
                let name = Name::Setting(self.wallet.tenant, Setting::RetireClosedWallets);
                self.scene.direct(name, Record::Switch(true))?;
            }
            "show_credit" => lines.push(self.show_credit()),
            "days" => (0..number).for_each(|_| self.pass_day()),
            "bind_card" => {
                let payer = self.scene.payer;
                operations::customer(&mut self.scene, payer);
            }
            "bank_pays" => self.scene.bank_says(Word::Paid),
            "bank_declines" => self.scene.bank_says(Word::Declined),
            name => {
                lines.extend(self.closure(name, number).err().map(|why| format!("{name}: {why}")));
            }
        }
        self.scene.pass(1);
        assert_eq!(self.scene.groups[0].ledger.failed_steps(), 0);
        self.scene.restart();
        lines.extend(self.events());
        Ok(lines.join("\n"))
    }
}

impl Script {
    /// A wallet with 12,345 fen.
    fn new() -> Self {
        let scene = Scene::new(LEVEL_2, Layout::CrossShard, 1);
        let wallet = Wallet { tenant: scene.payer.tenant, account: scene.payer.account };
        let mut script = Self { scene, wallet, seen: EventPlace::default(), repaid: None };
        script.account("pay", OPENING - 12_345).unwrap();
        script.make(wallet.closure(), Terms { account: wallet.account }.encode()).unwrap();
        script
    }

    fn make(&mut self, order: OrderId, terms: Vec<u8>) -> Outcome {
        self.scene
            .ask(self.wallet.tenant, Command::Make { order, currency: CNY, terms, seed: [0; 32] })
    }

    fn act(&mut self, order: OrderId, action: Vec<u8>) -> Outcome {
        self.scene.ask(self.wallet.tenant, Command::Act { order, action })
    }

    fn pass_day(&mut self) {
        self.scene.pass(24 * 3_600_000);
        self.scene.pass(1);
    }

    fn closure(&mut self, name: &str, number: u64) -> Outcome {
        let payout = || CardPayout { card: CARD, amount: minor(number), currency: CNY };
        let action = match name {
            "sweep" => Action::Close { account: self.wallet.account, to_card: None },
            "sweep_to_card" => {
                Action::Close { account: self.wallet.account, to_card: Some(payout()) }
            }
            "claim" | "operator_claims" => {
                Action::Claim { payout: payout(), is_approved: name != "claim" }
            }
            "dormancy" => Action::SetDormancy(Some(number.try_into().unwrap())),
            "dormancy_off" => Action::SetDormancy(None),
            "force" => Action::ForceClose,
            "object" => Action::Object("These payments were mine".to_owned()),
            "cancel" => Action::Cancel,
            "erase" => Action::Erase(self.wallet.account),
            "dismiss" => Action::Dismiss,
            _ => return self.credit(name, number),
        };
        self.act(self.wallet.closure(), action.encode())
    }

    fn credit(&mut self, name: &str, number: u64) -> Outcome {
        let Wallet { tenant, account } = self.wallet;
        let line = line_id(tenant, account, PAY_LATER);
        let action = match name {
            "open_credit" => {
                let (product, decision) = (PAY_LATER.to_owned(), "decision-1".to_owned());
                let terms =
                    credit::Terms { account, product, bill_day: 1, decision, limit: number };
                return self.make(line, terms.encode());
            }
            "buy_on_credit" => credit::Action::Pay(Purchase {
                payee: self.scene.payee.account,
                amount: minor(number),
                plan: None,
                way: customer::Way::Online,
                is_confirmed: false,
                until: None,
            }),
            "repay" | "repay_by_card" => credit::Action::Repay {
                amount: minor(number),
                card: (name != "repay").then_some(CARD),
                allocation: Allocation::OldestFirst,
            },
            "autopay" => credit::Action::SetAutopay {
                autopay: products::credit::line::Autopay::Full,
                card: None,
            },
            "bounce" => credit::Action::Bounce(credit::ActivityId::Request(self.repaid.unwrap())),
            "close_credit" => credit::Action::Close,
            _ => return self.customer(name, number),
        };
        let posted = self.act(line, action.encode())?;
        if name == "repay_by_card" {
            self.repaid = Some(posted.transfer);
        }
        Ok(posted)
    }

    fn show_credit(&self) -> String {
        let Wallet { tenant, account } = self.wallet;
        let (home, id) = (self.scene.home(account), line_id(tenant, account, PAY_LATER));
        let place = if home.ledger.order(&id).is_none() { "on disk" } else { "in memory" };
        let order = home.order(&id).unwrap();
        let line = credit::Body::read(&order).unwrap().line;
        format!(
            "credit {:?}, {place}: available {}, owes {}",
            line.status(),
            line.available(),
            order.receivables().total()
        )
    }

    fn show_record(&self) -> String {
        let Wallet { tenant, account } = self.wallet;
        let home = self.scene.home(account);
        let record = customer::Body::of(&home.order(&record_id(tenant, account)).unwrap());
        let entry = Handle::parse("lan").unwrap().entry(tenant);
        format!(
            "cards {}, sessions {}, password {}, handle taken {}",
            record.cards.len(),
            record.credentials(home.at).count(),
            record.password.is_some(),
            self.scene.home(entry.payee()).order(&entry).is_some(),
        )
    }

    fn customer(&mut self, name: &str, number: u64) -> Outcome {
        let action = match name {
            "set_password" => customer::Action::Password { old: None, new: Some(PASSWORD) },
            "check_password" => customer::Action::Prove(PASSWORD),
            "protect" => customer::Action::Wallet(WalletAction::Protect),
            "set_handle" => customer::Action::Access(AccessAction::SetHandle(Handle::parse("lan"))),
            "sign_in" => customer::Action::Access(AccessAction::Issue {
                id: CredentialId(number * 2),
                label: "Phone".to_owned(),
                ttl_ms: Some(60_000),
            }),
            "daily_limit" => customer::Action::Limit(Some(number)),
            "authorize" => customer::Action::Wallet(WalletAction::Authorize {
                nonce: number,
                verification: Verification::Password(PASSWORD),
                payments: vec![(Payee::Card(CARD), minor(number))],
                currency: CNY,
                ttl_ms: 60_000,
            }),
            _ => return self.account(name, number),
        };
        self.act(record_id(self.wallet.tenant, self.wallet.account), action.encode())
    }

    fn account(&mut self, name: &str, number: u64) -> Outcome {
        let (Scene { payer, payee, .. }, account) = (&self.scene, self.wallet.account);
        let authority =
            if name.starts_with("court") { Authority::Judicial } else { Authority::Risk };
        let command = match name {
            "pay" => pays(*payer, payee.account, number),
            "receive" => pays(*payee, account, number),
            "close" => Command::Close { account },
            "freeze" | "court_freezes" => {
                Command::Freeze { account, scope: FreezeScope::Debit, authority }
            }
            "unfreeze" | "court_unfreezes" => Command::Unfreeze { account, authority },
            "send_envelope" => {
                let order = OrderId::new(AccountKind::Envelope, 1 << 20, account.slot());
                let terms = envelope::Terms {
                    sender: account,
                    total: minor(number),
                    shares: 1,
                    split: envelope::Split::Even,
                };
                self.make(order, terms.encode())?;
                pays(self.scene.payer, order.payee(), number)
            }
            _ => panic!("unknown command {name}"),
        };
        self.scene.ask(self.wallet.tenant, command)
    }

    fn show(&self) -> String {
        let home = self.scene.home(self.wallet.account);
        let wallet = home.ledger.account(&self.wallet.account).unwrap();
        let closure = home.order(&self.wallet.closure()).unwrap();
        assert_eq!(self.scene.total(AccountKind::Unclaimed), closure.balance.into());
        format!(
            "{} {:?}: wallet {}, unclaimed {}, in transit {}, paid to card {}",
            BusinessDate::at(home.at),
            Body::read(&closure).unwrap().state(&wallet),
            wallet.posted,
            closure.balance,
            self.scene.total(AccountKind::Repayment),
            self.scene.total(AccountKind::BankOut(BANK)),
        )
    }

    /// The new events of the closure.
    fn events(&mut self) -> Vec<String> {
        let events = self.scene.home(self.wallet.account).events(self.wallet.account, self.seen);
        self.seen = events.last().map_or(self.seen, |(place, _)| *place);
        let describe = |event_kind| match event_kind {
            Some(EventKind::Closure(ClosureEvent::Notified(cause, at))) => {
                Some(format!("Notified for {cause:?} until {}", BusinessDate::at(at)))
            }
            Some(EventKind::Closure(ClosureEvent::Blocked(by))) => Some(format!("Blocked by {by}")),
            Some(EventKind::Closure(ClosureEvent::Unclaimed(amount))) => {
                Some(format!("Unclaimed {}", amount.minor()))
            }
            Some(EventKind::Closure(event)) => Some(format!("{event:?}")),
            Some(EventKind::AccountErased) => Some("Erased".to_owned()),
            other => (other == Some(EventKind::AccountClosed)).then(|| "Closed".to_owned()),
        };
        let described =
            events.iter().filter_map(|(_, event)| describe(EventKind::read(&event.what)));
        described.map(|event| format!("event: {event}")).collect()
    }
}
