//! pain.002: the bank's answer to a payment order.

use client::Currency;

use super::fields::{self, Fault, reference};
use super::xml::Element;
use crate::day::Day;
use crate::text::{clip, squeeze, tidy};

/// Each payment repeats the reason of its order.
const REASON_BYTES_MAX: usize = 500;
/// The reasons that lie in a payment's accounts, banks or addresses, and so stop every copy of it. Any other, such as a
/// past date or a lack of funds, may concern only a second copy of an order whose first the bank pays.
const FINAL_REASONS: [&str; 16] = [
    "AC01", "AC02", "AC03", "AC04", "AC05", "AC07", "BE04", "CNOR", "DNOR", "MD07", "RC01", "RC03",
    "RC04", "RR01", "RR02", "RR03",
];
/// What a message, a block or a payment may have that is read, or harmless.
const ELEMENTS: &str = "OrgnlMsgId OrgnlMsgNmId OrgnlCreDtTm OrgnlNbOfTxs OrgnlCtrlSum GrpSts StsRsnInf NbOfTxsPerSts \
    OrgnlPmtInfId PmtInfSts TxInfAndSts StsId OrgnlInstrId OrgnlEndToEndId OrgnlUETR TxSts ChrgsInf TrckrData AccptncDtTm \
    AcctSvcrRef ClrSysRef OrgnlTxRef";

