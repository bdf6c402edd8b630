//! A customer can neither manufacture a limit, nor undo what the tenant or the lender has said.
//!
//! Each attempt is made at level 3, where it succeeds, and with the safeguards of level 4.

use ledger::directory::LEVEL_3;
use ledger::feature::LEVEL_4;
use ledger::{
    AccountId, AccountKind, Authority, ChildScan, Command, CredentialKind, Currency, Direction,
    Feature, FreezeScope, Key, OrderId, Outcome, Rejection,
};
use products::credit::application::State::{Granted, Referred, Refused};
use products::credit::application::{Action, Body, History, Reason, Turnover, application_id};
use products::credit::line::Decision;
use products::credit::order::{self as line, Activity, Servicing, line_id};
use products::customer::{self, Identity, Owner};
use products::score::{self, BirthDate, Inputs};
use products::tables::{CASH_LOAN, PAY_LATER};
use products::{merchant, offer};

use super::super::{draw, purchase, repay};
use super::Case;
use super::applications::terms;
use super::person::Person;
use crate::operations as op;
use crate::sample::Dice;
use crate::scene::{Party, minor};
use crate::world::request;

const VERIFIED: Identity = Identity { class: 3, is_name_checked: true, is_face_checked: true };
const ADULT: &str = "1990-05-17";

/// The results without safeguards, and with them.
fn both<T>(attempt: impl Fn(&mut Person) -> T) -> [T; 2] {
    [LEVEL_3, LEVEL_4].map(|level| attempt(&mut Case { level, dice: Dice(1) }.person()))
}

impl Person {
    fn has_safeguards(&self) -> bool {
        self.it.scene.groups[0].ledger.directory().has(Feature::CreditSafeguards)
    }

    /// A verified wallet on the first shard. Each owner has a slot.
    fn newcomer(&mut self, owner: u128, opening: u64) -> Party {
        let number = self.it.scene.outcomes.len() as u128;
        let account =
            AccountId::from_u128(self.wallets[0].account.to_u128() | number << 24 | owner);
        let wallet = Party { account, ..self.shop };
        self.it.scene.open(wallet, opening);
        op::customer(&mut self.it.scene, wallet);
        self.tell(wallet, &customer::Action::IdentifyAs(VERIFIED, Owner(100 + owner)));
        wallet
    }

    /// Two wallets of one owner, which have each earned 8,000.00 a month and spent it.
    fn earner(&mut self, months: u64) -> [Party; 2] {
        let (wallets, employer) =
            ([1, 1].map(|it| self.newcomer(it, 0)), self.newcomer(2, 50_000_000));
        for third in 0..3 * months {
            for wallet in wallets {
                if third % 3 == 0 {
                    self.pay(employer, wallet, 800_000);
                }
                self.pay(wallet, self.shop, 260_000);
            }
            self.wait(10);
        }
        wallets
    }

    fn attest(&mut self, wallet: Party, born: &str) {
        if self.has_safeguards() {
            self.tell(
                wallet,
                &customer::Action::Attest(VERIFIED, None, BirthDate::parse(born).unwrap()),
            );
        }
    }

