//! The questions that only the operator can answer before a raise of the feature level.
//!
//! A question is open as long as the directory shows its cause. The operator either removes the
//! cause with an ordinary command, or accepts the consequence in the request for the raise. One answer,
//! `keep-methods:N`, cannot be stored below its level, so it is [written after the raise](decisions).
//!
//! They are checked before the raise is proposed, and not in apply. A refused raise must leave no
//! log entry: after a rollback, the earlier release would replay that entry as a raise.

use std::collections::BTreeSet;

use ledger::directory::{Name, Record};
use ledger::{Currency, Directory, Feature, Setting, TenantId, Time};
use products::tables::LIMIT_CURRENCIES;

use crate::convert::{FieldViolation, Intent, Refusal, direct, untimed_key};

/// The field of the request that has the answers.
const ACCEPT: &str = "accept";

/// The two answers about a tenant's verification methods, before its number.
const KEEP_METHODS: &str = "keep-methods:";
const END_METHODS: &str = "end-methods:";

/// Lists the open questions of one kind, given the tenants that may have rules of their own.
type Ask = fn(&Directory, &BTreeSet<TenantId>) -> Vec<Question>;

/// Each kind of question, with the feature whose raise asks it.
const QUESTIONS: [(Feature, Ask); 5] = [
    (Feature::UniformRules, lending_caps),
    (Feature::UniformRules, tenant_pairs),
    (Feature::UniformRules, unbound_consent),
    (Feature::EnabledMethods, attested_methods),
    (Feature::CurrencyLimits, other_currencies),
];

#[derive(Debug)]
struct Question {
    /// The word that accepts the consequence.
    answer: String,
    /// The cause, and the choices. The last one is to accept, so the flag completes the sentence.
    text: String,
}

/// Checks that every question of a raise to `level` is answered. `None` while the cluster is still
/// listing its tenants after an earlier raise, so that the questions are not known yet. `has_passwords` says
/// whether the topology has a password secret.
#[must_use]
pub fn check(
    directory: &Directory,
    level: u32,
    accept: &[String],
    has_passwords: bool,
) -> Option<Result<(), Refusal>> {
    let is_new = |feature: Feature| feature.is_on_at(level) && !directory.has(feature);
    let kinds: Vec<_> = QUESTIONS.iter().filter(|(feature, _)| is_new(*feature)).collect();
    // A retry of a raise that has taken effect still carries its answers.
    if kinds.is_empty() {
        return Some(Ok(()));
    }
    let tenants = directory.tenants_with_settings()?;
    let mut questions: Vec<_> =
        kinds.iter().flat_map(|(_, ask)| ask(directory, &tenants)).collect();
    questions.extend((is_new(Feature::KeyedOwners) && !has_passwords).then(unkeyed_owners));
    Some(check_answers(&questions, accept))
}

/// The requests that record the answers, once the raise to `level` is over. They can be repeated.
pub fn decisions(level: u32, accept: &[String]) -> impl Iterator<Item = Intent> {
    let kept = accept.iter().filter_map(|answer| keeping_tenant(answer));
    kept.filter(move |_| Feature::EnabledMethods.is_on_at(level)).map(|tenant| {
        direct(untimed_key(), TenantId(0), Name::KeptMethods(tenant), Record::Allowed)
    })
}

fn keeping_tenant(answer: &str) -> Option<TenantId> {
    answer.strip_prefix(KEEP_METHODS)?.parse().ok().map(TenantId)
}

fn check_answers(questions: &[Question], accept: &[String]) -> Result<(), Refusal> {
    let asked: BTreeSet<_> = questions.iter().map(|question| &question.answer).collect();
    let mut given: BTreeSet<_> = accept.iter().filter(|it| keeping_tenant(it).is_none()).collect();
    for TenantId(number) in accept.iter().filter_map(|it| keeping_tenant(it)) {
        let other = format!("{END_METHODS}{number}");
        if accept.contains(&other) {
            let why = format!("\"{KEEP_METHODS}{number}\" contradicts {other:?}; omit one of them");
            return Err(Refusal::field(ACCEPT, why));
        }
        given.extend(asked.get(&other).copied());
    }
    if let Some(stray) = given.difference(&asked).next() {
        return Err(Refusal::field(ACCEPT, format!("{stray:?} answers no open question; omit it")));
    }
    let open = questions.iter().filter(|question| !given.contains(&question.answer));
    let open = open.map(|Question { answer, text }| FieldViolation {
        field: ACCEPT.into(),
        description: format!("{text} `--accept {answer}`").into(),
    });
    let open: Vec<_> = open.collect();
    if open.is_empty() { Ok(()) } else { Err(Refusal::Unanswered(open)) }
}

