//! Matching entries with the books, and booking them by rules.

use super::model::{IBAN, camt053, camt054, entry, mt940};
use super::tenant::{FAR, NEAR, RULES, Tenant};

#[test]
fn an_accounts_reference_books_its_wire_and_a_text_is_proposed() {
    let tenant = Tenant::new();
    tenant.set_profile("rules = [{text = 'C-1', account = 'acc_near'}]");
    let foreign = tenant.0.json("account open --currency CNY --alias acc_yuan");
    let [far, yuan] = ["acc_far", foreign["account"].as_str().unwrap()].map(|it| {
        tenant.0.json(&format!("account show {it}"))["wire_reference"].as_str().unwrap().to_owned()
    });
    assert!(tenant.0.json("account show acc_bank")["wire_reference"].is_null());
    let file =
        mt940(0, &[entry(3, 10, "", &far), entry(3, 20, "", "C-1"), entry(3, 30, "", &yuan)]);
    let report = tenant.reconcile(&[&file], &["proposed", "only_at_bank"]);
    let accepting =
        |list: &str| tenant.0.run(&format!("{} --accept {list}", tenant.reconciling(&[&file]))).0;
    assert_eq!((accepting("0123"), tenant.balance("acc_near")), (2, [0, 0]));
    assert_eq!(accepting(report["proposals"].as_str().unwrap()), 1);
    assert_eq!(["acc_near", "acc_far"].map(|it| tenant.balance(it)[0]), [20, 10]);
}

#[test]
fn differences_are_listed_until_they_are_resolved() {
    let tenant = Tenant::new();
    let book = |rest: &str| {
        let words =
            format!("transfer acc_bank acc_near {rest} --currency EUR --value-date 2025-03-03");
        tenant.0.json(&words)["transfer"].as_str().unwrap().to_owned()
    };
    let [.., short, twin, stray] =
        ["10 --memo INV-1", "10", "30", "19 --memo INV-2", "30", "50"].map(book);
    let entries =
        [(10, "INV-1", NEAR), (10, "", NEAR), (20, "INV-2", NEAR), (30, "", NEAR), (40, "", "?")];
    let file =
        camt053(0, &entries.map(|(amount, reference, text)| entry(3, amount, reference, text)));
    let report =
        tenant.reconcile(&[&file], &["different", "ambiguous", "only_at_bank", "only_in_books"]);
    assert_eq!([&report["matched"], &report["booked"]], [2, 0]);

    for transfer in [short, twin, stray] {
        tenant.0.json(&format!("reverse {transfer} --value-date 2025-03-03"));
    }
    let id = report["findings"][2]["id"].as_str().unwrap();
    tenant.0.json(&format!("transfer acc_bank acc_far 40 --currency EUR --metadata entry={id}"));
    assert_eq!(tenant.reconcile(&[&file], &[])["booked"], 1);
    assert_eq!(tenant.balance("acc_bank"), [-110, 0]);

    let much_later = mt940(115, &[entry(3, 1, "", NEAR)]).replace("2503", "2509");
    tenant.reconcile(&[&much_later], &["missing_statement"]);
}

#[test]
fn new_rules_book_only_what_was_rejected() {
    let tenant = Tenant::new();
    let entries = [entry(3, 10, "INV-1", NEAR), entry(3, 20, "INV-2", FAR)];
    tenant.0.json("account freeze acc_far --scope all --authority risk");
    tenant.reconcile(&[&camt054(&entries)], &["not_booked"]);
    tenant.0.json("account unfreeze acc_far --authority risk");
    tenant.0.json("period --close-through 2025-03-31");
    tenant.set_profile(&RULES.replace("acc_far", "acc_near"));
    tenant.reconcile(&[&mt940(0, &entries)], &[]);
    assert_eq!(["acc_near", "acc_far"].map(|it| tenant.balance(it)[0]), [30, 0]);
}

#[test]
fn no_rule_books_what_may_have_been_booked_by_hand() {
    let tenant = Tenant::new();
    tenant.set_profile("rules = [{account = 'acc_far'}]");
    for rest in ["30", "7 --memo INV-1"] {
        tenant.0.json(&format!(
            "transfer acc_bank acc_near {rest} --currency EUR --value-date 2025-03-03"
        ));
    }
    let parts = "<TxDtls><Amt Ccy='EUR'>10</Amt></TxDtls><TxDtls><Amt Ccy='EUR'>20</Amt>";
    let batch = camt053(0, &[entry(3, 30, "", "")]).replace("<TxDtls>", parts);
    let mixed_up = camt053(30, &[entry(3, 8, "INV-1", ""), entry(3, 7, "INV-2", "")]);
    let report =
        tenant.reconcile(&[&batch, &mixed_up], &["proposed", "proposed", "different", "ambiguous"]);
    let list = report["proposals"].as_str().unwrap();
    let (_, out, _) = tenant.0.run(&format!("{} --accept {list}", tenant.reconciling(&[&batch])));
    assert!(out.contains(r#""matched": 2"#), "{out}");
    assert_eq!(tenant.balance("acc_bank"), [-37, 0]);
}

#[test]
fn a_second_mirror_for_a_bank_account_is_refused_until_it_names_the_first() {
    let tenant = Tenant::new();
    let file = camt053(0, &[entry(3, 10, "", NEAR)]);
    tenant.reconcile(&[&file], &[]);
    tenant.0.json("account limit acc_bank 100");
    tenant.0.json("account open --currency EUR --kind external --limit 100 --alias acc_second");
    let profile = format!("mirror = 'acc_second'\nnumber = '{IBAN}'\n{RULES}");
    tenant.write("bank.toml", &profile);
    for words in [tenant.reconciling(&[&file]), tenant.paying("1,acc_near,5")] {
        let (code, _, err) = tenant.0.run(&words);
        assert!(code == 78 && err.contains("former_mirror"), "{words}: {err}");
    }
    assert_eq!(tenant.balance("acc_near"), [10, 0]);

    tenant.write("bank.toml", &format!("former_mirror = 'acc_bank'\n{profile}"));
    tenant.reconcile(&[&camt053(0, &[entry(4, 7, "", NEAR)])], &[]);
    assert_eq!(tenant.balance("acc_second"), [-7, 0]);
}
