//! Paying by merchants' printed codes, as a gateway does it: a charge is made for each payment, and the payer's record pays that.

use ledger::{AccountKind, Command, Currency, TenantId};
use products::customer::{self, Payment, Way};
use products::{Rate, merchant};
use wire::convert::customer_of;

use super::Client;

/// One payment at the most, in minor units: half of what a day allows.
const PAYMENT_MAX: u64 = 25_000;

impl Client {
    /// Somebody pays several merchants at once, and often more than he may. One charge in ten is not there, and the money comes back.
    pub(super) async fn pay_by_static_code(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let payer = self.account();
        let order = customer_of(TenantId(0), payer);
        let _known = self.make(order, customer::Terms { account: payer }.encode()).await;
        let mut requests = Vec::new();
        for _ in 0..self.session.chance.between(1, 4) {
            let (merchant, amount) = (self.other_than(payer), self.amount(PAYMENT_MAX));
            let charge = self.order(AccountKind::Charge, merchant.bucket(self.asked.into()).slot());
            if !self.session.chance.happens(100) {
                let (fee, share_cap) = (Rate::ZERO, Rate::ZERO);
                let terms = merchant::Terms { merchant, amount, fee, share_cap }.encode();
                let _remembered = self.make(charge, terms).await;
            }
            let (payee, currency) = (charge.payee(), Currency::CNY);
            let (way, is_confirmed, from, until) = (Way::StaticCode, false, None, None);
            let payment = Payment { payee, amount, currency, way, is_confirmed, from, until };
            let action = customer::Action::Pay(payment).encode();
            requests.push(self.request(Command::Act { order, action }));
        }
        self.session.ask_or_give_up(requests).await;
    }
}