/// A tenant without reported use is asked too: an old loan counts only from its next bill, and an
/// unused credit line never does.
fn lending_caps(directory: &Directory, tenants: &BTreeSet<TenantId>) -> Vec<Question> {
    let lent_without_cap = |tenant: TenantId| {
        directory.lending_currencies(tenant).filter(move |it| {
            directory.lending_used(tenant, *it) > 0
                && directory.get(&Name::LendingCap(tenant, *it)).is_none()
        })
    };
    // The first cap in any currency ends the exemption in all, but decides only that currency.
    let is_uncapped = |tenant: TenantId| {
        let is_exempt = directory.lending_cap(tenant, Currency::CNY).is_none();
        directory.counts_lending(tenant) && (is_exempt || lent_without_cap(tenant).next().is_some())
    };
    let ask = |tenant: TenantId| {
        let mut currencies: Vec<_> = lent_without_cap(tenant).collect();
        if currencies.is_empty() {
            currencies.push(Currency::CNY);
        }
        let TenantId(number) = tenant;
        let command =
            |it| format!("`paycore treasury cap {number} AMOUNT --currency {it} --lending`");
        let commands = currencies.into_iter().map(command).collect::<Vec<_>>().join(" and ");
        Question {
            answer: format!("no-lending:{number}"),
            text: format!(
                "tenant {number} lacks a lending cap; set one with {commands}, or let it lend nothing without one with"
            ),
        }
    };
    tenants.iter().copied().filter(|tenant| is_uncapped(*tenant)).map(ask).collect()
}

/// Only a cluster from level 1 is open without a record. There, `tenants open` changes nothing and
/// so leaves none.
fn tenant_pairs(directory: &Directory, _: &BTreeSet<TenantId>) -> Vec<Question> {
    let is_undecided = !directory.isolates_tenants() && directory.get(&Name::AllTenants).is_none();
    let question = is_undecided.then(|| Question {
        answer: "open-tenants".to_owned(),
        text: "all tenants may pay each other; run `paycore tenants allow A B` for each pair that \
               should, and then `paycore tenants isolate`, or keep it so with"
            .to_owned(),
    });
    question.into_iter().collect()
}

fn unbound_consent(directory: &Directory, tenants: &BTreeSet<TenantId>) -> Vec<Question> {
    let relying = tenants.iter().filter(|it| directory.is_on(Setting::UnboundConsent, **it));
    let ask = |TenantId(number): &TenantId| Question {
        answer: format!("bound-consent:{number}"),
        text: format!(
            "tenant {number} may give a customer's consent with a password check, which the raise ends; \
             once its programs send the password in the request and name the credit line, confirm with"
        ),
    };
    relying.map(ask).collect()
}

/// The directory does not know the accounts' currencies, so every cluster is asked.
fn other_currencies(directory: &Directory, _: &BTreeSet<TenantId>) -> Vec<Question> {
    let is_undecided = directory.table_at(LIMIT_CURRENCIES, Time(u64::MAX)).is_none();
    let question = is_undecided.then(|| Question {
        answer: "cny-only".to_owned(),
        text: format!(
            "after the raise, a customer pays in another currency than CNY only once the table `{LIMIT_CURRENCIES}` converts \
             the limits to it; publish that table, or confirm that no customer does with"
        ),
    });
    question.into_iter().collect()
}

fn unkeyed_owners() -> Question {
    Question {
        answer: "no-owners".to_owned(),
        text: "the topology has no `[passwords]`, without which a call that makes an `owner` one person gets NOT_CONFIGURED after the raise; \
               add that section and restart the gateways, or confirm that no program uses owners with"
            .to_owned(),
    }
}

