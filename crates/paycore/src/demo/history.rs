//! Sample activity for the demo's customers, so that no screen of the wallet is empty. Every step
//! is idempotent.

use client::credit::{CreditAutopay, CreditRequest, Instalments, LineId};
use client::service_orders::{
    CompleteServiceOrderRequest, ConfirmServiceOrderRequest, CreateServiceOrderRequest, ServiceItem,
};
use client::{
    AccountId, ChargeId, ChargeRequest, Client, Currency, Error, Money, NewCard, NewEnvelope,
    NewPayment, NewRepayment, Request, ServiceId, ServiceOrderId, Split,
};

use super::services::{identify, key, offer_tea_sets, open_score_at, open_unnamed};

/// The number of the shop's service order that no customer has confirmed.
pub(super) const WAITING_ORDER: &str = "TEA-SET";

/// Each customer's wage and attested savings, in fen. Together they support a first credit limit.
const WAGE: u64 = 900_000;
const MONEY_FUND: i64 = 1_000_000;

/// A wallet that is not protected yet.
#[derive(Clone, Copy)]
pub(super) struct Customer {
    pub(super) alias: &'static str,
    pub(super) id: AccountId,
}

/// Writes the three histories concurrently.
pub(super) async fn write(
    client: &Client,
    shop: AccountId,
    [a, b, c]: [Customer; 3],
) -> Result<(), Error> {
    let (service, employer, landlord, ..) = tokio::try_join!(
        offer_tea_sets(client, shop),
        open_unnamed(client, "employer", 3 * WAGE),
        open_unnamed(client, "landlord", 0),
        identify(client, a.id),
        identify(client, b.id),
        identify(client, c.id),
    )?;
    let [a, b, c] = [(a, b, c), (b, c, a), (c, a, b)].map(|(me, friend, other)| {
        Box::pin(async move {
            let story = Story { client, shop, me };
            tokio::try_join!(
                Box::pin(story.wage_and_rent(employer, landlord)),
                Box::pin(story.payments(friend)),
                Box::pin(story.envelope([friend, other])),
                Box::pin(story.credit_card()),
                Box::pin(story.credit_line()),
                Box::pin(story.rental(service)),
            )
        })
    });
    tokio::try_join!(a, b, c, create_order(client, service, WAITING_ORDER)).map(drop)
}

/// One customer's part.
struct Story<'a> {
    client: &'a Client,
    shop: AccountId,
    me: Customer,
}

