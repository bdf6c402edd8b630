//! Whose money an entry is, and whether that is proven.
//!
//! Proof is evidence that checks itself, or that a person has vouched for: a customer's reference, a virtual account, or a
//! counterparty's account. Free text only proposes.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use app::exit::Failure;
use client::{AccountId, WireReference};

use super::report::{Doubt, Kind};
use super::senders::Senders;
use crate::mirror::{Mirror, each};
use crate::payouts::is_structured_reference;
use crate::profile::{Direction, Profile, Resolve, Rule};
use crate::register::Known;
use crate::statement::{Entry, Nature};
use crate::text::{are_other_accounts, squeeze};

/// Enough of a reference to cover its check digits.
const FRAGMENT_CHARS: usize = 8;

type Resolved<'a> = (AccountId, &'a Rule);

pub(super) struct Rules<'a> {
    profile: &'a Profile,
    /// What the profile calls each of its accounts.
    names: HashMap<AccountId, &'a str>,
    credits: Side<'a>,
    debits: Side<'a>,
    /// The accounts of each reference that was looked up. There is at most one, unless two ids have one remainder.
    owners: HashMap<WireReference, Vec<AccountId>>,
    senders: Senders,
}

/// The rules of one direction.
#[derive(Default)]
struct Side<'a> {
    /// Also by the account number of a rule that has no text, since a file may have that in its text.
    by_text: BTreeMap<String, Vec<Resolved<'a>>>,
    by_party: HashMap<&'a str, Vec<Resolved<'a>>>,
    by_virtual_account: BTreeMap<String, Vec<AccountId>>,
    fallbacks: BTreeSet<AccountId>,
}

#[derive(Clone, Debug)]
pub(super) enum Ruling {
    Proven(AccountId),
    /// The entry names this account, which is not enough for this reason.
    Proposed(AccountId, String),
    /// The entry names nobody.
    Fallback(AccountId),
    Unclear(Doubt),
}

/// The accounts that an entry points to.
#[derive(Default)]
struct Evidence {
    proven: BTreeSet<AccountId>,
    /// By the words of its text.
    named: BTreeSet<AccountId>,
    /// By longer words, if the bank has cut its text.
    possible: BTreeSet<AccountId>,
    /// Those that each place in its text may mean, if it names any.
    common: Option<BTreeSet<AccountId>>,
    /// The only account for which a person has confirmed its counterparty.
    confirmed: Option<AccountId>,
    /// Its text has something like a reference that is nobody's.
    has_fragment: bool,
    /// A person has confirmed its counterparty, which may pay for others too.
    is_shared: bool,
}

impl Evidence {
    /// Adds what one place in the entry names, and what it may name if it was cut.
    fn name(&mut self, whole: BTreeSet<AccountId>, longer: BTreeSet<AccountId>) {
        let all = &whole | &longer;
        self.common = Some(self.common.as_ref().map_or_else(|| all.clone(), |it| it & &all));
        self.named.extend(whole);
        self.possible.extend(longer);
    }
}

impl<'a> Rules<'a> {
    pub(super) async fn resolve(
        mirror: &Mirror,
        profile: &'a Profile,
        resolve: Resolve<'_>,
    ) -> Result<Self, Failure> {
        let (mut names, mut credits, mut debits) =
            (HashMap::new(), Side::default(), Side::default());
        for rule in &profile.rules {
            let account = resolve(&rule.account)?;
            names.insert(account, rule.account.as_str());
            let side = if rule.direction == Direction::In { &mut credits } else { &mut debits };
            if let Some(party) = &rule.counterparty {
                side.by_party.entry(party.as_str()).or_default().push((account, rule));
            }
            if let Some(own) = &rule.virtual_account {
                side.by_virtual_account.entry(own.clone()).or_default().push(account);
                side.by_text.entry(own.clone()).or_default().push((account, rule));
            } else if let Some(text) = rule.text.as_ref().or(rule.counterparty.as_ref()) {
                side.by_text.entry(text.clone()).or_default().push((account, rule));
            } else {
                side.fallbacks.insert(account);
            }
        }
        each(names.keys(), async |id| mirror.cluster.check_account(*id).await).await?;
        Ok(Self {
            profile,
            names,
            credits,
            debits,
            owners: HashMap::new(),
            senders: Senders::default(),
        })
    }