/// A tenant needs no record, so the last question covers those that the directory does not know.
fn attested_methods(directory: &Directory, tenants: &BTreeSet<TenantId>) -> Vec<Question> {
    let named = directory.changes(0).filter_map(|(_, name, record)| match (name, record) {
        (Name::Tenant(tenant), Record::Tenant(_)) | (Name::ProtectedByDefault(tenant), _) => {
            Some(*tenant)
        }
        (_, Record::ApiKey(key)) => Some(key.tenant),
        _ => None,
    });
    let known: BTreeSet<_> = named.chain(tenants.iter().copied()).chain([TenantId(0)]).collect();
    let ask = |TenantId(number)| Question {
        answer: format!("{END_METHODS}{number}"),
        text: format!(
            "tenant {number} may spend from its wallets by attesting a face, a fingerprint or a one-time code; \
             answer `{KEEP_METHODS}{number}` if their owners have agreed to that, or let each enable it with the password with"
        ),
    };
    let others = Question {
        answer: format!("{END_METHODS}others"),
        text: format!(
            "a tenant that only a key file names may do the same; answer `{KEEP_METHODS}N` for each whose \
             customers have agreed, and confirm the rest with"
        ),
    };
    known.into_iter().map(ask).chain([others]).collect()
}

#[cfg(test)]
mod tests {
    use ledger::feature::{LEVEL_4, LEVEL_5, LEVEL_6};

    use super::*;

    const SHOP: TenantId = TenantId(7);

    fn set(directory: &mut Directory, name: Name, record: Record) {
        directory.take(name, directory.version().saturating_add(1), record);
    }

    /// A cluster at level 5 whose tenants 0 and 7 date from its first level.
    fn begun_at(level: u32) -> Directory {
        let mut directory = Directory::default();
        if Feature::TenantIsolation.is_on_at(level) {
            set(&mut directory, Name::AllTenants, Record::AllowedUntil(Time(0)));
        }
        for tenant in [TenantId(0), SHOP].into_iter().filter(|_| level != LEVEL_5) {
            set(&mut directory, Name::EarlierTenant(Some(tenant)), Record::Level(level));
        }
        set(&mut directory, Name::Level, Record::Level(LEVEL_5));
        directory
    }

    /// The answers that a raise to level 6 still waits for, besides those that every raise needs.
    fn missing(directory: &Directory, accept: &[&str]) -> Vec<String> {
        let mut answers = all_missing(directory, accept);
        answers.retain(|answer| !answer.starts_with(END_METHODS) && answer != "cny-only");
        answers
    }

    fn all_missing(directory: &Directory, accept: &[&str]) -> Vec<String> {
        let accept: Vec<_> = accept.iter().map(|it| (*it).to_owned()).collect();
        let refusal = check(directory, LEVEL_6, &accept, true).unwrap().err();
        let answer = |it: FieldViolation| {
            it.description.rsplit("--accept ").next().unwrap().trim_end_matches('`').to_owned()
        };
        refusal.iter().flat_map(Refusal::violations).map(answer).collect()
    }

    #[test]
    fn only_what_is_undecided_is_asked() {
        let all = ["no-lending:7", "open-tenants", "bound-consent:0", "bound-consent:7"];
        assert_eq!(missing(&begun_at(1), &[]), all);
        assert_eq!(missing(&begun_at(2), &[]), [all[0], all[2], all[3]]);
        assert_eq!(missing(&begun_at(3), &[]), [all[0]]);
        for level in [LEVEL_4, LEVEL_5] {
            let mut directory = begun_at(level);
            set(&mut directory, Name::AllTenants, Record::Allowed);
            assert_eq!(missing(&directory, &[]), [""; 0]);
            set(&mut directory, Name::Setting(SHOP, Setting::UnboundConsent), Record::Switch(true));
            assert_eq!(missing(&directory, &[]), [all[3]]);
        }
    }

