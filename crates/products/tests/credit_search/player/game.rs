//! The parties, and whose turn it is.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use ledger::directory::{Name, Record};
use ledger::feature::{LEVEL_4, LEVEL_MAX};
use ledger::{AccountId, OrderId};
use products::BusinessDate;
use wire::convert::credit::LineId;
use wire::convert::{KnownService, account_name};

use super::{Act, Diary};
use crate::api::{Api, TENANT};
use crate::cluster::Cluster;
use crate::history::{Choices, Move, PRODUCTS, Seat, Step, WALLETS};
use crate::screens::{Line, Screens, date};

pub(super) const MORNING_MS: u64 = 11 * 3_600_000;

/// More than any history lends.
pub(super) const AMPLE_CAP: i64 = 100_000_000;

/// The shipped product, and three that differ from it.
const TABLES: [&str; 6] = [
    "",
    "",
    "",
    r#"{"grace_days": 0, "tolerance_minor": 0, "due": {"after_days": 20}}"#,
    r#"{"late_charge": {"once": {"fee_ppm": 50000, "fee_min_minor": 1000}}}"#,
    r#"{"late_charge": {"daily_on_minimum_ppm": 650}, "daily_interest_ppm": 350}"#,
];

pub(crate) struct Game {
    pub(crate) api: Api,
    pub(crate) screens: Rc<Screens>,
    pub(crate) wallets: [AccountId; 4],
    pub(super) shop: AccountId,
    pub(super) employer: AccountId,
    pub(super) service: Option<KnownService>,
    pub(super) orders: Vec<(usize, OrderId)>,
    lines: BTreeMap<Seat, OrderId>,
    /// The step that is being played.
    pub(super) step: Step,
    /// A twin leaves out the disputes that are rejected at once.
    pub(crate) is_twin: bool,

    pub(crate) first_day: BusinessDate,
    /// What the operator lets the tenant lend.
    pub(crate) cap: i64,
    pub(crate) diaries: BTreeMap<Seat, Diary>,
    /// The customers' opening balances and wages, less what their wallets have spent at the shop.
    pub(crate) own_money: i64,
    /// What each wallet has been sent, except for money that was passed straight back.
    pub(crate) received: [i64; 4],
    /// Whether the lender has agreed a price or stopped interest, so that cash may be cheap.
    pub(crate) has_concession: bool,
    /// The people whom the lender's latest decision has refused.
    pub(crate) refused: BTreeSet<&'static str>,
    pub(crate) is_age_attested: bool,
    pub(crate) is_risk_frozen: [bool; 4],
    pub(crate) is_closed: [bool; 4],
    /// Varies the owners' names.
    pub(super) layout: u8,
    /// What was past due before a line's only dispute, for as long as nothing but time has passed.
    pub(super) disputed_arrears: Option<(Seat, i64)>,
}

impl Game {
    pub(crate) fn new(level: u32, mut setup: Choices, is_narrated: bool) -> Self {
        let first_day = date("2027-01-15").plus_days(2 * setup.among(0..256).unwrap());
        let nobody = AccountId::from_u128(0);
        let mut game = Self {
            api: Api::new(Cluster::new(level, first_day.start())),
            screens: Rc::default(),
            wallets: [nobody; 4],
            shop: nobody,
            employer: nobody,
            service: None,
            orders: Vec::new(),
            lines: BTreeMap::new(),
            step: Step::plain(Move::Wait, Seat::default()),
            is_twin: false,
            first_day,
            cap: 0,
            diaries: BTreeMap::new(),
            own_money: 0,
            received: [0; 4],
            has_concession: false,
            refused: BTreeSet::new(),
            is_age_attested: level >= LEVEL_4,
            is_risk_frozen: [false; 4],
            is_closed: [false; 4],
            layout: 0,
            disputed_arrears: None,
        };
        let (table, morning) = (setup.pick(TABLES), first_day.start().plus_ms(MORNING_MS));
        if !table.is_empty() {
            let name = Name::Table("credit.pay-later".to_owned(), morning);
            game.api.cluster.direct(name, Record::Table(table.into()));
        }
        let opening = setup.pick([2_000_000, 2_000_000, 100_000, 5_000]);
        game.open_accounts(opening, setup.pick([0, 1, 2, 3]));
        game.api.cluster.wait_until(morning);
        game.api.transcript = is_narrated.then(Vec::new);
        game.api.narrate(|| format!("each wallet has {opening} {table}"));
        game.set_cap(if setup.one_in(6) { 300_000 } else { AMPLE_CAP });
        game.look();
        game
    }

    /// `None` if the step had nothing to act on, or was refused.
    pub(crate) fn play(&mut self, step: Step) -> Option<Act> {
        self.step = step;
        self.api.cluster.now = self.api.cluster.now.plus_ms(1);
        if matches!(step.kind, Move::Open | Move::Import | Move::Apply) {
            let order = self.line_id().order(TENANT);
            self.lines.insert(step.seat, order);
            self.api.cluster.punctual.insert(order);
            self.diary();
        }
        let screens = Rc::clone(&self.screens);
        let act = self.make_move(screens.lines.get(&step.seat))?;
        if !matches!(step.kind, Move::Wait | Move::Dispute) {
            self.disputed_arrears = None;
        }
        self.look();
        Some(act)
    }

