//! Moves of time, money, cards and freezes.

use ledger::{AccountId, Currency};
use products::BusinessDate;
use products::bank::Word;
use wire::convert::{self, account_name, card_name};
use wire::proto::v1::{Authority, FreezeScope};

use super::Game;
use super::game::MORNING_MS;
use crate::api::{CARD, TENANT, call, cny, request};
use crate::history::{CHILD, Move, SECOND, WALLETS};
use crate::screens::{Line, date};

pub(super) const ADULT_BORN: &str = "1990-05-17";

pub(super) fn birth_date(wallet: usize) -> String {
    if wallet == CHILD { "2020-03-01" } else { ADULT_BORN }.to_owned()
}

impl Game {
    /// `layout` varies the owners' names, and so who shares a shard.
    pub(super) fn open_accounts(&mut self, opening: i64, layout: u8) {
        self.shop = self.open_account(format!("shop-{layout}"), 1_000_000_000);
        self.employer = self.open_account(String::new(), 10_000_000_000);
        self.layout = layout;
        for wallet in 0..WALLETS.len() {
            self.open_wallet(wallet, opening);
        }
    }

    fn open_wallet(&mut self, wallet: usize, opening: i64) {
        let owner = format!("{}-{}", WALLETS[wallet].1, self.layout);
        let id = self.open_account(owner.clone(), opening);
        let key = convert::key(&self.api.key()).unwrap();
        let record = convert::customer_intent(key, TENANT, id, Currency::CNY);
        self.api.cluster.ask(record.request).unwrap();
        let identified = call!(
            self.api,
            SetCustomerIdentityRequest {
                account: account_name(id),
                class: 3,
                is_name_checked: true,
                is_face_checked: true,
                owner,
                birth_date: if self.is_age_attested { birth_date(wallet) } else { String::new() },
            }
        );
        identified.and(self.api.bind_card(id)).unwrap();
        self.wallets[wallet] = id;
        self.own_money += opening;
    }

    /// The new wallet is empty, because the old one's money stays behind.
    pub(super) fn new_wallet(&mut self) -> Option<()> {
        let is_used = self.screens.lines.keys().any(|it| it.wallet == SECOND)
            || self.diaries.keys().any(|it| it.wallet == SECOND)
            || self.orders.iter().any(|(wallet, _)| *wallet == SECOND)
            || self.api.score(self.wallets[SECOND]).is_some();
        (!is_used).then_some(())?;
        self.own_money -= self.screens.cash[SECOND];
        self.open_wallet(SECOND, 0);
        (self.is_closed[SECOND], self.is_risk_frozen[SECOND]) = (false, false);
        Some(())
    }

    pub(super) fn close_wallet(&mut self) -> Option<()> {
        let asked = request!(self.api, SweepWalletRequest { account: self.account() });
        self.api.change_closure(&asked)?;
        self.is_closed[self.step.seat.wallet] = true;
        Some(())
    }

    pub(super) fn erase(&mut self) -> Option<()> {
        let asked = request!(self.api, EraseWalletRequest { account: self.account() });
        self.api.change_closure(&asked)
    }

    fn open_account(&mut self, owner: String, opening: i64) -> AccountId {
        let (currency_code, opening_balance) =
            ("CNY".to_owned(), cny(opening).filter(|_| opening > 0));
        let opened = call!(self.api, OpenAccountRequest { owner, currency_code, opening_balance });
        convert::account_id("account", &opened.unwrap().1).unwrap()
    }

    /// Waits for some days, or until about a date that the line shows.
    pub(super) fn wait(&mut self, line: Option<&Line>) {
        let today = self.api.cluster.today();
        let shown = line.filter(|_| self.one_in(3)).map(|line| {
            let due = line.open_bills.last().map(|it| date(&it.due_date)).filter(|it| *it > today);
            due.unwrap_or(date(&line.next_bill_date)).plus_days(self.pick([0, 0, 3, 4]))
        });
        let day = shown.unwrap_or(today.plus_days(self.pick([31, 1, 2, 5, 12, 20, 45, 62, 100])));
        self.wait_until(day);
    }

