//! The keys that protect text, and what is left of them after an erasure.

use ledger::feature::{LEVEL_4, LEVEL_6};
use ledger::privacy::{PrivacyMessage, Secret};
use ledger::{
    AccountId, Annotated, AuditEntry, ColdName, ColdValue, Command, Key, Message, Rejection,
    TenantId, codec,
};
use products::closure::{Action, Terms, Wallet};
use products::endpoint::{self, Body, DeliveryResult, Header, Lane};

use super::{CNY, cluster, minor, note, pay, run, with};
use crate::cluster::{Cluster, person};
use crate::world::{World, request};

fn seeded(level: u32, entropy: u8) -> Cluster {
    let mut cluster = cluster(level);
    for world in &mut cluster.shards {
        assert!(world.ledger.needs_entropy());
        world.apply(vec![AuditEntry::Entropy(Secret([entropy; 16])).request(Key::from_u128(1))]);
        assert!(!world.ledger.needs_entropy());
    }
    cluster
}

fn erase(cluster: &mut Cluster, account: AccountId) {
    let order = Wallet { tenant: TenantId(0), account }.closure();
    let terms = Terms { account }.encode();
    run(cluster, Command::Make { order, currency: CNY, terms, seed: [0; 32] }).unwrap();
    for action in [Action::Close { account, to_card: None }, Action::Erase(account)] {
        run(cluster, Command::Act { order, action: action.encode() }).unwrap();
    }
}

fn memo(world: &World, object: Annotated) -> Option<String> {
    let stored = world.children(&object.scan()).pop()?;
    Some(world.ledger.read_annotation(&stored.value)?.annotation.memo().to_owned())
}

/// Whether the last checkpoint or any history has these bytes.
fn stores(world: &World, wanted: &[u8]) -> bool {
    let mut records = world.pages().iter().cloned().chain(world.records(&[], &[0xff]));
    records.any(|(_, value)| value.windows(wanted.len()).any(|it| it == wanted))
}

#[test]
fn an_erasure_destroys_the_key_and_its_seed_on_every_shard() {
    let mut cluster = seeded(LEVEL_4, 7);
    let key = cluster.ask(with(&note("March rent", "4B"), pay(person(1), 1_000)));
    let copy = cluster.shards[0].ledger.outbox(1, 0).next().unwrap().message;
    let Message::Privacy(message) = &copy else { panic!("{copy:?}") };
    let PrivacyMessage::Annotation(text_key, rent, _) = **message else { panic!("{copy:?}") };
    let mut secret = Vec::new();
    codec::put_cold(&text_key, &mut secret);
    let secret = *secret.last_chunk::<16>().unwrap();
    let other =
        Command::Transfer { debit: person(2), credit: person(1), amount: minor(1), currency: CNY };
    let tea =
        Annotated::Transfer(run(&mut cluster, with(&note("tea", "1"), other)).unwrap().transfer);
    cluster.outcomes[&key].unwrap();
    for world in &mut cluster.shards[..2] {
        world.restart(0);
        assert_eq!(memo(world, rent).unwrap(), "March rent");
        assert!(stores(world, &secret) && !stores(world, b"March rent"));
    }
    let (_, head) = cluster.shards[0].pages().iter().find(|(name, _)| name[0] == b'p').unwrap();
    // After the page's version, its kind and the option's tag.
    let seed = head[3..19].to_vec();

    erase(&mut cluster, person(0));
    let message = Some((cluster.shards[2].ledger.inbox(1).saturating_add(1), copy));
    let late = Command::Deliver { books: person(2), from: 1, acked: 0, message };
    cluster.shards[2].apply(vec![request(0, late)])[0].outcome.unwrap();
    for world in &mut cluster.shards {
        world.checkpoint();
        world.restart(0);
        assert_eq!(memo(world, rent).unwrap(), "");
        assert!(!stores(world, &secret) && !stores(world, &seed));
    }
    assert_eq!(memo(&cluster.shards[1], tea).unwrap(), "tea");
}

#[test]
fn an_endpoint_forgets_its_url_and_header_once_it_has_delivered_the_erasure() {
    let (mut cluster, account) = (seeded(LEVEL_6, 7), person(0));
    let (order, url) = (endpoint::endpoint_of(TenantId(0), account), "https://lin.example/");
    let header = Header { name: "Authorization".to_owned(), encrypted_value: vec![7; 40] };
    let filter = ledger::EventFilter::All;
    let terms = endpoint::Terms { account, url: url.to_owned() }.encode_with(filter, Some(&header));
    run(&mut cluster, Command::Make { order, currency: CNY, terms, seed: [0; 32] }).unwrap();
    run(&mut cluster, pay(person(1), 1_000)).unwrap();
    erase(&mut cluster, account);

    let body = |cluster: &Cluster| Body::of(cluster.shards[0].ledger.order(&order).unwrap());
    let events = cluster.shards[0].events(account, ledger::EventPlace::default());
    let [.., before, erased] = &events[..] else { panic!("{events:?}") };
    for ((place, event), status) in [(before, 200), (erased, 500), (erased, 200)] {
        assert_eq!(body(&cluster).url, url);
        let event = ledger::EventId { shard: 0, place: *place, at: event.at };
        let result = DeliveryResult { event, status: Ok(status) };
        let action = body(&cluster).report(Lane::Main, vec![result], 0).encode();
        run(&mut cluster, Command::Act { order, action }).unwrap();
    }
    assert!(body(&cluster).url.is_empty() && body(&cluster).header().is_none());
    let action = endpoint::Action::Set(url.to_owned()).encode();
    assert_eq!(run(&mut cluster, Command::Act { order, action }), Err(Rejection::AccountErased));
}

#[test]
fn a_fingerprint_depends_on_the_key_and_a_retry_replays_for_ever() {
    let rent = |memo| with(&note(memo, "4B"), pay(person(1), 1_000));
    let fingerprints = [1, 2].map(|entropy| {
        let mut cluster = seeded(LEVEL_4, entropy);
        let first = run(&mut cluster, rent("March"));
        let sent = request(cluster.asked, rent("March"));
        let changed = request(cluster.asked, rent("April"));
        let answers = cluster.shards[0].apply(vec![sent.clone(), sent.denied().unwrap(), changed]);
        let outcomes: Vec<_> = answers.iter().map(|it| it.outcome).collect();
        assert_eq!(outcomes, [first, first, Err(Rejection::KeyReused)]);

        erase(&mut cluster, person(0));
        assert_eq!(cluster.shards[0].apply(vec![sent.clone()])[0].outcome, first);
        let kept = cluster.shards[0].cold(&ColdName::Outcome(sent.scoped_key()));
        let Some(ColdValue::Outcome(kept)) = kept else { panic!("{kept:?}") };
        kept.fingerprint
    });
    assert_ne!(fingerprints[0], fingerprints[1]);
}