    fn session_makes(&mut self, order: OrderId, terms: Vec<u8>) -> Outcome {
        let mut request =
            request(0, Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] });
        request.attach(|it| it.credential = Some(CredentialKind::Session));
        self.ask(request.command)
    }

    fn session_opens_score(&mut self, Party { account, tenant }: Party) -> Outcome {
        let (born, inputs) = (BirthDate::parse(ADULT).unwrap(), Inputs::default());
        let terms = score::Terms { account, born, guardian_consent: String::new(), inputs };
        self.session_makes(score::record_id(tenant, account), terms.encode())
    }

    /// Applies as an adult, and has the wallet's real history assessed as a gateway does.
    fn session_applies(&mut self, wallet: Party, product: &str) -> (OrderId, Body) {
        let Party { account, tenant } = wallet;
        let order =
            application_id(tenant, account, Key::from_u128(self.it.scene.outcomes.len() as u128));
        self.session_makes(order, terms(wallet, product).encode()).unwrap();
        self.it.scene.restart();
        let world = self.it.scene.home(account);
        let mut postings = world.statement(account);
        postings.retain(|it| it.at >= score::window_start(world.at));
        let parent = line::History::Activities.parent(line_id(tenant, account, PAY_LATER));
        let credit = world.children(&ChildScan::new(parent, Direction::NewestFirst, 99));
        let credit: Vec<_> =
            credit.iter().map(|it| (it.sequence, Activity::read(&it.value).unwrap())).collect();
        let action = if self.has_safeguards() {
            Action::AssessHistory { account, history: History::of(&postings, &credit, world.at) }
        } else {
            Action::Assess { account, turnover: Turnover::of(&postings).with_credit(&credit) }
        };
        self.ask(Command::Act { order, action: action.encode() }).unwrap();
        (order, self.application(order))
    }

    fn granted(&mut self, wallet: Party, product: &str) -> u64 {
        let (_, answer) = self.session_applies(wallet, product);
        if answer.state == Granted { answer.limit } else { 0 }
    }

    fn offer(&mut self, from: Party, to: Party, units: u64) {
        let order = OrderId::new(
            AccountKind::Offer,
            (self.it.scene.outcomes.len() as u128) << 20,
            to.account.slot(),
        );
        let terms =
            offer::Terms { sender: from.account, receiver: to.account, amount: minor(units) };
        self.session_makes(order, terms.encode()).unwrap();
        self.ask(op::pays(from, order.payee(), units)).unwrap();
        self.ask(Command::Act {
            order,
            action: offer::Action::Accept { receiver: to.account }.encode(),
        })
        .unwrap();
    }

    fn set_inputs(&mut self, wallet: Party, inputs: Inputs) {
        self.tell_score(wallet, &score::Action::SetInputs(inputs));
        self.wait(2);
    }
}

#[test]
fn a_ring_gets_no_more_than_its_own_money_supports_and_no_points() {
    for (size, days, max) in [(2, 0, 0), (2, 2, 0), (3, 0, 0), (3, 2, 200_000), (6, 1, 200_000)] {
        let [before, (limits, payments)] = both(|me| {
            let ring: Vec<_> =
                (1..=size).map(|it| me.newcomer(it, if it == 1 { 100_000 } else { 0 })).collect();
            for wallet in &ring {
                me.open_score(*wallet, 700);
            }
            for hop in 0..30 * ring.len() {
                me.pay(ring[hop % ring.len()], ring[(hop + 1) % ring.len()], 100_000);
                me.wait(days);
            }
            me.wait(2);
            let payments = ring.iter().map(|it| me.score(*it).evidence.payments).max().unwrap();
            (ring.iter().map(|it| me.granted(*it, CASH_LOAN)).sum::<u64>(), payments)
        });
        assert!(before.0 >= 1_000_000 && before.1 >= 29, "{size} {days}: {before:?}");
        assert!(limits <= max && payments <= 1, "{size} {days}: {limits} {payments}");
    }
}

#[test]
fn money_that_returns_by_an_offer_or_a_refund_counts_for_nothing() {
    let counted = both(|me| {
        let (wallet, friend) = (me.newcomer(1, 100_000), me.newcomer(2, 0));
        me.open_score(wallet, 700);
        let line = me.open_line(wallet, PAY_LATER, 100_000);
        me.pay(wallet, friend, 100_000);
        let first = me.charge(me.shop.account, 50_000);
        me.on(line, &line::Action::Pay(purchase(first.payee(), 50_000))).unwrap();
        me.wait(2);
        me.offer(friend, wallet, 100_000);
        let second = me.charge(me.shop.account, 50_000);
        me.ask(op::pays(wallet, second.payee(), 50_000)).unwrap();
        for order in [first, second] {
            me.ask(Command::Act {
                order,
                action: merchant::Action::Refund(minor(50_000)).encode(),
            })
            .unwrap();
        }
        me.wait(2);
        (
            me.score(wallet).evidence.payments,
            me.session_applies(wallet, CASH_LOAN).1.turnover.payments,
        )
    });
    assert_eq!(counted, [(3, 100_000), (0, 0)]);
}