    pub(super) fn wait_until(&mut self, day: BusinessDate) {
        self.api.cluster.wait_until(day.start().plus_ms(MORNING_MS));
    }

    fn transfer(&mut self, from: AccountId, to: AccountId, amount: i64) -> Option<()> {
        let (debit_account, credit_account) = (account_name(from), account_name(to));
        let amount = cny(Some(amount).filter(|it| *it > 0)?);
        call!(self.api, TransferRequest { debit_account, credit_account, amount }).map(drop)
    }

    pub(super) fn other_wallet(&mut self) -> usize {
        (self.step.seat.wallet + self.pick([2, 1, 3])) % WALLETS.len()
    }

    pub(super) fn send_money(&mut self) -> Option<()> {
        let (wallet, balance) = (self.wallet(), self.api.balance(self.wallet()));
        let amount = self.pick([balance.min(self.step.amount), balance / 2, balance]);
        if self.step.kind == Move::Earn {
            let wages = 5 * self.step.amount;
            self.transfer(self.employer, wallet, wages)?;
            self.own_money += wages;
            self.received[self.step.seat.wallet] += wages;
        } else if self.step.kind == Move::Spend {
            self.transfer(wallet, self.shop, amount)?;
            self.own_money -= amount;
        } else {
            let other = self.other_wallet();
            self.transfer(wallet, self.wallets[other], amount)?;
            self.received[other] += amount;
        }
        Some(())
    }

    pub(super) fn circulate(&mut self) -> Option<()> {
        let mut ring = vec![self.step.seat.wallet, self.other_wallet(), self.other_wallet()];
        ring.dedup();
        let amount = self.api.balance(self.wallet());
        for hop in 0..ring.len() * self.pick([1, 3, 12]) {
            let [from, to] = [hop, hop + 1].map(|it| ring[it % ring.len()]);
            if self.transfer(self.wallets[from], self.wallets[to], amount).is_none() {
                self.received[from] += amount;
                return (hop > 0).then_some(());
            }
            // No wallet's statement shows that a ring of three is one. The promise about limits bounds those.
            self.received[to] += if ring.len() > 2 { amount } else { 0 };
        }
        Some(())
    }

    pub(super) fn freeze_wallet(&mut self) -> Option<()> {
        let by = self.pick([Authority::User, Authority::User, Authority::Risk]);
        let (name, authority, freezes) =
            (self.account(), by.into(), self.step.kind == Move::Freeze);
        if freezes {
            let scope = self.pick([FreezeScope::Debit, FreezeScope::All]).into();
            // A second risk freeze would need an unfreeze of its own.
            if by == Authority::Risk && self.is_risk_frozen[self.step.seat.wallet] {
                return None;
            }
            call!(self.api, FreezeAccountRequest { name, authority, scope })?;
        } else {
            call!(self.api, UnfreezeAccountRequest { name, authority })?;
        }
        if by == Authority::Risk {
            self.is_risk_frozen[self.step.seat.wallet] = freezes;
        }
        Some(())
    }

    /// The name of the wallet's card, or none for its balance.
    pub(super) fn card_or_wallet(&mut self) -> String {
        if self.one_in(3) { card_name(self.wallet(), CARD) } else { String::new() }
    }

    pub(super) fn unbind_card(&mut self) -> Option<()> {
        call!(self.api, UnbindCardRequest { name: card_name(self.wallet(), CARD) }).map(drop)
    }

    pub(super) fn limit_spending(&mut self) -> Option<()> {
        let (account, day_max_minor) = (self.account(), Some(self.step.amount));
        call!(self.api, SetCustomerLimitRequest { account, day_max_minor }).map(drop)
    }

    pub(super) fn change_bank(&mut self) {
        let word = self.pick([Some(Word::Declined), None, Some(Word::Paid)]);
        self.api.narrate(|| format!("the bank now answers {word:?}"));
        self.api.cluster.bank = word;
        self.api.cluster.wait_until(self.api.cluster.now);
    }
}
