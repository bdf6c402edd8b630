//! Binds and uses cards and a payment password through every API, with trace logging on. Afterwards
//! no file or trace may contain a card number or the password.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod verification;

use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use client::{
    AccountId, Amount, AutopayEnd, Currency, CustomerRequest, Freshness, Money, NewCard,
    NewRepayment, Operation, Part, PasswordRequest, Posted, Repayment, RepaymentState, Request,
    Schedule, Subject,
};
use jiff::{SignedDuration, Timestamp};
use prost::Message as _;
use serde_json::{Value, json};

use crate::support::bank::Bank;
use crate::support::collector::Collector;
use crate::support::sim::BankSim;
use crate::support::{Cluster, free, get, post, until};

const OPENING: u64 = 1_000_000;

/// As long as a card number, so that no file contains it by chance.
const PASSWORD: &str = "834159265358979323";

/// Realistic card numbers with valid check digits.
fn numbers() -> Vec<String> {
    let number = |n: u64| {
        let digits = format!("622202{:09}", 100_000_000 + n * 7_919);
        let fits = |last: &u64| luhn(&format!("{digits}{last}"));
        format!("{digits}{}", (0..10).find(fits).unwrap())
    };
    (0..20).map(number).collect()
}

fn luhn(number: &str) -> bool {
    let digit = |(place, char): (usize, char)| {
        let digit = char.to_digit(10).unwrap();
        if place % 2 == 0 { digit } else { digit * 2 / 10 + digit * 2 % 10 }
    };
    number.chars().rev().enumerate().map(digit).sum::<u32>().is_multiple_of(10)
}

fn yuan(fen: u64) -> Money {
    Money { amount: Amount::from_minor(fen).unwrap(), currency: Currency::CNY }
}

/// Waits for a bank's final result.
fn end(bank: &Bank, posted: &Posted) -> Repayment {
    let id = posted.repayment.unwrap();
    until("the bank gives a final result", || {
        let read =
            bank.runtime.block_on(bank.client.repayment(id, Freshness::Linearizable)).ok()?;
        (read.state != RepaymentState::UnderWay).then_some(read)
    })
}