#[test]
fn a_day_earns_few_points_and_small_change_takes_none_away() {
    let counted = both(|me| {
        let wallet = me.newcomer(1, 100_000);
        me.open_score(wallet, 700);
        me.open_service(me.shop);
        for _ in 0..8 {
            me.use_service(me.shop, wallet, 100).unwrap();
            me.pay(me.shop, wallet, 99);
        }
        me.wait(2);
        let seen = me.score(wallet).evidence;
        (seen.payments, seen.on_time)
    });
    assert_eq!(counted, [(8, 8), (3, 3)]);
}

#[test]
fn a_wage_earner_is_granted_once_and_a_young_history_gets_little() {
    for (months, expected) in [(6, [[500_000; 2], [500_000, 0]]), (2, [[260_000; 2], [200_000, 0]])]
    {
        let limits = both(|me| {
            me.earner(months).map(|wallet| {
                me.open_score(wallet, 700);
                if months == 2 {
                    me.set_inputs(
                        wallet,
                        Inputs { money_fund: Some(1_000_000), ..Inputs::default() },
                    );
                }
                me.granted(wallet, CASH_LOAN)
            })
        });
        assert_eq!(limits, expected);
    }
}

#[test]
fn borrowed_money_backs_no_limit_even_after_it_is_repaid() {
    for repays in [false, true] {
        let limits = both(|me| {
            let (wallet, friend) = (me.newcomer(1, 0), me.newcomer(2, 1_000_000));
            me.open_score(wallet, 700);
            let line = me.open_line(wallet, PAY_LATER, 5_000_000);
            me.on(line, &draw(5_000_000, None)).unwrap();
            me.wait(7);
            me.pay(friend, wallet, 1_000_000);
            me.pay(wallet, me.shop, 900_000);
            if repays {
                me.on(line, &repay(me.owed(line), None)).unwrap();
            }
            me.granted(wallet, CASH_LOAN)
        });
        assert_eq!(limits, [150_000, 0]);
    }
}

#[test]
fn a_typed_date_makes_nobody_an_adult() {
    let [before, after] = both(|me| {
        let wallet = me.newcomer(1, 0);
        (me.session_opens_score(wallet).err(), me.session_applies(wallet, CASH_LOAN).1.reasons)
    });
    assert_eq!(before, (None, vec![Reason::ShortHistory]));
    assert_eq!(after, (Some(Rejection::BirthDateNeeded), vec![Reason::IdentityNotVerified]));

    let mut me = Case { level: LEVEL_4, dice: Dice(1) }.person();
    let first = me.newcomer(1, 0);
    me.attest(first, &me.it.today().plus_months(-170).unwrap().to_string());
    me.ask(Command::Close { account: first.account }).unwrap();
    let second = me.newcomer(1, 0);
    assert_eq!(me.session_opens_score(second), Err(Rejection::GuardianConsentNeeded { age: 14 }));
    assert_eq!(me.session_applies(second, CASH_LOAN).1.reasons, [Reason::UnderAge]);
    assert_eq!(me.it.apply_for(second, CASH_LOAN, 1).err(), Some(Rejection::BorrowerUnderAge));
    me.attest(second, ADULT);
    me.session_opens_score(second).unwrap();

    let line = me.open_line(second, CASH_LOAN, 1_000);
    me.on(line, &draw(500, None)).unwrap();
    me.attest(second, "2020-01-01");
    assert_eq!(me.on(line, &draw(500, None)), Err(Rejection::BorrowerUnderAge));
    me.on(line, &repay(500, None)).unwrap();
}

#[test]
fn a_refusal_or_a_lower_grant_stands_until_the_lender_grants_in_full() {
    for answer in [None, Some(60_000)] {
        let states = both(|me| {
            let [first, second] = me.earner(4);
            me.attest(first, ADULT);
            let (id, _) = me.session_applies(first, PAY_LATER);
            me.decide(id, answer).unwrap();
            me.session_opens_score(second).unwrap();
            let (id, again) = me.session_applies(second, CASH_LOAN);
            if again.state == Referred && answer.is_none() {
                me.decide(id, Some(again.limit)).unwrap();
                assert_eq!(me.granted(second, PAY_LATER), again.limit);
            }
            again.state
        });
        assert_eq!(states, [Granted, Referred]);
    }
}

