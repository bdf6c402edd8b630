//! Late claims, with history that can leave memory.

use ledger::{ColdName, ColdValue, HoldId, Order, Rejection};

use super::*;
use crate::ended_envelopes::EndedEnvelopes;

const EMPTY: Reply = refused(Rejection::EnvelopeEmpty);

const fn refused(why: Rejection) -> Reply {
    Reply::Answer(Answer { outcome: Err(why), replayed: false })
}

/// A ledger whose volumes' filters, once it has any, rule nothing out.
struct Doubtful<'a>(&'a Ledger);

impl Standing for Doubtful<'_> {
    fn unsettled(&self, _: u16) -> u64 {
        0
    }
    fn order_messages(&self) -> u64 {
        0
    }
    fn payee_of(&self, _: HoldId) -> Option<AccountId> {
        None
    }
    fn permanent_refusal(&self, _: &Request) -> Option<Rejection> {
        None
    }
    fn order(&self, id: &OrderId) -> Option<&Order> {
        self.0.order(id)
    }
    fn may_remember(&self, key: &ScopedKey) -> bool {
        self.0.may_remember(key)
    }
    fn may_be_stored(&self, _: &ColdName) -> bool {
        self.0.sealed() != 0
    }
    fn told(&self) -> Time {
        NOW
    }
    fn level(&self) -> u32 {
        self.0.level()
    }
}

struct Rush {
    counter: Counter,
    volumes: BTreeMap<Vec<u8>, Vec<u8>>,
    /// The number of records in each entry.
    logged: Vec<u32>,
    searched: Vec<ColdName>,
}

fn envelope() -> OrderId {
    OrderId::new(AccountKind::Envelope, 7 << 20, account(0).slot())
}

fn claim(key: u128, who: u128) -> Request {
    let action = Action::Open { receiver: account(who) }.encode();
    request(key, Command::Act { order: envelope(), action })
}

impl Rush {
    fn new(shares: u16) -> Self {
        let mut counter = Counter::new();
        counter.ledger = counter.ledger.with_products(&products::Business);
        counter.open(60);
        let (debit, amount, currency) = (account(0), Amount::from_minor(6).unwrap(), Currency::CNY);
        let terms = Terms { sender: debit, total: amount, shares, split: Split::Even }.encode();
        let make = Command::Make { order: envelope(), currency, terms, seed: [0; 32] };
        let pay = Command::Transfer { debit, credit: envelope().payee(), amount, currency };
        counter.take(2, &[request(1, make), request(1, pay)]);
        counter.land_all();
        Self { counter, volumes: BTreeMap::new(), logged: Vec::new(), searched: Vec::new() }
    }

    fn spill(&mut self) {
        let history = self.counter.ledger.freeze_history();
        self.volumes.extend(history.records().map(|it| (it.key, it.value)));
        self.counter.ledger.evict(history.number());
    }

    fn take(&mut self, requests: &[Request]) {
        let mut records = Vec::new();
        for request in requests {
            put_record(request, &mut records).unwrap();
        }
        let frame = frame(1, requests.len().try_into().unwrap(), records.into());
        let effects = self.counter.leader_state.take(&frame, NOW, &Doubtful(&self.counter.ledger));
        self.counter.perform(effects);
    }

    fn land(&mut self) {
        let Counter { leader_state, ledger, under_way, .. } = &mut self.counter;
        let entry = under_way.remove(0);
        self.logged.push(entry.count);
        let (batch, mut fetched) = (Batch::decode(&entry.bytes).unwrap(), ledger.begin_fetch());
        ledger.missing(&batch, |name| {
            self.volumes.get(&name.key()).inspect(|value| fetched.put(name, value).unwrap());
        });
        let decided = ledger.apply(ledger.index() + 1, &batch, &fetched);
        let mut effects = leader_state.landed(entry, Ok(&decided));
        effects.extend(leader_state.resume_claims(NOW, &Doubtful(ledger)));
        self.counter.perform(effects);
    }

