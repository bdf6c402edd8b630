//! Refunds under a refund number, and the deposits that fund them in a remote bucket.

use std::time::Duration;

use ledger::{AccountId, Amount, Command, Leg, OrderId, Rejection};
use products::merchant::{Action, DEPOSIT_MS, RefundNumber, RefundRequest};
use runtime::simulated;

use super::{Client, accounts};

impl Client {
    /// Requests one refund under three keys. At most one of them may succeed.
    pub(super) async fn refund_by_number(
        &mut self,
        order: OrderId,
        merchant: AccountId,
        paid: Amount,
    ) {
        let number = Some(RefundNumber { merchant, out_refund_no: order.to_string() });
        let refund = RefundRequest { number, ..self.amount(paid.minor().div_ceil(4)).into() };
        let act = |action: Action| Command::Act { order, action: action.encode() };
        let (mut made, mut has_deposit) = (0_u8, false);
        for _ in 0..3 {
            let request = self.request(act(refund.clone().into()));
            match self.session.ask(request).await {
                Ok(_) => (made, has_deposit) = (made.saturating_add(1), false),
                Err(Rejection::RefundUnfunded { missing }) => {
                    let amount = Amount::from_minor(missing).expect("a part of the refund");
                    let leg = Leg { debit: merchant, credit: order.deposit_payee(), amount };
                    let deposit = self.request(accounts::transfer(leg));
                    has_deposit |= self.session.ask(deposit).await.is_ok();
                }
                Err(_) => {}
            }
        }
        self.expect(made <= 1, || format!("one number refunded {order} {made} times"));
        if has_deposit {
            // The final balance check assumes no unused deposits, so log an entry after this
            // deposit's deadline.
            simulated::sleep(Duration::from_millis(DEPOSIT_MS)).await;
            self.ask(act(Action::Settle)).await;
        }
    }
}
