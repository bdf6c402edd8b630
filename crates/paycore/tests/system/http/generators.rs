//! Third-party tools accept `/openapi.json`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::Demo;
use crate::support::receiver::Receiver;
use crate::support::{get, until};

/// A directory with the demo's `openapi.json`.
fn download(demo: &Demo) -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    let (_, document) = get(&demo.cluster.http, "/openapi.json").unwrap();
    fs::write(directory.path().join("openapi.json"), document).unwrap();
    directory
}

fn run(program: &Path, arguments: &str, directory: &TempDir) {
    let output = Command::new(program).args(arguments.split(' ')).current_dir(directory).output();
    let output = output.unwrap_or_else(|why| panic!("{}: {why}", program.display()));
    let printed = [output.stdout, output.stderr].concat();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&printed));
}

fn path_in(variable: &str) -> PathBuf {
    std::env::var_os(variable).unwrap_or_else(|| panic!("{variable} is not set")).into()
}

#[test]
#[ignore = "needs PAYCORE_TEST_PYTHON; run by `make ignored`"]
fn openapi_spec_validator_accepts_the_document() {
    let directory = download(&Demo::start());
    run(&path_in("PAYCORE_TEST_PYTHON"), "-m openapi_spec_validator openapi.json", &directory);
}

#[test]
#[ignore = "needs PAYCORE_TEST_NODE_MODULES; run by `make full`"]
fn openapi_typescript_output_compiles_and_fits_real_messages() {
    let tools = path_in("PAYCORE_TEST_NODE_MODULES").join(".bin");
    let (demo, receiver) = (Demo::start(), Receiver::start(|_, _| 204));
    demo.send("POST", "/v1/accounts/acc_wang/endpoint:set", "set", &json!({ "url": receiver.url }));
    let amount = json!({ "amount": 1, "currency": "CNY" });
    let request =
        json!({ "debit_account": "acc_lin", "credit_account": "acc_wang", "amount": amount });
    let (_, posted) = demo.send("POST", "/v1/transfers", "pay", &request);
    let (_, opened) = demo.send("POST", "/v1/accounts", "open", &json!({ "currency_code": "CNY" }));
    let (_, problem) = demo.send("GET", "/v1/accounts/acc_nobody", "none", &Value::Null);
    let delivery = until("a webhook arrives", || receiver.messages().pop());
    let (event, headers) = (delivery.body, json!(delivery.headers));
    let directory = download(&demo);
    drop(demo);

    let program = format!(
        r#"import type {{ operations, webhooks }} from "./api";
        type Body<T extends {{ content: object }}> = T["content"][keyof T["content"]];
        const request: Body<operations["transfer"]["requestBody"]> = {request};
        const posted: Body<operations["transfer"]["responses"][200]> = {posted};
        const opened: Body<operations["open"]["responses"][201]> = {opened};
        const problem: Body<operations["show_account"]["responses"][404]> = {problem};
        const event: Body<webhooks["event"]["post"]["requestBody"]> = {event};
        const headers: webhooks["event"]["post"]["parameters"]["header"] & Record<string, string> = {headers};
        // @ts-expect-error: the types require the accounts and the amount.
        const empty: typeof request = {{}};
        "#
    );
    fs::write(directory.path().join("main.ts"), program).unwrap();
    run(&tools.join("openapi-typescript"), "openapi.json --output api.ts", &directory);
    run(&tools.join("tsc"), "--strict --noEmit api.ts main.ts", &directory);
}
