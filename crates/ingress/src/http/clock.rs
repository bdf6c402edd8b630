//! Advancing a test clock.

use actix_web::web::Payload;
use transcode::Route;
use wire::convert::Refusal;

use super::extract::Call;
use super::outcome::Answer;

/// Refuses an `Idempotency-Key` that would not make a retry safe.
pub(super) async fn advance(route: &'static Route, call: Call, payload: Payload) -> Answer {
    let request = call.admit(route, payload).await?;
    if request.message.has("duration") && call.request.headers().contains_key("idempotency-key") {
        let why = "advances again on every call, whatever the Idempotency-Key; drop the header, or give to_time, which is safe \
            to repeat";
        return Err(Refusal::field("/duration_ms", why).into());
    }
    call.answer(route, &request).await
}
