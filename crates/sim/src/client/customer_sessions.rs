//! Customer sessions are used at every gateway while requests race to end them.
//!
//! The requests go to the ledger as they are, as from a gateway that knows nothing of leases. The calls begin inside each gateway, so
//! they also reach one that is cut off.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use access::{Token, TokenKind};
use futures::future::{join, join_all};
use ledger::{AccountId, Command, CredentialKind, Rejection, Request, TenantId};
use products::customer::access::{AccessAction, CREDENTIALS_MAX, CredentialId, SESSION_MS_MAX};
use products::customer::wallet::WalletAction;
use products::customer::{self, Action, Proof};
use runtime::simulated;
use wire::convert::customer_of;

use super::Client;
use crate::session::Session;
use crate::work::Work;

const PASSWORD: Proof = Proof([0xfc; 32]);

/// The calls at each gateway after the end was answered. They span more than a lease.
const LATE_CALLS: u32 = 12;

/// How far the requests that end a session have come.
#[derive(Default)]
struct Ending {
    is_sent: AtomicBool,
    is_answered: AtomicBool,
}

impl Client {
    pub(super) async fn race_session(&mut self) {
        if self.session.is_sdk() || !self.session.has_gateways() {
            return;
        }
        let slot = self.account().slot();
        let Some((account, _)) = self.open_spare(slot, 1).await else { return };
        self.make(customer_of(TenantId(0), account), customer::Terms { account }.encode()).await;
        self.ask_customer(account, Action::Password { old: None, new: Some(PASSWORD) }).await;
        self.ask_customer(account, Action::Wallet(WalletAction::Protect)).await;
        self.ask_customer(account, issue(0)).await;
        let (how, actions) = self.choose_ending(account).await;
        let (order, ending) = (customer_of(TenantId(0), account), Ending::default());
        let mut requests = Vec::new();
        for action in actions {
            let request = self.request(Command::Act { order, action: action.encode() });
            let copies = self.session.rng.between(1, 3);
            requests.extend((0..copies).map(|_| (request.clone(), self.session.rng.time(0, 400))));
        }
        let (subject, id) = (account.to_u128(), session_id(0).0);
        let token = Token { kind: TokenKind::Session, tenant: TenantId(0), subject, id };
        let gateways = self.session.gateway_ids().into_iter();
        let calls = join_all(gateways.map(|id| call(self.session.clone(), id, token, &ending)));
        let pause = self.session.rng.time(100, 800);
        let ends = async {
            simulated::sleep(pause).await;
            ending.is_sent.store(true, Ordering::Relaxed);
            let end = |(request, delay)| end(self.session.clone(), request, delay, &ending);
            join_all(requests.into_iter().map(end)).await;
        };
        join(calls, ends).await;
        self.oracle().ended(Work::Session, how);
    }

    /// Actions of which each leaves the wallet without its first session.
    async fn choose_ending(&mut self, account: AccountId) -> (&'static str, Vec<Action>) {
        let revoke = Action::Access(AccessAction::Revoke(session_id(0)));
        let change = Action::Password { old: Some(PASSWORD), new: Some(Proof([0xfb; 32])) };
        match self.session.rng.below(5) {
            0 => ("revoked", vec![revoke]),
            1 => ("password", vec![change]),
            2 => ("raced", vec![revoke.clone(), revoke, change]),
            3 => ("unprotected", vec![Action::Wallet(WalletAction::Unprotect(PASSWORD))]),
            _ => {
                let (order, full) = (customer_of(TenantId(0), account), CREDENTIALS_MAX as u64);
                let act = |number| Command::Act { order, action: issue(number).encode() };
                let others = (1..full).map(|number| self.request(act(number))).collect();
                self.session.ask_all(others).await;
                ("evicted", vec![issue(full)])
            }
        }
    }
}

const fn session_id(number: u64) -> CredentialId {
    CredentialId::new(CredentialKind::Session, number << 1)
}

fn issue(number: u64) -> Action {
    let (id, label, ttl_ms) = (session_id(number), String::new(), Some(SESSION_MS_MAX));
    Action::Access(AccessAction::Issue { id, label, ttl_ms })
}

async fn end(mut session: Session, request: Request, delay: Duration, ending: &Ending) {
    simulated::sleep(delay).await;
    let outcome = session.ask(request).await;
    if !matches!(outcome, Ok(_) | Err(Rejection::CredentialNotFound)) {
        session.oracle.report_violation(format!("a session was not ended: {outcome:?}"));
    }
    ending.is_answered.store(true, Ordering::Relaxed);
}

async fn call(mut session: Session, gateway: u64, token: Token, ending: &Ending) {
    let mut late_calls = 0;
    while late_calls < LATE_CALLS {
        let is_late = ending.is_answered.load(Ordering::Relaxed);
        let what = match session.is_admitted(gateway, &token).await {
            Some(true) if is_late => Some("I19: served after its end was answered"),
            Some(false) if !ending.is_sent.load(Ordering::Relaxed) => Some("refused while valid"),
            _ => None,
        };
        if let Some(what) = what {
            let wallet = AccountId::from_u128(token.subject);
            let what = format!("{what}: the session of {wallet:?}, at gateway {gateway}");
            return session.oracle.report_violation(what);
        }
        late_calls = late_calls.saturating_add(is_late.into());
        simulated::sleep(session.rng.time(10, 90)).await;
    }
}
