//! Measures single calls on a quiet cluster in three [zones](crate::zones), through a gateway's real gRPC services.

use std::time::Duration;

use futures::future::BoxFuture;
use gateway::Api;
use gateway::simulated::signed_call;
use ledger::{AccountId, Command, Currency, Signed, TenantId};
use products::customer::wallet::{Device, DeviceKey, PublicKey, WalletAction};
use products::customer::{self, Action, Proof};
use runtime::simulated;
use tonic::{Request, Response, Status};
use wire::convert::{account_name, customer_of};
use wire::proto::gateway::envelopes_server::Envelopes;
use wire::proto::gateway::payments_server::Payments;
use wire::proto::v1;
use wire::proto::v1::transactions_server::Transactions;

use crate::quiet::QuietCluster;
use crate::zones::Zone;

/// Between all zones. The syncs and the hops within a zone of any one call add up to less, so its time counts its round trips.
const ROUND_TRIP_MS: u64 = 80;

/// The median of this many calls counts, since one sync in a hundred is slow.
const TRIES: usize = 5;

/// Between two calls, for what the first has left behind to end.
const REST: Duration = Duration::from_millis(700);

type Method<Q, A> = fn(&Api, Request<Q>) -> BoxFuture<'_, Result<Response<A>, Status>>;

/// The round trips between zones of each kind of call, with the leaders in the gateway's zone.
///
/// # Panics
/// If a call fails.
#[must_use]
pub fn round_trips(seed: u64) -> Vec<(&'static str, u64)> {
    simulated::run(seed, async { Box::pin(start(seed).await.count_all()).await })
}

/// What stale reads through a gateway showed.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct StaleReads {
    /// Those that left the gateway's zone.
    pub far: usize,
    /// Those that took longer than two round trips.
    pub slow: usize,
    /// Those that missed a payment.
    pub old: usize,
}

/// Twenty stale reads in each of four cases: the gateway's own replicas are cut off from the other nodes; they have caught up again;
/// a zone is silent for a gateway that does not know its own; and the gateway is cut off together with its replicas.
///
/// # Panics
/// If a read takes longer than a second.
#[must_use]
pub fn stale_reads(seed: u64) -> [StaleReads; 4] {
    simulated::run(seed, async {
        let bench = start(seed).await;
        let (west, faults) = (Zone::West, &bench.cluster.network_faults);
        let cut = |inside: &[u64], outside: &[u64]| {
            for (a, b) in inside.iter().flat_map(|a| outside.iter().map(move |b| (*a, *b))) {
                faults.cut(a, b);
                faults.cut(b, a);
            }
        };
        let others = [Zone::East.nodes(), Zone::Remote.nodes()].concat();
        cut(west.nodes(), &others);
        let behind = Box::pin(bench.pay_and_read(west)).await;
        faults.clear_up();
        // The first read after a pause starts the probes.
        Box::pin(bench.pay_and_read(west)).await;
        let back = Box::pin(bench.pay_and_read(west)).await;
        cut(west.nodes(), &[Zone::Remote.gateway()]);
        let silent = Box::pin(bench.pay_and_read(Zone::Remote)).await;
        cut(&[west.nodes(), &[west.gateway()]].concat(), &others);
        [behind, back, silent, Box::pin(bench.pay_and_read(west)).await]
    })
}

/// Six shards in three groups of two.
async fn start(seed: u64) -> QuietCluster {
    let ms = ROUND_TRIP_MS;
    let layout = format!("nodes=5 shards=6 replicas=5 groups=3 gateways=3 zones={ms}/{ms}/{ms}");
    QuietCluster::start(seed, &layout).await
}

impl QuietCluster {
    async fn count_all(&self) -> Vec<(&'static str, u64)> {
        let [a, b, c, d] = [0, 1, 2, 4].map(|shard| self.account(shard, 1));
        let (wallet, signed) = self.protect(self.account(0, 2)).await;
        let transfer =
            async |to| self.call(self.transfer(a, to), |api, it| api.transfer(it)).await.1;
        let read = async |stale_ok| {
            let request = v1::GetAccountRequest { name: account_name(a), stale_ok };
            self.call(Request::new(request), |api, it| api.get_account(it)).await.1
        };
        let send = async || self.call(self.envelope(a), |api, it| api.create_envelope(it)).await;
        let send_signed = async |is_within_limits| {
            let mut request = self.envelope(wallet);
            request.get_mut().is_within_limits = is_within_limits;
            request.extensions_mut().insert(signed_call(signed));
            self.call(request, |api, it| api.create_envelope(it)).await.1
        };
        let claim = async || {
            let name = send().await.0.resource;
            let (idempotency_key, receiver_account) = (self.key(), account_name(b));
            let request = v1::ClaimEnvelopeRequest { idempotency_key, name, receiver_account };
            self.call(Request::new(request), |api, it| api.claim_envelope(it)).await.1
        };
        let transact = async |legs| {
            self.call(self.transaction(legs), |api, it| api.create_transaction(it)).await
        };
        // HTTP answers with the object, which it reads as soon as the write is done.
        let with_object = async |legs| {
            let (posted, took) = transact(legs).await;
            let request = Request::new(v1::GetTransactionRequest { name: posted.resource });
            let read = self.call_now(Zone::East, request, |api, it| api.get_transaction(it)).await;
            took.saturating_add(read.1)
        };
        let (near, far) = ([(a, b), (b, self.account(0, 3))], [(a, c), (c, d)]);
        vec![
            ("transfer in a group", count(async || transfer(b).await).await),
            ("claim", count(claim).await),
            ("linearizable read", count(async || read(false).await).await),
            ("envelope", count(async || send().await.1).await),
            ("signed envelope", count(async || send_signed(false).await).await),
            ("signed envelope within limits", count(async || send_signed(true).await).await),
            ("stale read", count(async || read(true).await).await),
            ("transfer between groups", count(async || transfer(c).await).await),
            ("transaction in a group", count(async || transact(near).await.1).await),
            (
                "transaction in a group, and its object",
                count(async || with_object(near).await).await,
            ),
            ("transaction over three groups", count(async || transact(far).await.1).await),
            (
                "transaction over three groups, and its object",
                count(async || with_object(far).await).await,
            ),
        ]
    }

