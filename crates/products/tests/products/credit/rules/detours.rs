//! Tests that no indirect route to cash is cheaper than the equivalent draw or withdrawal.

use ledger::{Buckets, Command, OrderId};
use products::bank::Word;
use products::credit::line::{Debt, Pricing};
use products::credit::order::{Action, Instalments, Purchase};
use products::customer::{self, Identity, Owner, ServiceAction};
use products::merchant;
use products::service_order::Source;

use self::Move::{
    Buy, BuyInInstalments, ConvertBill, ConvertPurchase, Draw, Loan, PayOff, PayOwnCharge,
    PayOwnWallet, Refund, Wait, WaitForBill,
};
use super::super::{draw, loan, purchase, repay};
use super::person::Person;
use super::{Case, LIMIT, Verdict, holds_from_level_3};
use crate::cluster::person;
use crate::operations::{self as op, CARD};
use crate::scene::{OPENING, Party, minor};

/// The calls that the search combines. Each may be refused.
#[derive(Clone, Copy, Debug)]
enum Move {
    Draw,
    Loan,
    PayOwnWallet,
    PayOwnCharge,
    /// Buys from the shop, which refunds later.
    Buy,
    BuyInInstalments,
    ConvertPurchase,
    ConvertBill,
    Refund,
    /// Pays off everything on a line, as far as the wallet can.
    PayOff,
    Wait,
    WaitForBill,
}

/// A person with two lines, whose cash is watched from day to day.
struct Search {
    me: Person,
    lines: [OrderId; 2],
    /// The purchases that the shop has yet to refund.
    purchases: Vec<(OrderId, u64)>,
    /// The wallets' balances above their opening balances, summed over all nights.
    cash_days: u64,
}

impl Search {
    fn cash(&self) -> i128 {
        let held: u64 = self.me.wallets.iter().map(|it| self.me.balance(*it)).sum();
        i128::from(held) - 2 * i128::from(OPENING)
    }

    /// No line has autopay, so nothing moves by itself.
    fn wait(&mut self, days: u64) {
        self.cash_days += u64::try_from(self.cash().max(0)).unwrap() * days;
        self.me.wait(days);
    }

    fn make(&mut self, step: Move, line: OrderId, case: &mut Case, amount: u64) {
        let plan = Instalments { periods: case.pick(&[3, 6, 12]), pricing: Pricing::Listed };
        let me = &mut self.me;
        let own = me.wallets[1].account;
        match step {
            Draw => _ = me.on(line, &draw(amount, None)),
            Loan => _ = me.on(line, &loan(amount, plan)),
            PayOwnWallet => _ = me.on(line, &Action::Pay(purchase(own, amount))),
            PayOwnCharge => {
                let charge = me.charge(own, amount);
                if me.on(line, &Action::Pay(purchase(charge.payee(), amount))).is_ok() {
                    let action = merchant::Action::Settle.encode();
                    me.ask(Command::Act { order: charge, action }).unwrap();
                }
            }
            Buy | BuyInInstalments => {
                let charge = me.charge(me.shop.account, amount);
                let plan = matches!(step, BuyInInstalments).then_some(plan);
                let pay = Action::Pay(Purchase { plan, ..purchase(charge.payee(), amount) });
                self.purchases.extend(me.on(line, &pay).ok().map(|_| (charge, amount)));
            }
            ConvertPurchase => {
                _ = me.on(
                    line,
                    &Action::ConvertPurchase { amount: minor(amount), payee: None, plan },
                );
            }
            ConvertBill => _ = me.on(line, &Action::ConvertBill(plan)),
            Refund => self.refund(),
            PayOff => self.pay_off(line),
            Wait => self.wait(case.between(1, 7)),
            WaitForBill => {
                let days = me.line(line).line.next_bill().days_since(me.it.today());
                self.wait(days.into());
            }
        }
    }

    fn refund(&mut self) {
        if let Some((order, amount)) = self.purchases.pop() {
            let action = merchant::Action::Refund(minor(amount)).encode();
            self.me.ask(Command::Act { order, action }).unwrap();
        }
    }

    fn pay_off(&mut self, line: OrderId) {
        let me = &mut self.me;
        for debt in me.line(line).line.owed() {
            if let Debt::Plan(plan) = debt.debt {
                _ = me.on(line, &Action::Settle { plan, card: None, quoted: None });
            }
        }
        if me.owed(line) > 0 {
            _ = me.on(line, &repay(me.owed(line), None));
        }
    }
}