#[test]
fn cards_are_used_and_their_numbers_are_nowhere() {
    let address = free();
    let (collector, collecting) = (Collector::default(), tokio::runtime::Runtime::new().unwrap());
    let otlp = collector.serve(&collecting);
    // openraft would log its whole state at each step, and never sees a card number.
    let talkative = [
        ("PAYCORE__LOG__LEVEL", "trace,openraft=info"),
        ("PAYCORE__TRACE__OTLP", otlp.as_str()),
        ("PAYCORE__TRACE__SAMPLE_RATIO", "1"),
        ("OTEL_BSP_SCHEDULE_DELAY", "50"),
    ];
    let mut cluster = Cluster::builder()
        .nodes(3)
        .env(&talkative)
        .config("[test_clock]")
        .start_with_bank(&address, 20);
    let sim = BankSim::start(&cluster, &address, &format!("--test-clock -e {}", cluster.endpoint));
    cluster.introduced();
    let bank = Bank::open(&cluster.endpoint);
    let (client, run) = (&bank.client, &bank.runtime);
    let open =
        Request::open_account(Currency::CNY).with_opening(Amount::from_minor(OPENING).unwrap());
    let account = run.block_on(client.send(&open)).unwrap().account.unwrap();
    let numbers = numbers();

    // Bind over gRPC, HTTP and the CLI. An error must not repeat an invalid number.
    let bind = |number: &String| {
        let new = NewCard::new(account, "sim", number).with_label("salary");
        run.block_on(client.bind_card(&new)).unwrap().card.unwrap().1
    };
    let salary = bind(&numbers[0]);
    assert_eq!(salary, bind(&numbers[0]), "the same card");
    bind_otherwise(&cluster, account, &numbers);
    let wrong = format!("{}x", numbers[3]);
    let refused = run.block_on(client.bind_card(&NewCard::new(account, "sim", &wrong)));
    assert!(!format!("{refused:?}").contains(&numbers[3][..12]), "{refused:?}");

    let send = |request: &CustomerRequest| run.block_on(client.change_customer(request)).unwrap();
    let has = || {
        let read = client.account(account, Freshness::Linearizable);
        run.block_on(read).unwrap().posted
    };
    let card = (account, salary);
    let request = CustomerRequest::top_up(card, yuan(50_000)).with_key("from my card");
    let asked = send(&request);
    let known = client.outcome(Subject::Customer(account), Operation::Act, "from my card");
    assert_eq!(run.block_on(known).unwrap().transfer, asked.transfer, "found by its key");
    let again = send(&request);
    assert_eq!((again.replayed, again.repayment), (true, asked.repayment), "and named as before");
    let top_up = end(&bank, &asked);
    assert_eq!((top_up.state, has()), (RepaymentState::Done, 1_050_000));
    let withdrawn = end(&bank, &send(&CustomerRequest::withdraw(card, yuan(100_000))));
    assert_eq!((withdrawn.state, withdrawn.fee, has()), (RepaymentState::Done, 100, 949_900));
    let other =
        run.block_on(client.customer(account, Freshness::Linearizable)).unwrap().cards[1].id;
    let by_card = NewRepayment::new(account, salary.to_string(), yuan(20_000)).from_card(other);
    let repaid = end(&bank, &run.block_on(client.send_repayment(&by_card)).unwrap());
    assert_eq!((repaid.state, repaid.fee, has()), (RepaymentState::Done, 20, 949_900));
    // Only a payment to a card has a value date.
    assert!(top_up.value_date.is_empty() && !repaid.value_date.is_empty(), "{repaid:?}");

    told_apart(&cluster, account);
    repaid_by_itself(&bank, card);
    until("all of it is repaid", || {
        let bill = run.block_on(client.card_bill(card)).ok()?;
        ((bill.full, bill.minimum) == (0, 0)).then_some(())
    });
    repaid_by_its_bill(&cluster, &bank, (account, other));
    let now: Timestamp = cluster.json("clock show")["time"].as_str().unwrap().parse().unwrap();
    let today = (now + SignedDuration::from_hours(8)).to_string();
    let day = cluster
        .run(&format!("repayment reconcile sim {} --topology cluster.toml -o json", &today[..10]));
    assert_eq!(day.0, 0, "{day:?}");

    confirm(&cluster, &bank, card);

    drop(sim);
    drop(bank);
    search_everything(&mut cluster, &collector, &numbers);
}

/// Stops the cluster, writes its spans beside its files, and searches all of them.
fn search_everything(cluster: &mut Cluster, collector: &Collector, numbers: &[String]) {
    let secrets = [numbers, &[PASSWORD.to_owned()]].concat();
    // The gateway flushes its last spans when it stops.
    assert!(cluster.stop_gateway().success());
    for id in cluster.ids() {
        cluster.kill_node(id);
    }
    let spans = collector.0.lock().unwrap().clone();
    for call in ["paycore.v1.Customers/BindCard", "POST /v1/accounts/{id}/cards"] {
        let reached_a_node = |trace: &[u8]| {
            spans.iter().any(|(role, span)| role == "node" && span.trace_id == trace)
        };
        let mut binds = spans.iter().filter(|(_, span)| span.name == call);
        assert!(binds.any(|(_, span)| reached_a_node(&span.trace_id)), "no whole trace of {call}");
    }
    // Protobuf writes an integer as a varint, so the spans are written as text too.
    let mut traces = format!("{spans:?}").into_bytes();
    traces.extend(spans.iter().flat_map(|(_, span)| span.encode_to_vec()));
    std::fs::write(cluster.home.path().join("traces"), traces).unwrap();
    // First check that the search finds a planted secret.
    let secret = cluster.home.path().join("kept");
    for kept in [&numbers[7], PASSWORD] {
        std::fs::write(&secret, format!("kept {kept}")).unwrap();
        assert!(std::panic::catch_unwind(|| look(cluster.home.path(), &secrets)).is_err());
    }
    std::fs::remove_file(secret).unwrap();
    look(cluster.home.path(), &secrets);
}

