//! A cluster with host names, and a name server that is late or silent. Each test runs in its own network and mount namespace,
//! where the system's resolver asks only the test's name server.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

use std::net::UdpSocket;
use std::path::Path;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use launcher::{Process, Signal};

use crate::cli::Shell;
use crate::support::{BINARY, until};

/// The time in which a server must stop. A look-up that gets no answer takes 150 s here.
const STOP_MAX: Duration = Duration::from_secs(30);

const IS_INSIDE: &str = "PAYCORE_TEST_IN_NAMESPACE";

const ENTER: &str = r#"set -e
PATH=$PATH:/usr/sbin:/sbin
ip link set lo up
printf 'nameserver 127.0.0.1\noptions timeout:30 attempts:5\n' > resolv.conf
echo 'hosts: dns' > nsswitch.conf
for file in resolv.conf nsswitch.conf; do mount --bind $file /etc/$file; done
if [ -d /run/nscd ]; then mount -t tmpfs none /run/nscd; fi
exec "$@""#;

/// Runs the calling test again in new namespaces. Returns whether this is that second run.
fn is_in_namespace() -> bool {
    if std::env::var_os(IS_INSIDE).is_some() {
        return true;
    }
    let home = tempfile::tempdir().unwrap();
    let mut command = Command::new("unshare");
    command.args(["--map-root-user", "--net", "--mount", "sh", "-c", ENTER, "sh"]);
    command.arg(std::env::current_exe().unwrap()).args(["--ignored", "--exact"]);
    command.arg(std::thread::current().name().unwrap());
    let output = command.env(IS_INSIDE, "1").current_dir(home.path()).output().unwrap();
    let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.success() && said.contains("1 passed"), "{said}");
    false
}

#[derive(Clone, Copy, PartialEq)]
enum Mode {
    Answers,
    Fails,
    Silent,
}

/// Starts a name server that gives each name the loopback address of its first letter.
fn serve_names(mode: Mode) -> Arc<Mutex<Mode>> {
    const HEADER_BYTES: usize = 12;
    const SERVER_FAILURE: u8 = 2;
    let (socket, mode) = (UdpSocket::bind("127.0.0.1:53").unwrap(), Arc::new(Mutex::new(mode)));
    let shared = Arc::clone(&mode);
    std::thread::spawn(move || {
        let mut query = [0; 512];
        while let Ok((len, asker)) = socket.recv_from(&mut query) {
            let (mode, mut reply) = (*shared.lock().unwrap(), query[..len].to_vec());
            reply[2..4].copy_from_slice(&[0x81, 0x80]);
            let asks_for_ipv4 = reply.ends_with(&[0, 1, 0, 1]);
            match mode {
                Mode::Silent => continue,
                Mode::Fails => reply[3] |= SERVER_FAILURE,
                Mode::Answers if asks_for_ipv4 => {
                    reply[7] = 1;
                    reply.extend([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4]);
                    reply.extend([127, 0, 0, query[HEADER_BYTES + 1]]);
                }
                Mode::Answers => {}
            }
            socket.send_to(&reply, asker).unwrap();
        }
    });
    mode
}

/// Starts two nodes, which need each other for a majority, and a gateway.
fn start(shell: &Shell, gateway: &str) -> [Process; 3] {
    let (code, _, err) = shell.run(&format!(
        "init a.test b.test --gateways {gateway} --shards 1 --day-offset +08:00 --open-admin"
    ));
    assert_eq!(code, 0, "{err}");
    assert_eq!(shell.run("context use prod").0, 0);
    let servers = [
        ("a.log", "node --id 1 --data a"),
        ("b.log", "node --id 2 --data b"),
        ("g.log", "gateway --keys prod/keys.toml"),
    ];
    servers.map(|(log, words)| {
        let mut command = launcher::isolated_command(Path::new(BINARY), &shell.path(""));
        command.args(words.split(' ')).args(["--topology", "prod/cluster.toml", "--threads", "2"]);
        let mut process = Process::new(command, shell.path(log));
        process.start().unwrap();
        process
    })
}

fn await_service(shell: &Shell) {
    until("an account opens", || {
        (shell.run("account open --currency CNY --idempotency-key first").0 == 0).then_some(())
    });
}

fn stop(server: &mut Process) {
    let began = Instant::now();
    server.signal(Signal::TERM).unwrap();
    let status = until("the server stops", || server.take_exit());
    assert!(status.success() && began.elapsed() < STOP_MAX, "{status} after {:?}", began.elapsed());
}

#[test]
#[ignore = "needs unshare, ip and user namespaces; run by `make ignored`"]
fn servers_wait_for_a_name_server_that_is_late() {
    if !is_in_namespace() {
        return;
    }
    let (shell, mode) = (Shell::new(), serve_names(Mode::Fails));
    let mut servers = start(&shell, "g.test");
    let await_warning = |server: &mut Process, offset| {
        until("the server says that it waits", || {
            assert_eq!(server.take_exit(), None, "{}", server.log_since(0));
            server.log_since(offset).find("waiting for the listen address to resolve")
        });
    };
    for server in &mut servers {
        await_warning(server, 0);
        stop(server);
        let offset = server.log_len();
        server.start().unwrap();
        await_warning(server, offset);
    }
    *mode.lock().unwrap() = Mode::Answers;
    await_service(&shell);
}

#[test]
#[ignore = "needs unshare, ip and user namespaces; run by `make full`"]
fn servers_reconnect_and_stop_while_the_name_server_is_silent() {
    if !is_in_namespace() {
        return;
    }
    let (shell, mode) = (Shell::new(), serve_names(Mode::Answers));
    let mut servers = start(&shell, "127.0.0.1");
    await_service(&shell);

    *mode.lock().unwrap() = Mode::Silent;
    for node in &servers[..2] {
        // Long enough for the keep-alives to end the connections to it.
        node.signal(Signal::STOP).unwrap();
        std::thread::sleep(Duration::from_secs(3));
        node.signal(Signal::CONT).unwrap();
    }
    await_service(&shell);

    let began = Instant::now();
    let list = "https://x.test:7100,https://127.0.0.1:7100";
    assert_eq!(shell.run(&format!("account open --currency CNY -e {list}")).0, 0);
    assert_eq!(shell.run("balance acc_a -e https://x.test:7100 --timeout 1s").0, 75);
    assert!(began.elapsed() < STOP_MAX, "the commands took {:?}", began.elapsed());
    servers.iter_mut().rev().for_each(stop);
}