/// Tries a random sequence of calls. The shop refunds every purchase, so all that the person got was cash.
fn search(case: &mut Case, moves: &[Move]) -> Verdict {
    let mut me = case.person();
    let table = case.product();
    me.it.publish("second", &me.it.today().plus_days(2).to_string(), &table);
    me.wait(2);
    let lines = [me.it.line, me.open_line(me.wallets[0], "second", LIMIT)];
    let rates = lines.map(|line| me.line(line).line.options().daily_interest.ppm());
    let mut it = Search { me, lines, purchases: Vec::new(), cash_days: 0 };
    let (amount, mut made) = (case.between(200_000, 1_000_000), Vec::new());
    for _ in 0..case.between(3, 8) {
        let (step, line) = (case.pick(moves), case.pick(&[0, 0, 0, 1]));
        it.make(step, it.lines[line], case, amount);
        made.push((step, line));
    }
    it.wait(case.between(1, 7));
    while !it.purchases.is_empty() {
        it.refund();
    }
    it.wait(case.between(0, 7));
    let cost = lines.map(|line| i128::from(it.me.owed(line))).iter().sum::<i128>() - it.cash();
    // The lender's own loans may be cheaper than a draw: 12 periods cost 7.5 % for a mean of 7 months.
    let has_loan = made.iter().any(|(step, _)| matches!(step, Loan | ConvertBill));
    let ppm = u64::from(rates[0].min(rates[1]).min(if has_loan { 300 } else { u32::MAX }));
    let least = i128::from(it.cash_days * ppm / 1_000_000) - 10;
    ensure!(cost >= least, "{made:?} of {amount} cost {cost}, and a draw costs {least}");
    Ok(())
}

#[test]
fn no_sequence_of_calls_yields_cash_more_cheaply_than_a_draw() {
    let all = [
        Draw,
        Loan,
        PayOwnWallet,
        PayOwnCharge,
        Buy,
        BuyInInstalments,
        ConvertPurchase,
        ConvertBill,
        Refund,
        PayOff,
        Wait,
        WaitForBill,
    ];
    holds_from_level_3(25, |case| search(case, &all));
}

#[test]
fn a_refund_never_becomes_cheap_cash() {
    holds_from_level_3(15, |case| {
        search(case, &[Draw, Buy, Buy, ConvertPurchase, ConvertBill, Refund, WaitForBill])
    });
}

#[test]
fn two_lines_that_repay_each_other_cost_as_much_as_one() {
    holds_from_level_3(10, |case| search(case, &[Draw, Loan, Loan, PayOff, Wait, WaitForBill]));
}

#[test]
fn credit_pays_no_merchant_account_of_the_borrower_on_any_shard() {
    holds_from_level_3(3, |case| {
        let mut me = case.person();
        let buckets = Buckets::new(case.pick(&[1, 4, 64])).unwrap();
        let own = Party { account: person(6).with_buckets(buckets), ..me.shop };
        me.it.scene.open(own, 0);
        op::customer(&mut me.it.scene, own);
        me.tell(own, &customer::Action::IdentifyAs(Identity::UNKNOWN, Owner(7)));
        let (wallet, amount) = (me.wallets[0], case.between(1, 100_000));
        for _ in 0..4 {
            let charge = me.charge(own.account, amount).payee();
            let paid = me.it.ask(&Action::Pay(purchase(charge, amount)));
            ensure!(paid.is_err(), "credit paid the borrower's own charge");
        }
        me.open_score(wallet, 500);
        me.open_service(own);
        me.tell(wallet, &customer::Action::Service(ServiceAction::Prefer(vec![Source::Credit])));
        me.use_service(own, wallet, amount);
        ensure!(me.owed(me.it.line) == 0, "credit paid the borrower's own service");
        Ok(())
    });
}

#[test]
fn a_draw_to_a_card_that_the_wallet_repays_costs_no_less_than_a_withdrawal() {
    holds_from_level_3(8, |case| {
        let mut me = case.person();
        let (wallet, amount, line) = (me.wallets[0], case.between(10_000, 90_000), me.it.line);
        let plan = case.pick(&[None, Some(Instalments { periods: 12, pricing: Pricing::Listed })]);
        me.it.ask(&Action::Draw { amount: minor(amount), card: CARD, plan }).unwrap();
        me.it.bank_says(Word::Paid);
        me.wait(case.pick(&[0, 0, 1, 2, 4, 7]));
        let (owed, shown) = (me.owed(line), me.line(line));
        if plan.is_some() {
            me.it.ask(&Action::Settle { plan: 1, card: None, quoted: None }).unwrap();
        }
        if me.owed(line) > 0 {
            me.it.ask(&repay(me.owed(line), None)).unwrap();
        }
        let paid = OPENING - me.balance(wallet);
        ensure!(paid == owed + shown.withdrawal_fee(owed), "{paid} is not what was quoted");
        ensure!(paid + 1 >= amount + amount / 1_000, "{amount} reached the card for {paid}");
        Ok(())
    });
}
