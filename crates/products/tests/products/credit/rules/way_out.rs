//! Every purchase can be read and undone, every debt has a way out, and forgiven debt stays with the lender.

use ledger::directory::LEVEL_3;
use products::Rate;
use products::credit::Model;
use products::credit::line::{Decision, PLANS_MAX, Pricing, Status};
use products::credit::order::{Action, Activity, ActivityId, ActivityState, History, Instalments};

use super::{Case, Verdict, holds, holds_from_level_3};
use crate::credit::servicing::{Bought, PAY_OFF, decide, dispute, request};
use crate::credit::{Borrower, draw, repay};

const FREE: Instalments =
    Instalments { periods: 6, pricing: Pricing::Agreed(Model::FlatFee(Rate::ZERO)) };

impl Case {
    /// A purchase with or without a charge and a plan, if the line allows it.
    fn purchase(&mut self, it: &mut Borrower, price: u64) -> Option<Bought> {
        let plan = self.pick(&[None, None, Some(3), Some(12)]);
        let plan = plan.map(|periods| Instalments { periods, pricing: Pricing::Listed });
        it.shop(price, plan, self.pick(&[false, true]))
    }

    /// Runs a random history of up to 300 days, including refused requests. It can end in any
    /// state.
    fn any_history(&mut self, it: &mut Borrower) -> Vec<Bought> {
        it.fund();
        let mut bought = Vec::new();
        if self.between(0, 2) == 0 {
            let plan = Instalments { periods: 24, ..FREE };
            bought.extend((0..PLANS_MAX).map(|_| it.shop(48_000, Some(plan), false).unwrap()));
        }
        let price = self.between(2_000, 200_000);
        bought.extend(self.purchase(it, price));
        for _ in 0..self.between(1, 6) {
            let amount = self.between(1, 200_000);
            let (account, decision) = (it.scene.payer.account, "D-2".to_owned());
            match self.between(0, 11) {
                0..=2 => bought.extend(self.purchase(it, amount)),
                3 => _ = it.ask(&draw(amount, None)),
                4 | 5 => _ = it.ask(&repay(amount, None)),
                6 => {
                    _ = it.ask(&Action::SetLimit {
                        account,
                        decision,
                        limit: self.pick(&[0, amount]),
                    });
                }
                7 => _ = it.ask(&self.pick(&[Action::SetFrozen(true), Action::Close])),
                8 => _ = it.ask(&self.pick(&[Action::Accelerate, Action::WriteOff])),
                9 => _ = it.ask(&Action::ConvertBill(FREE)),
                _ => {}
            }
            it.wait(self.between(0, 50));
        }
        bought
    }
}

#[test]
fn every_purchase_can_be_read_and_undone() {
    holds_from_level_3(8, |case| {
        let mut it = case.borrower();
        for bought in case.any_history(&mut it) {
            let read =
                it.history(History::Activity(ActivityId::Request(bought.id)), Activity::read);
            let shown = read.last().map(|activity| (activity.state, activity.amount));
            ensure!(
                shown == Some((ActivityState::Done, bought.price)),
                "{bought:?} reads {shown:?}"
            );

            let worth = |it: &Borrower| it.gained() - i128::from(it.owes());
            let (before, shop) = (worth(&it), it.scene.balance(it.scene.payee));
            // A billed fee stays. In a plan's first 12 days, a settlement would cut it to the cap.
            let line = it.shown();
            let young = line.plans().filter(|(_, plan)| plan.start.plus_days(12) >= it.today());
            let fee: u64 = young.map(|(_, plan)| plan.principal.minor() / 100).sum();
            let undone = it.refund(bought, bought.price).or_else(|_| it.reverse(bought));
            ensure!(undone.is_ok(), "{bought:?} cannot be undone: {undone:?}");
            let (gain, price) = (worth(&it) - before, i128::from(bought.price));
            ensure!(gain + i128::from(fee) >= price, "the refund of {bought:?} is worth {gain}");
            let paid = shop - it.scene.balance(it.scene.payee);
            ensure!(
                bought.charge.is_some() || paid == price,
                "the shop paid {paid} for {bought:?}"
            );
            ensure!(it.refund(bought, 1).is_err(), "{bought:?} was refunded twice");
        }
        Ok(())
    });
}

/// At level 2, each plan is settled by itself.
fn can_repay(case: &Case, it: &mut Borrower) -> Verdict {
    let (quoted, before) = (it.owes(), it.gained());
    if case.level >= LEVEL_3 {
        _ = it.ask(&PAY_OFF);
    } else {
        for (plan, _) in it.shown().plans() {
            _ = it.ask(&Action::Settle { plan, card: None, quoted: None });
        }
        _ = it.ask(&repay(it.owes().max(1), None));
    }
    let paid = before - it.gained();
    ensure!((it.owes(), paid) == (0, quoted.into()), "paid {paid} of {quoted}, owes {}", it.owes());
    Ok(())
}

