//! The operator's cap on a tenant's lending.

use crate::support::until;
use crate::tenant_isolation::{LENDER, OPERATOR, Tenants};

#[test]
fn a_tenant_lends_up_to_its_cap_over_all_shards() {
    let tenants = Tenants::start();
    // The last three digits are the slot, so the wallets are on different shards.
    let [near, far] = ["001", "f00"].map(|slot| {
        let wallet = tenants.open(1, &format!("--id acc_01920000000070008000000000000{slot}"));
        tenants.done(LENDER, &format!("credit open {wallet} --limit 5000 --decision app-1"));
        wallet
    });
    let cap = |amount| format!("treasury cap 1 {amount} --currency CNY --lending");
    let is_stopped =
        || tenants.fails(1, &format!("credit draw {near} 0.01"), "LENDING_CAP_EXCEEDED");
    is_stopped();
    tenants.fails(LENDER, &cap(1_000), "PERMISSION_DENIED");
    tenants.fails(OPERATOR, "treasury cap 0 1 --currency CNY --lending", "needs no lending cap");

    tenants.done(OPERATOR, &cap(1_000));
    std::thread::scope(|scope| {
        scope.spawn(|| tenants.done(1, &format!("credit draw {near} 700")));
        scope.spawn(|| tenants.done(1, &format!("credit draw {far} 300")));
    });
    is_stopped();
    tenants.done(1, &format!("credit repay {near} 200"));
    until("the repayment has returned to the cap", || {
        let shown = &tenants.done(OPERATOR, "treasury caps --tenant 1")["lending_caps"][0];
        (shown["used"]["amount"] == 80_000 && shown["cap"]["amount"] == 100_000).then_some(())
    });
    tenants.done(OPERATOR, &cap(800));
    is_stopped();
    let log = tenants.done(OPERATOR, "audit log --action treasury").to_string();
    assert!(log.contains("lending cap set to 800.00 CNY"), "{log}");
}