    #[test]
    fn a_command_answers_as_well_as_the_request() {
        let mut directory = begun_at(1);
        set(&mut directory, Name::LendingCap(SHOP, Currency::CNY), Record::Number(0));
        set(&mut directory, Name::AllTenants, Record::AllowedUntil(Time(9)));
        assert_eq!(missing(&directory, &["bound-consent:0"]), ["bound-consent:7"]);
        assert_eq!(missing(&directory, &["bound-consent:0", "bound-consent:7"]), [""; 0]);
    }

    #[test]
    fn each_currency_in_use_gets_its_command() {
        let mut directory = begun_at(3);
        let dollars = Currency::from_code("USD").unwrap();
        set(&mut directory, Name::LendingUsed(SHOP, dollars), Record::Number(5));
        let refusal = check(&directory, LEVEL_6, &[], true).unwrap().unwrap_err().to_string();
        assert!(refusal.contains("cap 7 AMOUNT --currency USD --lending"), "{refusal}");
        set(&mut directory, Name::LendingCap(SHOP, Currency::CNY), Record::Number(9));
        assert_eq!(missing(&directory, &[]), ["no-lending:7"], "a cap in another currency");
        set(&mut directory, Name::LendingCap(SHOP, dollars), Record::Number(9));
        assert_eq!(missing(&directory, &[]), [""; 0]);
    }

    #[test]
    fn a_stray_answer_is_refused_unless_the_raise_is_over() {
        let (mut directory, accept) = (begun_at(LEVEL_5), ["no-lending:7".to_owned()]);
        let refusal = check(&directory, LEVEL_6, &accept, true).unwrap().unwrap_err().to_string();
        assert!(refusal.contains("answers no open question"), "{refusal}");
        set(&mut directory, Name::Level, Record::Level(LEVEL_6));
        assert_eq!(check(&directory, LEVEL_6, &accept, true), Some(Ok(())));
    }

    #[test]
    fn a_cluster_without_a_password_secret_is_asked_about_owners() {
        let mut accept =
            ["end-methods:0", "end-methods:others", "cny-only"].map(str::to_owned).to_vec();
        let without =
            |accept: &[String]| check(&begun_at(LEVEL_5), LEVEL_6, accept, false).unwrap();
        assert!(without(&accept).unwrap_err().to_string().contains("--accept no-owners"));
        accept.push("no-owners".to_owned());
        assert_eq!(without(&accept), Ok(()));
    }

    #[test]
    fn other_currencies_are_asked_about_until_a_table_converts_them() {
        let mut directory = begun_at(LEVEL_5);
        let accept = ["end-methods:0", "end-methods:others"];
        assert_eq!(all_missing(&directory, &accept), ["cny-only"]);
        let table = Record::Table(r#"{"scale_ppm": {"USD": 140000}}"#.to_owned());
        set(&mut directory, Name::Table(LIMIT_CURRENCIES.to_owned(), Time(9)), table);
        assert_eq!(all_missing(&directory, &accept), [""; 0]);
    }

    #[test]
    fn the_questions_wait_for_the_census() {
        let mut directory = begun_at(LEVEL_4);
        set(&mut directory, Name::EarlierTenant(None), Record::Level(LEVEL_4));
        assert_eq!(check(&directory, LEVEL_6, &[], true), None);
        set(&mut directory, Name::EarlierTenant(None), Record::Gone);
        assert_eq!(missing(&directory, &[]), [""; 0]);
    }

    #[test]
    fn each_tenants_methods_are_kept_or_ended() {
        let mut directory = begun_at(LEVEL_5);
        set(&mut directory, Name::ProtectedByDefault(SHOP), Record::Switch(true));
        let all = ["end-methods:0", "end-methods:7", "end-methods:others", "cny-only"];
        assert_eq!(all_missing(&directory, &[]), all);
        let answers = [all[0], "keep-methods:7", "keep-methods:9", all[2], all[3]];
        assert_eq!(all_missing(&directory, &answers), [""; 0]);
        let answers = answers.map(str::to_owned);
        assert_eq!([LEVEL_5, LEVEL_6].map(|level| decisions(level, &answers).count()), [0, 2]);
        let both = [all[1], "keep-methods:7"].map(str::to_owned);
        let refusal = check(&directory, LEVEL_6, &both, true).unwrap().unwrap_err().to_string();
        assert!(refusal.contains("contradicts"), "{refusal}");
    }
}