/// Confirms payments with the payment password over gRPC, HTTP and the CLI.
fn confirm(cluster: &Cluster, bank: &Bank, card: (AccountId, client::CardId)) {
    let (account, _) = card;
    let top_up = || {
        let answer = bank
            .runtime
            .block_on(bank.client.change_customer(&CustomerRequest::top_up(card, yuan(1))));
        answer.err().map(|why| why.code().unwrap().to_owned())
    };
    let ask_bank = |request: &PasswordRequest| {
        let answer = bank.runtime.block_on(bank.client.ask_password(request));
        answer.err().map(|why| why.code().unwrap().to_owned())
    };
    let check = PasswordRequest::check(account, PASSWORD);
    assert_eq!(ask_bank(&check).as_deref(), Some("PASSWORD_NOT_SET"));
    assert_eq!(ask_bank(&PasswordRequest::set(account, None, Some(PASSWORD))), None);
    assert_eq!(top_up().as_deref(), Some("PASSWORD_NEEDED"));
    for _ in 0..2 {
        assert_eq!(ask_bank(&PasswordRequest::check(account, PASSWORD).with_key("known")), None);
    }
    let guess = PasswordRequest::check(account, "a guess").with_key("known");
    assert_eq!(
        ask_bank(&guess).as_deref(),
        Some("PASSWORD_WRONG"),
        "a reused key does not bypass the check"
    );
    let path = format!("/v1/accounts/{account}/password:check");
    let (status, said) = ask(cluster, &path, &json!({ "password": "834159" }));
    assert_eq!((status, &said["code"]), (422, &json!("PASSWORD_WRONG")), "{said}");
    let words =
        format!("password check {account} --timeout 60s --endpoint http://{}", cluster.endpoint);
    typed(cluster, &words, PASSWORD);
    assert_eq!([top_up(), top_up()], [None, Some("PASSWORD_NEEDED".to_owned())]);
}

/// Runs a command with `line` on its standard input.
fn typed(cluster: &Cluster, words: &str, line: &str) {
    let mut command = cluster.command(words);
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut typed = command.stderr(Stdio::piped()).spawn().unwrap();
    writeln!(typed.stdin.take().unwrap(), "{line}").unwrap();
    let typed = typed.wait_with_output().unwrap();
    assert!(typed.status.success(), "{typed:?}");
}

/// Posts over HTTP, with the path as the idempotency key.
fn ask(cluster: &Cluster, path: &str, body: &Value) -> (u16, Value) {
    let (status, said) = until("the gateway answers", || {
        let answer = post(&cluster.http, path, path, &body.to_string());
        answer.filter(|(status, _)| *status != 503)
    });
    (status, serde_json::from_str(&said).unwrap_or_else(|_| panic!("{said}")))
}

