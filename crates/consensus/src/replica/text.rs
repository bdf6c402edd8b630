//! Reads of personal text. Encrypted text names its wallet. For text that was stored in plain, the
//! wallet must be looked up, which only a shard that has seen an erasure does.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ledger::{
    AccountId, AccountKind, Annotated, Child, ChildScan, ColdName, ColdValue, HoldId, Ledger,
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
                transfers
                    .extend(Annotated::transfer_of(scan.parent).filter(|_| is_plain(&first.value)));
            }
        }
        let (orders, transfers) =
            (self.erased_orders(&orders).await?, self.erased_transfers(&transfers).await?);
        for (&ChildScan { parent, .. }, found) in scans.iter().zip(&mut results) {
            self.with_ledger(|ledger| {
                if let Some(transfer) = Annotated::transfer_of(parent) {
                    found.retain_mut(|child| {
                        let read = ledger.read_annotation(&child.value);
                        let shown = read.filter(|_| !transfers.contains(&transfer));
                        shown.map(|it| child.value = it.bytes().into()).is_some()
                    });
                } else if let Some(order) = ledger.order_with_text(parent) {
                    let wallet = orders.get(&order).copied();
                    found.iter_mut().for_each(|child| ledger.reveal_child(parent, child, wallet));
                } else {
                    ledger.reveal_owners(parent, found);
                }
            });
        }
        Ok(results)
    }

    /// The accounts, holds and envelopes of erased wallets whose annotations are stored in plain.
    pub(super) async fn hidden_objects(
        &self,
        stored: &[(Annotated, Arc<[u8]>)],
    ) -> Result<BTreeSet<Annotated>, ReadError> {
        let (mut hidden, mut envelopes) = (BTreeSet::new(), Vec::new());
        if !self.has_erasures() {
            return Ok(hidden);
        }
        for (object, value) in stored {
            let wallet = match *object {
                _ if !is_plain(value) => None,
                Annotated::Account(id) | Annotated::Opening(id) => Some(id),
                Annotated::Hold(id) => self.payer_of(id).await?,
                Annotated::Order(id) => {
                    envelopes.extend((id.kind() == Some(AccountKind::Envelope)).then_some(id));
                    None
                }
                // The caller has its posting or its event.
                Annotated::Transfer(_) => None,
            };
            hidden.extend(wallet.filter(|it| self.is_erased(*it)).map(|_| *object));
        }
        hidden.extend(self.erased_orders(&envelopes).await?.into_keys().map(Annotated::Order));
        Ok(hidden)
    }

    async fn payer_of(&self, id: HoldId) -> Result<Option<AccountId>, ReadError> {
        if let Some(hold) = self.with_ledger(|ledger| ledger.hold(&id)) {
            return Ok(Some(hold.debit));
        }
        let found = self.look_up(vec![ColdName::Hold(id)]).await?.pop();
        Ok(if let Some((_, ColdValue::Hold(hold))) = found { Some(hold.debit) } else { None })
    }

    async fn erased_orders(
        &self,
        ids: &[OrderId],
    ) -> Result<BTreeMap<OrderId, AccountId>, ReadError> {
        let orders = self.stored_orders(ids).await?.into_iter().flatten();
        Ok(self.with_ledger(|ledger| {
            orders.filter_map(|order| Some((order.id, ledger.erased_person(&order)?))).collect()
        }))
    }

    async fn erased_transfers(
        &self,
        ids: &[TransferId],
    ) -> Result<BTreeSet<TransferId>, ReadError> {
        let mut journals = self.journals_named(ids).await?;
        journals
            .retain(|_, it| it.legs.first().is_some_and(|leg| self.is_erased(leg.debit.account)));
        Ok(journals.into_keys().collect())
    }

    fn has_erasures(&self) -> bool {
        self.with_ledger(Ledger::erased_at).is_some()
    }

    fn is_erased(&self, wallet: AccountId) -> bool {
        self.with_ledger(|ledger| ledger.is_erased(wallet))
    }
}

fn is_plain(annotation: &[u8]) -> bool {
    StoredAnnotation::encrypted(annotation).is_none()
}