    fn search(&mut self) {
        let names = self.counter.leader_state.next_search().expect("a claim is stuck")[&0].clone();
        self.searched.extend(&names);
        let read = |name: ColdName| {
            Some((name, ColdValue::read(&name, self.volumes.get(&name.key())?).unwrap()))
        };
        let found = names.into_iter().filter_map(read).collect();
        let books = Doubtful(&self.counter.ledger);
        let effects = self.counter.leader_state.searched(found, NOW, &books);
        self.counter.perform(effects);
    }

    fn ask(&mut self, requests: &[Request]) -> Vec<Reply> {
        self.logged.clear();
        self.take(requests);
        while !self.counter.answers.contains_key(&1) {
            if self.counter.under_way.is_empty() { self.search() } else { self.land() }
        }
        self.counter.answers.remove(&1).unwrap()
    }
}

#[test]
fn only_as_many_claims_as_shares_are_logged() {
    let mut rush = Rush::new(3);
    let replies = rush.ask(&(0..60).map(|it| claim(it, it)).collect::<Vec<_>>());
    assert!(replies[..3].iter().all(|it| matches!(it, Reply::Share { share: 2, .. })));
    assert_eq!(replies[3..], [EMPTY; 57]);
    assert_eq!(rush.logged, [3]);
}

#[test]
fn claims_that_take_no_share_delay_the_next_by_only_a_few_entries() {
    let mut rush = Rush::new(2);
    let claims = (0..500).map(|key| claim(key, 1)).chain([claim(500, 2), claim(501, 3)]);
    let replies = rush.ask(&claims.collect::<Vec<_>>());
    assert!(matches!(replies[500], Reply::Share { share: 3, .. }));
    assert_eq!(replies[501], EMPTY);
    assert!(rush.logged.len() <= 12, "{:?}", rush.logged);
}

#[test]
fn an_envelope_that_left_memory_is_answered_without_the_log() {
    for is_new_leader in [false, true] {
        let mut rush = Rush::new(1);
        rush.ask(&[claim(1, 1)]);
        rush.spill();
        if is_new_leader {
            rush.counter.leader_state = Counter::new().leader_state;
        }
        assert_eq!(rush.ask(&[claim(2, 2), claim(3, 3)]), [EMPTY; 2]);
        assert!(rush.logged.is_empty());
        let reads = rush.searched.iter().filter(|it| matches!(it, ColdName::Order(_))).count();
        assert_eq!(reads, usize::from(is_new_leader));

        let foreign = Request { tenant: TenantId(9), ..claim(5, 5) };
        let replies = rush.ask(&[claim(1, 1), claim(4, 1), claim(1, 2), foreign]);
        assert!(matches!(replies[0], Reply::Share { share: 6, replayed: true, .. }));
        assert!(matches!(replies[1], Reply::Share { share: 6, replayed: false, .. }));
        assert_eq!(replies[2..], [Rejection::KeyReused, Rejection::OrderNotFound].map(refused));
    }
}

#[test]
fn a_slow_search_delays_no_payment_of_its_frame() {
    let mut rush = Rush::new(1);
    rush.ask(&[claim(1, 1)]);
    rush.spill();
    rush.take(&[claim(2, 2), request(3, transfer(1, 2, 5))]);
    rush.land();
    assert!(is_posted(&rush.counter.heard[&1][&1]));
}

#[test]
fn the_cache_drops_its_oldest_envelopes() {
    let mut rush = Rush::new(1);
    rush.ask(&[claim(1, 1)]);
    let ended = rush.counter.ledger.order(&envelope()).unwrap();
    let mut cache = EndedEnvelopes::new(8 << 10);
    for id in (0..1_000).map(OrderId::from_u128) {
        cache.insert(&Order { id, ..ended.clone() });
    }
    let has = |id: &u128| cache.judge(OrderId::from_u128(*id), TenantId(0), account(2)).is_some();
    let kept: Vec<_> = (0..1_000).filter(has).collect();
    assert!((50..=128).contains(&kept.len()) && kept.ends_with(&[999]), "{kept:?}");
}
