//! Imports that release 0.5.0 began with a GB18030 file.

use ledger::Amount;

use super::*;
use crate::history::History;
use crate::sink::{PaymentSink, Task, TaskKind};

const MAP: &str = r#"
namespace = "t"
currency = "CNY"
payment = { amount = "amount" }
payer = { account = "{from}", existing = false, opening = "100.00" }
payee = { account = "{to}", existing = false }
"#;

/// The key under which the release paid 5.00 to 谢强.
const PAID_KEY: &str = "f74e8fae430815856db5d1e5239ec0450eff56f4821969d177d6a483695aa671";

struct Begun {
    file: &'static [u8],
    /// The payee of the unpaid row, as its account is named.
    unpaid: &'static str,
    /// The bookmark that the release wrote for the file, and its content.
    bookmark: [&'static str; 2],
    /// The error of a run without `--encoding`.
    refusal: &'static str,
}

const BEGUN: [Begun; 2] = [
    // 谢强 and 陈静.
    Begun {
        file: b"from,to,amount\ntill,\xd0\xbb\xc7\xbf,5\ntill,\xb3\xc2\xbe\xb2,7\n",
        unpaid: "%E9%99%88%E9%9D%99",
        bookmark: [
            "import/file/e81bbe6baf55aa4890b1380489d89cc46ea05bcd2cc1ffc436be44ef4dd76983",
            "12f931dadb64484f746e20aa2afd972967103cc26843605f511d93229b32ebf5",
        ],
        refusal: "line 3: the text is not UTF-8",
    },
    // 谢强 and 陆平. This file is valid UTF-8 too.
    Begun {
        file: b"from,to,amount\ntill,\xd0\xbb\xc7\xbf,5\ntill,\xc2\xbd\xc6\xbd,7\n",
        unpaid: "%E9%99%86%E5%B9%B3",
        bookmark: [
            "import/file/785ffa84f3dfdb5ede9d2d1af74a40162b7d16f0d08b732c668c9a2574773203",
            "8c421ab0d26669c1dc64a23a632f20a1c285ab18772b85eabf33ba0194fcd820",
        ],
        refusal: "Chinese text in GB18030",
    },
];

#[tokio::test(start_paused = true)]
async fn a_partly_paid_file_is_finished_with_its_encoding_and_with_no_other() {
    let account = |name: &str| account_id("t", name, name);
    let [till, paid] = ["till", "%E8%B0%A2%E5%BC%BA"].map(account);
    let (currency, minor) = (Currency::CNY, |minor| Amount::from_minor(minor).unwrap());
    for Begun { file, unpaid, bookmark: [name, content], refusal } in BEGUN {
        let (fixture, bank, unpaid) = (Fixture::with(MAP, file), Bank::reliable(), account(unpaid));
        bank.write(name, content).await.unwrap();
        let keys = crate::keys::Keys {
            namespace: "t".to_owned(),
            salt: String::new(),
            digest: [0; 32],
            sheet: String::new(),
            has_identity: false,
        };
        let open = |(account, opening)| {
            let what = TaskKind::Open { named: account, account, currency, opening };
            Task::new(keys.open(account), what)
        };
        let accounts = [(till, Some(minor(10_000))), (paid, None), (unpaid, None)];
        bank.submit(&accounts.map(open), Duration::ZERO).await;
        let (debit, credit, amount) = (till, paid, minor(500));
        let what =
            TaskKind::Pay { debit, credit, amount, currency, line: 2, period: 1, value_date: None };
        bank.submit(&[Task::new(PAID_KEY.to_owned(), what)], Duration::ZERO).await;

        let run = async |encoding: Option<&str>, on_paid| {
            let mut job = Job { on_paid, ..fixture.job() };
            job.format.encoding = encoding.map(|it| spreadsheet::parse_encoding(it).unwrap());
            let import = job.prepare(quiet()).unwrap();
            import.carry_out((&bank, &bank), Duration::from_secs(600), std::future::pending()).await
        };
        for on_paid in [OnPaid::Stop, OnPaid::Skip] {
            let refused = run(None, on_paid.clone()).await.unwrap_err();
            assert!(refused.message().contains(refusal), "{refused}");
            assert!(refused.hint().unwrap().contains("gb18030"), "{refused}");
            let refused = run(Some("windows-1252"), on_paid).await.unwrap_err();
            assert!(refused.message().contains("perhaps in another encoding"), "{refused}");
        }
        let tally = run(Some("gb18030"), OnPaid::Stop).await.unwrap().tally;
        assert_eq!((tally.replayed, tally.posted), (1, 1));
        let balances = [till, paid, unpaid].map(|account| bank.posted(account).unwrap());
        assert_eq!((balances, bank.accounts()), ([8_800, 500, 700], 3));
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_file_with_a_name_that_is_valid_in_two_encodings_needs_the_flag() {
    let (bank, file) = (Bank::reliable(), |name| format!("from,to,amount\ntill,{name},5\n"));
    let refused = Fixture::with(MAP, file("shop-лǿ").as_bytes()).import(&bank).await.unwrap_err();
    assert!(refused.message().contains("Chinese text in GB18030"), "{refused}");
    assert_eq!(bank.accounts(), 0);
    for name in ["谢强", "José", "Иван"] {
        Fixture::with(MAP, file(name).as_bytes()).import(&Bank::reliable()).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn an_edited_file_is_not_paid_again_in_another_encoding() {
    // In GB18030, the bytes of é are 茅.
    let by_name = (MAP.to_owned(), "from,to,amount\ntill,shop-é,5\n", "till,b,7\n");
    let map = MAP.replace(r#""amount" }"#, r#""amount", identity = "{id}" }"#);
    let by_identity = (map, "id,from,to,amount\nno-é,till,a,5\n", "2,till,b,7\n");
    for (map, first, added) in [by_name, by_identity] {
        for (first_encoding, wrong) in [
            ("gb18030", None),
            ("utf-8", Some("windows-1252")),
            ("windows-1252", None),
            ("big5", Some("gb18030")),
        ] {
            let bank = Bank::reliable();
            let run = async |file: &str, encoding: Option<&str>| {
                let fixture = Fixture::with(&map, file.as_bytes());
                let mut job = Job { on_paid: OnPaid::Skip, ..fixture.job() };
                job.format.encoding = encoding.map(|it| spreadsheet::parse_encoding(it).unwrap());
                let (import, never) = (job.prepare(quiet()).unwrap(), std::future::pending());
                import.carry_out((&bank, &bank), Duration::from_secs(600), never).await
            };
            run(first, Some(first_encoding)).await.unwrap();
            let edited = format!("{first}{added}");
            let refused = run(&edited, wrong).await.unwrap_err();
            assert!(refused.hint().unwrap().to_lowercase().contains(first_encoding), "{refused}");
            if first_encoding != "utf-8" {
                assert!(run(&format!("\u{feff}{edited}"), None).await.is_err());
            }
            assert_eq!(run(&edited, Some(first_encoding)).await.unwrap().tally.posted, 1);
        }
    }
}