impl Story<'_> {
    async fn wage_and_rent(&self, employer: AccountId, landlord: AccountId) -> Result<(), Error> {
        let wage = Money::minor(WAGE, Currency::CNY).expect("a valid amount");
        for (step, from, to) in [("wage", employer, self.me.id), ("rent", self.me.id, landlord)] {
            self.client.send(&Request::transfer(from, to, wage).with_key(self.key(step))).await?;
        }
        Ok(())
    }

    async fn payments(&self, friend: Customer) -> Result<(), Error> {
        let dinner = NewPayment::new(self.me.id, friend.id.to_string(), yuan("86.50"));
        self.client.pay(&dinner.with_key(self.key("pay a friend"))).await?;
        let price = yuan("28.00");
        let charge = self.charge("龙井 Longjing tea", price).await?;
        let tea = NewPayment::new(self.me.id, charge.to_string(), price);
        self.client.pay(&tea.with_key(self.key("pay for tea"))).await.map(drop)
    }

    /// Two of the four shares are left to claim.
    async fn envelope(&self, friends: [Customer; 2]) -> Result<(), Error> {
        let new = NewEnvelope::new(self.me.id, yuan("66.00"), Split::Lucky(4));
        let new = new.with_greeting("恭喜发财，大吉大利").with_key(self.key("envelope"));
        let sent = self.client.send_envelope(&new).await?;
        let envelope = sent.envelope.ok_or(Error::Unreadable("envelope"))?;
        for friend in friends {
            let claim = Request::claim_envelope(envelope, friend.id);
            self.client.send(&claim.with_key(self.key(friend.alias))).await?;
        }
        Ok(())
    }

    /// The simulated bank has a bill for every card. A part of this one is repaid.
    async fn credit_card(&self) -> Result<(), Error> {
        let new = self.card("信用卡 Credit", 6625);
        let (_, card) = self.client.bind_card(&new).await?.card.ok_or(Error::Unreadable("card"))?;
        let repayment = NewRepayment::new(self.me.id, card.to_string(), yuan("600.00"));
        self.client.send_repayment(&repayment.with_key(self.key("repay"))).await.map(drop)
    }

    /// Autopay keeps the line out of arrears when a test clock is advanced.
    async fn credit_line(&self) -> Result<(), Error> {
        let line = LineId::pay_later(self.me.id);
        let send = async |step: &str, request: CreditRequest| {
            self.client.credit(&request.with_key(self.key(step))).await.map(drop)
        };
        let buy = async |memo: &str, price: Money, plan: Option<Instalments>| {
            let charge = self.charge(memo, price).await?;
            send(memo, CreditRequest::pay(&line, charge, price, plan)).await
        };
        send("open credit", CreditRequest::open(&line, yuan("8000.00"), 1, "demo")).await?;
        tokio::try_join!(
            send("autopay", CreditRequest::autopay(&line, CreditAutopay::Full, None)),
            buy("普洱 Pu'er cake", yuan("168.00"), None),
            buy("紫砂壶 Clay teapot", yuan("1200.00"), Some(Instalments::listed(3))),
        )
        .map(drop)
    }

    /// Opens a score, which needs a card, and rents with it.
    async fn rental(&self, service: ServiceId) -> Result<(), Error> {
        let bound = self.client.bind_card(&self.card("工资卡 Salary", 1188)).await?;
        let number = self.me.alias.replace("acc_", "TEA-SET-").to_uppercase();
        let ((), order) = tokio::try_join!(
            open_score_at(self.client, self.me.id, bound.at, Some(MONEY_FUND)),
            create_order(self.client, service, &number),
        )?;
        let confirm = ConfirmServiceOrderRequest {
            idempotency_key: self.key("confirm"),
            name: order.to_string(),
            customer_account: self.me.id.to_string(),
            password: String::new(),
        };
        self.client.service_order_call(&confirm).await?;
        let (name, amount_minor) = ("租金 Rent".to_owned(), 1_200);
        let complete = CompleteServiceOrderRequest {
            idempotency_key: self.key("complete"),
            name: order.to_string(),
            items: vec![ServiceItem { name, amount_minor, ..ServiceItem::default() }],
            discounts: Vec::new(),
            total_minor: amount_minor,
        };
        self.client.service_order_call(&complete).await.map(drop)
    }

    async fn charge(&self, memo: &str, price: Money) -> Result<ChargeId, Error> {
        let request = ChargeRequest::create(self.shop, price, false).with_memo(memo);
        let request = request.with_key(self.key(&format!("charge {memo}")));
        self.client.send_charge(&request).await?.charge.ok_or(Error::Unreadable("charge"))
    }

    /// A UnionPay number needs no check digit. Each customer gets different numbers, and therefore
    /// different bills.
    fn card(&self, label: &str, last_four: u16) -> NewCard {
        let holder: u32 = self.me.alias.bytes().map(u32::from).sum();
        let new = NewCard::new(self.me.id, "sim", format!("620000{holder:06}{last_four:04}"));
        new.with_label(label).with_key(self.key(label))
    }

    fn key(&self, step: &str) -> String {
        key(&format!("{} {step}", self.me.alias))
    }
}

async fn create_order(
    client: &Client,
    service: ServiceId,
    number: &str,
) -> Result<ServiceOrderId, Error> {
    let request = CreateServiceOrderRequest {
        idempotency_key: key(number),
        service: service.to_string(),
        out_order_no: number.to_owned(),
        risk_fund: Some(yuan("199.00").into()),
        description: "茶具租借 Tea set rental".to_owned(),
        ..CreateServiceOrderRequest::default()
    };
    client.create_service_order(&request).await
}

fn yuan(amount: &str) -> Money {
    Money::parse(amount, Currency::CNY).expect("a valid amount")
}