fn bind_otherwise(cluster: &Cluster, account: AccountId, numbers: &[String]) {
    let path = format!("/v1/accounts/{account}/cards");
    let body = json!({ "bank": "sim", "number": numbers[1], "label": "travel" });
    let (status, said) = ask(cluster, &path, &body);
    assert_eq!(status, 201, "{said}");
    let card = said["resource"].as_str().unwrap().to_owned();
    for (verb, body) in [
        ("label", json!({ "label": "holidays" })),
        ("autopay", json!({ "day": 31, "hour": 9, "part": "fixed", "units_minor": 100 })),
        ("stop-autopay", json!({})),
        ("remind", json!({ "remind_days": 3 })),
    ] {
        let (status, said) = ask(cluster, &format!("/v1/{card}:{verb}"), &body);
        assert_eq!(status, 200, "{verb}: {said}");
    }
    let customer = format!("/v1/accounts/{account}/customer");
    assert_eq!(ask(cluster, &format!("{customer}:set-level"), &json!({ "level": 3 })).0, 200);
    let limit = json!({ "day_max_minor": 3_000_000 });
    assert_eq!(ask(cluster, &format!("{customer}:set-limit"), &limit).0, 200);
    let (status, found) = get(&cluster.http, &customer).unwrap();
    let found: Value = serde_json::from_str(&found).unwrap();
    let [one, other] = [0, 1].map(|card| found["cards"][card]["fingerprint"].as_str().unwrap());
    assert!(one.len() == 32 && one != other, "{found}");
    assert_eq!(cluster.json(&format!("card list {account}"))["cards"][0]["fingerprint"], one);
    assert_eq!(
        (status, &found["level"], &found["day_max"]["amount"]),
        (200, &json!(3), &json!(3_000_000))
    );
    assert_eq!(found["cards"][1]["label"], "holidays");
    assert_eq!(found["cards"][1]["remind_days"], 3);
    let (status, one) = get(&cluster.http, &format!("/v1/{card}")).unwrap();
    assert!(status == 200 && one.contains("holidays"), "{one}");
    let (status, bill) = get(&cluster.http, &format!("/v1/{card}/bill")).unwrap();
    assert!(status == 200 && bill.contains("due_date") && bill.contains("value_date"), "{bill}");
    // The number as a JSON number, in the wrong field, and in an array.
    let number: u64 = numbers[2].parse().unwrap();
    for body in [
        json!({ "bank": "sim", "number": number }),
        json!({ "bank": numbers[2], "number": "1" }),
        json!({ "bank": "sim", "number": [numbers[2]] }),
    ] {
        let (status, said) = ask(cluster, &path, &body);
        assert_eq!(status, 400);
        assert!(!said.to_string().contains(&numbers[2]), "{said}");
    }
    let words = format!(
        "card bind {account} sim --label home --timeout 60s --endpoint http://{}",
        cluster.endpoint
    );
    typed(cluster, &words, &numbers[4]);
}

/// The statement and its summary distinguish the top-up from the withdrawal.
fn told_apart(cluster: &Cluster, account: AccountId) {
    let read = |path: &str| -> Value {
        let (status, said) = get(&cluster.http, &format!("/v1/accounts/{account}/{path}")).unwrap();
        assert_eq!(status, 200, "{said}");
        serde_json::from_str(&said).unwrap()
    };
    let sums = read("summary?since=2020-01-01T00:00:00Z&until=2100-01-01T00:00:00Z");
    for (word, kind, minor) in [("top-up", "top_up", 50_000), ("withdrawal", "withdrawal", 100_100)]
    {
        let shown = cluster.json(&format!("statement {account} --repayment-kind {word}"));
        let page = read(&format!("postings?repayment_kind={kind}"));
        for (page, name) in [(&shown, word), (&page, kind)] {
            let [line] = &page["data"].as_array().unwrap()[..] else { panic!("{page}") };
            assert!(line["repayment_kind"] == name && line["amount"]["amount"] == minor, "{line}");
        }
        let mut lines = sums["lines"].as_array().unwrap().iter();
        let sum = lines.find(|line| line["repayment_kind"] == kind).unwrap();
        assert_eq!(sum["amount"]["amount"], minor, "{sums}");
    }
}

/// Schedules autopay for the next minute, and waits until it has repaid the full bill.
fn repaid_by_itself(bank: &Bank, card: (AccountId, client::CardId)) {
    let send = |request: CustomerRequest| {
        bank.runtime.block_on(bank.client.change_customer(&request)).unwrap();
    };
    let advance = |seconds| {
        let clock = bank.runtime.block_on(bank.client.advance_clock(Duration::from_secs(seconds)));
        Timestamp::from_millisecond(clock.unwrap().time.0.try_into().unwrap()).unwrap()
    };
    let set = || {
        send(CustomerRequest::stop_autopay(card));
        let soon = advance(1) + SignedDuration::from_secs(8 * 3_600 + 75);
        let soon = soon.to_string();
        let number = |from: usize, to: usize| soon[from..to].parse().unwrap();
        let (day, hour, minute) = (number(8, 10), number(11, 13), number(14, 16));
        send(CustomerRequest::autopay(
            card,
            Schedule { day, hour, minute, part: Part::Full, or_card: None },
        ));
        advance(75);
    };
    let read = || {
        let read = bank.client.customer(card.0, Freshness::Linearizable);
        let customer = bank.runtime.block_on(read).ok()?;
        customer.cards.into_iter().find(|one| one.id == card.1)?.autopay
    };
    set();
    let mut set_at = Instant::now();
    until("autopay repays the card", || {
        // Reschedule, because a lost bank response is only retried after 15 minutes.
        if set_at.elapsed() > Duration::from_secs(30) {
            set();
            set_at = Instant::now();
        }
        (read()?.last?.0 == AutopayEnd::Repaid).then_some(())
    });
}

