//! Device signatures race against the end of their key, and against payments without one.

use futures::future::join_all;
use ledger::{
    AccountId, Amount, Command, DeviceKeyId, Leg, Outcome, Posted, Rejection, Request, Signature,
    Signed, TenantId, Time,
};
use products::customer::wallet::{Device, DeviceKey, PublicKey, WalletAction};
use products::customer::{self, Action, Proof};
use wire::convert::customer_of;

use super::Client;
use super::identities::pay;
use crate::accounts;
use crate::work::Work;

const PASSWORD: Proof = Proof([0xfc; 32]);
const KEY: PublicKey = PublicKey { x: [1; 32], y: [2; 32] };

/// Each payment, in minor units.
const PAID: u64 = 5;

/// The signed payments that race. The balance covers all that are sent.
const RACING: usize = 4;
const GIVEN: u64 = 20 * PAID;

const LIFETIME_MS: u64 = 4 * 60 * 1_000;

impl Client {
    pub(super) async fn signatures(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let slot = self.account().slot();
        let Some((wallet, payee)) = self.open_spare(slot, GIVEN).await else { return };
        let Some(key) = self.enrol(wallet).await else { return };
        let signed =
            Signed { wallet, key: key.id, x: KEY.x, expires: key.created.plus_ms(LIFETIME_MS) };
        let late = self.wallet_payment(wallet, payee);
        let late = self.ask_signed(late, Signed { expires: key.created, ..signed }).await;
        self.expect(matches!(late, Err(Rejection::SignatureExpired { .. })), || {
            format!("signature: {wallet:?} paid with an expired one: {late:?}")
        });

        let (name, end) = self.end_of(key.id);
        let end = self.request(Command::Act {
            order: customer_of(TenantId(0), wallet),
            action: end.encode(),
        });
        let mut racing = vec![(end, None)];
        for _ in 0..RACING {
            let payment = self.wallet_payment(wallet, payee);
            racing.extend([
                (payment.clone(), Some(signed)),
                (self.wallet_payment(wallet, payee), None),
                (payment, Some(signed)),
            ]);
        }
        let turn = usize::try_from(self.session.rng.below(racing.len() as u64)).expect("a few");
        racing.rotate_right(turn);
        let asking = racing.iter().cloned().map(|(request, signed)| {
            let mut session = self.session.clone();
            async move { session.ask_signed(request, signed.map(Signature::Verified)).await }
        });
        let outcomes = join_all(asking).await;
        let Some(Ok(ended)) = outcomes.get(turn).copied() else { return };
        let place = |posted: &Posted| (posted.transfer.index, posted.transfer.position);
        for (number, ((request, signed), outcome)) in racing.into_iter().zip(&outcomes).enumerate()
        {
            let is_allowed =
                |paid| number == turn || (signed.is_some() && place(paid) < place(&ended));
            self.expect(outcome.as_ref().ok().is_none_or(is_allowed), || {
                format!("signature: {wallet:?} paid with {signed:?} at {outcome:?}, and its key ended at {ended:?}")
            });
            self.close_key(request, *outcome).await;
        }

        let after = self.wallet_payment(wallet, payee);
        let after = self.ask_signed(after, signed).await;
        self.expect(after.is_err_and(|why| why.is_of_signature()), || {
            format!("signature: {wallet:?} paid after its key was {name}: {after:?}")
        });
        self.oracle().ended(Work::Password, name);
    }

    async fn enrol(&mut self, account: AccountId) -> Option<DeviceKey> {
        let order = customer_of(TenantId(0), account);
        self.make(order, customer::Terms { account }.encode()).await;
        self.ask_customer(account, Action::Password { old: None, new: Some(PASSWORD) }).await;
        self.ask_customer(account, Action::Wallet(WalletAction::Protect)).await;
        let device = Device { public_key: KEY, label: String::new(), credential_id: Vec::new() };
        let enrol = Action::Wallet(WalletAction::Enrol {
            nonce: 0,
            proof: PASSWORD,
            device: device.clone(),
        });
        let enrol = self.request(Command::Act { order, action: enrol.encode() });
        let at: Time = self.session.ask(enrol).await.ok()?.at;
        Some(DeviceKey::new(0, device, at))
    }

    fn end_of(&mut self, key: DeviceKeyId) -> (&'static str, Action) {
        if self.session.rng.happens(400) {
            ("revoked", Action::Wallet(WalletAction::RevokeKey(key)))
        } else {
            ("superseded", Action::Password { old: Some(PASSWORD), new: Some(Proof([0xfb; 32])) })
        }
    }

    fn wallet_payment(&mut self, debit: AccountId, credit: AccountId) -> Request {
        let amount = Amount::from_minor(PAID).expect("a valid amount");
        let command = if self.session.rng.happens(500) {
            accounts::transfer(Leg { debit, credit, amount })
        } else {
            Command::Act {
                order: customer_of(TenantId(0), debit),
                action: pay(credit, PAID).encode(),
            }
        };
        self.request(command)
    }

    async fn ask_signed(&mut self, request: Request, signed: Signed) -> Outcome {
        let outcome =
            self.session.ask_signed(request.clone(), Some(Signature::Verified(signed))).await;
        self.close_key(request, outcome).await;
        outcome
    }

    /// A refused signature has left the key free, and the oracle wants an outcome for every key.
    async fn close_key(&mut self, request: Request, outcome: Outcome) {
        if outcome.is_err_and(|why| why.is_of_signature()) {
            let unsigned = self.session.ask(request).await;
            self.expect(unsigned == Err(Rejection::AuthorizationNeeded), || {
                format!("signature: a key was not free after {outcome:?}: {unsigned:?}")
            });
        }
    }
}
