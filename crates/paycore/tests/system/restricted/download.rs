//! The download of a wallet's data.

use serde_json::Value;

use super::{Site, table};
use crate::script::Step;

const STORY: &str = r#"
given $session = $me/sessions {}
given $me/handle:set {"handle": "+1 202 555 0142"}
given aliases {"alias": "acc_mine", "account": "$me"}
given aliases {"alias": "acc_not-mine", "account": "$friend"}
given transfers {"debit_account": "$friend", "credit_account": "$shop", "amount": ¥1, "memo": "not-mine"}
given offers {"sender_account": "$friend", "receiver_account": "$me", "amount": ¥1}
given $line = as $operator $me/credit-lines {"product": "pay-later", "limit": ¥5000, "bill_day": 1, "decision_id": "D-1"}
given $charge = charges {"merchant_account": "$shop", "amount": ¥2}
given $me/authorizations {"method": "face", "payments": [{"payee": "$shop", "amount": ¥900, "credit_line": "$line"}, {"payee": "$charge", "amount": ¥2}, {"payee": "$debit", "amount": ¥4}]}
given $charge:pay {"payer_account": "$me", "amount": ¥2}
given $me/authorizations {"method": "face", "payments": [{"payee": "$friend", "amount": ¥3}]}
given $fraud/transfer = $me:pay {"payee": "$friend", "amount": ¥3}
given $me/fraud-reports:request {"transfer": "$fraud"}
given $debit:withdraw {"amount": ¥4}
given $line:pay {"payee": "$shop", "amount": ¥900}
given $line:convert {"amount": ¥300, "instalments": {"periods": 3}, "password": "$password"}
given $me/score:open {"birth_date": "1990-05-17"}
given $friend/personal-data -> offers/off_
given as $session !PERMISSION_DENIED $me/personal-data?internal=true
"#;

const GIFT: &str = r#"transfers {"debit_account": "$friend", "credit_account": "$me", "amount": ¥1, "memo": "gift", "metadata": {"tier": "internal"}}"#;

/// More than a page of a list, and than a part of the stream.
const GIFTS: usize = 110;

#[test]
fn the_file_has_every_page_and_only_what_the_caller_may_see() {
    let site = Site::start(&[]);
    let mut script = site.script(1);
    script.run(&table("access.txt"), "once").and_then(|()| script.run(STORY, "given")).unwrap();
    (0..GIFTS).for_each(|_| script.step(GIFT).unwrap());
    let path = site.cluster.home.path().join("data.json");
    let download = |secret: &str, flag: &str| {
        let words =
            format!("wallet download $me --out {} --api-key {secret}{flag}", path.display());
        site.cluster.run(&script.fill(&words))
    };
    assert!(download(&site.keys[2], "").2.contains("ACCOUNT_NOT_FOUND") && !path.exists());

    for (secret, is_internal) in [("$session", false), ("$key", false), ("$key", true)] {
        let (code, _, errors) = download(secret, if is_internal { " --internal" } else { "" });
        assert_eq!(code, 0, "{errors}");
        let text = std::fs::read_to_string(&path).unwrap();
        let file: Value = serde_json::from_str(&text).unwrap();
        let rows = |section: &str| file[section].as_array().unwrap();
        for section in ["offers", "purchases", "repayments", "credit_plans", "score", "aliases"] {
            assert_eq!(rows(section).len(), 1, "{section}");
        }
        assert!(text.contains("2025550142"), "the handle is missing");
        assert_eq!(rows("fraud_reports").len(), 1);
        for section in ["charges", "risk_findings"] {
            assert_eq!(file.get(section).is_some(), is_internal, "{section}");
        }
        for section in ["postings", "events"] {
            let gifts = rows(section).iter().filter(|row| row.to_string().contains("gift"));
            assert_eq!(gifts.count(), GIFTS, "{section}");
        }
        let request =
            if is_internal { "$me/personal-data?internal=true" } else { "$me/personal-data" };
        let step = Step { caller: secret, request, ..Step::default() };
        for text in [text, script.request(&step).send(&script.http).unwrap().to_string()] {
            assert!(text.contains("acc_mine") && !text.contains("not-mine"));
            assert_eq!(text.contains("internal"), is_internal);
        }
    }
}
