//! Random requests against a model that knows nothing of shards.
//!
//! While messages lag, the model only follows the outcomes, and the balances must match once all
//! have arrived. With nothing in flight, it also predicts whether a new transaction succeeds, and what its
//! flexible legs take.

use std::collections::{BTreeMap, BTreeSet};

use ledger::batch::HOLD_MS_MAX;
use ledger::{
    AccountId, Authority, Command, Currency, FreezeScope, Portion, Request, Reversal,
    TransactionAction, TransactionLeg, TransactionMode, TransferId,
};

use super::{create, minor, usd};
use crate::net::{Net, SHARDS, account, shards};
use crate::world::START;

const ACCOUNTS: u16 = 12;
const OPENING: u64 = 100;

/// The overdraft that pays for forced reversals.
const DEBT: u16 = 13;

/// The last four accounts have dollars. One of each currency begins empty, so that it can be closed.
fn currency(number: u16) -> Currency {
    if number < 8 { Currency::CNY } else { usd() }
}

const fn opening(number: u16) -> u64 {
    if matches!(number, 7 | 10) { 0 } else { OPENING }
}

struct Dice(u64);

impl Dice {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % bound
    }

    fn small(&mut self, bound: u16) -> u16 {
        self.below(bound.into()).try_into().unwrap()
    }

    fn pick<T: Clone>(&mut self, all: impl ExactSizeIterator<Item = T>) -> Option<T> {
        let place = self.below(all.len().max(1) as u64);
        all.into_iter().nth(place.try_into().unwrap())
    }

    fn leg(&mut self) -> TransactionLeg {
        let debit = self.small(ACCOUNTS);
        let credit = if debit < 8 {
            (debit + 1 + self.small(7)) % 8
        } else {
            8 + (debit + 1 + self.small(3)) % 4
        };
        let amount = minor(1 + self.below(45));
        TransactionLeg {
            debit: account(debit),
            credit: account(credit),
            amount,
            currency: currency(debit),
        }
    }
}

/// What the successful requests add up to.
#[derive(Default)]
struct Model {
    balances: BTreeMap<AccountId, i128>,
    frozen: BTreeSet<AccountId>,
    closed: BTreeSet<AccountId>,
    held: BTreeMap<TransferId, Vec<TransactionLeg>>,
    /// The legs of transfers and transactions, and what is left to reverse of each.
    posted: BTreeMap<TransferId, (Vec<TransactionLeg>, Vec<u64>)>,
}

impl Model {
    fn pay(&mut self, from: AccountId, to: AccountId, minor: u64) {
        *self.balances.get_mut(&from).unwrap() -= i128::from(minor);
        *self.balances.get_mut(&to).unwrap() += i128::from(minor);
    }

    fn post(&mut self, id: TransferId, legs: Vec<TransactionLeg>) {
        legs.iter().for_each(|leg| self.pay(leg.debit, leg.credit, leg.amount.minor()));
        let left = legs.iter().map(|leg| leg.amount.minor()).collect();
        self.posted.insert(id, (legs, left));
    }

    fn reverse(&mut self, id: TransferId, place: usize, minor: u64) {
        let (legs, left) = self.posted.get_mut(&id).unwrap();
        left[place] = left[place].checked_sub(minor).expect("no more is reversed than was paid");
        let TransactionLeg { debit, credit, .. } = legs[place];
        self.pay(credit, debit, minor);
    }

    fn follow(&mut self, id: TransferId, command: &Command, net: &Net) {
        if let Command::Transaction { action, .. } = command {
            self.follow_action(id, action, net);
        } else if let Command::Transfer { debit, credit, amount, currency } = *command {
            self.post(id, vec![TransactionLeg { debit, credit, amount, currency }]);
        } else if let Command::Reverse { transfer, .. } = *command {
            self.reverse(transfer, 0, self.posted[&transfer].0[0].amount.minor());
        } else if let Command::Freeze { account, .. } = *command {
            self.frozen.insert(account);
        } else if let Command::Unfreeze { account, .. } = *command {
            self.frozen.remove(&account);
        } else if let Command::Close { account } = *command {
            self.closed.insert(account);
        }
    }

