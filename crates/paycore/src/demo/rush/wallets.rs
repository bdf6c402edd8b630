//! The wallets of a rush, and the balances that they must have according to the acknowledged
//! outcomes.

use std::collections::BTreeMap;
use std::time::Duration;

use client::{
    AccountId, Client, Currency, Error, Freshness, Money, NewEnvelope, Posted, Request, Split,
};

/// Enough wallets to be on every shard, and few enough to read them all in a check.
const WALLETS: usize = 24;

/// Each wallet's opening balance, in fen. It lasts through the longest rush.
const OPENING: u32 = 100_000_000;

/// Each round has one envelope of this many fen, with this many shares.
const ENVELOPE: u32 = 8_888;
const SHARES: u16 = 8;

/// The amounts of the transfers, in fen.
const AMOUNTS: [u32; 7] = [66, 88, 168, 520, 666, 888, 1_314];

/// The pause before a retry, after the SDK has given up.
const PAUSE: Duration = Duration::from_millis(100);

/// How many times the balances are read before a difference counts. A share may be acknowledged
/// while it is still in transit between shards.
const READS_MAX: usize = 100;

#[derive(Debug)]
pub(super) struct Wallets {
    client: Client,
    ids: Vec<AccountId>,
    expected: BTreeMap<AccountId, i64>,
    rounds: usize,
}

impl Wallets {
    pub(super) async fn open(client: Client) -> Result<Self, Error> {
        let open = |_| Request::open_account(Currency::CNY).with_opening(fen(OPENING).amount);
        let requests: Vec<_> = (0..WALLETS).map(open).collect();
        let mut ids = Vec::new();
        for opened in settle(&client, &requests).await {
            ids.push(opened?.account.ok_or(Error::Unreadable("account"))?);
        }
        let expected = ids.iter().map(|id| (*id, OPENING.into())).collect();
        Ok(Self { client, ids, expected, rounds: 0 })
    }

    /// Sends `size` requests: an envelope, its claims, and transfers. Returns how many were posted.
    pub(super) async fn round(&mut self, size: u32) -> Result<u64, Error> {
        self.rounds = self.rounds.wrapping_add(1);
        self.ids.rotate_left(1);
        let sender = *self.ids.last().expect("there are wallets");
        let new = NewEnvelope::new(sender, fen(ENVELOPE), Split::Lucky(SHARES.into()))
            .with_greeting("恭喜发财");
        let sent = persist(async || self.client.send_envelope(&new).await).await?;
        let envelope = sent.envelope.ok_or(Error::Unreadable("envelope"))?;

        let claims =
            self.ids.iter().take(SHARES.into()).map(|receiver| {
                (Request::claim_envelope(envelope, *receiver), (sender, *receiver, 0))
            });
        // The distance changes with each round, so that every pair of wallets takes its turn.
        let distance = (self.rounds % (WALLETS - 1)).saturating_add(1);
        let pairs = self.ids.iter().cycle().zip(self.ids.iter().cycle().skip(distance));
        let transfers = pairs.zip(AMOUNTS.into_iter().cycle()).map(|((from, to), amount)| {
            (Request::transfer(*from, *to, fen(amount)), (*from, *to, i64::from(amount)))
        });
        let count = usize::try_from(size.saturating_sub(1)).unwrap_or(0);
        let (requests, moves): (Vec<_>, Vec<_>) = claims.chain(transfers).take(count).unzip();

        let mut posted = 1_u64;
        let outcomes = settle(&self.client, &requests).await;
        for (outcome, (from, to, amount)) in outcomes.into_iter().zip(moves) {
            let Ok(outcome) = outcome else { continue };
            let share = outcome.share.and_then(|share| i64::try_from(share.minor()).ok());
            let amount = share.unwrap_or(amount);
            self.expected.entry(from).and_modify(|held| *held = held.saturating_sub(amount));
            self.expected.entry(to).and_modify(|held| *held = held.saturating_add(amount));
            posted = posted.saturating_add(1);
        }
        Ok(posted)
    }

    /// Each invariant's name, and how it is violated.
    pub(super) async fn check(&self) -> Result<[(&'static str, Option<String>); 3], Error> {
        let audit = persist(async || self.client.audit().await).await?;
        let mut found = self.balances().await?;
        for _ in 1..READS_MAX {
            if found == self.expected {
                break;
            }
            tokio::time::sleep(PAUSE).await;
            found = self.balances().await?;
        }
        let total: i64 = found.values().sum();
        let opened: i64 = found.keys().map(|_| i64::from(OPENING)).sum();
        let lost = (total != opened).then(|| format!("the wallets hold {total} fen, not {opened}"));
        let wrong = found.iter().zip(self.expected.values()).find_map(|((id, held), expected)| {
            (held != expected).then(|| format!("{id} holds {held} fen, not {expected}"))
        });
        Ok([
            ("books_balance", audit.discrepancies.into_iter().next()),
            ("money_conserved", lost),
            ("exactly_once", wrong),
        ])
    }

    async fn balances(&self) -> Result<BTreeMap<AccountId, i64>, Error> {
        let mut balances = BTreeMap::new();
        for id in &self.ids {
            let read = async || self.client.account(*id, Freshness::Linearizable).await;
            balances.insert(*id, persist(read).await?.posted);
        }
        Ok(balances)
    }
}

fn fen(units: u32) -> Money {
    Money::minor(units.into(), Currency::CNY).expect("a valid amount")
}

fn is_open<T>(outcome: &Result<T, Error>) -> bool {
    outcome.as_ref().is_err_and(|why| why.is_retryable() || why.is_unknown())
}

/// Repeats a call until it has a final outcome, however long the cluster is without a majority.
async fn persist<T>(call: impl AsyncFn() -> Result<T, Error>) -> Result<T, Error> {
    loop {
        let outcome = Box::pin(call()).await;
        if !is_open(&outcome) {
            return outcome;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// Sends a batch, and resends all of it under the same keys until every request has a final
/// outcome.
async fn settle(client: &Client, requests: &[Request]) -> Vec<Result<Posted, Error>> {
    loop {
        let outcomes = Box::pin(client.send_batch(requests)).await;
        if !outcomes.iter().any(is_open) {
            return outcomes;
        }
        tokio::time::sleep(PAUSE).await;
    }
}
