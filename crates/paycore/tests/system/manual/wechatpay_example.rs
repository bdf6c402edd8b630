//! The Python script of `docs/wechatpay.md`, with the settings that the demo prints.

use super::demo::Demo;
use super::page::Page;

#[test]
#[ignore = "needs Python with wechatpayv3; run by `make ignored`"]
fn the_python_merchant_is_notified_of_a_payment() {
    let python = std::env::var("PAYCORE_TEST_PYTHON").expect("PAYCORE_TEST_PYTHON is set");
    let page = Page::read("docs/wechatpay.md");
    let (_, blocks) = page.split();
    let code = blocks.iter().find(|block| block.info == "python").unwrap().lines.join("\n");
    let script = format!(
        "eval \"$(grep 'export WECHATPAY_' demo.log)\"\n\
         paycore service show svc_$WECHATPAY_USE_FIRST_SERVICE_ID | grep use_first || exit 1\n\
         timeout 90 '{python}' > printed <<'END'\n{code}\nEND\n\
         grep \"TRANSACTION.SUCCESS.*'total': 888\" printed"
    );
    if let Err(transcript) = Demo::start("--wechatpay").run(&script) {
        panic!("{transcript}");
    }
}
