//! Who may use a line: the lender, its tenant, and the holder of a protected wallet.

use super::scene::Scene;
use crate::tenant_isolation::{LENDER, OPERATOR, Tenants};

#[test]
fn only_a_lender_lends_and_a_tenant_sees_only_its_own_lines() {
    let tenants = Tenants::start();
    tenants.done(OPERATOR, "treasury cap 1 1000 --currency CNY --lending");
    let (me, foreign) = (tenants.open(1, ""), tenants.open(2, ""));
    let words = |text: &str| format!("credit {}", text.replace("ME", &me));
    let open = words("open ME --limit 100 --decision app-1");
    tenants.fails(1, &open, "PERMISSION_DENIED");
    tenants.done(OPERATOR, &format!("{open} --tenant 1 --reason approved"));
    for decision in [
        "limit ME 900 --decision own",
        "unfreeze ME",
        "write-off ME",
        "accelerate ME",
        "forgive ME 1 --reason own",
        "rate ME 0% --reason own",
        "uphold ME tr_0-1-0 --reason own",
        "refuse-restructuring ME --reason own",
        "bounce ME autopay-1",
        "restructure ME --periods 3",
        "draw ME 10 --periods 3 --model flat-fee --fee-rate 0%",
        "pay ME ME 10 --periods 3 --model merchant-paid",
    ] {
        tenants.fails(1, &words(decision), "PERMISSION_DENIED");
    }
    tenants.done(1, &words("draw ME 30 --periods 3"));
    tenants.fails(1, &words(&format!("pay ME {foreign} 1")), "");
    for call in [
        "show ME",
        "owed ME",
        "bills ME",
        "plan ME 1",
        "record ME",
        "bill ME 1",
        "cases ME",
        "statement ME",
        "draw ME 1 --currency CNY",
    ] {
        tenants.fails(2, &words(call), "NOT_FOUND");
    }
    assert!(tenants.done(2, "credit list")["data"][0].is_null());
    assert_eq!(tenants.done(1, "credit export")["line"]["principal"]["amount"], 3_000);
    let log = tenants.done(OPERATOR, "audit log --tenant 1").to_string();
    assert!(log.contains("app-1") && log.contains("approved"), "{log}");
}

#[test]
fn a_lender_key_decides_for_its_tenant_and_spends_nothing() {
    let tenants = Tenants::start();
    tenants.done(OPERATOR, "treasury cap 1 1000 --currency CNY --lending");
    let (me, shop, foreign) =
        (tenants.open(1, ""), tenants.open(1, "--metadata merchant=true"), tenants.open(2, ""));
    let words = |text: &str| text.replace("ME", &me).replace("SHOP", &shop);
    // The ledger's answer shows that the key was admitted.
    for appeal in ["score review ME 1", "score uphold ME 1 --decision d-2"] {
        tenants.fails(LENDER, &words(appeal), "SCORE_NOT_OPENED");
    }
    for decision in [
        "credit open ME --limit 100 --decision app-1 --reason approved",
        "credit limit ME 900 --decision review-1",
        "credit freeze ME",
        "credit unfreeze ME",
        "credit draw ME 10 --periods 3 --model flat-fee --fee-rate 1%",
    ] {
        tenants.done(LENDER, &words(decision));
    }
    assert_eq!(tenants.done(LENDER, "credit portfolio")["data"][0]["principal_minor"], 1_000);
    assert!(tenants.done(2, "credit portfolio")["data"][0].is_null());
    tenants.fails(LENDER, &words("credit write-off ME"), "NOT_OVERDUE");
    for call in [
        "transfer ME SHOP 1 --currency CNY",
        "credit pay ME SHOP 1",
        "credit pay ME SHOP 10 --periods 3 --model flat-fee --fee-rate 1%",
        "credit draw ME 1",
        "credit repay ME 1",
        "credit autopay ME full",
        "score blacklist ME --decision d-3",
        "account open --currency CNY",
        "tenants show",
        "credit list --tenant 2",
    ] {
        tenants.fails(LENDER, &words(call), "PERMISSION_DENIED");
    }
    let open = format!("credit open {foreign} --limit 1 --currency CNY --decision app-2");
    tenants.fails(LENDER, &open, "NOT_FOUND");
    let log = tenants.done(OPERATOR, "audit log --tenant 1").to_string();
    assert!(log.contains("underwriter") && log.contains("approved"), "{log}");
    tenants.done(OPERATOR, "keys new --tenant 2 --scope lender --name second");
    assert!(tenants.done(OPERATOR, "directory show").to_string().contains("\"lender\""));
}

#[test]
fn every_use_of_a_protected_wallets_line_needs_its_authorization() {
    let scene = Scene::start();
    scene.with_input("834159", "password set me");
    scene.with_input("834159", "wallet enable me face");
    scene.json("wallet protect me");
    for (operation, payment) in [
        ("pay me shop 30 --periods 3", "shop 30 --credit pay-later --periods 3"),
        ("draw me 20", "me 20"),
        ("cancel me 5", "credit:pay-later 5"),
        ("repay me 15", "credit:pay-later 15"),
        ("prepay me 1 10", "credit:pay-later 10"),
        ("settle me 1", "credit:pay-later 20"),
    ] {
        scene.fails(&format!("credit {operation}"), "AUTHORIZATION_NEEDED");
        scene.json(&format!("wallet authorize me {payment} --currency CNY --method face"));
        scene.json(&format!("credit {operation}"));
    }
    for change in ["credit autopay me full", "credit close me"] {
        scene.fails(change, "PASSWORD_NEEDED");
        scene.with_input("834159", &format!("{change} --password"));
    }
    assert_eq!(scene.line("owed"), 0);
}
