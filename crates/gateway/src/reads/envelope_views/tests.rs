//! What is shared, with whom, and for how long.

use runtime::sleep;

use super::*;

fn views() -> EnvelopeViews {
    EnvelopeViews::new(Shards::new(1).unwrap())
}

fn view(index: u64, is_final: bool) -> EnvelopeView {
    let position = Some(v1::Position { index, log_time: None });
    EnvelopeView::of(v1::Envelope { position, ..Default::default() }, is_final)
}

/// The index with which an envelope is shown without a read.
fn found(views: &EnvelopeViews, tenant: u32, id: u128) -> Option<u64> {
    let view = views.find(TenantId(tenant), OrderId::from_u128(id), Instant::now())?;
    Some(view.position.index)
}

/// Reads tenant 1's envelope from a node that takes a millisecond.
async fn read(
    views: &EnvelopeViews,
    id: u128,
    answer: impl Into<Option<EnvelopeView>>,
) -> Option<u64> {
    let read = async {
        sleep(Duration::from_millis(1)).await;
        answer.into().ok_or_else(|| Status::not_found(""))
    };
    let deadline = Instant::now().checked_add(Duration::from_secs(1)).unwrap();
    let view = views.share(TenantId(1), OrderId::from_u128(id), deadline, read).await.ok()?;
    Some(view.position.index)
}

#[tokio::test(start_paused = true)]
async fn a_tenant_shares_one_read_of_an_open_envelope_for_a_period() {
    let views = views();
    assert_eq!(read(&views, 1, None).await, None);
    let together = tokio::join!(read(&views, 1, view(1, false)), read(&views, 1, view(2, false)));
    assert_eq!(together, (Some(1), Some(1)));
    assert_eq!((found(&views, 1, 1), found(&views, 2, 1)), (Some(1), None));
    sleep(PERIOD).await;
    assert_eq!(found(&views, 1, 1), None);
    assert_eq!(read(&views, 1, view(3, false)).await, Some(3));
}

#[tokio::test(start_paused = true)]
async fn an_ended_envelope_is_kept_for_minutes_at_a_moving_position() {
    let views = views();
    read(&views, 1, view(5, true)).await;
    sleep(REFRESH_EVERY).await;
    assert_eq!([(); 2].map(|()| found(&views, 1, 1)), [None, Some(5)], "one caller refreshes");
    sleep(KEEP_FOR / 2).await;
    assert_eq!([(); 2].map(|()| found(&views, 1, 1)), [None, None], "the position is too old");
    read(&views, 2, view(9, false)).await;
    read(&views, 3, view(4, false)).await;
    assert_eq!((found(&views, 1, 1), found(&views, 2, 1)), (Some(9), None));
    sleep(KEEP_FOR / 2).await;
    read(&views, 2, view(10, false)).await;
    assert_eq!(found(&views, 1, 1), None);
}

#[tokio::test(start_paused = true)]
async fn a_shard_that_went_back_loses_its_views() {
    let views = views();
    read(&views, 1, view(5, true)).await;
    sleep(POSITION_AGE_MAX).await;
    read(&views, 2, view(3, false)).await;
    read(&views, 3, view(6, false)).await;
    assert_eq!(found(&views, 1, 1), None);
}

#[tokio::test(start_paused = true)]
async fn the_oldest_views_make_room() {
    let views = views();
    for id in [1, 2, 2, 3].map(OrderId::from_u128) {
        views.part(id).hear((TenantId(1), id), &view(5, true), 2 * ENTRY_BYTES);
    }
    assert_eq!([1, 2, 3].map(|id| found(&views, 1, id)), [None, Some(5), Some(5)]);
}