/// Arrears of charges alone have no principal to restructure, and are waived.
fn can_restructure(case: &mut Case, it: &mut Borrower) -> Verdict {
    let is_asked = case.level >= LEVEL_3 && case.pick(&[false, true]) && it.ask(&request()).is_ok();
    if !is_asked && it.shown().past_due() == 0 {
        return Ok(());
    }
    let (before, principal) = (it.gained(), it.shown().receivables().principal);
    let mut result = it.ask(&Action::Restructure { waiver: 0, plan: FREE });
    if result == Err(ledger::Rejection::NoEligibleDebt) {
        result = it.ask(&decide(Decision::Waive(None)));
    }
    let line = it.shown();
    ensure!(result.is_ok() && line.past_due() == 0, "{result:?} leaves {}", line.past_due());
    ensure!((it.gained(), line.receivables().principal) == (before, principal), "money moved");
    ensure!(!is_asked || line.plans().count() == 1, "the request left other plans");
    Ok(())
}

fn can_write_off(case: &Case, it: &mut Borrower) -> Verdict {
    if case.level < LEVEL_3 && it.shown().past_due() == 0 {
        return Ok(());
    }
    let before = it.gained();
    _ = it.ask(&Action::WriteOff).or_else(|_| it.ask(&decide(Decision::Fraud)));
    let left = it.shown().receivables().total();
    ensure!((left, it.gained()) == (0, before), "{left} is left on the books");
    Ok(())
}

#[test]
fn every_debt_has_a_way_out() {
    holds_from_level_3(24, |case| {
        let mut it = case.borrower();
        case.any_history(&mut it);
        match case.between(0, 3) {
            0 => can_write_off(case, &mut it)?,
            1 => {}
            _ => can_restructure(case, &mut it)?,
        }
        can_repay(case, &mut it)
    });
}

#[test]
fn a_disputed_purchase_causes_no_arrears_while_it_is_open() {
    holds(12, |case| {
        let mut it = case.borrower();
        it.fund();
        let price = case.between(5_000, 900_000);
        let Some(bought) = case.purchase(&mut it, price) else { return Ok(()) };
        // Up to the day before the bill is due.
        it.wait(case.between(0, u64::from(it.shown().next_bill().days_since(it.today())) + 7));
        it.ask(&dispute(bought, None)).unwrap();
        let before = it.gained();
        for _ in 0..6 {
            it.wait(case.between(1, 45));
            let line = it.shown();
            ensure!(line.status() == Status::Active && line.bills().count() == 0, "{line:?}");
        }
        if case.pick(&[false, true]) {
            it.ask(&decide(Decision::Uphold(bought.id))).unwrap();
            ensure!((it.owes(), it.gained()) == (0, before), "upheld, it owes {}", it.owes());
        } else {
            it.ask(&decide(Decision::Reject(bought.id))).unwrap();
            let line = it.shown();
            ensure!((line.receivables().principal, line.past_due()) == (price, 0), "{line:?}");
        }
        Ok(())
    });
}

/// Without draws, the wallet can only get back what it has paid.
#[test]
fn forgiven_debt_never_reaches_the_wallet() {
    holds(20, |case| {
        let mut it = case.borrower();
        it.fund();
        let (start, mut bought) = (it.gained(), Vec::new());
        for step in 0..14 {
            let amount = case.between(1, 60_000);
            let one = case.dice.one_of(&bought);
            match (case.between(0, 9), one) {
                (0 | 1, _) | (_, None) => bought.extend(case.purchase(&mut it, amount + 2_000)),
                (2, _) => _ = it.ask(&repay(amount.min(it.owes()).max(1), None)),
                (3, Some(one)) => _ = it.refund(one, amount.min(one.price)),
                (4, Some(one)) => {
                    _ = it.ask(&dispute(one, case.pick(&[None, Some(amount / 9 + 1)])));
                }
                (5, Some(one)) => {
                    _ = it.ask(&dispute(one, None));
                    _ = it.ask(&decide(Decision::Uphold(one.id)));
                }
                (6 | 7, _) => _ = it.ask(&decide(Decision::Credit(amount.min(it.owes()).max(1)))),
                (8, _) if step > 6 => {
                    _ = it.ask(&decide(
                        case.pick(&[Decision::SettleForLess(amount), Decision::Fraud]),
                    ));
                }
                _ => it.wait(case.between(1, 25)),
            }
            ensure!(it.gained() <= start, "step {step} gained {}", it.gained() - start);
        }
        _ = it.ask(&PAY_OFF);
        for one in bought {
            if let Err(ledger::Rejection::RefundExceeded { left: left @ 1.., .. }) =
                it.refund(one, one.price)
            {
                it.refund(one, left).unwrap();
            }
            _ = it.ask(&decide(Decision::Uphold(one.id)));
        }
        ensure!(it.gained() <= start, "refunds gained {}", it.gained() - start);
        ensure!(it.debt() == 0, "the books show {}", it.debt());
        Ok(())
    });
}
