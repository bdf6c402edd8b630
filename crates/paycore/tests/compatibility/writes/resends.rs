//! While the call, its key and its payer's name are the same, money moves at most once, from whichever source. The calls are in `resends/writes.txt`.
//!
//! A trial sends a write, waits until its money has arrived, and then resends it in every form that it can find. No balance may
//! change. A rejected resend can use up the key's other scope and so hide a second payment. Trials therefore differ in which form
//! is resent first, and each resends in only one phase.
//!
//! In some trials the calls name the payer and the merchant by aliases. Before the resends, these move to the wallets of a twin scene,
//! which has had the same setup and so could pay.

mod changes;

use std::collections::{BTreeMap, BTreeSet};
use std::iter::once;
use std::path::Path;

use serde_json::Value;

use self::changes::changes;
use super::entry::Entry;
use super::scene::{Client, Scene, keyed, moved};
use super::script::{Call, blocks, option, write_methods};
use super::site::{Phase, Site};
use crate::stored::api::eventually;
use crate::stored::release::{Release, released_binary};
use crate::support::sample::{self, Dice};

const FILE: &str = "resends/writes.txt";

/// The phases of the first call and of the resends.
const TIMINGS: [[Phase; 2]; 4] = [
    [Phase::Stored, Phase::Stored],
    [Phase::Stored, Phase::Raised],
    [Phase::Stored, Phase::NextDay],
    [Phase::NextDay, Phase::NextDay],
];

#[test]
fn every_write_is_resent_or_moves_no_money() {
    let mut listed: BTreeSet<_> = Row::all().iter().map(|it| it.method().to_owned()).collect();
    for (head, _) in blocks(FILE) {
        listed.extend(
            head.strip_prefix("exempt ")
                .into_iter()
                .flat_map(|it| it.split(' '))
                .map(str::to_owned),
        );
    }
    let writes = write_methods();
    let differing: Vec<_> = writes.symmetric_difference(&listed).collect();
    assert!(differing.is_empty(), "add to writes/{FILE}, or remove: {differing:?}");
}

#[test]
fn a_key_pays_once_just_after_the_raise_to_the_floor() {
    check(Release::V0_3, None);
}

#[test]
fn a_key_from_level_5_pays_once() {
    check(Release::V0_5, None);
}

#[test]
#[ignore = "needs PAYCORE_RELEASED, a released binary; run by make upgrade"]
fn a_key_that_the_last_release_stored_at_any_level_pays_once() {
    let releases = [Release::V0_3, Release::V0_4, Release::V0_5];
    releases.into_iter().for_each(|release| check(release, Some(&released_binary())));
}

