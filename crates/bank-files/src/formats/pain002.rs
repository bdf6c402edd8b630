//! pain.002: the bank's answer to a payment order.

use super::fields::Fault;
use super::xml::Element;

#[derive(Debug, PartialEq, Eq)]
pub struct StatusReport {
    /// The status of the order as a whole. It applies to the payments that are not listed.
    pub order: Status,
    pub payments: Vec<Status>,
}

#[derive(Debug, PartialEq, Eq)]
pub struct Status {
    pub line: u64,
    pub reference: String,
    /// Such as `RJCT`. Empty if the file gives none.
    pub code: String,
    pub reason: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Pending,
    Settled,
    Rejected,
    /// The bank rejected a second copy. It may well pay the first.
    Duplicate,
}

impl Status {
    pub(crate) fn verdict(&self) -> Verdict {
        let is_duplicate = |word: &str| {
            matches!(word, "AM05" | "DU01" | "DU02" | "DU03" | "DU04" | "DU05" | "RF01")
                || word.to_uppercase().starts_with("DUPL")
        };
        match self.code.as_str() {
            "RJCT" if self.reason.split(' ').any(is_duplicate) => Verdict::Duplicate,
            "RJCT" | "CANC" => Verdict::Rejected,
            "ACSC" | "ACCC" => Verdict::Settled,
            _ => Verdict::Pending,
        }
    }
}

pub(super) fn read(report: Element<'_>) -> Result<StatusReport, Fault> {
    let reason = |it: Element<'_>| it.text(&["StsRsnInf/Rsn", "StsRsnInf/AddtlInf"]);
    let group = report.need("OrgnlGrpInfAndSts")?;
    let mut order = Status {
        line: group.line(),
        reference: group.need("OrgnlMsgId")?.content(),
        code: group.text(&["GrpSts"]),
        reason: reason(group),
    };
    let blocks = report.all("OrgnlPmtInfAndSts");
    // Our orders have one block, so its status is the order's.
    if let [block] = blocks[..]
        && let Some(code) = block.find("PmtInfSts")
        && order.code != "PART"
    {
        order.code = code.content();
        order.reason = format!("{} {}", reason(block), order.reason).trim().to_owned();
    }
    let mut payments = Vec::new();
    for block in blocks {
        for it in block.all("TxInfAndSts") {
            let code = it.find("TxSts").or(block.find("PmtInfSts")).or(group.find("GrpSts"));
            payments.push(Status {
                line: it.line(),
                reference: it
                    .need("OrgnlEndToEndId")
                    .or_else(|_| it.need("OrgnlInstrId"))?
                    .content(),
                code: code.map(Element::content).unwrap_or_default(),
                reason: crate::text::tidy(&[it, block, group].map(reason).join(" ")),
            });
        }
    }
    Ok(StatusReport { order, payments })
}
