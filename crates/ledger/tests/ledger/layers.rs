//! The crate's modules lie in layers, and none imports from, or calls a method of, a layer above its own.

use crate::layering;

/// These are parts of one `Ledger` and methods on it, so they may import each other.
const SUBJECTS: &str = "accounts audit cross_shard directory entry_output history ledger orders privacy query \
     raise snapshot transactions treasury value_dates";

/// From the bottom up.
const LAYERS: [&str; 6] =
    ["model", "codec feature hash plant", "collections", "protocol", SUBJECTS, "apply"];

#[test]
fn no_module_imports_from_a_higher_layer() {
    layering::check_imports(&LAYERS, Some(SUBJECTS));
}

#[test]
fn no_module_calls_a_method_of_a_higher_layer() {
    layering::check_methods(&LAYERS);
}
