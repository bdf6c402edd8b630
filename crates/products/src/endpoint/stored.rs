//! The bytes of an endpoint and of its terms.

use super::{Body, NewEndpoint};
use crate::stored::{Version2, layout};

layout! {
    Body { account, url, state, secret, old_until, after, round, late, log }
    then { without_postings }
    then Version2 { header, paused_until, failures }
    then { part }
    then { backlog }
    numbered { 1: cut_off, 2: erased_in }
}

layout! {
    NewEndpoint { terms }
    then { without_postings }
    then { header }
}
