//! The stored form of terms, actions, bodies, messages and history.

use super::Body;
use crate::stored::layout;

layout! {
    Body {
        account, opened_at, uncounted_before, guardian_consent, inputs, updated_at, score, zone,
        sub_scores, evidence, incidents, sanctions, announced, last_incident, meter, payments,
        on_time,
    }
    then { is_watched, is_listed, unpaid }
}
