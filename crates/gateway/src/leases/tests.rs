use access::TokenKind;

use super::*;

const EXPIRES_MS: u64 = 60_000;

struct Gateway {
    leases: Leases,
    start: Instant,
}

const fn session(subject: u128) -> Token {
    Token { kind: TokenKind::Session, tenant: TenantId(1), subject, id: 2 }
}

fn lease(list: u64, count: u64, revoked: &[u128]) -> CredentialLease {
    let revoked = revoked.iter().map(|it| it.to_be_bytes().to_vec().into()).collect();
    CredentialLease { list, count, revoked, now_ms: 0 }
}

impl Gateway {
    /// It has confirmed the wallets 1 and 2 at time 0, after revocation 5 of list 7.
    fn new() -> Self {
        let leases = Leases::new(Shards::new(1).unwrap(), NonZeroUsize::MIN);
        let gateway = Self { leases, start: Instant::now() };
        gateway.read(1, 0, &lease(7, 5, &[]));
        gateway.read(2, 0, &lease(7, 5, &[]));
        gateway
    }

    fn at(&self, ms: u64) -> Moment {
        let instant = self.start.checked_add(Duration::from_millis(ms)).unwrap();
        Moment { instant, time: Time(ms) }
    }

    fn read(&self, wallet: u128, sent_ms: u64, lease: &CredentialLease) {
        let miss = Miss { after: 0, began: self.at(sent_ms) };
        let live = [LiveCredential { id: 2, expires_ms: EXPIRES_MS, needs_confirmation: false }];
        self.leases.renew(&session(wallet), miss, &live, lease);
    }

    /// The second of two calls, since the first may have to renew the lease.
    fn serves_at(&self, token: &Token, now: Moment) -> bool {
        let _renews = self.leases.check(token, now);
        self.leases.check(token, now).is_ok()
    }

    fn serves(&self, wallet: u128, ms: u64) -> bool {
        self.serves_at(&session(wallet), self.at(ms))
    }
}

#[test]
fn a_lease_ends_by_either_clock_and_any_read_of_the_shard_renews_it() {
    let gateway = Gateway::new();
    assert!(gateway.serves(1, 1));
    assert!(gateway.leases.check(&session(1), gateway.at(201)).is_err(), "one call renews");
    assert!(gateway.serves(1, 499) && !gateway.serves(1, 500));
    assert!(!gateway.serves_at(&session(1), Moment { time: Time(0), ..gateway.at(500) }));
    assert!(!gateway.serves_at(&session(1), Moment { time: Time(500), ..gateway.at(1) }));
    gateway.read(3, 30_000, &lease(7, 5, &[]));
    assert!(gateway.serves(1, 30_499) && !gateway.serves(1, 30_500));
}

#[test]
fn only_what_was_confirmed_is_served_and_not_just_before_it_expires() {
    let gateway = Gateway::new();
    for other in
        [session(3), Token { id: 4, ..session(1) }, Token { tenant: TenantId(2), ..session(1) }]
    {
        assert!(!gateway.serves_at(&other, gateway.at(1)));
    }
    gateway.read(3, 1, &CredentialLease { now_ms: 55_000, ..lease(7, 5, &[]) });
    assert!(!gateway.serves(1, 2), "the cluster's clock is ahead");
    gateway.read(3, 54_900, &lease(7, 5, &[]));
    assert!(gateway.serves(1, 54_999) && !gateway.serves(1, 55_000));
}

#[test]
fn a_revocation_drops_its_wallet_and_an_overtaken_answer_does_not_bring_it_back() {
    let gateway = Gateway::new();
    gateway.read(3, 1, &lease(7, 6, &[2, 1]));
    gateway.read(1, 2, &lease(7, 5, &[]));
    assert_eq!([1, 2, 3].map(|wallet| gateway.serves(wallet, 3)), [false, true, true]);
}

#[test]
fn a_gap_or_another_list_empties_the_cache() {
    for lease in [lease(7, 7, &[9]), lease(8, 5, &[]), lease(8, 0, &[])] {
        let gateway = Gateway::new();
        gateway.read(3, 1, &lease);
        assert_eq!([1, 3].map(|wallet| gateway.serves(wallet, 2)), [false, true]);
    }
}

#[test]
fn a_full_cache_keeps_the_wallets_that_call_and_still_hears_revocations() {
    let mut gateway = Gateway::new();
    gateway.leases.generation_max = 10;
    for wallet in 3..100 {
        gateway.read(wallet, 0, &lease(7, 5, &[]));
        assert!(gateway.serves(1, 1));
    }
    let cache = gateway.leases.cache(&session(1));
    assert!(cache.young.len() < 10 && cache.old.len() <= 10);
    let old = *cache.old.keys().max().unwrap();
    drop(cache);
    gateway.read(1, 0, &lease(7, 6, &[old]));
    assert!(!gateway.serves(old, 1) && !gateway.serves(2, 1));
}