    fn follow_action(&mut self, id: TransferId, action: &TransactionAction, net: &Net) {
        match action.clone() {
            TransactionAction::Create { legs, mode: TransactionMode::Post } => self.post(id, legs),
            TransactionAction::Create { legs, mode: TransactionMode::Hold { .. } } => {
                self.held.insert(id, legs);
            }
            TransactionAction::Create { mode: TransactionMode::DryRun, .. } => {}
            TransactionAction::Post(held) => {
                let legs = self.held.remove(&held).expect("a transaction ends once");
                self.post(held, legs);
            }
            TransactionAction::CreateUpTo { mode, .. } => {
                self.follow_action(
                    id,
                    &TransactionAction::Create { legs: net.record(id).legs, mode },
                    net,
                );
            }
            TransactionAction::PostPart(held, portion) => {
                let Portion::Legs(chosen) = portion else {
                    unreachable!("the test names its legs")
                };
                let legs = self.held.remove(&held).expect("a transaction ends once");
                let lowered =
                    |(place, amount)| TransactionLeg { amount, ..legs[usize::from(place)] };
                self.post(held, chosen.into_iter().map(lowered).collect());
            }
            TransactionAction::Force(reversal, debt) => {
                self.follow_action(id, &TransactionAction::Reverse(reversal), net);
                let record = net.record(id);
                for (place, debtor) in record.debtors.unwrap_or_default() {
                    self.pay(debt, debtor, record.legs[usize::from(place)].amount.minor());
                }
            }
            TransactionAction::Void(held) => {
                self.held.remove(&held).expect("a transaction ends once");
            }
            TransactionAction::Reverse(Reversal { original, portion, .. }) => {
                let Portion::Legs(legs) = portion else { unreachable!("the test names its legs") };
                for (place, amount) in legs {
                    self.reverse(original, place.into(), amount.minor());
                }
            }
        }
    }

    /// The legs with the amounts that they take now.
    fn sized(&self, legs: &[TransactionLeg], up_to: u64, net: &Net) -> Vec<TransactionLeg> {
        let mut after = Self { balances: self.balances.clone(), ..Self::default() };
        let sized = legs.iter().zip(0..4).filter_map(|(leg, place)| {
            let has = after.balances[&leg.debit] - i128::from(net.balance(leg.debit).1);
            let most = if up_to >> place & 1 == 1 { has.try_into().unwrap_or(0) } else { u64::MAX };
            let taken = leg.amount.minor().min(most);
            after.pay(leg.debit, leg.credit, taken);
            (taken > 0).then(|| TransactionLeg { amount: minor(taken), ..*leg })
        });
        sized.collect()
    }

    /// Whether each leg in turn can be paid. What is held comes from the ledgers.
    fn accepts(&self, legs: &[TransactionLeg], net: &Net) -> bool {
        let mut balances = self.balances.clone();
        legs.iter().all(|leg| {
            let minor = i128::from(leg.amount.minor());
            *balances.get_mut(&leg.debit).unwrap() -= minor;
            *balances.get_mut(&leg.credit).unwrap() += minor;
            let is_usable = |id| !self.frozen.contains(id) && !self.closed.contains(id);
            let held = i128::from(net.balance(leg.debit).1);
            balances[&leg.debit] >= held && is_usable(&leg.debit) && is_usable(&leg.credit)
        })
    }
}

struct Run {
    net: Net,
    model: Model,
    dice: Dice,
    sent: Vec<Request>,
    unanswered: Vec<Request>,
    cuts: u64,
    /// Whether it runs at the newest level, with flexible legs.
    is_flexible: bool,
    seen: BTreeSet<&'static str>,
}

