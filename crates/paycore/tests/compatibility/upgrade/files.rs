//! Imports and payrolls that begin at feature level 1 are not paid again after the upgrade.

use jiff::SignedDuration;

use crate::stored::fixture::Fixture;
use crate::stored::release::Release;

const MAP: &str = r#"
namespace = "levels"
currency = "CNY"
payment = { amount = "amount" }
payer = { account = "{id}", existing = false, opening = "100" }
payee = { account = "{account}", existing = false }
"#;

#[test]
#[ignore = "needs PAYCORE_RELEASED, a released binary; run by make upgrade"]
fn runs_of_level_1_warn_and_replay_after_the_level_is_raised() {
    let mut fixture = Fixture::unpack(Release::V0_1);
    fixture.set_clock(fixture.ended_at() + SignedDuration::from_secs(30));
    let mut deployment = fixture.start_as_released();
    let home = deployment.cluster.home.path().to_owned();
    let write = |name, text| std::fs::write(home.join(name), text).unwrap();
    write("map.toml", MAP);
    write("plain.csv", "id,account,amount\n01,acc_clerk,5.00\n");
    write("saved.csv", "Id;Account;Amount\n02;acc_clerk;7,00\n");
    for name in ["acc_firm", "acc_clerk"] {
        deployment.cli(&format!(
            "account open --currency CNY --opening 100 --alias {name} --idempotency-key {name}"
        ));
    }
    let imports = ["import plain.csv --map map.toml", "import saved.csv --map map.toml"];
    let payroll = "payroll acc_firm plain.csv --batch b --total 5 --currency CNY";
    let key = std::fs::read_to_string(home.join("operator.key")).unwrap();
    for words in imports.into_iter().chain([payroll]) {
        let (code, _, err) = deployment.cluster.run(&format!("{words} --api-key {key}"));
        assert!(code == 0 && err.contains("feature level 1"), "{words}: {err}");
    }
    let parties = r#"
        namespace = "existing"
        currency = "CNY"
        payment = { amount = "amount" }
        payer = { account = "{id}", existing = true }
        payee = { account = "{account}", existing = true }
    "#;
    write("existing.toml", parties);
    write("first.csv", "id,account,amount\nacc_firm,acc_clerk,3.00\n");
    write("copy.csv", "id,account,amount\r\nacc_firm,acc_clerk,3\r\n");
    deployment.cli("import first.csv --map existing.toml");
    deployment.upgrade();
    fixture.manifest.recording.await_directory(&deployment.api);
    let copy = "import copy.csv --map existing.toml";
    let (code, _, err) = deployment.cluster.run(&format!("{copy} --api-key {key}"));
    assert!(code == 2 && err.contains("--allow-repeats"), "{err}");
    deployment.cli(&format!("{copy} --allow-repeats"));
    for words in imports {
        assert_eq!(deployment.cli(words)["replayed"], 1, "{words}");
    }
    assert_eq!(deployment.cli(payroll)["paid_before"]["amount"], 500);
}
