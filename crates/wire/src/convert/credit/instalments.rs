//! Instalment terms and schedules.

use std::num::NonZeroU64;

use ledger::{Currency, TenantId};
use products::credit::line::Pricing;
use products::credit::order::Instalments;
use products::credit::{
    AnnualRate, DayCount, Division, Model, PERIODS_MAX, Parts, Period, Remainder, Rounding, Terms,
    TermsError,
};
use products::{BusinessDate, Rate};

use super::views::money;
use crate::convert::fields::Fields;
use crate::convert::{Refusal, invalid};
use crate::proto::v1::{self, InstalmentPricing as Kind};

/// Reads the field `instalments`, which must be set.
pub(in crate::convert) fn required(
    fields: &mut Fields<'_>,
    terms: Option<v1::InstalmentTerms>,
) -> Option<Instalments> {
    let terms = terms.unwrap_or_default();
    let periods = u16::try_from(terms.periods).ok().filter(|it| (1..=PERIODS_MAX).contains(it));
    if periods.is_none() {
        let why = invalid::required_number(terms.periods, format_args!("1 to {PERIODS_MAX}"));
        fields.wrong("instalments.periods", why);
    }
    Some(Instalments { pricing: pricing(fields, terms)?, periods: periods? })
}

/// Reads the field `instalments`, if it is set.
pub(in crate::convert) fn optional(
    fields: &mut Fields<'_>,
    terms: Option<v1::InstalmentTerms>,
) -> Option<Instalments> {
    terms.and_then(|terms| required(fields, Some(terms)))
}

/// A plan's terms, in the form that a request uses.
pub(in crate::convert) fn shown_instalments(plan: Instalments) -> v1::InstalmentTerms {
    let (kind, rate, days) = match plan.pricing {
        Pricing::Listed => (Kind::Listed, None, None),
        Pricing::MerchantPaid => (Kind::MerchantPaid, None, None),
        Pricing::Daily => (Kind::Daily, None, None),
        Pricing::Agreed(Model::FlatFee(rate)) => (Kind::FlatFee, Some(rate), None),
        Pricing::Agreed(Model::Annuity(rate, days)) => (Kind::Annuity, Some(rate), Some(days)),
        Pricing::Agreed(Model::EqualPrincipal(rate, days)) => {
            (Kind::EqualPrincipal, Some(rate), Some(days))
        }
    };
    let day_count = match days {
        None => v1::DayCount::Unspecified,
        Some(DayCount::Thirty360) => v1::DayCount::Thirty360,
        Some(DayCount::Actual365) => v1::DayCount::Actual365,
        Some(DayCount::ActualActual) => v1::DayCount::ActualActual,
    };
    v1::InstalmentTerms {
        periods: plan.periods.into(),
        pricing: kind.into(),
        rate_ppm: rate.map(Rate::ppm),
        day_count: day_count.into(),
    }
}

fn pricing(fields: &mut Fields<'_>, terms: v1::InstalmentTerms) -> Option<Pricing> {
    let Ok(kind) = Kind::try_from(terms.pricing) else {
        fields.wrong("instalments.pricing", invalid::choice(terms.pricing, "a listed value"));
        return None;
    };
    let has_days = matches!(kind, Kind::Annuity | Kind::EqualPrincipal);
    if terms.day_count != 0 && (!has_days || terms.day_count() == v1::DayCount::Unspecified) {
        fields.wrong("instalments.day_count", "is unknown, or not for this pricing; omit it");
    }
    let days = match terms.day_count() {
        v1::DayCount::Unspecified | v1::DayCount::Thirty360 => DayCount::Thirty360,
        v1::DayCount::Actual365 => DayCount::Actual365,
        v1::DayCount::ActualActual => DayCount::ActualActual,
    };
    let (field, rate) = ("instalments.rate_ppm", terms.rate_ppm.and_then(Rate::from_ppm));
    match (has_days || kind == Kind::FlatFee, terms.rate_ppm, rate) {
        (true, None, _) => fields.wrong(field, "missing; send a rate, such as 49000 for 4.9%"),
        (true, Some(ppm), None) => fields.wrong(field, invalid::number(ppm, "0 to 1000000")),
        (false, Some(_), _) => fields.wrong(field, "the product sets this price; omit it"),
        (true, Some(_), Some(_)) | (false, None, _) => {}
    }
    Some(match kind {
        Kind::Unspecified | Kind::Listed => Pricing::Listed,
        Kind::MerchantPaid => Pricing::MerchantPaid,
        Kind::Daily => Pricing::Daily,
        Kind::FlatFee => Pricing::Agreed(Model::FlatFee(rate?)),
        Kind::Annuity => Pricing::Agreed(Model::Annuity(rate?, days)),
        Kind::EqualPrincipal => Pricing::Agreed(Model::EqualPrincipal(rate?, days)),
    })
}