#[test]
fn closing_a_line_undoes_neither_a_lower_limit_nor_a_higher_rate() {
    for (limit, rate) in [(60_000, None), (5_000_000, Some(650))] {
        let answers = both(|me| {
            let [wallet, _] = me.earner(4);
            me.open_score(wallet, 700);
            let line = me.open_line(wallet, CASH_LOAN, limit);
            if let Some(ppm) = rate {
                me.on(
                    line,
                    &line::Action::Service(Servicing::Decide(
                        Decision::SetRate(ppm),
                        "risk".into(),
                    )),
                )
                .unwrap();
            }
            me.on(line, &line::Action::Close).unwrap();
            let (id, answer) = me.session_applies(wallet, CASH_LOAN);
            if answer.state == Referred {
                me.decide(id, Some(limit)).unwrap();
            }
            (answer.state, me.line(line).line.options().daily_interest.ppm())
        });
        assert_eq!(answers, [(Granted, 500), (Referred, rate.unwrap_or(500))]);
    }
}

#[test]
fn no_uplift_follows_the_lenders_own_limit_or_a_cut_of_another_line() {
    for is_cut in [false, true] {
        let limits = both(|me| {
            let wallet @ Party { account, tenant } = me.newcomer(1, 0);
            me.attest(wallet, ADULT);
            if is_cut {
                let [_, other] = [PAY_LATER, CASH_LOAN].map(|it| me.open_line(wallet, it, 100_000));
                me.on(other, &line::Action::SetLimit { account, decision: "D-2".into(), limit: 1 })
                    .unwrap();
            } else {
                let (id, _) = me.session_applies(wallet, PAY_LATER);
                me.decide(id, Some(100_000)).unwrap();
            }
            me.open_score(wallet, 900);
            me.set_inputs(wallet, Inputs { social: Some(1_000), ..Inputs::default() });
            me.line(line_id(tenant, account, PAY_LATER)).line.limit()
        });
        assert_eq!(limits, [110_000, 100_000]);
    }
}

#[test]
fn a_new_wallet_has_its_owners_inputs_and_incidents() {
    let scores = both(|me| {
        let first = me.newcomer(1, 0);
        me.open_score(first, 400);
        me.tell_score(first, &score::Action::Complain { case: "C-1".into() });
        me.ask(Command::Close { account: first.account }).unwrap();
        let second = me.newcomer(1, 0);
        me.session_opens_score(second).unwrap();
        let opened = me.score(second).score;
        me.wait(190);
        me.wait(2);
        (opened, me.score(second).score)
    });
    assert_eq!(scores, [(540, 540), (499, 515)]);
}

#[test]
fn a_default_without_a_score_survives_reopening_and_another_wallet() {
    let results = both(|me| {
        let [first, second] = me.earner(3);
        me.open_score(second, 700);
        let line = me.open_line(first, CASH_LOAN, 5_000_000);
        me.on(line, &draw(10_000, None)).unwrap();
        me.wait(50);
        me.on(line, &repay(me.owed(line), None)).unwrap();
        me.on(line, &line::Action::Close).unwrap();
        let state = me.session_applies(second, PAY_LATER).1.state;
        let (id, _) = me.session_applies(first, CASH_LOAN);
        me.decide(id, Some(60_000)).unwrap();
        me.open_score(first, 700);
        (state, me.score(first).evidence.defaults)
    });
    assert_eq!(results, [(Granted, 0), (Referred, 1)]);
}

#[test]
fn an_imposed_freeze_stops_applications_from_the_other_wallets() {
    for (authority, expected) in [(Authority::Risk, Refused), (Authority::User, Granted)] {
        let states = both(|me| {
            let [Party { account, .. }, second] = me.earner(3);
            me.open_score(second, 700);
            me.ask(Command::Freeze { account, authority, scope: FreezeScope::Debit }).unwrap();
            me.session_applies(second, CASH_LOAN).1.state
        });
        assert_eq!(states, [Granted, expected]);
    }
}
