//! The rows of accounts, holds and orders.

use std::collections::BTreeMap;

use consensus::{ReadError, Replica};
use ledger::lists::{Slice, Window};
use ledger::{
    AccountId, Annotated, Child, ColdName, ColdValue, HoldId, IndexEntry, Ledger, Order, OrderId,
    Parent, Time,
};
use wire::convert::lending::{LineWork, portfolio_row};
use wire::convert::{self, Annotations, Metadata};
use wire::lists::ObjectList;
use wire::proto::v1;

pub(super) type Rows<T> = Result<Slice<T>, ReadError>;

/// One read of a list of objects.
pub(super) struct Reader<'a> {
    pub(super) replica: &'a Replica,
    pub(super) list: &'a ObjectList,
    pub(super) window: Window,
}

impl Reader<'_> {
    pub(super) async fn accounts(&self) -> Rows<v1::Account> {
        let mut ids = self.ids().await?;
        if self.list.metadata.is_some() {
            ids = self.window.once_per_account(ids);
        }
        let position = self.position();
        let accounts = ids.filter_map(|_, id| {
            let id = AccountId::from_u128(id);
            let limited = self.replica.with_ledger(|it| Some(it.with_limit(it.account(&id)?)))?;
            let (account, row) =
                (limited.account, convert::limited_account(&limited, position).ok()?);
            let is_wanted =
                account.tenant == self.list.selection.tenant && self.has_state(row.state);
            is_wanted.then_some((Annotated::Account(account.id), row))
        });
        self.annotate(accounts, |row, memo, metadata| v1::Account { memo, metadata, ..row }).await
    }

    pub(super) async fn holds(&self) -> Rows<v1::Hold> {
        let ids = self.ids().await?.filter_map(|_, id| Some(HoldId::from_u128(id)));
        let (mut holds, mut missing, position) = (BTreeMap::new(), Vec::new(), self.position());
        for (_, id) in &ids.rows {
            if let Some(hold) = self.replica.with_ledger(|ledger| ledger.hold(id)) {
                holds.insert(*id, hold);
            } else {
                missing.push(ColdName::Hold(*id));
            }
        }
        for (_, value) in self.replica.look_up(missing).await? {
            if let ColdValue::Hold(hold) = value {
                holds.insert(hold.id, hold);
            }
        }
        let holds = ids.filter_map(|_, id| {
            let hold =
                holds.get(&id).filter(|it| self.list.selection.matches(it.tenant, it.listing()))?;
            Some((Annotated::Hold(id), convert::hold(hold, position).ok()?))
        });
        self.annotate(holds, |row, memo, metadata| v1::Hold { memo, metadata, ..row }).await
    }

    pub(super) async fn charges(&self) -> Rows<v1::Charge> {
        let (now, position) = (self.replica.with_ledger(Ledger::now), self.position());
        let charges = self.orders().await?.filter_map(|_, order| {
            let row = convert::charge(&order, now, position);
            self.has_state(row.state).then_some((Annotated::Order(order.id), row))
        });
        self.annotate(charges, |row, memo, metadata| v1::Charge { memo, metadata, ..row }).await
    }

    pub(super) async fn services(&self) -> Rows<v1::Service> {
        let (now, position) = (self.replica.with_ledger(Ledger::now), self.position());
        Ok(self.orders().await?.filter_map(|_, order| convert::service(&order, now, position)))
    }

    pub(super) async fn service_orders(&self) -> Rows<v1::ServiceOrder> {
        let (now, position) = (self.replica.with_ledger(Ledger::now), self.position());
        Ok(self.orders().await?.filter_map(|_, order| {
            convert::service_order(&order, now, position).filter(|row| self.has_state(row.state))
        }))
    }

    pub(super) async fn service_authorizations(&self) -> Rows<v1::ServiceAuthorization> {
        let read = products::service_order::authorization::Body::read;
        let now = self.replica.with_ledger(Ledger::now);
        Ok(self.orders().await?.filter_map(|_, order| {
            Some(convert::service_authorization(read(&order)?, order.currency, now))
        }))
    }

    pub(super) async fn credit_lines(&self) -> Rows<v1::CreditLine> {
        let (level, restore) = self.replica.with_ledger(|it| {
            (
                it.directory().level(),
                products::LastRestore::of(it.directory(), it.index(), it.now()),
            )
        });
        Ok(self.orders().await?.filter_map(|_, order| {
            let account = products::credit::order::Body::read(&order)?.account;
            let (now, wallet) = self.replica.with_ledger(|it| (it.now(), it.account(&account)));
            let spendable = wallet.map_or(0, |wallet| wallet.available());
            let row =
                convert::credit::LineView::new(&order, now, spendable, level, restore)?.line();
            self.has_state(row.state).then_some(row)
        }))
    }

    pub(super) async fn credit_applications(&self) -> Rows<v1::CreditApplication> {
        Ok(self.orders().await?.filter_map(|_, order| convert::credit::application(&order)))
    }

    pub(super) async fn scores(&self) -> Rows<v1::Score> {
        Ok(self.orders().await?.filter_map(|_, order| {
            let body = products::score::Body::read(&order.body)?;
            Some(
                self.replica
                    .with_ledger(|it| convert::scores::report(&body, it.directory(), it.now())),
            )
        }))
    }

    pub(super) async fn portfolio(&self, now: Time) -> Rows<v1::PortfolioRow> {
        Ok(self.orders().await?.filter_map(|_, order| portfolio_row(&order, now)))
    }

    pub(super) async fn line_work(
        &self,
        work: LineWork,
        now: Time,
    ) -> Rows<v1::ListLendingWorkResponse> {
        Ok(self.orders().await?.filter_map(|_, order| {
            let items = work.items(&order, now).filter(|items| !items.is_empty())?;
            Some(v1::ListLendingWorkResponse { items, ..Default::default() })
        }))
    }

    pub(super) async fn envelopes(&self) -> Rows<v1::Envelope> {
        let (now, position) = (self.replica.with_ledger(Ledger::now), self.position());
        let envelopes = self.orders().await?.filter_map(|_, order| {
            let row = convert::envelope(&order, now, position);
            self.has_state(row.state).then_some((Annotated::Order(order.id), row))
        });
        self.annotate(envelopes, |row, greeting, metadata| v1::Envelope {
            greeting,
            metadata,
            ..row
        })
        .await
    }

    async fn orders(&self) -> Rows<Order> {
        let candidates = self.ids().await?;
        let ids: Vec<_> = candidates.rows.iter().map(|(_, id)| OrderId::from_u128(*id)).collect();
        let mut orders = self.replica.orders(&ids).await?.into_iter();
        Ok(candidates.filter_map(|_, _| {
            let order = orders.next()??;
            let listing = self.replica.with_ledger(|ledger| ledger.order_listing(&order))?;
            self.list.selection.matches(order.tenant, listing).then_some(order)
        }))
    }

    /// The candidate ids: the objects with the metadata pair if one is given, and otherwise exactly
    /// the selected objects.
    pub(super) async fn ids(&self) -> Rows<u128> {
        let Self { replica, list, window } = *self;
        if let Some(pair) = &list.metadata {
            let id = |_, child: Child| match IndexEntry::read(&child.value)?.object {
                Annotated::Account(id) | Annotated::Opening(id) => Some(id.to_u128()),
                Annotated::Hold(id) => Some(id.to_u128()),
                Annotated::Order(id) => Some(id.to_u128()),
                Annotated::Transfer(_) => None,
            };
            return Ok(self.children(pair.index).await?.filter_map(id));
        }
        let live = replica.with_ledger(|ledger| ledger.live_ids(&list.selection, window));
        Ok(window.ids(live, replica.children(&list.selection.scans(window)).await?))
    }

    pub(super) async fn children(&self, parent: Parent) -> Rows<Child> {
        let children = self.replica.readable_children(&[self.window.scan(parent)]).await?;
        Ok(self.window.children(children.concat()))
    }

    /// Adds each row's memo and metadata, and drops the rows that lack the wanted pair.
    pub(super) async fn annotate<T>(
        &self,
        rows: Slice<(Annotated, T)>,
        fill: impl Fn(T, String, Metadata) -> T,
    ) -> Rows<T> {
        let objects = rows.rows.iter().map(|(_, (object, _))| *object).collect();
        let annotations =
            Annotations(self.replica.annotations(self.list.selection.tenant, objects).await?);
        Ok(rows.filter_map(|_, (object, row)| {
            let (memo, metadata) = annotations.fields([object]);
            let wanted = self.list.metadata.as_ref();
            let has_pair = wanted.is_none_or(|pair| metadata.get(&pair.key) == Some(&pair.value));
            has_pair.then(|| fill(row, memo, metadata))
        }))
    }

    fn has_state(&self, shown: i32) -> bool {
        self.list.shown_state.is_none_or(|wanted| wanted == shown)
    }

    fn position(&self) -> v1::Position {
        self.replica.with_ledger(|ledger| convert::position(ledger.index(), ledger.now()))
    }
}