pub fn instalment_quote(
    asked: &v1::GetInstalmentQuoteRequest,
    today: BusinessDate,
) -> Result<v1::InstalmentSchedule, Refusal> {
    let mut fields = Fields::of(TenantId(0));
    let currency = fields.currency("currency_code", &asked.currency_code);
    let principal = fields.amount("principal_minor", asked.principal_minor);
    let plan = required(&mut fields, asked.instalments);
    let mut date = |field: &'static str, text: &str| {
        let wrong = |_| fields.wrong(field, invalid::text(text, "is not a date", "YYYY-MM-DD"));
        (!text.is_empty()).then(|| text.parse::<BusinessDate>().map_err(wrong).ok())?
    };
    let start = date("start_date", &asked.start_date).unwrap_or(today);
    let first_due = date("first_due_date", &asked.first_due_date);
    let ((currency, principal), plan) = fields.done(currency.zip(principal).zip(plan))?;
    let Pricing::Agreed(model) = plan.pricing else {
        let why = "needs a line; use flat_fee, annuity or equal_principal";
        return Err(Refusal::field("instalments.pricing", why));
    };
    let division = Division {
        rounding: if asked.half_even.unwrap_or(true) {
            Rounding::HalfEven
        } else {
            Rounding::HalfUp
        },
        parts: if asked.nearest_parts { Parts::Nearest } else { Parts::Floor },
        remainder: if asked.remainder_first { Remainder::First } else { Remainder::Last },
        unit: NonZeroU64::new(asked.unit_minor.into()).unwrap_or(NonZeroU64::MIN),
    };
    let terms = Terms { principal, periods: plan.periods, model, start, first_due, division };
    let periods = terms.schedule().map_err(|why| {
        let field = match why {
            TermsError::Periods(_) => "instalments.periods",
            TermsError::FirstDue(..) => "first_due_date",
            TermsError::Calendar(_) => "start_date",
        };
        Refusal::field(field, why.to_string().split_once(": ").unwrap_or_default().1.to_owned())
    })?;
    Ok(schedule(&periods, terms.annual_rate(&periods), currency))
}

pub(super) fn schedule(
    all: &[Period],
    rate: AnnualRate,
    currency: Currency,
) -> v1::InstalmentSchedule {
    let cost = all.iter().flat_map(|it| [it.interest, it.fee]).fold(0, u64::saturating_add);
    v1::InstalmentSchedule {
        periods: periods(all, currency),
        total_cost: money(currency, cost),
        apr_simple_percent: rate.simple_percent.to_string(),
        apr_compound_percent: rate.compound_percent.to_string(),
    }
}

pub(super) fn periods(all: &[Period], currency: Currency) -> Vec<v1::InstalmentPeriod> {
    let view = |(number, period): (u32, &Period)| v1::InstalmentPeriod {
        number,
        due_date: period.due.to_string(),
        principal: money(currency, period.principal),
        interest: money(currency, period.interest),
        fee: money(currency, period.fee),
        payment: money(currency, period.payment()),
    };
    (1..).zip(all).map(view).collect()
}
