//! Consumer credit: lines, bills, instalments and arrears.
//!
//! Build a [`CreditRequest`], show the customer its quote, and then send the same request.
//!
//! ```no_run
//! # use paycore_client::*;
//! # async fn buy(client: Client, lin: AccountId, charge: ChargeId, price: Money) -> Result<(), Error> {
//! use paycore_client::credit::{CreditRequest, Instalments, LineId};
//!
//! let purchase = CreditRequest::pay(LineId::pay_later(lin), charge, price, Some(Instalments::listed(12)));
//! let schedule = client.credit_quote(&purchase).await?.schedule;
//! client.credit(&purchase).await?;
//! # Ok(())
//! # }
//! ```

mod applications;
mod calls;
mod instalments;
mod request;
mod servicing;

pub use applications::NewApplication;
pub use calls::minor;
pub use instalments::Instalments;
pub use request::CreditRequest;
pub use servicing::PurchaseRefund;
pub use wire::convert::credit::LineId;
pub use wire::proto::v1::{
    CreditActivity, CreditActivityKind, CreditActivityState, CreditAutopay, CreditBill,
    CreditBillPart, CreditBillPartKind, CreditBillState, CreditCase, CreditCaseKind, CreditDebt,
    CreditDebtKind, CreditDebts, CreditDispute, CreditEventData, CreditInstalmentFee, CreditLine,
    CreditLineState, CreditMark, CreditMarkKind, CreditPlan, CreditPlanState, CreditQuote,
    CreditRates, CreditReceipt, CreditReport, CreditRestructuringRequest, CreditTotal, DayCount,
    GetInstalmentQuoteRequest, InstalmentPeriod, InstalmentSchedule, ItemizedCreditBill,
};
pub use wire::proto::v1::{CreditApplication, CreditApplicationReason, CreditApplicationState};
