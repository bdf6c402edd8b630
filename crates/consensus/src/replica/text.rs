//! Reads of personal text. Encrypted text names its wallet, and a payment's its other parties. For older text, and for the payer of
//! a charge, the wallets must be looked up, which only a shard that has seen an erasure does.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ledger::{
    AccountId, AccountKind, Annotated, Child, ChildScan, ColdName, ColdValue, Hold, HoldId, Ledger,
    OrderId, StoredAnnotation, TransferId,
};

use crate::group::reads::ReadError;
use crate::replica::Replica;

impl Replica {
    /// Like [`Self::children`], with the text of products and transfers as a caller reads it.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn readable_children(
        &self,
        scans: &[ChildScan],
    ) -> Result<Vec<Vec<Child>>, ReadError> {
        let mut results = self.children(scans).await?;
        let (mut orders, mut transfers) = (Vec::new(), Vec::new());
        if self.has_erasures() {
            for (scan, found) in scans.iter().zip(&results) {
                let Some(first) = found.first() else { continue };
                orders.extend(self.with_ledger(|ledger| ledger.order_with_text(scan.parent)));
                if !StoredAnnotation::names_parties(&first.value) {
                    transfers.extend(Annotated::transfer_of(scan.parent));
                }
            }
        }
        let (orders, transfers) =
            (self.erased_orders(orders).await?, self.erased_transfers(&transfers).await?);
        for (&ChildScan { parent, .. }, found) in scans.iter().zip(&mut results) {
            self.with_ledger(|ledger| {
                if let Some(transfer) = Annotated::transfer_of(parent) {
                    found.retain_mut(|child| {
                        let Some(mut read) = ledger.read_annotation(&child.value) else {
                            return false;
                        };
                        if transfers.contains(&transfer) {
                            read.annotation.erase();
                        }
                        child.value = read.bytes().into();
                        true
                    });
                } else if let Some(order) = ledger.order_with_text(parent) {
                    let wallet = orders.get(&order).copied();
                    found.iter_mut().for_each(|child| ledger.reveal_child(parent, child, wallet));
                } else {
                    ledger.reveal_owners(parent, found);
                    ledger.reveal_freezes(parent, found);
                }
            });
        }
        Ok(results)
    }

    /// The objects whose text is about an erased wallet, although its stored form does not say so.
    pub(super) async fn hidden_objects(
        &self,
        stored: &[(Annotated, Arc<[u8]>)],
    ) -> Result<BTreeSet<Annotated>, ReadError> {
        let (mut hidden, mut orders, mut transfers) = (BTreeSet::new(), Vec::new(), Vec::new());
        if !self.has_erasures() {
            return Ok(hidden);
        }
        let mut unlisted = Vec::new();
        for (object, value) in stored {
            let is_hidden = match *object {
                _ if StoredAnnotation::names_parties(value) => false,
                Annotated::Account(id) | Annotated::Opening(id) => self.is_erased(id),
                Annotated::Hold(id) => self
                    .hold_of(id)
                    .await?
                    .is_some_and(|it| self.is_erased(it.debit) || self.is_erased(it.credit)),
                Annotated::Order(id) if is_charge(id) => {
                    orders.push(id);
                    false
                }
                // The copy of a plain greeting does not say whose it is.
                Annotated::Order(id) if has_plain_text(value) => {
                    orders.push(id);
                    !self.has_order(id)
                }
                Annotated::Transfer(id) => {
                    transfers.extend(has_plain_text(value).then_some(id));
                    unlisted.push(*object);
                    false
                }
                Annotated::Order(_) => false,
            };
            hidden.extend(is_hidden.then_some(*object));
        }
        hidden.extend(self.erased_subjects(unlisted, std::convert::identity).await?.into_keys());
        hidden.extend(self.erased_orders(orders).await?.into_keys().map(Annotated::Order));
        hidden
            .extend(self.erased_transfers(&transfers).await?.into_iter().map(Annotated::Transfer));
        Ok(hidden)
    }

    async fn hold_of(&self, id: HoldId) -> Result<Option<Hold>, ReadError> {
        if let Some(hold) = self.with_ledger(|ledger| ledger.hold(&id)) {
            return Ok(Some(hold));
        }
        let found = self.look_up(vec![ColdName::Hold(id)]).await?.pop();
        Ok(if let Some((_, ColdValue::Hold(hold))) = found { Some(hold) } else { None })
    }

    /// Those of this shard's orders, and of other shards' charges, whose customer is erased, each with that wallet.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn erased_orders(
        &self,
        mut ids: Vec<OrderId>,
    ) -> Result<BTreeMap<OrderId, AccountId>, ReadError> {
        if ids.is_empty() || !self.has_erasures() {
            return Ok(BTreeMap::new());
        }
        let away = ids.extract_if(.., |id| !self.has_order(*id)).filter(|id| is_charge(*id));
        let mut erased = self.erased_subjects(away.collect(), Annotated::Order).await?;
        let orders = self.stored_orders(&ids).await?.into_iter().flatten();
        self.with_ledger(|ledger| {
            erased.extend(orders.filter_map(|it| Some((it.id, ledger.erased_person(&it)?))));
        });
        Ok(erased)
    }

    /// Those objects whose copy this shard has been told is about a wallet that is now erased.
    async fn erased_subjects<T: Copy + Ord + Send>(
        &self,
        ids: Vec<T>,
        object: fn(T) -> Annotated,
    ) -> Result<BTreeMap<T, AccountId>, ReadError> {
        let scans: Vec<_> = ids.iter().map(|id| Ledger::subject_scan(object(*id))).collect();
        let found = self.children(&scans).await?;
        let found = ids.into_iter().zip(found);
        Ok(self.with_ledger(|ledger| {
            found
                .filter_map(|(id, it)| Some((id, ledger.erased_subject(&it.first()?.value)?)))
                .collect()
        }))
    }

    /// Those of this shard's transfers that have an erased party, or belong to a charge that has.
    async fn erased_transfers(
        &self,
        ids: &[TransferId],
    ) -> Result<BTreeSet<TransferId>, ReadError> {
        let mut journals = self.journals_named(ids).await?;
        let legs = journals.values().flat_map(|it| &it.legs);
        let orders = legs.filter_map(|leg| OrderId::of_payee(leg.counterparty?));
        let charges: Vec<_> = orders.filter(|id| is_charge(*id)).collect();
        let charges = self.erased_orders(charges).await?;
        let is_erased = |party: AccountId| match OrderId::of_payee(party) {
            Some(order) => charges.contains_key(&order),
            None => self.is_erased(party),
        };
        journals.retain(|_, journal| {
            let mut parties = journal.legs.iter().flat_map(|leg| {
                [leg.debit.account, leg.credit.account].into_iter().chain(leg.counterparty)
            });
            parties.any(is_erased)
        });
        Ok(journals.into_keys().collect())
    }

    fn has_order(&self, id: OrderId) -> bool {
        self.with_ledger(|ledger| ledger.books().shards.shard(id.payee().slot())) == self.shard()
    }

    fn has_erasures(&self) -> bool {
        self.with_ledger(Ledger::erased_at).is_some()
    }

    fn is_erased(&self, wallet: AccountId) -> bool {
        self.with_ledger(|ledger| ledger.is_erased(wallet))
    }
}

fn is_charge(id: OrderId) -> bool {
    id.kind() == Some(AccountKind::Charge)
}

fn has_plain_text(value: &[u8]) -> bool {
    StoredAnnotation::encrypted(value).is_none()
        && StoredAnnotation::read(value).is_some_and(|it| it.annotation.has_personal_text())
}
