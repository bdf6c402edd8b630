//! Reads a running loan, tries it, and builds the commands that import it.

use ledger::directory::is_name;
use ledger::{Command, Currency, Directory, Order, OrderId, Rejection, TenantId, Time, codec};
use products::BusinessDate;
use products::credit::line::{Autopay, ImportError, ImportedLoan, Pricing, RunningLoan};
use products::credit::order::{Action, Body, Import, LOAN_ID_BYTES_MAX, Terms};
use tonic::Status;

use crate::convert::credit::{LineId, money, required_instalments};
use crate::convert::fields::Fields;
use crate::convert::{Intent, Refusal, TenantContext, intent, invalid, untimed_key};
use crate::proto::v1;
use crate::status;

/// A valid request to import a loan.
#[derive(Clone, Debug)]
pub struct LoanImport {
    pub line: LineId,
    pub import: Import,
    /// The currency of its amounts.
    pub currency: Currency,
    due_after_days: u32,
    tenant: TenantId,
}

impl LoanImport {
    /// How the error of [`Self::changed`] gives its cause.
    pub const CHANGED: &'static str = "was imported with other figures";

    pub fn read(
        asked: &v1::ImportLoanRequest,
        context: TenantContext<'_>,
    ) -> Result<Self, Refusal> {
        let mut fields = Fields::of(context);
        let account = fields.account("account", &asked.account);
        if !is_name(&asked.product) {
            let why = invalid::text(&asked.product, "is malformed", "a name such as cash-loan");
            fields.wrong("product", why);
        }
        let id = loan_id(&asked.loan_id);
        if !(1..=LOAN_ID_BYTES_MAX).contains(&id.len()) || id.contains(char::is_control) {
            let expected = format!("1 to {LOAN_ID_BYTES_MAX} bytes without control characters");
            fields.wrong("loan_id", invalid::text(&id, "is not a valid id", expected));
        }
        let amount = fields.money(asked.amount.as_ref());
        let plan = required_instalments(&mut fields, asked.instalments);
        if plan.is_some_and(|plan| !matches!(plan.pricing, Pricing::Listed | Pricing::Agreed(_))) {
            let why = "cannot be imported; use listed, flat_fee, annuity or equal_principal";
            fields.wrong("instalments.pricing", why);
        }
        let start = asked.start_date.parse::<BusinessDate>().ok();
        if start.is_none() {
            fields.wrong(
                "start_date",
                invalid::text(&asked.start_date, "is not a date", "YYYY-MM-DD"),
            );
        }
        let bill_day = u8::try_from(asked.bill_day).ok().filter(|day| *day <= 31);
        if bill_day.is_none() {
            fields.wrong("bill_day", invalid::number(asked.bill_day, "1 to 31"));
        }
        let mut unsigned = |field, minor: i64| {
            if minor < 0 {
                fields.wrong(field, invalid::number(minor, "0 or more"));
            }
            minor.unsigned_abs()
        };
        let arrears = asked.arrears_minor.map(|minor| unsigned("arrears_minor", minor));
        let penalties = unsigned("penalties_minor", asked.penalties_minor);
        let ((account, (amount, currency)), (plan, start)) =
            fields.done(account.zip(amount).zip(plan.zip(start)))?;
        let loan = RunningLoan {
            principal: amount.minor(),
            periods: plan.periods,
            pricing: plan.pricing,
            start,
            bill_day: bill_day.filter(|day| *day > 0).unwrap_or(start.day_of_month()),
            paid_periods: u16::try_from(asked.paid_periods).unwrap_or(u16::MAX),
            arrears,
            penalties,
        };
        let line = LineId::new(account, &asked.product);
        let (due_after_days, tenant) = (asked.due_after_days, context.tenant);
        Ok(Self { line, import: Import { id, loan }, currency, due_after_days, tenant })
    }

    #[must_use]
    pub fn order(&self) -> OrderId {
        self.line.order(self.tenant)
    }

    /// The bookmark that ties the loan's id to its line. Other lines may be on other shards, so
    /// they cannot be checked directly.
    #[must_use]
    pub fn bookmark(&self) -> v1::CreateBookmarkRequest {
        let (name, content) = (format!("credit-import/{}", self.import.id), self.line.to_string());
        v1::CreateBookmarkRequest { name, content }
    }

    /// The bookmark that holds the loan as it was imported. Its line keeps only what is still owed.
    #[must_use]
    pub fn figures(&self) -> v1::CreateBookmarkRequest {
        let mut bytes = Vec::new();
        codec::put_cold(&self.import.loan, &mut bytes);
        let name = format!("credit-import-figures/{}", self.import.id);
        v1::CreateBookmarkRequest { name, content: hex::encode(bytes) }
    }

    /// The error for a loan that differs from its [figures](Self::figures).
    #[must_use]
    pub fn changed(&self) -> Refusal {
        let expected = "the figures of that import, and book later changes on the loan's line";
        Refusal::field("loan_id", invalid::text(&self.import.id, Self::CHANGED, expected))
    }

    /// The error for a loan whose id is tied to another line.
    #[must_use]
    pub fn taken_by(&self, line: &str) -> Refusal {
        let cause = format!("belongs to {line} since an earlier import");
        Refusal::field(
            "loan_id",
            invalid::text(&self.import.id, &cause, "that line, or another id"),
        )
    }

