//! Events of accounts, envelopes and offers reach the affected accounts, in both APIs.

use client::{
    AccountId, Client, Currency, Event, EventFilter, Money, NewEnvelope, NewOffer, NewRepayment,
    Request, Split,
};
use serde_json::json;

use crate::support::Cluster;
use crate::support::http::Http;

fn yuan(minor: u64) -> Money {
    Money::minor(minor, Currency::CNY).unwrap()
}

struct Story {
    cluster: Cluster,
    client: Client,
}

impl Story {
    async fn open(&self, minor: u64) -> AccountId {
        let open = Request::open_account(Currency::CNY).with_opening(yuan(minor).amount);
        self.client.send(&open).await.unwrap().account.unwrap()
    }

    /// An account's events, without `paycore.` and `.v1`. Checks that both APIs agree.
    async fn heard(&self, account: AccountId) -> Vec<(String, String, i64)> {
        let reports = (EventFilter::WithoutPostings, 100);
        let events = self.client.events_of(account, None, reports).await.unwrap();
        let mut http = Http::connect(&self.cluster.http).await;
        let page = http
            .get(&format!("/v1/accounts/{account}/events?without_postings=true"), &[])
            .await
            .json();
        let shown = |event: &Event| {
            let (amount, _) = event.amount.unwrap();
            let mut data = json!({ "amount": { "amount": amount, "currency": "CNY" } });
            if let Some(payer) = event.payer {
                data["payer_account"] = format!("accounts/{payer}").into();
            }
            json!([event.id.to_string(), event.kind, event.subject, data])
        };
        let by_http = page["data"].as_array().unwrap().iter();
        let by_http = by_http
            .map(|event| json!([event["id"], event["type"], event["subject"], event["data"]]));
        assert!(by_http.eq(events.iter().map(shown)), "{page:#}");
        let word = |event: &Event| event.kind.replace("paycore.", "").replace(".v1", "");
        let events = events.iter();
        events.map(|event| (word(event), event.subject.clone(), event.amount.unwrap().0)).collect()
    }
}

#[tokio::test]
async fn ended_offers_and_emptied_envelopes_emit_events() {
    let cluster = Cluster::start().await;
    let client = Client::connect(format!("http://{}", cluster.address)).await.unwrap();
    let story = Story { cluster, client };
    let (lin, wang) = (story.open(10_000).await, story.open(1).await);
    let client = &story.client;

    let mut offers = Vec::new();
    for minor in [700, 800] {
        let sent = client.send_offer(&NewOffer::new(lin, wang, yuan(minor))).await.unwrap();
        offers.push(sent.offer.unwrap());
    }
    client.send(&Request::accept_offer(offers[0], wang)).await.unwrap();
    client.send(&Request::return_offer(offers[1])).await.unwrap();
    let envelope = NewEnvelope::new(lin, yuan(300), Split::Even(2));
    let envelope = client.send_envelope(&envelope).await.unwrap().envelope.unwrap();
    client.send(&Request::claim_envelope(envelope, wang)).await.unwrap();
    assert_eq!(story.heard(lin).await.len(), 6, "a share is left");
    client.send(&Request::claim_envelope(envelope, lin)).await.unwrap();

    let [first, second] = [0, 1].map(|n: usize| format!("offers/{}", offers[n]));
    let said = |word: &str, subject: &str, minor| (word.to_owned(), subject.to_owned(), minor);
    let ends = [said("offer.accepted", &first, 700), said("offer.returned", &second, 800)];
    let paid = [said("offer.paid", &first, 700), said("offer.paid", &second, 800)];
    let of_envelope = |word, minor| said(word, &format!("envelopes/{envelope}"), minor);
    let opened = || of_envelope("envelope.opened", 150);
    assert_eq!(story.heard(wang).await, [&paid[..], &ends, &[opened()]].concat());
    let made = [said("offer.created", &first, 700), said("offer.created", &second, 800)];
    let life = [
        of_envelope("envelope.created", 300),
        of_envelope("envelope.paid", 300),
        opened(),
        of_envelope("envelope.emptied", 300),
    ];
    assert_eq!(story.heard(lin).await, [&made[..], &ends, &life].concat());
}

#[tokio::test]
async fn a_payer_gets_an_event_when_unpaid_orders_end() {
    let cluster = Cluster::start().await;
    let client = Client::connect(format!("http://{}", cluster.address)).await.unwrap();
    let story = Story { cluster, client };
    let (lin, wang, client) = (story.open(1).await, story.open(1).await, &story.client);
    client.send_offer(&NewOffer::new(lin, wang, yuan(300))).await.unwrap_err();
    client.send_envelope(&NewEnvelope::new(lin, yuan(300), Split::Even(2))).await.unwrap_err();
    client
        .send_repayment(&NewRepayment::new(lin, "banks/sim/cards/tok_1", yuan(300)))
        .await
        .unwrap_err();
    story.cluster.shared.pass(3_600_000);
    let mut heard: Vec<_> = story.heard(lin).await.into_iter().map(|(word, ..)| word).collect();
    heard.sort();
    let each = "envelope.closed envelope.created offer.closed offer.created repayment.created \
        repayment.not_funded";
    assert_eq!(heard.join(" "), each);
    assert_eq!(story.heard(wang).await, []);
}

#[tokio::test]
async fn openings_transfers_and_holds_are_events() {
    let cluster = Cluster::start().await;
    let client = Client::connect(format!("http://{}", cluster.address)).await.unwrap();
    let story = Story { cluster, client };
    let (lin, client) = (story.open(1_000).await, &story.client);
    let wang = client.send(&Request::open_account(Currency::CNY)).await.unwrap().account.unwrap();
    let paid = client.send(&Request::transfer(lin, wang, yuan(300))).await.unwrap().transfer;
    let hold = Request::place_hold(wang, lin, yuan(50), std::time::Duration::from_secs(1));
    let hold = client.send(&hold).await.unwrap().hold.unwrap();
    story.cluster.shared.pass(1_000);

    let mut http = Http::connect(&story.cluster.http).await;
    let mut heard = async |account: AccountId| {
        let page = http.get(&format!("/v1/accounts/{account}/events"), &[]).await.json();
        let events = page["data"].as_array().unwrap().iter();
        events.map(|it| json!([it["type"], it["subject"], it["data"]])).collect::<Vec<_>>()
    };
    let money = |amount: u64| json!({ "amount": amount, "currency": "CNY" });
    let posting = |word: &str, counter: AccountId, balance| {
        let counter = format!("accounts/{counter}");
        let data = json!({
            "amount": money(300), "counter_account": counter, "balance": money(balance), "kind": "transfer",
        });
        json!([format!("paycore.account.{word}.v1"), format!("transfers/{paid}"), data])
    };
    let held = |word: &str| json!([format!("paycore.hold.{word}.v1"), format!("holds/{hold}"), { "amount": money(50) }]);
    let opened = json!(["paycore.account.opened.v1", format!("accounts/{wang}"), {}]);
    let all = [opened, posting("credited", lin, 300), held("placed"), held("expired")];
    assert_eq!(heard(wang).await, all);
    let of_lin = heard(lin).await;
    assert_eq!(of_lin[0][0], "paycore.account.opened.v1");
    assert_eq!(of_lin[0][2]["balance"], money(1_000));
    assert_eq!(of_lin[1..], [posting("debited", wang, 700)]);
}
