//! The scenarios of single payments.

use futures::future::try_join_all;
use serde::Deserialize;

use super::check::{Check, Cluster, Payment, Played, Recovery, Status, now_ms, require};
use super::connection::{Forgery, Request};

/// Two leaders may ask at once. More copies make a race likelier.
const COPIES: usize = 8;

pub(super) async fn token(check: &Check<'_>) -> Played {
    let (first, again) = (&check.card, check.token(&check.args.test_card).await?);
    let is_safe = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
    require!(
        !first.contains(&check.args.test_card),
        "the token contains the card's number, which paycore would store"
    );
    require!(
        (1..=64).contains(&first.len()) && first.bytes().all(is_safe),
        "the token {first:?} is not 1 to 64 URL-safe characters"
    );
    require!(
        *first == again,
        "one card got the tokens {first:?} and {again:?}; a card must always have the same"
    );
    Ok(())
}

pub(super) async fn both_directions(check: &Check<'_>) -> Played {
    let (cluster, payout) = (Cluster::new(), Payment::payout());
    for payment in [payout.debit(), payout] {
        let (reference, before) = (&payment.reference, check.inquire(&payment).await?);
        require!(
            before == Status::NotFound,
            "{reference} is {} before it was sent; expected NOT_FOUND. `rep_…` and `from_rep_…` are two payments",
            before.name()
        );
        check.pay(&cluster, &payment).await?;
        let after = check.inquire(&payment).await?;
        require!(after == Status::Paid, "{reference} was PAID, and is now {}", after.name());
    }
    Ok(())
}

/// What the test card owes, if it has a bill.
async fn owed(check: &Check<'_>) -> Played<Option<u64>> {
    #[derive(Deserialize)]
    struct Bill {
        full_minor: u64,
    }
    let response = check.connection.ask(&Request::get(format!("/bills/{}", check.card))).await?;
    if response.status == 404 { Ok(None) } else { Ok(Some(response.read::<Bill>()?.full_minor)) }
}

pub(super) async fn repeated(check: &Check<'_>) -> Played {
    let (cluster, payment, before) = (Cluster::new(), Payment::payout(), owed(check).await?);
    let reference = &payment.reference;
    let copies = try_join_all((0..COPIES).map(|_| check.send(&cluster, &payment))).await?;
    check.pay(&cluster, &payment).await?;
    for copy in copies {
        require!(
            matches!(copy, Status::Paid | Status::Processing),
            "{reference} was paid, but a copy of its request got {}, so paycore would give the money back; answer a repeat with the payment's status",
            copy.name()
        );
    }
    let late = check.send(&cluster, &payment.expired()).await?;
    require!(
        late == Status::Paid,
        "{reference} was PAID, but a repeat after `valid_until_ms` got {}, so paycore would give the money back; look the reference up before the time",
        late.name()
    );
    // A bill may lag, but cannot fall by more than was paid.
    let paid = before.zip(owed(check).await?).map_or(0, |(was, is)| was.saturating_sub(is));
    require!(
        paid <= payment.amount_minor,
        "{reference} was paid more than once: the card's bill fell by {paid} minor units for a payment of {}. Store the reference before you call the bank",
        payment.amount_minor
    );
    Ok(())
}

pub(super) async fn late(check: &Check<'_>) -> Played {
    let (cluster, payout) = (Cluster::new(), Payment::payout().expired());
    for payment in [payout.debit(), payout] {
        let statuses = [check.settle(&cluster, &payment).await?, check.inquire(&payment).await?];
        require!(
            !statuses.contains(&Status::Paid),
            "{} was paid after its `valid_until_ms`, when paycore may have given the money back; compare that time with the clock",
            payment.reference
        );
    }
    Ok(())
}

pub(super) async fn forged(check: &Check<'_>) -> Played {
    use Forgery::{ChangedBody, ChangedOrigin, Expired, Unsigned, WrongMac};
    let cluster = Cluster::new();
    for forgery in [Unsigned, WrongMac, ChangedBody, Expired, ChangedOrigin] {
        let (payment, how) = (Payment::payout(), forgery.text());
        let request = Request { forgery: Some(forgery), ..check.request(&cluster, &payment) };
        let status = check.connection.send(&request).await?.status;
        require!(
            status >= 400 && check.inquire(&payment).await? == Status::NotFound,
            "the adapter took a payment {how}; answer it with 401, and store nothing"
        );
    }
    let day = super::daily_file::date(check, now_ms().saturating_sub(2 * 86_400_000));
    let others = [
        Request::get(format!("/payments/{}", Payment::payout().reference)),
        Request::get(format!("/bills/{}", check.card)),
        Request::get(format!("/files/{day}")),
        Recovery::of(&cluster).request(None),
    ];
    for request in others {
        let request = Request { forgery: Some(WrongMac), ..request };
        let response = check.connection.send(&request).await?;
        if response.status < 400 {
            return Err(response.fault("its MAC was wrong; check the signature of every request"));
        }
    }
    Ok(())
}
