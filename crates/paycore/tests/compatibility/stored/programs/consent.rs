//! Programs that give a customer's consent in the forms of each release.

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use crate::stored::api::{Api, Request, text};
use crate::stored::deployment::PAYING_BANK;
use crate::stored::round::cny;

const PASSWORD: &str = "271828";
const PRICE: i64 = 30_000;

/// A merchant with a live service.
pub(super) struct Shop<'a> {
    api: &'a Api,
    account: String,
    service: String,
}

/// A protected wallet with a card, a credit line and a score.
struct Wallet {
    name: String,
    card: String,
    line: String,
}

impl<'a> Shop<'a> {
    pub(super) fn open(api: &'a Api) -> Self {
        let account = create(api, "accounts", json!({ "currency_code": "CNY" }));
        let terms = json!({
            "merchant_account": account, "code": "shop", "mode": "use_first",
            "threshold": 550, "risk_cap": cny(PRICE),
        });
        let service = create(api, "services", terms);
        api.post(&format!("{service}:waive"), json!({ "to": "live" }));
        Self { api, account, service }
    }

    /// Every form that the upgrade page lists for level 2.
    pub(super) fn run_program_of_0_2(&self) {
        let (api, wallet) = (self.api, self.wallet());
        let order = self.order();
        for (path, body) in self.requests(&wallet, &order) {
            self.check_password(&wallet);
            api.post(&path, body);
            // The check is used up.
            self.refuse(&format!("{}/funding-order", wallet.name), json!({}), "PASSWORD_NEEDED");
        }
        let items = json!([{ "name": "Coat", "amount_minor": 100 }]);
        api.post(&format!("{order}:complete"), json!({ "items": items, "total_minor": 100 }));
        self.check_password(&wallet);
        api.post(&format!("{order}:pay"), json!({ "source": "wallet" }));

        self.borrow_without_naming_the_line(&wallet);
        api.post(&format!("{}:convert", wallet.line), conversion());
        for _ in 0..5 {
            let guess = json!({ "password": "000000" });
            api.send(&new_request(&format!("{}/password:check", wallet.name), guess));
        }
        let right = json!({ "password": PASSWORD });
        self.refuse(&format!("{}/password:check", wallet.name), right, "PASSWORD_LOCKED");
        let freeze = json!({ "scope": "debit", "authority": "risk" });
        api.post(&format!("{}:freeze", wallet.name), freeze);
        api.post(&format!("{}:convert", wallet.line), conversion());
        self.close_wallets();
    }

    /// One form of level 2.
    pub(super) fn set_autopay_after_a_check(&self) {
        let wallet = self.wallet();
        self.check_password(&wallet);
        self.api.post(&format!("{}:autopay", wallet.card), json!({ "day": 5 }));
    }

    fn borrow_without_naming_the_line(&self, Wallet { name, line, .. }: &Wallet) {
        let (api, shop) = (self.api, &self.account);
        self.authorize(name, shop, PRICE);
        let plan = json!({ "payee": shop, "amount": cny(PRICE), "instalments": { "periods": 3 } });
        api.post(&format!("{line}:pay"), plan);
        let standing = json!({
            "scope": "payment_code", "payment_max": cny(2 * PRICE), "day_max": cny(2 * PRICE),
            "password": PASSWORD,
        });
        api.post(&format!("{name}/standing-authorizations"), standing);
        let code = json!({ "credit_product": "pay-later" });
        let code = &api.post(&format!("{name}:create-payment-code"), code)["code"];
        let scan =
            json!({ "merchant_account": shop, "amount": cny(2 * PRICE), "payment_code": code });
        api.post("charges:collect", scan);
    }

    fn close_wallets(&self) {
        let api = self.api;
        let [swept, paid_out] = [self.wallet(), self.wallet()];
        for wallet in [&swept, &paid_out] {
            api.post(&format!("{}:close", wallet.line), json!({}));
        }
        self.refuse(&format!("{}/closure:sweep", swept.name), json!({}), "PASSWORD_NEEDED");
        self.check_password(&swept);
        api.post(&format!("{}/closure:sweep", swept.name), json!({}));

        self.authorize(&paid_out.name, &paid_out.card, PRICE);
        let payout = json!({ "card": paid_out.card, "amount": cny(PRICE) });
        api.post(&format!("{}/closure:sweep", paid_out.name), payout);

        let empty =
            create(api, "accounts", json!({ "currency_code": "CNY", "is_protected": true }));
        api.post(&format!("{empty}/password:set"), json!({ "new_password": PASSWORD }));
        api.post(&format!("{empty}:close"), json!({}));
    }

    /// The password travels in its request, and counts for no other.
    pub(super) fn run_program_of_0_3(&self) {
        let (api, wallet) = (self.api, self.wallet());
        let (order, cancelled) = (self.order(), self.order());
        api.post(&format!("{cancelled}:cancel"), json!({}));
        let confirmation = json!({ "customer_account": wallet.name });
        let with_its_password = with_password(confirmation.clone());
        self.refuse(&format!("{cancelled}:confirm"), with_its_password, "SERVICE_ORDER_STATE");
        self.refuse(&format!("{order}:confirm"), confirmation, "PASSWORD_NEEDED");
        for (path, body) in self.requests(&wallet, &order) {
            api.post(&path, with_password(body));
        }

        let (name, line, shop) = (&wallet.name, &wallet.line, &self.account);
        let standing = json!({
            "scope": "payment_code", "payment_max": cny(PRICE), "day_max": cny(PRICE),
            "credit_line": line,
        });
        api.post(&format!("{name}/standing-authorizations"), with_password(standing));
        let code = json!({ "credit_product": "pay-later" });
        let code = &api.post(&format!("{name}:create-payment-code"), code)["code"];
        let scan = json!({ "merchant_account": shop, "amount": cny(PRICE), "payment_code": code });
        api.post("charges:collect", scan);
        api.post(&format!("{line}:convert"), with_password(conversion()));
    }