/// Repays the minimum, and then the rest. Each changes the bill, but a retry with the same key must
/// still replay it.
fn repaid_by_its_bill(cluster: &Cluster, bank: &Bank, card: (AccountId, client::CardId)) {
    let send = |flags: &str| {
        cluster
            .json(&format!("repayment send --no-wait {} {} --timeout 60s {flags}", card.0, card.1))
    };
    for part in ["minimum", "full"] {
        let bill = bank.runtime.block_on(bank.client.card_bill(card)).unwrap();
        let asked = if part == "full" { bill.full } else { bill.minimum };
        let flags = format!("--{part} --idempotency-key {part}");
        let sent = send(&flags);
        assert_eq!(sent["amount"]["amount"], asked, "{sent}");
        assert!(sent["bill"]["fetch_time"].is_string(), "{sent}");
        let wait = format!("repayment show {} --wait", sent["repayment"].as_str().unwrap());
        let shown = cluster.json(&wait);
        assert_eq!((&shown["state"], &shown["portion"]), (&json!("done"), &json!(part)));
        let again = send(&flags);
        assert_eq!(again["replayed"], true, "{again}");
        assert_eq!((&again["repayment"], &again["amount"]), (&sent["repayment"], &sent["amount"]));
    }
    let amount = json!({ "amount": 1, "currency": "CNY" });
    let (payer, to) = (card.0.to_string(), card.1.to_string());
    let body = json!({ "payer_account": payer, "card": to, "amount": amount, "portion": "free" });
    let (status, sent) = post(&cluster.http, "/v1/repayments", "free", &body.to_string()).unwrap();
    assert_eq!(status, 201, "{sent}");
    let sent: Value = serde_json::from_str(&sent).unwrap();
    let name = sent["resource"].as_str().unwrap();
    cluster.json(&format!("repayment show {name} --wait"));
    let (_, shown) = get(&cluster.http, &format!("/v1/{name}")).unwrap();
    assert!(shown.contains(r#""portion":"free""#), "{shown}");
    let nothing = send("--full");
    assert!(
        nothing["bill"]["amount"]["amount"] == 0 && nothing["repayment"].is_null(),
        "{nothing}"
    );
}

/// Searches every file under a directory for the numbers, as text and as 64-bit integers.
fn look(directory: &Path, numbers: &[String]) {
    let bytes = |bytes: [u8; 8]| bytes.map(|byte| format!("\\x{byte:02x}")).concat();
    let stored = numbers.iter().flat_map(|number| {
        let Ok(value) = number.parse::<u64>() else { return vec![number.clone()] };
        vec![number.clone(), bytes(value.to_le_bytes()), bytes(value.to_be_bytes())]
    });
    let pattern = stored.collect::<Vec<_>>().join("|");
    let mut search = Command::new("grep");
    search.env("LC_ALL", "C").args(["-r", "-l", "-a", "-P", &pattern]).arg(directory);
    let found = search.output().unwrap();
    assert_eq!(found.status.code(), Some(1), "a number is in a file: {found:?}");
}

#[test]
fn a_plan_or_a_shared_reminder_drops_nothing_unasked() {
    let address = free();
    let cluster = Cluster::builder().start_with_bank(&address, 20);
    cluster.introduced();
    let _sim = BankSim::start(&cluster, &address, "");
    for alias in ["lin", "wang", "chen"] {
        cluster.json(&format!("account open --currency CNY --alias acc_{alias}"));
    }
    typed(&cluster, "card bind acc_lin sim --label visa", "4111111111111111");
    let [early, late] = [9, 19].map(|days| {
        let date = Timestamp::now() + SignedDuration::from_hours(days * 24);
        format!("{}=30.00", date.strftime("%F"))
    });
    for (command, first, second) in
        [("plan", early.as_str(), late.as_str()), ("share-reminder", "acc_wang", "acc_chen")]
    {
        let set = |values: &str| format!("card {command} acc_lin visa {values}");
        cluster.json(&set(first));
        let (_, _, said) = cluster.run(&set(second));
        assert!(said.contains("--replace"), "{said}");
        cluster.json(&set(&format!("{first} {second}")));
        cluster.json(&set(&format!("{second} --replace")));
    }
}

#[test]
fn the_accounts_of_one_owner_have_one_limit() {
    let cluster = Cluster::builder().shards(2).start_with_bank(&free(), 20);
    cluster.introduced();
    let [first, second, shop] = ["lin", "lin", "wang"].map(|owner| {
        let open = format!("account open --currency CNY --opening 2000.00 --owner {owner}");
        cluster.json(&open)["account"].as_str().unwrap().to_owned()
    });
    cluster.json(&format!("card identity {first} --class 1"));
    for (account, status) in [(&second, 200), (&shop, 400)] {
        let path = format!("/v1/accounts/{account}/customer:set-identity");
        assert_eq!(ask(&cluster, &path, &json!({ "class": 1, "owner": "lin" })).0, status);
    }
    cluster.json(&format!("pay {first} {shop} 600.00 --currency CNY"));
    let (code, _, said) = cluster.run(&format!("pay {second} {shop} 400.01 --currency CNY"));
    assert!(code == 3 && said.contains("LIMIT_EXCEEDED"), "{said}");
    cluster.json(&format!("pay {second} {shop} 400.00 --currency CNY"));

    // An account shares its owner's limit from its first payment on, also without an identity.
    let open = "account open --currency CNY --opening 1.00 --owner lin";
    let third = cluster.json(open)["account"].as_str().unwrap().to_owned();
    let (_, _, said) = cluster.run(&format!("pay {third} {shop} 0.01 --currency CNY"));
    assert!(said.contains("LIMIT_EXCEEDED"), "{said}");
    assert_eq!(cluster.run(&format!("{open} --class 2")).0, 64, "class 2 needs --name-checked");
    for replayed in [false, true] {
        let opened =
            cluster.json(&format!("{open} --class 2 --name-checked --idempotency-key fourth"));
        assert_eq!(opened["replayed"], replayed);
        let list = format!("card list {}", opened["account"].as_str().unwrap());
        assert_eq!(cluster.json(&list)["class"], 2);
    }
}

#[test]
fn only_unionpay_numbers_may_fail_luhn() {
    let address = free();
    let cluster = Cluster::builder().start_with_bank(&address, 20);
    let _sim = BankSim::start(&cluster, &address, "");
    cluster.introduced();
    let Bank { client, runtime, .. } = Bank::open(&cluster.endpoint);
    let open = Request::open_account(Currency::CNY).with_opening(yuan(OPENING).amount);
    let account = runtime.block_on(client.send(&open)).unwrap().account.unwrap();
    for (number, label, is_accepted) in [
        ("6200000000000006", "", true),
        ("6205500000000000005", "", true),
        ("8100000000000000", "", true),
        ("620000000000001", "", false),
        ("4111111111111112", "", false),
        ("6200000000000007", "6200000000000007", false),
    ] {
        assert!(!luhn(number), "{number}");
        let new = NewCard::new(account, "sim", number).with_label(label);
        let bound = runtime.block_on(client.bind_card(&new));
        assert_eq!(bound.is_ok(), is_accepted, "{number}: {bound:?}");
    }
    // A format-preserving token fails Luhn on purpose, and is still a token.
    cluster.json(&format!(
        "repayment send --no-wait {account} sim/6200000000000008 1.00 --currency CNY"
    ));
}
