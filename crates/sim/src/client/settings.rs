//! Customer settings: reminders, labels, levels and limits. None of them moves money.

use ledger::{Command, TenantId};
use products::customer::{Action, CardId};
use runtime::simulated;
use wire::convert::customer_of;

use super::Client;
use crate::bank::bills::{self, NOTICE_DAYS};

/// The card that is repeatedly bound and unbound.
const PASSING: CardId = CardId(5);

impl Client {
    /// Sets a reminder for a card's bill several times. Each time, the bank is asked for the bill
    /// again.
    pub(super) async fn remind(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let account = self.account();
        let (id, token) = self.session.rng.pick(&bills::CARDS).expect("there are some");
        let card = self.bank_card(token.to_owned());
        self.bind(account, id, card).await;
        for _ in 0..self.session.rng.between(1, 3) {
            self.ask_customer(account, Action::Remind(id, NOTICE_DAYS)).await;
            simulated::sleep(self.session.rng.time(0, 500)).await;
        }
    }

    /// Relabels a card while it is being unbound. The level and limit are set to their current
    /// values, because other workloads depend on them.
    pub(super) async fn change_settings(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let account = self.account();
        let card = self.bank_card("tok_5".to_owned());
        self.bind(account, PASSING, card).await;
        let label = Action::Label { card: PASSING, label: "salary".to_owned() };
        let actions = [label, Action::Unbind(PASSING), Action::Trust(1), Action::Limit(None)];
        let order = customer_of(TenantId(0), account);
        let act = |action: Action| self.request(Command::Act { order, action: action.encode() });
        let requests = actions.map(act).to_vec();
        self.all_at_once(requests).await;
    }
}
