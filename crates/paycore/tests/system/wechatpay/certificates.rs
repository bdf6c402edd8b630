//! Clients in certificate mode and in public-key mode each get signatures under the name that they know.

use std::fs;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use ring::signature::{RSA_PKCS1_2048_8192_SHA256, UnparsedPublicKey};
use serde_json::{Value, json};
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::server::ParsedCertificate;

use super::site::{
    APIV3_KEY, NATIVE, REFUNDS, SERVICE_ORDERS, SHOP, Site, order, refund, service_order,
};
use crate::support::mock_server::{MockServer, Request, head};
use crate::support::until;

const PUBLIC_KEY_ID: &str = "PUB_KEY_ID_1";

/// What precedes a 2,048-bit RSA key in its `SubjectPublicKeyInfo`.
const KEY_HEADER_BYTES: usize = 24;

#[test]
fn the_certificate_verifies_responses_and_notifications_across_a_restart() {
    let (mut site, receiver) = (Site::start(1), MockServer::start(None, |_, _| head("200 OK")));
    let (serial, certificate) = download(&site);
    assert_eq!(site.send("", "/v3/certificates", "").0, 401);
    assert_eq!(site.call(SHOP, "/v3/certificates?algorithm_type=SM2", &Value::Null).0, 400);
    let (service, payer) = (site.open_service(), json!({ "openid": "acc_payer" }));

    // Each notification goes to a path that names its expected serial number.
    let trade = |site: &Site, number: &str, sent: &str, expected: &str| {
        let url = format!("http://{}/{expected}", receiver.address);
        let rental = service_order(&format!("S{number}"), &service, &url);
        let before = receiver.requests().len();
        for (target, body) in [
            (NATIVE.to_owned(), order(number, &url)),
            (format!("/sandbox/transactions/{number}/pay"), payer.clone()),
            (REFUNDS.to_owned(), refund(number, number, 10_000, &url)),
            (SERVICE_ORDERS.to_owned(), rental.clone()),
            (format!("/sandbox/serviceorder/S{number}/confirm"), payer.clone()),
            ("/v3/payscore/permissions".to_owned(), rental.clone()),
            (format!("/sandbox/permissions/S{number}/confirm"), rental),
        ] {
            assert_eq!(signer(&site.exchange(SHOP, sent, &target, &body), &certificate), expected);
        }
        until("four notifications", || (receiver.requests().len() >= before + 4).then_some(()));
    };
    trade(&site, "A", &serial, &serial);
    trade(&site, "B", "", PUBLIC_KEY_ID);

    let file = site.cluster.home.path().join("wechatpay.toml");
    let config = fs::read_to_string(&file).unwrap();
    fs::write(file, config.replace("test_payers", "certificate_mode = true\ntest_payers")).unwrap();
    let earlier = receiver.requests();
    site.start_listener();
    assert_eq!(download(&site), (serial.clone(), certificate.clone()));
    trade(&site, "C", "", &serial);
    trade(&site, "D", PUBLIC_KEY_ID, PUBLIC_KEY_ID);

    // The restart can repeat a notification, which then has the new default.
    let id = |it: &Request| serde_json::from_str::<Value>(&it.body).unwrap()["id"].clone();
    let mut later = receiver.requests();
    later.retain(|it| earlier.iter().all(|first| id(first) != id(it)));
    for notification in earlier.iter().chain(&later) {
        assert_eq!(format!("/{}", signer(notification, &certificate)), notification.target);
    }
}

fn download(site: &Site) -> (String, CertificateDer<'static>) {
    let response = site.exchange(SHOP, "", "/v3/certificates?algorithm_type=RSA", &Value::Null);
    let body: Value = serde_json::from_str(&response.body).unwrap();
    let text = |name: &str| body["data"][0]["encrypt_certificate"][name].as_str().unwrap();
    let key = LessSafeKey::new(UnboundKey::new(&AES_256_GCM, APIV3_KEY.as_bytes()).unwrap());
    let nonce = Nonce::try_assume_unique_for_key(text("nonce").as_bytes()).unwrap();
    let mut data = BASE64.decode(text("ciphertext")).unwrap();
    let pem = key.open_in_place(nonce, Aad::from(text("associated_data")), &mut data).unwrap();
    let certificate = CertificateDer::from_pem_slice(pem).unwrap();
    let serial = signer(&response, &certificate);
    assert_eq!(body["data"][0]["serial_no"], serial);
    // The certificate has the serial as a DER integer of 20 bytes.
    let digits = hex::encode_upper(&certificate);
    assert!(digits.contains(&format!("0214{serial}")), "{digits}");
    (serial, certificate)
}

/// Verifies a message with the certificate's key, and returns its `Wechatpay-Serial`.
fn signer(message: &Request, certificate: &CertificateDer<'_>) -> String {
    let header = |name: &str| message.headers[&format!("wechatpay-{name}")].clone();
    let signed = format!("{}\n{}\n{}\n", header("timestamp"), header("nonce"), message.body);
    let info = ParsedCertificate::try_from(certificate).unwrap().subject_public_key_info();
    let key = UnparsedPublicKey::new(&RSA_PKCS1_2048_8192_SHA256, &info[KEY_HEADER_BYTES..]);
    key.verify(signed.as_bytes(), &BASE64.decode(header("signature")).unwrap()).unwrap();
    header("serial")
}
