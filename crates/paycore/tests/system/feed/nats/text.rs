//! No erasure reaches a stream, so personal text enters it only on request.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;

use super::fixture::Fixture;

#[test]
fn memos_and_metadata_are_published_only_on_request() {
    let fixture = Fixture::start("");
    let open = "account open --currency CNY --memo Lin --metadata phone=138 --metadata batch=may";
    fixture.tenant.json(open);
    for (stream, flags, has_text) in [("BARE", "", false), ("WHOLE", " --with-text", true)] {
        let _feed = fixture.feed(&format!("--stream {stream} --subject {stream}{flags}"));
        fixture.wait_for(stream, 2);
        let body = |sequence: u64| {
            let stored = fixture.call(&format!("MSG.GET.{stream}"), &json!({ "seq": sequence }));
            String::from_utf8(STANDARD.decode(stored["message"]["data"].as_str().unwrap()).unwrap())
        };
        let bodies = body(1).unwrap() + &body(2).unwrap();
        let found = ["Lin", "phone", "may"].map(|text| bodies.contains(text));
        assert_eq!(found, [has_text, has_text, true], "{bodies}");
    }
}
