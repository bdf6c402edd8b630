//! A charge's payment and a returned share are never mistaken for each other.

use client::{ChargeRequest, Client, Currency, Money, Request};

use crate::support::Cluster;

#[tokio::test]
async fn a_payment_and_a_returned_share_are_told_apart() {
    let cluster = Cluster::start().await;
    let client = Client::connect(format!("http://{}", cluster.address)).await.unwrap();
    let money = |minor| Money::minor(minor, Currency::CNY).unwrap();
    let open = async || {
        let open = Request::open_account(Currency::CNY).with_opening(money(900).amount);
        client.send(&open).await.unwrap().account.unwrap()
    };
    let (shop, lin) = (open().await, open().await);
    let send = async |request| {
        client.send_charge(&request).await.map_err(|why| why.code().unwrap().to_owned())
    };
    let create = async || send(ChargeRequest::create(shop, money(100), true)).await.unwrap();
    let (unpaid, paid) = (create().await.charge.unwrap(), create().await.charge.unwrap());
    send(ChargeRequest::pay(paid, lin, money(100))).await.unwrap();
    send(ChargeRequest::share(paid, &[(lin, money(30).amount)])).await.unwrap();

    let wrong = [
        send(ChargeRequest::return_share(unpaid, lin, money(100))).await.err(),
        send(ChargeRequest::pay(paid, lin, money(100))).await.err(),
        send(ChargeRequest::pay(paid, lin, money(30))).await.err(),
    ];
    assert_eq!(wrong.each_ref().map(Option::as_deref), [Some("ORDER_NOT_PAYABLE"); 3]);
    send(ChargeRequest::return_share(paid, lin, money(30))).await.unwrap();
    assert_eq!(cluster.balance(&format!("accounts/{lin}")), 800);
}
