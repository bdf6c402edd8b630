//! Holder verification on a protected wallet, against a bank that loses requests and responses.

use client::{CardId, CardRequest, Error};

use super::*;

const HOLDER: &str = "HolderOfTheCard";

/// Unlike a six-digit code, this cannot appear in a file by chance.
const WRONG_CODE: &str = "WrongCode0";

fn code_of(result: Result<Posted, Error>) -> String {
    result.unwrap_err().code().unwrap().to_owned()
}

#[test]
fn a_protected_wallet_binds_only_a_verified_card() {
    let (address, number) = (free(), numbers().remove(0));
    let talkative = [("PAYCORE__LOG__LEVEL", "trace,openraft=info")];
    let mut cluster = Cluster::builder().env(&talkative).start_with_bank(&address, 20);
    let _sim = BankSim::start(&cluster, &address, &format!("--drop 20 --holder {number}={HOLDER}"));
    cluster.introduced();
    let bank = Bank::open(&cluster.endpoint);
    let (client, run) = (&bank.client, &bank.runtime);
    let opened = cluster.json("account open --currency CNY --protected");
    let account: AccountId = opened["account"].as_str().unwrap().parse().unwrap();
    let password = |request| run.block_on(client.ask_password(&request)).unwrap();
    password(PasswordRequest::set(account, None, Some(PASSWORD)));
    let card = || NewCard::new(account, "sim", &number).with_label("salary");
    let send = |request: &CardRequest| run.block_on(client.change_card(request));
    let verify = |name, key| {
        password(PasswordRequest::check(account, PASSWORD));
        send(&CardRequest::verify(card(), name).with_key(key))
    };

    assert_eq!(code_of(run.block_on(client.bind_card(&card()))), "CARD_VERIFICATION_NEEDED");
    assert_eq!(code_of(send(&CardRequest::verify(card(), HOLDER))), "PASSWORD_NEEDED");
    for _ in 0..2 {
        assert_eq!(code_of(verify("Test Holder", "first")), "HOLDER_NAME_MISMATCH");
    }
    assert_eq!(code_of(verify(HOLDER, "first")), "KEY_REUSED", "a key is one guess");
    let sent = || get(&address, &format!("/codes/{}", &number[12..])).unwrap();
    assert_eq!(sent().0, 404);
    let named = verify(HOLDER, "second").unwrap().card.unwrap();
    assert_eq!(race_wrong_codes(&bank, named), 3);
    assert_eq!(code_of(send(&CardRequest::confirm(named, sent().1))), "VERIFICATION_EXPIRED");

    verify(HOLDER, "third").unwrap();
    let right = CardRequest::confirm(named, sent().1);
    assert!(verify(HOLDER, "third").unwrap().replayed);
    let wrong = CardRequest::confirm(named, WRONG_CODE);
    for _ in 0..4 {
        assert_eq!(code_of(send(&wrong)), "VERIFICATION_CODE_WRONG");
    }
    let status = || -> Value {
        let (_, body) = get(&cluster.http, &format!("/v1/accounts/{account}/security")).unwrap();
        serde_json::from_str(&body).unwrap()
    };
    assert_eq!(status()["card_verification"]["attempts_left"], 2, "a retry is no attempt");
    assert_eq!(send(&right).unwrap().transfer, send(&right).unwrap().transfer);
    assert_eq!(status()["cards"][0]["is_verified"], true);

    drop(bank);
    assert!(cluster.stop_gateway().success());
    cluster.ids().into_iter().for_each(|id| cluster.kill_node(id));
    look(cluster.home.path(), &[number, HOLDER.to_owned(), WRONG_CODE.to_owned()]);
}

/// Sends 20 guesses at once, and returns how many the bank judged.
fn race_wrong_codes(bank: &Bank, card: (AccountId, CardId)) -> usize {
    let guesses: Vec<_> = (0..20).map(|_| CardRequest::confirm(card, WRONG_CODE)).collect();
    let sent = futures::future::join_all(guesses.iter().map(|one| bank.client.change_card(one)));
    let codes = bank.runtime.block_on(sent).into_iter().map(code_of);
    codes.filter(|code| code == "VERIFICATION_CODE_WRONG").count()
}