    /// Looks up the references and the senders of these entries.
    pub(super) async fn learn(
        &mut self,
        mirror: &Mirror,
        known: &Known,
        entries: &[&Entry],
    ) -> Result<(), Failure> {
        let quoted = entries.iter().flat_map(|it| it.wording.references());
        let new: BTreeSet<_> = quoted.filter(|it| !self.owners.contains_key(it)).collect();
        let times: BTreeSet<_> = new.iter().map(|it| it.opened_at()).collect();
        let opened =
            each(&times, async |time| mirror.cluster.accounts_opened_at(*time).await).await?;
        self.owners.extend(new.into_iter().map(|it| (it, Vec::new())));
        for (time, ids) in times.into_iter().zip(opened) {
            for id in ids {
                self.owners.entry(WireReference::new(id, time)).or_default().push(id);
            }
        }
        if self.credits.by_text.is_empty() {
            return Ok(());
        }
        self.senders.learn(mirror, known, entries, &self.credits.fallbacks).await
    }

    pub(super) fn is_fallback(&self, account: AccountId) -> bool {
        self.credits.fallbacks.contains(&account)
    }

    pub(super) fn name(&self, account: AccountId) -> String {
        self.names.get(&account).map_or_else(|| account.to_string(), |it| (*it).to_owned())
    }

    /// What is not understood about an entry, so that nothing in it is proof.
    pub(super) fn caveat(&self, entry: &Entry) -> Option<String> {
        let code = entry.unknown.iter().find(|it| !self.profile.transfer_codes.contains(it));
        let code = code.map(|it| format!("its code or element `{it}` is not known"));
        entry.contradiction.map(str::to_owned).or(code)
    }

    /// For a return or reversal, it is about the payment that is undone.
    pub(super) fn ruling(&self, entry: &Entry) -> Ruling {
        if entry.nature == Nature::Batch {
            return Ruling::unlisted();
        }
        let is_credit = (entry.amount > 0) != entry.is_return;
        let Evidence { proven, named, possible, common, confirmed, has_fragment, is_shared } =
            self.evidence(entry, is_credit);
        let is_own_text = entry.is_verbatim || entry.nature == Nature::Charge && !is_credit;
        let is_whole = entry.is_verbatim || possible.is_subset(&named);
        let weakness = if is_shared {
            "its counterparty may act for others too"
        } else {
            "only its text names the account"
        };
        let (account, objection) = match (only(&proven), only(&named)) {
            _ if proven.is_empty() && named.is_empty() => return self.fallback(entry, is_credit),
            (Some(it), _) if common.is_none_or(|all| all.contains(&it)) => (it, None),
            (None, Some(it)) if proven.is_empty() && is_whole => {
                (it, (!is_own_text && confirmed != Some(it)).then_some(weakness))
            }
            (None, Some(it)) if proven.is_empty() && confirmed == Some(it) => {
                (it, Some("the bank may have cut a longer word where a rule fits"))
            }
            _ => {
                let all = &(&proven | &named) | &possible;
                return self.unclear(
                    Kind::Ambiguous,
                    "it names several accounts, or may be cut short",
                    all,
                );
            }
        };
        let objection =
            objection.or(has_fragment.then_some("it quotes a reference that is nobody's"));
        match self.caveat(entry).or(objection.map(str::to_owned)) {
            Some(why) => Ruling::Proposed(account, why),
            None => Ruling::Proven(account),
        }
    }

    fn evidence(&self, entry: &Entry, is_credit: bool) -> Evidence {
        let (side, party) = (self.side(is_credit), entry.party_account.as_str());
        let applies = |(_, rule): &&Resolved<'_>| {
            rule.counterparty
                .as_ref()
                .is_none_or(|own| party.is_empty() || own == party && rule.text.is_some())
        };
        let (mut found, mut references) = (Evidence::default(), Vec::new());
        for place in entry.wording.find(&side.by_text) {
            let [whole, longer] =
                place.map(|all| Vec::from_iter(all.into_iter().flatten().filter(applies)));
            for (account, rule) in &whole {
                let text = rule
                    .text
                    .as_ref()
                    .filter(|it| longer.is_empty() && is_structured_reference(it));
                found.proven.extend(text.map(|_| account));
                references.extend(text.cloned());
            }
            if !whole.is_empty() {
                found.name(
                    whole.iter().map(|it| it.0).collect(),
                    longer.iter().map(|it| it.0).collect(),
                );
            }
        }
        if is_credit {
            for it in entry.wording.references() {
                let owners = self.owners.get(&it).map_or(&[][..], Vec::as_slice);
                found.proven.extend(owners);
                references.extend(owners.first().map(|_| it.to_string()));
            }
            found.has_fragment = entry.wording.words_with("RF").any(|word| {
                let head = word.get(..FRAGMENT_CHARS).unwrap_or(word);
                matches!(word.as_bytes(), [_, _, b'0'..=b'9', b'0'..=b'9', ..])
                    && !references.iter().any(|it| it.starts_with(head))
            });
        }
        if side.by_virtual_account.contains_key(&entry.own_account) {
            let from = side.by_virtual_account.range(entry.own_account.clone()..);
            let begun = from.take_while(|(key, _)| key.starts_with(&entry.own_account));
            found.proven.extend(begun.flat_map(|(_, accounts)| accounts));
        }