    pub(super) fn assert_key_is_bound(&self) {
        self.assert_is_bound(&self.wallet(), self.api.operator_key());
    }

    pub(super) fn assert_session_is_bound(&self) {
        let wallet = self.wallet();
        let session = self.api.post(&format!("{}/sessions", wallet.name), json!({}));
        self.assert_is_bound(&wallet, &text(&session["secret"]));
    }

    /// A credential can use no form of level 2.
    fn assert_is_bound(&self, wallet: &Wallet, credential: &str) {
        let Wallet { name, line, .. } = wallet;
        let refuse = |path: &str, body, code: &str| {
            let request = Request { api_key: Some(credential.into()), ..new_request(path, body) };
            let exchange = self.api.send(&request);
            assert_eq!(exchange.answer["code"], code, "{exchange:?}");
        };
        self.check_password(wallet);
        refuse(&format!("{line}:convert"), conversion(), "PASSWORD_NEEDED");
        refuse(&format!("{line}:close"), json!({}), "PASSWORD_NEEDED");
        for (path, body) in self.requests(wallet, &self.order()) {
            refuse(&path, body, "PASSWORD_NEEDED");
        }
        self.authorize(name, &self.account, PRICE);
        let purchase = json!({ "payee": self.account, "amount": cny(PRICE) });
        refuse(&format!("{line}:pay"), purchase, "AUTHORIZATION_NEEDED");

        self.api.post(&format!("{line}:close"), with_password(json!({})));
        refuse(&format!("{name}/closure:sweep"), json!({}), "PASSWORD_NEEDED");
    }

    /// Requests that need a password check at level 2.
    fn requests(&self, Wallet { name, card, line }: &Wallet, order: &str) -> [(String, Value); 6] {
        let due = (Timestamp::now() + SignedDuration::from_hours(48)).to_string();
        let plan = json!({ "entries": [{ "due_time": due, "amount": cny(100) }] });
        [
            (format!("{card}:autopay"), json!({ "day": 5 })),
            (format!("{card}:plan"), plan),
            (format!("{line}:set-autopay"), json!({ "autopay": "full" })),
            (format!("{order}:confirm"), json!({ "customer_account": name })),
            (format!("{name}/{}:authorize", self.service), json!({})),
            (format!("{name}/funding-order"), json!({ "sources": ["wallet"] })),
        ]
    }

    fn wallet(&self) -> Wallet {
        let api = self.api;
        let opening = json!({ "currency_code": "CNY", "opening_balance": cny(PRICE) });
        let name = create(api, "accounts", opening);
        let identity = json!({ "class": 3, "is_name_checked": true, "is_face_checked": true });
        api.post(&format!("{name}/customer:set-identity"), identity);
        let card = json!({ "bank": PAYING_BANK, "number": "4111111111111111" });
        let card = create(api, &format!("{name}/cards"), card);
        let inputs = json!({ "social": 700, "assets": 700 });
        let score = json!({ "birth_date": "1990-05-17", "inputs": inputs });
        api.post(&format!("{name}/score:open"), score);
        let terms = json!({
            "product": "pay-later", "limit": cny(10 * PRICE), "bill_day": 1, "decision_id": "D-1",
        });
        api.post(&format!("{name}/credit-lines"), terms);
        api.post(&format!("{name}/password:set"), json!({ "new_password": PASSWORD }));
        api.post(&format!("{name}:protect"), json!({}));
        Wallet { line: format!("{name}/credit-lines/pay-later"), name, card }
    }

    fn order(&self) -> String {
        let terms = json!({
            "service": self.service, "out_order_no": rand::random::<u64>().to_string(),
            "risk_fund": cny(100), "pay_later": true,
        });
        create(self.api, "service-orders", terms)
    }

    fn check_password(&self, wallet: &Wallet) {
        self.api.post(&format!("{}/password:check", wallet.name), json!({ "password": PASSWORD }));
    }

    fn authorize(&self, wallet: &str, payee: &str, fen: i64) {
        let payments = json!([{ "payee": payee, "amount": cny(fen) }]);
        let body = json!({ "method": "face", "payments": payments });
        self.api.post(&format!("{wallet}/authorizations"), body);
    }

    fn refuse(&self, path: &str, body: Value, code: &str) {
        let exchange = self.api.send(&new_request(path, body));
        assert_eq!(exchange.answer["code"], code, "{exchange:?}");
    }
}

fn create(api: &Api, path: &str, body: Value) -> String {
    text(&api.post(path, body)["resource"])
}

fn new_request(path: &str, body: Value) -> Request {
    Request::post(path, &format!("new-{:032x}", rand::random::<u128>()), body)
}

fn with_password(mut body: Value) -> Value {
    body["password"] = json!(PASSWORD);
    body
}

fn conversion() -> Value {
    json!({ "amount": cny(PRICE), "instalments": { "periods": 3 } })
}
