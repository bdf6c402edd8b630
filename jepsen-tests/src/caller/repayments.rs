//! Sends and reads card repayments, and translates the bank's list of payments.

use std::cell::RefCell;

use anyhow::Context;
use client::{
    Client, Error, Freshness, NewRepayment, Posted, Repayment, RepaymentId, RepaymentState,
};

use super::{Book, REQUEST_MAX, money};
use crate::history::{Answer, BankLine, RepaymentSeen, RepaymentStage};
use crate::hosts::bank::{NAME, Paid};

impl Book {
    fn repayment(&self, name: &str) -> anyhow::Result<RepaymentId> {
        self.repayments.get(name).copied().with_context(|| format!("no repayment {name}"))
    }

    /// The bank's payments, with the history's short names.
    pub(crate) fn bank_lines(&self, paid: &[Paid]) -> Vec<BankLine> {
        let names = self.repayments.iter().map(|(name, id)| (id.to_string(), name.clone()));
        let names: std::collections::BTreeMap<String, String> = names.collect();
        let line = |Paid { reference, card, amount, is_debit }: &Paid| BankLine {
            is_debit: *is_debit,
            repayment: names.get(reference).unwrap_or(reference).clone(),
            card: card.clone(),
            amount: *amount,
        };
        paid.iter().map(line).collect()
    }
}

/// Creates and pays a repayment in one call.
pub(super) async fn repay(
    client: &Client,
    book: &RefCell<Book>,
    id: &str,
    payer: &str,
    card: &str,
    amount: i64,
) -> anyhow::Result<Result<Posted, Error>> {
    let new = {
        let mut book = book.borrow_mut();
        let payer = book.account(payer)?;
        NewRepayment::new(payer, format!("{NAME}/{card}"), money(amount)?).with_key(book.key(id))
    };
    let told = client.clone().with_timeout(REQUEST_MAX).send_repayment(&new).await;
    if let Ok(Posted { repayment: Some(repayment), .. }) = &told {
        book.borrow_mut().repayments.insert(id.to_owned(), *repayment);
    }
    Ok(told)
}

pub(super) async fn read(
    client: &Client,
    book: &RefCell<Book>,
    name: &str,
) -> anyhow::Result<Result<Answer, Error>> {
    let id = book.borrow().repayment(name)?;
    let told = client.repayment(id, Freshness::Linearizable).await;
    Ok(told.map(|repayment| Answer::ReadRepayment(seen(&book.borrow(), name, &repayment))))
}

fn seen(book: &Book, name: &str, repayment: &Repayment) -> RepaymentSeen {
    let card = repayment.card.rsplit('/').next().unwrap_or_default();
    RepaymentSeen {
        repayment: name.to_owned(),
        payer: repayment.payer.map_or_else(String::new, |payer| book.name(payer)),
        card: card.to_owned(),
        amount: repayment.amount,
        fee: repayment.fee,
        stage: match repayment.state {
            RepaymentState::Unpaid => RepaymentStage::Unpaid,
            RepaymentState::UnderWay => RepaymentStage::UnderWay,
            RepaymentState::Done => RepaymentStage::Done,
            RepaymentState::Refunded => RepaymentStage::Refunded,
        },
    }
}