    /// Pays, waits until a replica that lacks the payment is far behind, and reads through a zone's gateway.
    async fn pay_and_read(&self, zone: Zone) -> StaleReads {
        let (payer, payee) = (self.account(0, 1), self.account(0, 2));
        self.call(self.transfer(payer, payee), |api, it| api.transfer(it)).await;
        let get =
            |stale_ok| Request::new(v1::GetAccountRequest { name: account_name(payee), stale_ok });
        let (current, _) = self.call(get(false), |api, it| api.get_account(it)).await;
        simulated::sleep(Duration::from_secs(3)).await;
        let mut seen = StaleReads::default();
        for _ in 0..20 {
            let mut request = get(true);
            request.set_timeout(Duration::from_secs(1));
            let (account, took) = self.call_now(zone, request, |api, it| api.get_account(it)).await;
            let more = |count: &mut usize, is: bool| *count = count.saturating_add(is.into());
            more(&mut seen.far, whole_round_trips(took) > 0);
            more(&mut seen.slow, whole_round_trips(took) > 2);
            more(&mut seen.old, account.posted != current.posted);
            simulated::sleep(Duration::from_millis(100)).await;
        }
        seen
    }

    async fn call<Q, A>(&self, request: Request<Q>, method: Method<Q, A>) -> (A, Duration) {
        simulated::sleep(REST).await;
        self.call_now(Zone::East, request, method).await
    }

    async fn call_now<Q, A>(
        &self,
        zone: Zone,
        request: Request<Q>,
        method: Method<Q, A>,
    ) -> (A, Duration) {
        let (life, api) = self.gateways.services(zone.gateway()).expect("the gateway runs");
        let began = simulated::elapsed();
        let answer = life.live(async { method(&api, request).await }).await;
        let answer = answer.expect("the call succeeds");
        (answer.into_inner(), simulated::elapsed().saturating_sub(began))
    }

    /// Protects a wallet, and enrols a device key.
    async fn protect(&self, wallet: AccountId) -> (AccountId, Signed) {
        let (order, proof) = (customer_of(TenantId::default(), wallet), Proof([7; 32]));
        let act = async |action: Action| {
            self.apply(Command::Act { order, action: action.encode() }).await
        };
        let terms = customer::Terms { account: wallet }.encode();
        self.apply(Command::Make {
            order,
            currency: Currency::CNY,
            terms,
            seed: Default::default(),
        })
        .await;
        act(Action::Password { old: None, new: Some(proof) }).await;
        act(Action::Wallet(WalletAction::Protect)).await;
        let public_key = PublicKey { x: [1; 32], y: [2; 32] };
        let device = Device { public_key, label: String::new(), credential_id: Vec::new() };
        let enrol = WalletAction::Enrol { nonce: 0, proof, device: device.clone() };
        let key = DeviceKey::new(0, device, act(Action::Wallet(enrol)).await.at);
        let expires = key.created.plus_ms(4 * 60 * 1_000);
        (wallet, Signed { wallet, key: key.id, x: public_key.x, expires })
    }

    fn key(&self) -> String {
        format!("key-{}", self.number())
    }

    fn transfer(&self, from: AccountId, to: AccountId) -> Request<v1::TransferRequest> {
        Request::new(v1::TransferRequest {
            idempotency_key: self.key(),
            debit_account: account_name(from),
            credit_account: account_name(to),
            amount: Some(yuan()),
            ..Default::default()
        })
    }

    fn envelope(&self, sender: AccountId) -> Request<v1::CreateEnvelopeRequest> {
        Request::new(v1::CreateEnvelopeRequest {
            idempotency_key: self.key(),
            sender_account: account_name(sender),
            amount: Some(yuan()),
            share_count: 2,
            split: v1::EnvelopeSplit::Lucky.into(),
            greeting: "Happy New Year".to_owned(),
            ..Default::default()
        })
    }

    fn transaction(
        &self,
        legs: [(AccountId, AccountId); 2],
    ) -> Request<v1::CreateTransactionRequest> {
        let legs = legs.map(|(from, to)| v1::TransactionLeg {
            debit_account: account_name(from),
            credit_account: account_name(to),
            amount: Some(yuan()),
            up_to: false,
        });
        let (idempotency_key, legs) = (self.key(), legs.into());
        Request::new(v1::CreateTransactionRequest { idempotency_key, legs, ..Default::default() })
    }
}

fn yuan() -> v1::Money {
    v1::Money { units_minor: 100, currency_code: "CNY".to_owned() }
}

fn whole_round_trips(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX) / ROUND_TRIP_MS
}

async fn count(call: impl AsyncFn() -> Duration) -> u64 {
    let mut times = Vec::new();
    for _ in 0..TRIES {
        times.push(Box::pin(call()).await);
    }
    times.sort_unstable();
    times.get(TRIES / 2).copied().map_or(0, whole_round_trips)
}
