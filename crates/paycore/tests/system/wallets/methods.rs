//! A tenant attests only the verification methods that the wallet has enabled.

use crate::script::{Script, Step, lines};
use crate::support::{Cluster, free};

const STEPS: &str = r#"
first $me = accounts {"currency_code": "CNY", "opening_balance": ¥100, "is_protected": true}
first $shop = accounts {"currency_code": "CNY"}
first $me/password:set {"new_password": "834159"}
first $session = $me/sessions {}
first !METHOD_NOT_ENABLED $me/authorizations {"method": "one_time_code", "payments": [{"payee": "$shop", "amount": ¥1}]}
first !PASSWORD_WRONG $me/verification-methods:enable {"method": "face", "password": "000000"}
first !INVALID_FIELD $me/verification-methods:enable {"method": "device_key", "password": "834159"}
first $me/security !> enabled_methods
claim $me/authorizations {"method": "face", "payments": [{"payee": "$shop", "amount": ¥1}, {"payee": "$shop", "amount": ¥2}]}
enable as $session $me/verification-methods:enable {"method": "face", "password": "834159"}
last $me/security /protection/enabled_methods ["face"]
last !METHOD_NOT_ENABLED $me/authorizations {"method": "fingerprint", "payments": [{"payee": "$shop", "amount": ¥1}]}
last $me:pay {"payee": "$shop", "amount": ¥1}
last as $session $me/verification-methods:disable {"method": "face"}
last !AUTHORIZATION_NEEDED $me:pay {"payee": "$shop", "amount": ¥2}
last !METHOD_NOT_ENABLED $me/authorizations {"method": "face", "payments": [{"payee": "$shop", "amount": ¥1}]}
last $me/verification-methods:enable {"method": "face", "password": "834159"}
last $me/password:set {"old_password": "834159", "new_password": "925160"}
last $me/security !> enabled_methods"#;

#[test]
fn a_method_is_refused_until_the_password_enables_it() {
    let cluster = Cluster::builder().nodes(1).start_with_bank(&free(), 60);
    cluster.introduced();
    let mut script = Script::new(&cluster.http);
    script.run(STEPS, "first").unwrap();
    let claim = script.request(&Step::parse(lines(STEPS, "claim").next().unwrap()));
    assert_eq!(claim.send(&script.http).unwrap_err()["code"], "METHOD_NOT_ENABLED");
    script.run(STEPS, "enable").unwrap();
    claim.send(&script.http).expect("the refusal has left the key free");
    script.run(STEPS, "last").unwrap();
}
