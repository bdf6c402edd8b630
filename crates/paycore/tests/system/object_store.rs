//! The `objects` crate against a bucket that behaves as S3's documentation allows.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

use std::io::Read as _;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use objects::{Error, Location, Objects};

use crate::support::PATIENCE;
use crate::support::bucket::{Bucket, Fault, LOCATION};
use crate::support::mock_server::{MockServer, Reply};

fn open(variables: &[(&str, &str)], patience: Duration) -> Objects {
    let variables = variables.iter().map(|&(name, value)| (name.into(), value.into()));
    Objects::open_with(&Location::parse(LOCATION).unwrap(), patience, variables).unwrap()
}

/// Gives the next requests these faults, and reports the `Authorization` of every request.
fn fail_next<const N: usize>(bucket: &Bucket, faults: [Fault; N]) -> Receiver<String> {
    let (mut faults, (seen, requests)) = (faults.into_iter(), channel());
    bucket.script(move |request| {
        drop(seen.send(request.headers.get("authorization").cloned().unwrap()));
        faults.next()
    });
    requests
}

#[test]
fn a_write_is_recognised_after_its_answer_was_lost() {
    let bucket = Bucket::start();
    let objects = open(&bucket.environment(), PATIENCE);
    let conflict = Fault::Refuse(409, "ConditionalRequestConflict");
    for (name, fault) in [("a", Fault::FailAfter), ("b", Fault::LoseAnswer), ("c", conflict)] {
        fail_next(&bucket, [fault]);
        objects.create(name, b"ours".into()).unwrap();
        fail_next(&bucket, [fault]);
        assert!(matches!(objects.create(name, b"else".into()), Err(Error::Taken(_))));
    }

    let mut seen = std::collections::BTreeSet::new();
    bucket.script(move |request| seen.insert(request.query.clone()).then_some(Fault::FailAfter));
    let large = b"seventeen bytes, ".repeat(1 << 20);
    objects.write("large", |out| out.write_all(&large)).unwrap();
    assert!(bucket.state().objects["large"] == large);
}

#[test]
fn a_store_without_conditional_writes_still_keeps_the_first_object() {
    let bucket = Bucket::start();
    let objects = open(&bucket.environment(), PATIENCE);
    // The look-up misses the object, as it does if another writer comes just after it.
    bucket.script(|request| {
        let is_conditional = request.headers.contains_key("if-none-match");
        let refused = is_conditional.then_some(Fault::Refuse(501, "NotImplemented"));
        refused.or_else(|| request.is("GET", "raced").then_some(Fault::Refuse(404, "NoSuchKey")))
    });
    for name in ["seen", "raced"] {
        objects.create(name, b"first".into()).unwrap();
        assert!(matches!(objects.create(name, b"second".into()), Err(Error::Taken(_))), "{name}");
        assert_eq!(bucket.state().objects[name], "first");
    }
}

#[test]
fn only_silence_ends_a_transfer() {
    let (bucket, patience) = (Bucket::start(), Duration::from_secs(3));
    let objects = open(&bucket.environment(), patience);
    let bytes = b"0123456789".repeat(100);
    let requests = fail_next(&bucket, [Fault::Delay(PATIENCE)]);
    objects.create("a", bytes.clone()).unwrap();
    assert!(requests.try_iter().count() > 1);

    fail_next(&bucket, [Fault::Stall(13), Fault::Cut(7), Fault::Throttle(patience)]);
    let mut read = Vec::new();
    objects.read("a").unwrap().unwrap().0.read_to_end(&mut read).unwrap();
    assert_eq!(read, bytes);

    // Far more than the sockets buffer, so that the sender sees the progress.
    bucket.script(move |_| Some(Fault::Throttle(patience)));
    objects.create("long", vec![0; 64 << 20]).unwrap();

    bucket.script(|_| Some(Fault::Stall(0)));
    let failed = open(&bucket.environment(), patience / 10).read_range("a", 0..9).unwrap_err();
    assert!(failed.to_string().contains("silent"), "{failed}");
}

#[test]
fn a_range_takes_one_request_and_a_refusal_is_not_a_missing_object() {
    let bucket = Bucket::start();
    let objects = open(&bucket.environment(), PATIENCE);
    objects.create("a", b"0123456789".into()).unwrap();
    let requests = fail_next(
        &bucket,
        [Fault::Refuse(403, "AccessDenied"), Fault::Refuse(404, "NoSuchBucket")],
    );
    for code in ["AccessDenied", "NoSuchBucket"] {
        assert!(objects.read_range("a", 2..5).unwrap_err().to_string().contains(code));
    }
    assert_eq!(objects.read_range("a", 2..5), Ok(Some("234".into())));
    assert_eq!(objects.read_range("b", 2..5), Ok(None));
    for beyond in [2..11, 10..11] {
        assert!(matches!(objects.read_range("a", beyond), Err(Error::Short(_))));
    }
    assert_eq!(requests.try_iter().count(), 6);
}

#[test]
fn a_listing_has_every_page_and_no_folder_marker() {
    let bucket = Bucket::start();
    let objects = open(&bucket.environment(), PATIENCE);
    bucket.state().objects.extend(["", "log/"].map(|marker| (marker.into(), "".into())));
    assert_eq!(objects.list("", ""), Ok(Vec::new()));
    let names = |first| (first..45).map(|number| format!("log/{number}"));
    bucket.state().objects.extend(names(10).chain(["logs".into()]).map(|name| (name, "x".into())));
    let mut faults = [Some(Fault::Cut(20)), Some(Fault::FailAfter), None].into_iter().cycle();
    bucket.script(move |_| faults.next().flatten());
    assert_eq!(objects.list("log", "log/12"), Ok(names(13).map(|name| (name, 1)).collect()));
    objects.delete(names(10).collect()).unwrap();
    assert_eq!(objects.list("", ""), Ok(vec![("logs".into(), 1)]));
}

#[test]
fn expired_credentials_are_renewed_for_the_retry() {
    let issuer = MockServer::start(None, |_, before| {
        Reply::Json(if before == 0 {
            r#"{"AccessKeyId":"old","SecretAccessKey":"s","Token":"t","Expiration":"2020-01-01T00:00:00Z"}"#
        } else {
            r#"{"AccessKeyId":"new","SecretAccessKey":"s","Token":"t","Expiration":"2120-01-01T00:00:00Z"}"#
        })
    });
    let (bucket, token) = (Bucket::start(), tempfile::NamedTempFile::new().unwrap());
    let variables = [
        ("AWS_ENDPOINT", bucket.endpoint.as_str()),
        ("AWS_ALLOW_HTTP", "true"),
        ("AWS_CONTAINER_CREDENTIALS_FULL_URI", &format!("http://{}/", issuer.address)),
        ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", token.path().to_str().unwrap()),
    ];
    let requests = fail_next(&bucket, [Fault::Refuse(400, "ExpiredToken")]);
    open(&variables, PATIENCE).create("a", b"x".into()).unwrap();
    for key in ["Credential=old/", "Credential=new/"] {
        assert!(requests.try_recv().unwrap().contains(key));
    }
}