    fn make_move(&mut self, line: Option<&Line>) -> Option<Act> {
        match self.step.kind {
            Move::Wait => self.wait(line),
            Move::Earn | Move::Spend | Move::Give => self.send_money()?,
            Move::Circulate => self.circulate()?,
            Move::Freeze | Move::Unfreeze => self.freeze_wallet()?,
            Move::UnbindCard => self.unbind_card()?,
            Move::BindCard => self.api.bind_card(self.wallet()).map(drop)?,
            Move::LimitSpending => self.limit_spending()?,
            Move::ChangeBank => self.change_bank(),
            Move::Apply => return self.apply(),
            Move::Buy | Move::BuyFromFriend => return self.buy(line?),
            Move::Draw => return self.draw(line?),
            Move::CancelDraw => self.cancel_draw(line?)?,
            Move::Repay => return self.repay(line?),
            Move::PayOff => return self.pay_off(line?),
            Move::Convert => return self.convert(line?),
            Move::Settle | Move::Prepay => return self.repay_plan(line?),
            Move::SetAutopay => self.set_autopay(line?)?,
            Move::Close => self.close(line?)?,
            Move::Dispute | Move::DisputeInVain => self.dispute(line?)?,
            Move::RequestRestructuring => self.request_restructuring(line?)?,
            Move::Refund => return self.refund(),
            Move::SetCap => self.set_cap(self.step.amount * 5),
            Move::Open => self.open_line()?,
            Move::Import => self.import(line)?,
            Move::DecideApplication => self.decide_application()?,
            Move::SetLimit => self.set_limit(line?)?,
            Move::SetFrozen => self.set_frozen(line?)?,
            Move::SetTerms => self.set_terms(line?)?,
            Move::Bounce => return self.bounce(line?),
            Move::DecideDispute => return self.decide_any_dispute(line?),
            Move::Restructure => return self.restructure(line?),
            Move::RefuseRestructuring | Move::Accelerate | Move::WriteOff => self.enforce(line?)?,
            Move::Waive | Move::Forgive | Move::SettleForLess | Move::WriteOffFraud => {
                return self.correct(line?);
            }
            Move::AmendMark => self.amend_mark(line?)?,
            Move::Clear => self.clear(line?),
            Move::OpenScore => self.open_score(self.step.seat.wallet)?,
            Move::SetInputs => self.set_inputs()?,
            Move::Accuse => self.accuse()?,
            Move::Appeal => self.appeal()?,
            Move::DecideAppeal => self.decide_appeal()?,
            Move::UseService => self.use_service()?,
            Move::ChangeOrder => self.change_order()?,
            Move::SetFunding => self.set_funding()?,
            Move::Stall => return self.stall(line?),
            Move::PayOffByCard => return self.pay_off_by_card(line?),
            Move::Apologise => self.apologise(line?)?,
            Move::CloseWallet => self.close_wallet()?,
            Move::Erase => self.erase()?,
            Move::NewWallet => self.new_wallet()?,
            Move::Raise => {
                self.api.narrate(|| "the level is raised".to_owned());
                for level in self.api.cluster.level() + 1..=LEVEL_MAX {
                    self.api.cluster.raise_level(level);
                }
            }
        }
        Some(Act::Other)
    }

    pub(super) fn look(&mut self) {
        let api = &self.api;
        let balances = self.wallets.map(|wallet| api.balance(wallet));
        let card = |wallet| api.cluster.cards.get(&account_name(wallet)).copied().unwrap_or(0);
        let lines = self.lines.iter().filter_map(|(seat, order)| {
            let view = api.view(*order, self.wallets[seat.wallet])?;
            Some((*seat, Line { shown: view.line(), view }))
        });
        let screens = Screens {
            time: api.cluster.now,
            balances,
            cash: std::array::from_fn(|it| {
                balances[it] + api.claimable(self.wallets[it]) + card(self.wallets[it])
            }),
            lines: lines.collect(),
            orders: self
                .orders
                .iter()
                .map(|(wallet, id)| (*wallet, api.service_order(*id)))
                .collect(),
        };
        for (seat, line) in &screens.lines {
            self.api.narrate(|| format!("    {line}, cash {}", screens.cash[seat.wallet]));
        }
        self.screens = Rc::new(screens);
    }

    /// Puts the parties' names in place of their ids.
    pub(crate) fn with_names(&self, text: &str) -> String {
        let wallets = self.wallets.into_iter().zip(WALLETS.map(|(name, _)| name));
        let all = wallets.chain([(self.shop, "shop"), (self.employer, "employer")]);
        all.fold(text.replace("/credit-lines", ""), |text, (id, name)| {
            text.replace(&account_name(id), name)
        })
    }

    pub(super) const fn wallet(&self) -> AccountId {
        self.wallets[self.step.seat.wallet]
    }

    pub(super) fn account(&self) -> String {
        account_name(self.wallet())
    }

    pub(super) fn line_id(&self) -> LineId {
        LineId::new(self.wallet(), PRODUCTS[self.step.seat.product])
    }

    pub(super) fn diary(&mut self) -> &mut Diary {
        self.diaries.entry(self.step.seat).or_default()
    }

    pub(super) fn pick<T, const N: usize>(&mut self, items: [T; N]) -> T {
        self.step.choices.pick(items)
    }

    pub(super) fn one_in(&mut self, times: u8) -> bool {
        self.step.choices.one_in(times)
    }
}