#[derive(Debug, PartialEq, Eq)]
pub struct StatusReport {
    pub created: Option<Day>,
    /// The status of the order as a whole. It applies to the payments that are not listed.
    pub order: Status,
    pub payments: Vec<Status>,
    /// How many payments the order has, by the report.
    pub(crate) count: Option<usize>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Status {
    pub line: u64,
    /// Empty if the file gives none.
    pub reference: String,
    /// Such as `RJCT`. Empty if the file gives none.
    pub code: String,
    /// The reasons' codes and texts.
    pub reason: String,
    reason_codes: Vec<String>,
    /// The amount and, for a payment, the currency, if the file repeats them.
    amount: Option<(String, String)>,
    /// The ids that the file gives to its message and its block.
    orders: Vec<String>,
    /// The payee's account, if the file repeats it.
    pub(crate) account: String,
    is_contradicted: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The bank has the order, and nothing speaks against it.
    Pending,
    Settled,
    /// For a reason that stops every copy of the payment.
    Rejected,
    /// A person must look at it, for this reason.
    Unclear(&'static str),
}

impl Verdict {
    pub(crate) const CONTRADICTED: Self =
        Self::Unclear("the status report is not understood, or contradicts itself or the order");
}

impl Status {
    pub(crate) fn verdict(&self) -> Verdict {
        let is_final = |code: &String| FINAL_REASONS.contains(&code.as_str());
        let has_final = self.reason_codes.iter().any(is_final);
        match self.code.as_str() {
            _ if self.is_contradicted => Verdict::CONTRADICTED,
            "RJCT" if has_final && self.reason_codes.iter().all(is_final) => Verdict::Rejected,
            "RJCT" | "CANC" => Verdict::Unclear("the bank may have refused only a second copy"),
            "RVNM" | "RVMC" | "RVNA" => {
                Verdict::Unclear("the bank could not verify the payee's name")
            }
            _ if has_final => Verdict::CONTRADICTED,
            "ACSC" | "ACCC" => Verdict::Settled,
            "" | "RCVD" | "PDNG" | "PATC" | "RCVC" | "RVCM" => Verdict::Pending,
            _ if self.is_acceptance() => Verdict::Pending,
            _ => Verdict::Unclear("the bank's status is not known"),
        }
    }

    /// Whether the file names this order, and no other.
    pub(crate) fn is_about(&self, order: &str) -> bool {
        !self.orders.is_empty() && self.orders.iter().all(|it| it == order)
    }

    pub(crate) fn may_have_amount(&self, minor: i128, currency: Currency) -> bool {
        self.amount.as_ref().is_none_or(|(amount, code)| {
            (code.is_empty() || code == currency.code())
                && fields::amount(amount, currency) == Ok(minor)
        })
    }

    pub(crate) fn is_acceptance(&self) -> bool {
        matches!(&*self.code, "ACTC" | "ACCP" | "ACFC" | "ACSP" | "ACWC" | "ACSC" | "ACCC" | "PART")
    }

    /// Whether it says that some payments have failed, without saying which.
    pub(crate) fn is_mixed(&self) -> bool {
        matches!(&*self.code, "PART" | "RVCM")
    }

    /// The status of a part of what this one is about. What the part does not say, it inherits.
    fn within(&self, element: Element<'_>, tag: &str) -> Self {
        let own = Some(clip(&element.text(&[tag]), 35).to_owned()).filter(|it| !it.is_empty());
        let reason = element.text(&["StsRsnInf/Rsn", "StsRsnInf/AddtlInf"]);
        let codes = element.all("StsRsnInf/Rsn").into_iter().map(Element::content);
        let inherited = self.reason_codes.iter().filter(|_| self.code == "RJCT").cloned();
        let mut reason_codes: Vec<_> =
            codes.chain(inherited).map(|it| clip(&it, 35).to_owned()).collect();
        reason_codes.sort();
        reason_codes.dedup();
        reason_codes.truncate(FINAL_REASONS.len() + 1);
        let order = reference(&element.text(&["OrgnlMsgId", "OrgnlPmtInfId"]));
        let order = Some(order).filter(|it| !it.is_empty());
        let has_unknown = element
            .children()
            .iter()
            .any(|it| !ELEMENTS.split(' ').any(|known| known == it.name()));
        let is_paid = |code: &str| matches!(code, "ACSC" | "ACCC");
        let is_contradicted = match &own {
            Some(own) if *own == self.code => false,
            Some(own) if self.code == "RJCT" => is_paid(own),
            Some(own) => {
                own == "RJCT" && is_paid(&self.code)
                    || matches!(self.verdict(), Verdict::Unclear(_))
            }
            None => is_paid(&self.code) && !reason.is_empty(),
        };
        Self {
            line: element.line(),
            code: own.unwrap_or_else(|| self.code.clone()),
            reason: clip(&tidy(&format!("{reason} {}", self.reason)), REASON_BYTES_MAX).to_owned(),
            reason_codes,
            orders: self.orders.iter().cloned().chain(order).collect(),
            account: squeeze(
                &element.text(&["OrgnlTxRef/CdtrAcct/Id/IBAN", "OrgnlTxRef/CdtrAcct/Id/Othr/Id"]),
            ),
            is_contradicted: is_contradicted || self.is_contradicted || has_unknown,
            ..Self::default()
        }
    }
}

impl StatusReport {
    /// Whether the bank has accepted the order, or a part of it.
    pub(crate) fn accepts(&self) -> bool {
        self.payments.iter().chain([&self.order]).any(Status::is_acceptance)
    }
}

pub(super) fn read(report: Element<'_>) -> Result<StatusReport, Fault> {
    let group = report.need("OrgnlGrpInfAndSts")?;
    let kind = group.text(&["OrgnlMsgNmId"]).to_lowercase();
    // It may answer a request to recall the payments.
    let is_contradicted = kind.contains("camt") || kind.contains("pain.007");
    let whole = Status { is_contradicted, ..Status::default() }.within(group, "GrpSts");
    let (blocks, mut payments) = (report.all("OrgnlPmtInfAndSts"), Vec::new());
    let mut order = whole.clone();
    for &element in &blocks {
        let (block, lines) = (whole.within(element, "PmtInfSts"), element.all("TxInfAndSts"));
        for &it in &lines {
            let ids = ["OrgnlEndToEndId", "OrgnlInstrId"].map(|tag| reference(&it.text(&[tag])));
            let amount = it
                .find("OrgnlTxRef/Amt/InstdAmt")
                .or_else(|| it.find("OrgnlTxRef/Amt/EqvtAmt/Amt"));
            let status = block.within(it, "TxSts");
            // Our orders have the same reference in both.
            let names_two = ids.iter().all(|it| it.starts_with("PY")) && ids[0] != ids[1];
            payments.push(Status {
                reference: ids.into_iter().find(|it| !it.is_empty()).unwrap_or_default(),
                amount: amount.map(|it| (it.content(), squeeze(it.attribute("Ccy")))),
                is_contradicted: status.is_contradicted || status.is_mixed() || names_two,
                ..status
            });
        }
        // Our orders have one block, so its status is the order's.
        if blocks.len() == 1 && !whole.is_mixed() {
            order = block;
        } else if lines.is_empty() {
            payments.push(block);
        }
    }
    let mut totals = Vec::from_iter(group.text(&["OrgnlNbOfTxs"]).parse::<usize>().ok());
    for level in blocks.iter().chain([&group]) {
        let counts = level.all("NbOfTxsPerSts");
        let count = |it: &Element<'_>| it.text(&["DtldNbOfTxs"]).parse().unwrap_or(usize::MAX);
        // The order's status holds for the payments that are not named only if no count says otherwise.
        let is_disputed = counts.iter().any(|it| {
            let own = Status { code: it.text(&["DtldSts"]), ..Status::default() };
            let is_harmless = order.verdict() == Verdict::Pending
                && matches!(own.verdict(), Verdict::Pending | Verdict::Settled);
            let named = payments.iter().filter(|it| it.code == own.code).count();
            own.code != order.code && !is_harmless && count(it) > named
        });
        order.is_contradicted |= is_disputed;
        if blocks.len() <= 1 && !counts.is_empty() {
            totals.push(counts.iter().map(count).fold(0, usize::saturating_add));
        }
    }
    let is_explained = payments.iter().any(|it| !it.is_acceptance() && it.code != "RCVC");
    order.is_contradicted |= order.is_mixed() && !is_explained;
    order.reference = group.need("OrgnlMsgId")?.content();
    order.amount = group.find("OrgnlCtrlSum").map(|it| (it.content(), String::new()));
    let created = Day::parse(&report.text(&["GrpHdr/CreDtTm"])).ok();
    let count = totals.into_iter().min();
    Ok(StatusReport { created, order, payments, count })
}