    /// What the import would do to an existing or a new line. `spendable` is what a late autopay
    /// would find in the wallet.
    pub fn preview(
        &self,
        order: Option<&Order>,
        spendable: u64,
        directory: &Directory,
        now: Time,
    ) -> Result<ImportedLoan, Status> {
        let line = match order {
            Some(order) => Body::as_of(
                order,
                now,
                spendable,
                directory.level(),
                products::LastRestore::of(directory, 0, now),
            )
            .map(|it| it.line)
            .ok_or(Rejection::InvalidCommand),
            None => self.terms().new_line(directory, now),
        };
        let line = line.map_err(|why| status::rejection(&why, false))?;
        // Autopay's consent does not cover this debt, and switching it off would make the borrower late.
        if line.autopay() != Autopay::Off {
            let why = format!(
                "the account's {} line has autopay; use another product, or have the borrower switch it off first",
                self.line.product
            );
            return Err(status::refusal(&Refusal::field("product", why)));
        }
        line.import(&self.import.loan).map(|(_, loan)| loan).map_err(|why| self.explain(why))
    }

    /// Refuses a loan whose due dates would move. A line has one bill for all its loans, so it cannot keep a loan's own.
    pub fn check_due_dates(&self, preview: &ImportedLoan) -> Result<(), Refusal> {
        let (due, stated) = (preview.last_due, self.due_after_days);
        let months = [Some(due), due.plus_months(-1)].into_iter().flatten();
        let mut ends = months.map(|date| date.month().day(self.import.loan.bill_day));
        let days = ends.find(|end| *end <= due).map_or(0, |end| due.days_since(end));
        if days == stated {
            return Ok(());
        }
        let why = format!(
            "the loan is due {stated} days after each period, but {} would make that {days}; use a product with `\"due\": {{\"after_days\": {stated}}}`, or state {days} if the contract says so",
            self.line.product
        );
        Err(Refusal::field("due_after_days", why))
    }

    /// Opens the line. It gets no limit, because an import grants no new credit.
    #[must_use]
    pub fn open_line(&self) -> Intent {
        let (order, currency, terms) = (self.order(), self.currency, self.terms().encode());
        intent(untimed_key(), self.tenant, Command::Make { order, currency, terms, seed: [0; 32] })
    }

    /// Imports the loan. Each call uses a new key, so that a stored rejection is not replayed after
    /// its cause is fixed.
    #[must_use]
    pub fn intent(&self) -> Intent {
        let action = Action::Import(Box::new(self.import.clone())).encode_in(Some(self.currency));
        intent(untimed_key(), self.tenant, Command::Act { order: self.order(), action })
    }

    #[must_use]
    pub fn view(&self, loan: ImportedLoan, already_imported: bool) -> v1::ImportedLoan {
        v1::ImportedLoan {
            plan: self.line.plan_name(loan.plan),
            already_imported,
            principal: money(self.currency, loan.principal),
            arrears: money(self.currency, loan.arrears),
            last_due_date: loan.last_due.to_string(),
        }
    }

    fn terms(&self) -> Terms {
        let (LineId { account, product }, bill_day) =
            (self.line.clone(), self.import.loan.bill_day);
        Terms { account, product, bill_day, decision: "import".to_owned(), limit: 0 }
    }

    fn explain(&self, error: ImportError) -> Status {
        let RunningLoan { start, bill_day, paid_periods, arrears, penalties, .. } =
            self.import.loan;
        let shown = |minor| invalid::amount(minor, self.currency);
        let (field, why) = match error {
            ImportError::Refused(refusal) => return status::rejection(&refusal.into(), false),
            ImportError::Start(today) => {
                ("start_date", format!("{start} is in the future; use {today} or earlier"))
            }
            ImportError::BillDay(day) => (
                "bill_day",
                format!(
                    "{bill_day} is not the billing day of the account's line; use {day}, or another product"
                ),
            ),
            ImportError::PaidPeriods(most) => (
                "paid_periods",
                format!(
                    "{paid_periods} is too many for a running loan that began on {start}; use 0 to {most}"
                ),
            ),
            ImportError::Arrears(least, most) => {
                let range = if least == most {
                    shown(most)
                } else {
                    format!("{} to {}", shown(least), shown(most))
                };
                let arrears = shown(arrears.unwrap_or_default());
                (
                    "arrears_minor",
                    format!(
                        "{arrears} does not fit {paid_periods} paid periods, which leave {range}; correct either, and state penalties apart"
                    ),
                )
            }
            ImportError::Penalties => (
                "penalties_minor",
                format!(
                    "{} is out of range for this loan; only one in arrears has penalties, and they stay within the product's cost cap",
                    shown(penalties)
                ),
            ),
            ImportError::LaterDebt => (
                "paid_periods",
                format!(
                    "{paid_periods} leaves unpaid periods that are older than other debt of the account's line; use another product"
                ),
            ),
        };
        status::refusal(&Refusal::field(field, why))
    }
}

/// Normalizes the id, because spreadsheets change the case of text and drop leading zeros.
fn loan_id(text: &str) -> String {
    let id = text.trim().to_ascii_uppercase();
    if id.starts_with('0') && id.bytes().all(|byte| byte.is_ascii_digit()) {
        return format!("{:0>1}", id.trim_start_matches('0'));
    }
    id
}
