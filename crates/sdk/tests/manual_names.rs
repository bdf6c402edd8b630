//! The Rust names that the manual shows, used as it shows them. A program that follows the manual must keep compiling.

use std::time::Duration;

use paycore_client::{
    ChargeRequest, Client, Currency, CustomerRequest, Dial, Error, Money, Payroll, Posted,
    ReadRequest, ReadResult, Request, ReturnedSplit, Session, Tls,
};
use tonic::transport::Channel;

#[expect(dead_code, reason = "the compiler is the test")]
async fn connect(endpoint: &str, pem: &[u8], channel: Channel) -> Result<[Client; 5], Error> {
    let configured = Client::connect(endpoint).await?.with_timeout(Duration::from_secs(1));
    Ok([
        configured.with_api_key("key")?.with_proof("proof")?.with_payment_password("246810"),
        Client::connect_lazy(endpoint)?,
        Client::connect_tls(endpoint, Tls::trusting(pem).showing(pem, pem)).await?,
        Client::connect_tls(endpoint, Tls::system_roots()).await?,
        Client::over(channel),
    ])
}

#[expect(dead_code, reason = "the compiler is the test")]
fn open_sessions(client: &Client, dial: impl Dial) -> [Session; 2] {
    [client.session(), Session::over(dial, Duration::from_secs(1))]
}

#[expect(dead_code, reason = "the compiler is the test")]
async fn send(
    client: &Client,
    charge: &ChargeRequest,
    change: &CustomerRequest,
    payroll: &Payroll,
    reads: &[ReadRequest],
) -> Result<bool, Error> {
    let (lin, wang) = (client.alias("acc_lin").await?, client.alias("acc_wang").await?);
    let amount = Money::parse("8.88", Currency::CNY).expect("a valid amount");
    let request = Request::transfer(lin, wang, amount).with_key("invoice-3001").with_memo("rent");
    let _: Posted = client.send_charge(charge).await?;
    let _: Posted = client.change_customer(change).await?;
    let _: Vec<Result<Posted, Error>> = client.send_payroll(payroll).await;
    let _: Vec<Result<Posted, Error>> = client.send_batch(std::slice::from_ref(&request)).await;
    let _: Vec<Result<ReadResult, Error>> = client.read_batch(reads).await;
    Ok(client.send(&request).await?.replayed)
}

#[expect(dead_code, reason = "the compiler is the test")]
fn returned_legs(error: &Error) -> Option<ReturnedSplit> {
    match error {
        Error::Rejected { .. } | Error::PartlyPaid { .. } => error.returned_split(),
        Error::KeyInUse { .. }
        | Error::Refused { .. }
        | Error::NotProposed { .. }
        | Error::NotConnected { .. }
        | Error::Unknown { .. }
        | Error::Unreadable(_) => None,
    }
}