        // Some banks give the addressed account as the entry's reference.
        for it in entry.references().filter(|_| !side.by_virtual_account.is_empty()) {
            if let Some(accounts) = side.by_virtual_account.get(&squeeze(it)) {
                found.name(accounts.iter().copied().collect(), BTreeSet::new());
            }
        }
        self.weigh_party(entry, is_credit, &mut found);
        found
    }

    /// A counterparty's account proves only as long as nothing suggests that it pays for others too.
    fn weigh_party(&self, entry: &Entry, is_credit: bool, found: &mut Evidence) {
        let (side, party) = (self.side(is_credit), entry.party_account.as_str());
        let is_addressed_elsewhere = is_credit
            && !side.by_virtual_account.contains_key(&entry.own_account)
            && self
                .profile
                .numbers()
                .all(|it| are_other_accounts(&squeeze(it), &entry.own_account));
        let of_party = side.by_party.get(party).map_or(&[][..], Vec::as_slice);
        let (confirmed, paid) = if is_credit { self.senders.of(entry) } else { Default::default() };
        let vouched: BTreeSet<_> = of_party.iter().map(|it| it.0).chain(confirmed).collect();
        found.confirmed = only(&vouched).filter(|own| {
            !entry.is_on_behalf && !is_addressed_elsewhere && paid.iter().all(|it| it == own)
        });
        found.is_shared = found.confirmed.is_none() && !vouched.is_empty();
        let outright = of_party.iter().filter(|(_, rule)| rule.text.is_none()).map(|it| it.0);
        if found.confirmed.is_some() {
            found.proven.extend(outright);
        } else if found.proven.is_empty() && found.named.is_empty() {
            found.named.extend(outright);
        }
    }

    fn fallback(&self, entry: &Entry, is_credit: bool) -> Ruling {
        let side = self.side(is_credit);
        // Interest has no sender.
        let is_banks =
            entry.nature == Nature::Charge && (!is_credit || entry.party_account.is_empty());
        let is_own = entry.is_verbatim || is_banks;
        if !is_own && entry.amount < 0 && !entry.is_return {
            let Evidence { proven, named, .. } = self.evidence(entry, true);
            if !proven.is_empty() || !named.is_empty() {
                let why = "it names a customer, so it may reverse a wire";
                return self.unclear(Kind::Ambiguous, why, &proven | &named);
            }
        }
        // If there are other rules, the bank may have dropped what one of them looks for.
        let is_drawn = !is_credit && entry.nature == Nature::Collection && side.by_text.is_empty();
        match only(&side.fallbacks) {
            Some(account) if (is_own || is_drawn) && self.caveat(entry).is_none() => {
                Ruling::Proven(account)
            }
            Some(account) => Ruling::Fallback(account),
            None if side.fallbacks.is_empty() => self.unclear(
                Kind::OnlyAtBank,
                "no reference, rule or posting fits",
                BTreeSet::new(),
            ),
            None => self.unclear(
                Kind::Ambiguous,
                "there are several fallback rules",
                side.fallbacks.clone(),
            ),
        }
    }

    const fn side(&self, is_credit: bool) -> &Side<'a> {
        if is_credit { &self.credits } else { &self.debits }
    }

    fn unclear(&self, kind: Kind, why: &str, among: BTreeSet<AccountId>) -> Ruling {
        Ruling::Unclear(Doubt::new(kind, why).among(among.into_iter().map(|it| self.name(it))))
    }
}

impl Ruling {
    pub(super) fn unlisted() -> Self {
        let why = "no file lists these payments of a batch; run the one that does with this one";
        Self::Unclear(Doubt::new(Kind::OnlyAtBank, why))
    }

    pub(super) const fn named(&self) -> Option<AccountId> {
        match self {
            Self::Proven(account) | Self::Proposed(account, _) => Some(*account),
            Self::Fallback(_) | Self::Unclear(_) => None,
        }
    }

    pub(super) fn names_other_than(&self, account: AccountId) -> bool {
        self.named().is_some_and(|it| it != account)
    }
}

fn only(accounts: &BTreeSet<AccountId>) -> Option<AccountId> {
    accounts.first().copied().filter(|_| accounts.len() == 1)
}