/// With a `released` binary, that one takes the first calls of the stored phase.
fn check(release: Release, released: Option<&Path>) {
    let (rows, mut dice) = (Row::all(), Dice::seeded());
    let (mut trials, mut scenes) = (Vec::new(), 1..);
    let mut new_scene = || Scene::new(scenes.next().unwrap());
    for row in &rows {
        let plans = row.plans();
        // Each of the two tests samples half of the rows.
        let is_sampled = released.is_some() || dice.below(2) == u64::from(release == Release::V0_5);
        let sampled = dice.one_of(&plans).filter(|_| is_sampled);
        for plan in plans {
            let is_pinned = row.is_corrected && plan.timing == TIMINGS[2] && plan.is_basic();
            if sample::is_full() || is_pinned || sampled == Some(plan) {
                let (scene, dice) = (new_scene(), Dice(dice.0 ^ (trials.len() as u64) << 32));
                trials.push(Trial {
                    row,
                    plan,
                    scene,
                    twin: (plan.payer == Payer::MovedAlias).then(&mut new_scene),
                    dice,
                    amounts: BTreeMap::new(),
                    fresh: Vec::new(),
                    end: None,
                });
            }
        }
    }
    let mut site = Site::start_with(release, released);
    for phase in Phase::ALL {
        site.enter(phase);
        let mut stage =
            |site: &Site, part: usize, work: &(dyn Fn(&mut Trial<'_>, &Client) -> Step + Sync)| {
                let is_due =
                    |it: &&mut Trial<'_>| it.plan.timing[part] == phase && it.end.is_none();
                let mut due: Vec<_> = trials.iter_mut().filter(is_due).collect();
                site.each(&mut due, |trial, client| trial.end = work(trial, client).err());
                // Money that a bank has confirmed may still have to reach another shard.
                site.client().flush();
                site.each(&mut due, |trial, client| {
                    if trial.end.is_none() {
                        trial.await_bank(client);
                    }
                });
                site.client().flush();
            };
        stage(&site, 0, &|trial, client| trial.prepare(client));
        stage(&site, 0, &|trial, client| trial.send_first(client));
        stage(&site, 0, &|trial, client| trial.check_paid(client));
        if released.is_some() && phase == Phase::Stored {
            site.upgrade();
        }
        stage(&site, 1, &|_, _| Ok(()));
        stage(&site, 1, &|trial, client| trial.resend(client));
        stage(&site, 1, &|trial, client| trial.check_unchanged(client));
    }
    let failures: Vec<_> = trials.iter().filter_map(Trial::failure).collect();
    let judged = trials.iter().filter(|trial| trial.end.is_none()).count();
    assert!(
        failures.is_empty(),
        "{} of {} trials:\n{}",
        failures.len(),
        trials.len(),
        failures.join("\n")
    );
    assert!(2 * judged > trials.len(), "only {judged} of {} trials paid", trials.len());
}

/// A write, and what it needs.
struct Row {
    /// Whether an earlier release paid twice, so that every run tries it.
    is_corrected: bool,
    setup: Vec<String>,
    /// Steps just before the first call, and just before the resends.
    renewals: [Vec<String>; 2],
    consents: Vec<String>,
    watches: Vec<String>,
    /// Each form of the call, with a label: the row's own, its `or` and `also` forms, then each of the first with one field changed.
    forms: Vec<(String, Call)>,
    /// How many of the forms are written in the row. Each of them must pay if it is sent first.
    written: usize,
}

#[derive(Clone, Copy, PartialEq)]
struct Plan {
    /// The form of the first call, and that of the first resend.
    forms: [usize; 2],
    timing: [Phase; 2],
    payer: Payer,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Payer {
    Plain,
    /// `$a` is a protected wallet with a session.
    Protected,
    MovedAlias,
}

impl Plan {
    /// Every pair of forms with a plain wallet, and the same bytes with a moved alias.
    fn is_basic(self) -> bool {
        self.payer == Payer::Plain || (self.payer == Payer::MovedAlias && self.forms == [0, 0])
    }
}

impl Row {
    fn all() -> Vec<Self> {
        let rows = blocks(FILE).into_iter().filter(|(head, _)| !head.starts_with("exempt "));
        rows.map(|(head, steps)| Self::parse(&head, steps)).collect()
    }

    fn parse(head: &str, steps: Vec<String>) -> Self {
        let fixed: Vec<_> = head.split(' ').skip(1).map(str::to_owned).collect();
        let (mut setup, mut consents, mut watches) = <(Vec<_>, Vec<_>, Vec<_>)>::default();
        let (mut forms, mut renewals) = (Vec::<(String, Call)>::new(), [Vec::new(), Vec::new()]);
        for step in steps {
            match step.split_once(' ').unwrap() {
                ("send", call) => forms.push(("as written".to_owned(), keyed(call, "$key"))),
                ("or", fields) => forms.push((fields.to_owned(), forms[0].1.with(fields))),
                ("also", call) => forms.push((call.to_owned(), keyed(call, "$key"))),
                ("before", step) => renewals[0].push(step.to_owned()),
                ("meanwhile", step) => renewals[1].push(step.to_owned()),
                ("consent", payment) => consents.push(payment.to_owned()),
                ("watch", read) => watches.push(read.to_owned()),
                _ => setup.push(step),
            }
        }
        let (written, call) = (forms.len(), forms[0].1.clone());
        for (label, request) in changes(&call.request, &fixed) {
            let changed = Call { method: call.method.clone(), request };
            if forms.iter().all(|(_, form)| *form != changed) {
                forms.push((label, changed));
            }
        }
        Self {
            is_corrected: head.starts_with("corrected"),
            setup,
            renewals,
            consents,
            watches,
            forms,
            written,
        }
    }

    fn method(&self) -> &str {
        self.forms[0].1.method.name()
    }

    fn is_open_to(&self, credential: &str) -> bool {
        option(&self.forms[0].1.method, credential).is_some()
    }

    /// The row's reads, once they show nothing that waits for the bank.
    fn watched(&self, scene: &mut Scene, client: &Client) -> Vec<Value> {
        let read = |call: &String| {
            eventually(call, || {
                let body = scene.run(client, call)?;
                let is_pending = body["pending"].as_array().is_some_and(|it| !it.is_empty());
                let text = body.to_string();
                if is_pending || text.contains(r#""state":"under_way""#) {
                    Err(text)
                } else {
                    Ok(body)
                }
            })
        };
        self.watches.iter().map(read).collect()
    }

    fn amounts(&self, scene: &mut Scene, client: &Client) -> BTreeMap<String, i64> {
        let mut amounts = scene.balances(client);
        for (call, body) in self.watches.iter().zip(self.watched(scene, client)) {
            collect_amounts(call.split(' ').next().unwrap(), &body, &mut amounts);
        }
        amounts
    }

    /// A written form comes first. The first resend is a written form too, or has a flag switched on.
    fn plans(&self) -> Vec<Plan> {
        let has_flag = |call: &Call| call.request.fields().any(|(_, it)| it.as_bool().is_some());
        let is_switched = |at: usize| has_flag(&self.forms[at].1) != has_flag(&self.forms[0].1);
        let leading = (0..self.forms.len()).filter(|at| *at < self.written || is_switched(*at));
        let text = self.forms[0].1.text();
        let names_party = ["$a", "$m", "$card", "$line"].iter().any(|it| text.contains(it));
        let mut payers = vec![Payer::Plain];
        payers.extend(self.is_open_to("customer_session").then_some(Payer::Protected));
        payers.extend(names_party.then_some(Payer::MovedAlias));
        let mut plans = Vec::new();
        for forms in leading.flat_map(|resent| (0..self.written).map(move |first| [first, resent]))
        {
            for timing in TIMINGS {
                plans.extend(payers.iter().map(|&payer| Plan { forms, timing, payer }));
            }
        }
        plans
    }
}

/// Why a trial does not go on.
enum End {
    /// The level lacks the write.
    Skipped,
    Failed(String),
}

impl From<String> for End {
    fn from(error: String) -> Self {
        if error.contains("LEVEL_TOO_LOW") { Self::Skipped } else { Self::Failed(error) }
    }
}

type Step = Result<(), End>;

struct Trial<'a> {
    row: &'a Row,
    plan: Plan,
    scene: Scene,
    /// Its wallets get the aliases before the resends.
    twin: Option<Scene>,
    dice: Dice,
    /// The amounts before the latest calls.
    amounts: BTreeMap<String, i64>,
    /// The resends that succeeded and were not replays.
    fresh: Vec<String>,
    end: Option<End>,
}

impl Trial<'_> {
    fn prepare(&mut self, client: &Client) -> Step {
        for scene in once(&mut self.scene).chain(&mut self.twin) {
            scene.open(client);
            for step in &self.row.setup {
                if step == "await shards" {
                    client.flush();
                } else {
                    scene.run(client, step)?;
                }
            }
        }
        if self.twin.is_some() {
            let own = self.scene.variables().clone();
            self.scene.point_aliases(client, &own)?;
        }
        if self.plan.payer == Payer::Protected {
            // The row may have done both already.
            drop(self.scene.run(client, "SetPassword account:'$a' new_password:'834159'"));
            drop(self.scene.run(client, "ProtectWallet account:'$a' keep_unverified_cards:true"));
        }
        if self.row.is_open_to("merchant_key") {
            let owner = if self.scene.variables().contains_key("shop") { "$shop" } else { "$m" };
            self.scene
                .run(client, &format!("merchant.secret = CreateMerchantKey account:'{owner}'"))?;
        }
        Ok(())
    }

    /// Makes what expires, such as a session and authorizations, so that its lack stops no payment.
    fn renew(&mut self, client: &Client, part: usize) -> Step {
        for scene in once(&mut self.scene).chain(&mut self.twin) {
            for step in &self.row.renewals[part] {
                scene.run(client, step)?;
            }
        }
        if self.plan.payer == Payer::Protected {
            self.scene.run(client, "session.secret = CreateCustomerSession account:'$a'")?;
            for payment in &self.row.consents {
                let fields = format!("password:'834159' payments {{ {payment} }}");
                self.scene.run(client, &format!("CreateAuthorization account:'$a' {fields}"))?;
            }
        }
        Ok(())
    }

    /// Each credential with each entry point that it may use, in a random order.
    fn routes(&mut self, call: &Call) -> Vec<(&'static str, Entry)> {
        let entries = Entry::ALL.into_iter().filter(|it| it.carries(call));
        let mut routes = Vec::new();
        for entry in entries {
            let has =
                |it: &&str| entry == entry.single() && self.scene.variables().contains_key(*it);
            let restricted = ["session", "merchant"].into_iter().filter(has);
            let lender = self.scene.variables().contains_key("line").then_some("lender");
            let callers = ["operator", "tenant"].into_iter().chain(lender).chain(restricted);
            routes.extend(callers.map(|caller| (caller, entry)));
        }
        shuffle(routes, &mut self.dice)
    }

    /// A form of the row's call, as this trial sends it.
    fn call(&self, form: usize) -> Call {
        let (_, call) = &self.row.forms[form];
        if self.twin.is_some() { self.scene.by_alias(call) } else { call.clone() }
    }

    fn send_first(&mut self, client: &Client) -> Step {
        self.renew(client, 0)?;
        self.amounts = self.amounts(client);
        let call = &self.call(self.plan.forms[0]);
        // A key that a restricted credential has used is the one that can get a spare, so those go first.
        let mut routes = self.routes(call);
        routes.sort_by_key(|(caller, _)| !matches!(*caller, "session" | "merchant"));
        for (caller, entry) in routes {
            match self.scene.send(client, caller, entry, call, 1).error {
                // A customer only requests a return, and must not keep the merchant from making it.
                None if caller == "session" && self.row.method() == "ReturnServiceOrder" => {}
                None => return Ok(()),
                Some((code, _)) if code == "PERMISSION_DENIED" => {}
                // A batch cannot carry every field, such as a password.
                Some((code, _)) if code == "INVALID_FIELD" && entry != entry.single() => {}
                Some((code, message)) => {
                    return Err(
                        format!("{caller} by {entry:?} first gets {code}: {message}").into()
                    );
                }
            }
        }
        Err(End::Failed("nobody may send it".to_owned()))
    }

    fn check_paid(&mut self, client: &Client) -> Step {
        let after = self.amounts(client);
        if moved(&self.amounts, &after).is_empty() {
            return Err(End::Failed(
                "the first call moved no money that the row watches".to_owned(),
            ));
        }
        Ok(())
    }

    /// The plan's form goes by every route. The others go by the first that is allowed.
    fn resend(&mut self, client: &Client) -> Step {
        // The write may have ended the wallet or its order.
        drop(self.renew(client, 1));
        if let Some(twin) = &self.twin {
            self.scene.point_aliases(client, twin.variables())?;
        }
        self.amounts = self.amounts(client);
        let (row, leading) = (self.row, self.plan.forms[1]);
        let others =
            shuffle((0..row.forms.len()).filter(|it| *it != leading).collect(), &mut self.dice);
        for form in [leading].into_iter().chain(others) {
            let (label, call) = (&row.forms[form].0, &self.call(form));
            for (caller, entry) in self.routes(call) {
                let answer = self.scene.send(client, caller, entry, call, 1);
                if answer.error.is_none() && !answer.is_replayed {
                    self.fresh.push(format!("{label} ({caller}, {})", entry.name()));
                }
                if form != leading && answer.code() != "PERMISSION_DENIED" {
                    break;
                }
            }
        }
        Ok(())
    }

    fn check_unchanged(&mut self, client: &Client) -> Step {
        let after = self.amounts(client);
        let moved = moved(&self.amounts, &after);
        if !moved.is_empty() {
            return Err(End::Failed(format!(
                "PAID AGAIN [{moved}]; not replayed: {:?}",
                self.fresh
            )));
        }
        Ok(())
    }

    fn await_bank(&mut self, client: &Client) {
        for scene in once(&mut self.scene).chain(&mut self.twin) {
            self.row.watched(scene, client);
        }
    }

    fn amounts(&mut self, client: &Client) -> BTreeMap<String, i64> {
        let mut amounts = self.row.amounts(&mut self.scene, client);
        let of_twin = self.twin.as_mut().map(|twin| self.row.amounts(twin, client));
        amounts
            .extend(of_twin.into_iter().flatten().map(|(name, it)| (format!("twin {name}"), it)));
        amounts
    }

    fn failure(&self) -> Option<String> {
        let Some(End::Failed(why)) = &self.end else { return None };
        let Plan { forms, timing: [sent, resent], payer } = self.plan;
        let [first, then] = forms.map(|at| &self.row.forms[at].0);
        Some(format!(
            "{} {first} ({sent:?}, {payer:?}), then {then} ({resent:?}): {why}",
            self.row.method()
        ))
    }
}

fn collect_amounts(path: &str, value: &Value, amounts: &mut BTreeMap<String, i64>) {
    let mut descend =
        |name: &str, inner| collect_amounts(&format!("{path}/{name}"), inner, amounts);
    match value {
        Value::Object(fields) => fields.iter().for_each(|(name, inner)| descend(name, inner)),
        Value::Array(items) => {
            items.iter().enumerate().for_each(|(at, it)| descend(&at.to_string(), it));
        }
        // A customer's request to return goods changes no debt.
        _ if path.contains("/requested_return/") => {}
        _ if path.ends_with("amount")
            || path.ends_with("_minor")
            || path.starts_with("Audit/sums")
            || path.contains("/open_plans/") =>
        {
            amounts.extend(value.as_i64().map(|amount| (path.to_owned(), amount)));
        }
        _ => {}
    }
}

fn shuffle<T>(mut items: Vec<T>, dice: &mut Dice) -> Vec<T> {
    items.sort_by_cached_key(|_| dice.below(u64::MAX));
    items
}
