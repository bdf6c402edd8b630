//! The crate's modules lie in layers, and each uses only those below its own. So no two products
//! import each other. The README says what each layer holds.

use crate::layering;

/// From the bottom up.
const LAYERS: [&str; 13] = [
    "division feature lists stored",
    "model",
    "bank loan",
    "message tables",
    "event",
    "bookmark endpoint envelope handle offer risk",
    "repayment",
    "customer",
    "merchant service",
    "score",
    "credit",
    "closure service_order",
    "business",
];

#[test]
fn no_module_imports_from_its_own_or_a_higher_layer() {
    layering::check_imports(&LAYERS, None);
}

#[test]
fn no_module_calls_a_method_of_a_higher_layer() {
    layering::check_methods(&LAYERS);
}
