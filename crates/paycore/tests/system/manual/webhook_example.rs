//! The Python receiver of `docs/webhooks.md`, started with that page's own commands.

use super::demo::Demo;
use super::page::Page;
use crate::support::free;

#[test]
#[ignore = "needs Python with standardwebhooks and cryptography; run by `make ignored`"]
fn the_python_receiver_decrypts_a_webhook() {
    let python = std::env::var("PAYCORE_TEST_PYTHON").expect("PAYCORE_TEST_PYTHON is set");
    let page = Page::read("docs/webhooks.md");
    let (_, blocks) = page.split();
    let code = |info| {
        let blocks = blocks.iter().filter(|block| block.info == info);
        blocks.flat_map(|block| block.lines.clone()).collect::<Vec<_>>().join("\n")
    };
    // The receiver writes into a pipe, from which the script reads its first line.
    let script = format!(
        "cat > receiver.py <<'END'\n{}\nEND\n\
         mkfifo printed; exec 3<> printed\n\
         python3() {{ exec \"$python\" \"$@\" >&3; }}\n\
         trap 'kill $!' EXIT\n\
         {}\n\
         read -r -t 90 line <&3\n\
         [[ $line == paycore.account.credited.v1*'\"amount\":888'* ]]",
        code("python"),
        code("sh"),
    );
    let script = script.replace("8080", free().rsplit_once(':').unwrap().1);
    if let Err(transcript) = Demo::start("").run(&format!("python='{python}'\n{script}")) {
        panic!("{transcript}");
    }
}
