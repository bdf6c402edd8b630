//! A program that passes `paycore sandbox exam`. Its argument says how it sends: `single`, `batch` or `session`.

#![allow(clippy::print_stdout, reason = "the exam reads the reports there")]

use std::env;
use std::time::Duration;

use futures::future::join_all;
use paycore_client::{Client, Currency, Error, Money, Request};

type Failure = Box<dyn std::error::Error>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Failure> {
    pay(&env::args().nth(1).unwrap_or_default(), read_orders()?).await
}

pub(crate) fn read_orders() -> Result<Vec<(String, Request)>, Failure> {
    let order = |line: std::io::Result<String>| {
        let line = line?;
        let [id, payer, payee, amount, currency] = *line.split(' ').collect::<Vec<_>>() else {
            return Err(format!("{line:?} is not an order").into());
        };
        let money = Money::minor(amount.parse()?, Currency::from_code(currency)?)?;
        // The order's id is its key, so a restart sends the same one.
        Ok((id.to_owned(), Request::transfer(payer.parse()?, payee.parse()?, money).with_key(id)))
    };
    std::io::stdin().lines().map(order).collect()
}

pub(crate) async fn pay(how: &str, mut orders: Vec<(String, Request)>) -> Result<(), Failure> {
    let client = Client::connect_lazy(env::var("PAYCORE_EXAM_GRPC")?)?
        .with_api_key(&env::var("PAYCORE_API_KEY")?)?;
    let session = client.session();
    loop {
        let requests: Vec<_> = orders.iter().map(|(_, request)| request.clone()).collect();
        let results = match how {
            "batch" => client.send_batch(&requests).await,
            "session" => session.send(&requests).await?.await,
            _ => join_all(requests.iter().map(|request| client.send(request))).await,
        };
        let mut pause = Duration::from_millis(100);
        for ((id, request), result) in std::mem::take(&mut orders).into_iter().zip(results) {
            match result {
                Ok(_) => println!("{id} paid"),
                Err(Error::Rejected { .. }) => println!("{id} rejected"),
                Err(error) if error.is_retryable() => {
                    pause = pause.max(error.retry_after().unwrap_or_default());
                    orders.push((id, request));
                }
                Err(error) => return Err(error.into()),
            }
        }
        if orders.is_empty() {
            return Ok(());
        }
        tokio::time::sleep(pause).await;
    }
}