impl Run {
    fn new(seed: u64) -> Self {
        let is_flexible = seed % 4 >= 2;
        let level = if is_flexible { ledger::LEVEL_MAX } else { ledger::directory::LEVEL_3 };
        let (mut net, mut model) = (Net::new(level), Model::default());
        if is_flexible {
            net.open_overdraft(DEBT, OPENING);
            model.balances.insert(account(DEBT), 0);
        }
        for number in 0..ACCOUNTS {
            net.open(number, currency(number), opening(number));
            model.balances.insert(account(number), opening(number).into());
        }
        net.is_joint = seed % 2 == 1;
        let (sent, unanswered, seen) = (Vec::new(), Vec::new(), BTreeSet::new());
        Self { net, model, dice: Dice(seed), sent, unanswered, cuts: 0, is_flexible, seen }
    }

    fn legs(&mut self) -> Vec<TransactionLeg> {
        (0..=self.dice.below(4)).map(|_| self.dice.leg()).collect()
    }

    fn command(&mut self) -> Option<Command> {
        let (one, authority) = (account(self.dice.small(ACCOUNTS)), Authority::Judicial);
        let held = self.dice.pick(self.model.held.keys().copied());
        let posted = self.dice.pick(self.model.posted.clone().into_iter());
        Some(match self.dice.below(24) {
            0..5 => create(self.legs(), TransactionMode::Post),
            5..8 => {
                let timeout_ms = [50, HOLD_MS_MAX][usize::from(self.dice.small(2))];
                create(self.legs(), TransactionMode::Hold { timeout_ms })
            }
            8..11 => TransactionAction::Post(held?).command(shards()),
            11 => TransactionAction::Void(held?).command(shards()),
            12..14 => {
                let TransactionLeg { debit, credit, amount, currency } = self.dice.leg();
                Command::Transfer { debit, credit, amount, currency }
            }
            14..18 => {
                let (original, (legs, _)) = posted?;
                let (leg, place) = self.dice.pick(legs.clone().into_iter().zip(0..4))?;
                let portion =
                    Portion::Legs(vec![(place, minor(1 + self.dice.below(leg.amount.minor())))]);
                let reversal = Reversal { original, posted_at: START, legs, returned: 0, portion };
                TransactionAction::Reverse(reversal).command(shards())
            }
            18..20 => posted.map(|(transfer, (legs, _))| Command::Reverse {
                credit: legs[0].credit,
                transfer,
            })?,
            20 => Command::Freeze { account: one, scope: FreezeScope::All, authority },
            21..23 => Command::Unfreeze { account: *self.model.frozen.first()?, authority },
            _ => Command::Close { account: account([7, 10][usize::from(self.dice.small(2))]) },
        })
    }

    /// Turns half of the requests about transactions into their flexible forms.
    fn vary(&mut self, command: Command) -> Command {
        let Command::Transaction { action, .. } = command.clone() else { return command };
        let action = match *action {
            _ if !self.is_flexible || self.dice.below(2) == 0 => return command,
            TransactionAction::Create { legs, mode } => {
                TransactionAction::create(legs, mode, self.dice.below(16))
            }
            TransactionAction::Post(id) => {
                let amounts = (0..4).zip(&self.model.held[&id]).skip(self.dice.small(2).into());
                let amounts = amounts
                    .map(|(place, leg)| (place, minor(1 + self.dice.below(leg.amount.minor()))));
                TransactionAction::PostPart(id, Portion::Legs(amounts.collect()))
            }
            TransactionAction::Reverse(reversal) => {
                TransactionAction::Force(reversal, account(DEBT))
            }
            other => other,
        };
        action.command(shards())
    }

    fn predict_amounts(&mut self) {
        self.settle();
        let (legs, up_to) = (self.legs(), self.dice.below(16));
        let sized = self.model.sized(&legs, up_to, &self.net);
        let is_stopped = |id| self.model.frozen.contains(id) || self.model.closed.contains(id);
        let is_accepted = !sized.is_empty()
            && !legs.iter().any(|leg| is_stopped(&leg.debit))
            && self.model.accepts(&sized, &self.net);
        self.send(TransactionAction::create(legs, TransactionMode::Post, up_to).command(shards()));
        self.settle();
        let outcome = self.net.outcomes[&self.sent.last().unwrap().scoped_key()];
        assert_eq!(
            outcome.ok().map(|it| self.net.record(it.transfer).legs),
            is_accepted.then_some(sized)
        );
    }

