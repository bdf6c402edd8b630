//! Payouts whose files are edited, and whose answers come late or out of order.

use std::path::Path;
use std::process::Command;

use super::model::{camt053, camt054, entry, mt940, pain002, values};
use super::tenant::{FAR, Tenant, column};

fn funded() -> Tenant {
    let tenant = Tenant::new();
    tenant.reconcile(&[&mt940(0, &[entry(1, 100, "", FAR)])], &[]);
    tenant
}

#[test]
fn an_edited_file_pays_only_its_new_rows() {
    let tenant = funded();
    assert_eq!(tenant.0.run(&tenant.paying("01,acc_far,10 02,acc_far,2000")).0, 3);
    let first = tenant.upload();
    assert_eq!(values(&first.concat(), "Ccy=\"EUR\">"), ["10.00"]);
    tenant.0.json(&format!("{} --rewrite", tenant.paying("1,acc_far,10")));
    assert_eq!(tenant.upload(), first);

    let (code, _, err) = tenant.0.run(&tenant.paying("3,acc_far,5 1,acc_far,11"));
    assert!(code == 5 && err.contains("row 3: the id `1` already pays 10.00"), "{err}");
    tenant.0.json(&tenant.paying("2,acc_far,20 1,acc_far,10"));
    assert_eq!(values(&tenant.upload().concat(), "Ccy=\"EUR\">"), ["20.00"]);
    assert_eq!(tenant.balance("acc_far"), [100, 30]);

    let order = values(&first[0], "<MsgId>")[0];
    tenant.reconcile(&[&pain002(order, None, "RJCT", "DU01")], &["different"]);
    assert_eq!(tenant.balance("acc_far"), [100, 30]);
    tenant.reconcile(&[&pain002(order, None, "RJCT", "AC02")], &[]);
    tenant.0.json(&format!("{} --rewrite", tenant.paying("1,acc_far,10")));
    assert_eq!((tenant.upload().len(), tenant.balance("acc_far")), (0, [100, 20]));
}

#[test]
fn the_statement_has_the_last_word() {
    let tenant = funded();
    let pay = tenant.paying("a,acc_far,10 b,acc_far,20 c,acc_far,35 d,acc_far,7");
    let report = tenant.0.json(&pay);
    let [references, holds, orders] =
        ["reference", "hold", "order"].map(|it| column(&report["payouts"], it));

    // A notified debit posts its hold. The return could be in the wire of the day before, so it waits.
    tenant.reconcile(&[&camt054(&[entry(2, -10, references[0], "")])], &[]);
    let returned = [entry(3, 10, references[0], "Return")];
    tenant.reconcile(&[&camt054(&returned)], &[]);
    assert_eq!(tenant.balance("acc_far"), [90, 62]);

    tenant.0.json(&format!("hold void {}", holds[1]));
    tenant.0.json("account freeze acc_far --scope debit --authority judicial");
    let debits = [
        entry(2, -10, references[0], ""),
        entry(2, -20, references[1], ""),
        entry(2, -35, references[2], ""),
        entry(2, -7, references[3], ""),
    ];
    let debits = camt053(100, &debits);
    let listed = tenant.reconcile(&[&debits], &["proposed", "not_booked", "not_booked"]);
    tenant.0.json("account unfreeze acc_far --authority judicial");
    let list = listed["proposals"].as_str().unwrap();
    tenant.0.run(&format!("{} --accept {list}", tenant.reconciling(&[&debits])));
    tenant.reconcile(&[&debits, &mt940(28, &returned)], &[]);

    let late = pain002(orders[2], Some(references[2]), "RJCT", "AC04");
    tenant.reconcile(&[&late], &["different"]);
    assert_eq!(tenant.balance("acc_far"), [38, 0]);
    let listed =
        tenant.reconcile(&[&camt053(38, &[entry(4, 35, "", "Return")])], &["only_at_bank"]);
    let id = column(&listed["findings"], "id")[0];
    tenant.0.json(&format!("bank settle {id} --with {} --profile bank.toml", references[2]));
    tenant.reconcile(&[&late], &[]);
    tenant
        .reconcile(&[&camt053(73, &[entry(5, -20, references[1], "Paid twice")])], &["different"]);
    assert_eq!(tenant.balance("acc_far"), [73, 0]);
    assert_eq!(
        column(&tenant.0.json(&pay)["payouts"], "state"),
        ["returned", "paid", "returned", "paid"]
    );
}

#[test]
#[ignore = "needs PAYCORE_TEST_PYTHON, and bank/xsd in PAYCORE_TEST_DATA; run by `make ignored`"]
fn payment_orders_are_valid_by_the_schemas_in_real_data() {
    const VALIDATE: &str = "import sys; from lxml import etree; \
        etree.XMLSchema(file=sys.argv[1]).assertValid(etree.XML(sys.argv[2].encode()))";
    let [python, data] =
        ["PAYCORE_TEST_PYTHON", "PAYCORE_TEST_DATA"].map(|it| std::env::var(it).unwrap());
    let tenant = funded();
    for format in ["pain.001.001.03", "pain.001.001.09"] {
        for (bic, payee) in [
            ("", "Supplier,GB82WEST12345698765432,,,RF18539007547034"),
            ("COBADEFFXXX", "茶馆 <A&B>,62220212345,ICBKCNBJ,Café's bill,"),
            ("COBADEFF", "Tea,CH4431999123000889012,,Bill 7,210000000003139471430009017"),
        ] {
            tenant.set_profile(&format!("payout_format = '{format}'\nbic = '{bic}'\naddress = {{town = 'Kiel', country = 'DE'}}"));
            tenant.write("out.csv", &format!("id,payer,amount,name,bank_account,bic,memo,reference,address_town,address_country\n{format}{bic},acc_far,1.05,{payee},Leeds,GB\n"));
            tenant.0.json("bank payout out.csv --profile bank.toml --out outbox");
            let schema = Path::new(&data).join(format!("bank/xsd/{format}.xsd"));
            let checked = Command::new(&python)
                .args(["-c", VALIDATE])
                .arg(schema)
                .args(tenant.upload())
                .output()
                .unwrap();
            assert!(checked.status.success(), "{}", String::from_utf8_lossy(&checked.stderr));
        }
    }
}
