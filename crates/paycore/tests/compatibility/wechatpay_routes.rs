//! The routes of the WeChat Pay listener. It serves no list of them, so each one is requested.

use crate::pins::Surface;
use crate::support::{Cluster, get, post_without_key};

/// Add a new route here. The last one is stored in the ledger, as each merchant's webhook endpoint.
const ROUTES: &str = "\
POST /v3/pay/transactions/native
POST /v3/pay/transactions/jsapi
GET /v3/pay/transactions/id/{}
GET /v3/pay/transactions/out-trade-no/{}
POST /v3/pay/transactions/out-trade-no/{}/close
POST /v3/refund/domestic/refunds
GET /v3/refund/domestic/refunds/{}
POST /v3/payscore/serviceorder
GET /v3/payscore/serviceorder
POST /v3/payscore/serviceorder/{}/cancel
POST /v3/payscore/serviceorder/{}/complete
POST /v3/payscore/serviceorder/{}/modify
POST /v3/payscore/serviceorder/{}/pay
POST /v3/payscore/serviceorder/{}/sync
POST /v3/payscore/permissions
GET /v3/payscore/permissions/authorization-code/{}
POST /v3/payscore/permissions/authorization-code/{}/terminate
GET /v3/payscore/permissions/openid/{}
POST /v3/payscore/permissions/openid/{}/terminate
GET /v3/certificates
GET /v3/bill/tradebill
GET /v3/bill/fundflowbill
GET /v3/billdownload/file
POST /sandbox/transactions/{}/pay
POST /sandbox/transactions/{}/fail
POST /sandbox/serviceorder/{}/confirm
POST /sandbox/serviceorder/{}/pay
POST /sandbox/permissions/{}/confirm
POST /paycore/wechatpay/{}";

#[test]
fn released_routes_of_the_listener_are_served() {
    let demo = Cluster::builder().start_demo("--wechatpay");
    let screen = demo.log_of("demo");
    let variable = |name: &str| {
        let (_, rest) = screen.split_once(&format!("WECHATPAY_{name}=")).expect(&screen);
        rest.split_whitespace().next().unwrap().trim_matches(['\'', '"'])
    };
    let address = variable("URL").trim_start_matches("http://");
    let send = |route: &str| {
        let answer = match route.replace("{}", variable("MCHID")).split_once(' ').unwrap() {
            ("GET", path) => get(address, path),
            (_, path) => post_without_key(address, path, "{}"),
        };
        answer.unwrap().0
    };
    // The router answers before the signature is checked, so 401 shows that a route exists.
    assert_eq!([send("GET /v3/unknown"), send("GET /v3/pay/transactions/native")], [404; 2]);
    let mut surface = Surface::default();
    for route in ROUTES.lines() {
        let status = send(route);
        assert_ne!(status, 404, "{route} is not served");
        surface.add(&format!("{route} without a signature"), [status]);
    }
    surface.check("wechatpay.txt");
}