    fn send(&mut self, command: Command) {
        let request = self.net.send(command);
        self.sent.push(request.clone());
        self.unanswered.push(request);
    }

    fn follow(&mut self) {
        for request in std::mem::take(&mut self.unanswered) {
            match self.net.outcomes.get(&request.scoped_key()) {
                None => self.unanswered.push(request),
                Some(Ok(posted)) => self.model.follow(posted.transfer, &request.command, &self.net),
                Some(Err(rejection)) => drop(self.seen.insert(rejection.code())),
            }
        }
    }

    fn settle(&mut self) {
        self.net.drain();
        self.follow();
        assert_eq!(self.unanswered, [], "every key gets an outcome");
        for (id, balance) in &self.model.balances {
            assert_eq!(self.net.balance(*id).0, *balance, "{id}");
        }
    }

    fn predict(&mut self) {
        self.settle();
        let legs = self.legs();
        let expected = self.model.accepts(&legs, &self.net);
        for mode in [TransactionMode::DryRun, TransactionMode::Post] {
            self.send(create(legs.clone(), mode));
            self.settle();
            let outcome = self.net.outcomes[&self.sent.last().unwrap().scoped_key()];
            assert_eq!(outcome.is_ok(), expected, "{legs:?}: {outcome:?}");
        }
    }

    fn step(&mut self) {
        let (from, to) = (self.dice.small(SHARDS), self.dice.small(SHARDS));
        match self.dice.below(100) {
            0..35 => self
                .command()
                .map(|it| self.vary(it))
                .into_iter()
                .for_each(|command| self.send(command)),
            35..85 => drop(self.net.carry(
                from,
                to,
                self.dice.below(2),
                1 + usize::from(self.dice.small(5)),
            )),
            85..88 => {
                self.dice.pick(self.sent.iter()).into_iter().for_each(|it| self.net.submit(it));
            }
            88..90 => self.net.restart(from),
            90..92 if self.cuts == 0 || self.net.check_cut(self.cuts) => {
                self.cuts += 1;
                self.send(Command::Cut { books: account(from), cut: self.cuts });
            }
            92..94 if self.is_flexible => self.predict_amounts(),
            92..96 => self.predict(),
            96 if self.dice.below(4) == 0 => self.net.wait(ledger::PREPARE_MS_MAX),
            _ => self.net.wait(30),
        }
        self.follow();
        self.net.check_standing();
    }
}

#[test]
#[expect(clippy::disallowed_methods, clippy::print_stdout, reason = "a failure shows its seed")]
fn racing_transactions_are_posted_whole_or_not_at_all() {
    let seeds = std::env::var("PAYCORE_TRANSACTION_SEEDS").map_or(24, |it| it.parse().unwrap());
    let mut seen = BTreeSet::new();
    for seed in 0..seeds {
        println!("seed {seed}");
        let mut run = Run::new(seed);
        (0..400).for_each(|_| run.step());
        run.settle();
        run.net.check_cut(run.cuts);
        run.net.wait(HOLD_MS_MAX);
        run.settle();
        assert!(run.net.ledgers.iter().all(|ledger| ledger.open_transactions() == 0));
        assert!(run.model.balances.keys().all(|id| run.net.balance(*id).1 == 0));
        seen.extend(run.seen);
    }
    let ends = ["TRANSACTION_TIMED_OUT", "TRANSACTION_BUSY", "TRANSACTION_ENDED", "LEG_REJECTED"];
    for code in ends.into_iter().chain(["REVERSAL_EXCEEDED", "ALREADY_REVERSED"]) {
        assert!(seen.contains(code), "no run met {code}");
    }
}
