//! The example of `docs/rust-sdk.md`, compiled and run.

use super::demo::Demo;
use super::page::Page;

use client::{Client, Currency, Error, Money, Request};

async fn pay_invoice(endpoint: &str) -> Result<bool, Error> {
    let client = Client::connect(endpoint).await?;
    let (lin, wang) = (client.alias("acc_lin").await?, client.alias("acc_wang").await?);
    let amount = Money::parse("8.88", Currency::CNY).expect("a valid amount");
    let request = Request::transfer(lin, wang, amount).with_key("invoice-3001");
    Ok(client.send(&request).await?.replayed)
}

#[test]
fn the_sdk_example_pays_once() {
    let page = Page::read("docs/rust-sdk.md");
    let example = page.split().1.into_iter().find(|block| block.info == "rust").unwrap();
    assert!(include_str!("sdk_example.rs").contains(&example.lines.join("\n")), "copy it here");
    let demo = Demo::start("");
    let endpoint = format!("http://{}", demo.0.endpoint);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    assert!(!runtime.block_on(pay_invoice(&endpoint)).unwrap());
    assert!(runtime.block_on(pay_invoice(&endpoint)).unwrap());
}
