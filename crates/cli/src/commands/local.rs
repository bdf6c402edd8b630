//! `paycore local`: starts and stops the cluster of `paycore init --local`.
//!
//! Each process inherits a lock on its pid file, as its standard input. The lock ends with the process, so a stale file
//! never makes `stop` signal a process that has reused the id.

use std::fs::{self, File, TryLockError};
use std::io::{self, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use clap::Subcommand;
use serde::Serialize;

use super::init::{KEYS, LOCAL, TOPOLOGY};
use app::Invocation;
use app::config::Topology;
use app::exit::{Failure, TEMPORARY};
use app::output::{Paint, Show};

/// A process stops within 30 seconds, and an election takes two. The rest is for a busy machine.
const WAIT_MAX: Duration = Duration::from_secs(90);
const POLL_EVERY: Duration = Duration::from_millis(50);

/// An admin port answers within two seconds.
const PROBE_MAX: Duration = Duration::from_secs(3);

/// Start and stop the cluster of `paycore init --local`
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Start the nodes and the gateway in the background, and wait until they are ready
    ///
    /// Processes that already run are left alone. Data goes to DIR/data, and logs to DIR/run.
    #[command(after_help = "Example:\n  paycore local start")]
    Start(Folder),
    /// Stop the nodes and the gateway, and keep their data
    #[command(after_help = "Example:\n  paycore local stop")]
    Stop(Folder),
}

#[derive(Debug, clap::Args)]
struct Folder {
    /// Folder that `paycore init --local` created
    #[arg(value_name = "DIR", default_value = LOCAL)]
    dir: PathBuf,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let (Command::Start(Folder { dir }) | Command::Stop(Folder { dir })) = &args.command;
    let hint = "name the folder that `paycore init --local` created";
    let topology = Topology::load(&dir.join(TOPOLOGY))
        .map_err(|wrong| Failure::of_problems(&wrong).with_hint(hint))?;
    if !topology.is_on_loopback() {
        let what = format!("{} has addresses outside loopback", topology.file().display());
        return Err(Failure::usage(what).with_hint(hint));
    }
    app::private_files::restrict_new();
    let run = dir.join("run");
    fs::create_dir_all(&run).map_err(|why| Failure::io(run.display(), &why))?;
    let processes = processes(&topology);
    let state = match args.command {
        Command::Start(_) => start(&processes).map(|()| "ready")?,
        Command::Stop(_) => stop(&processes).map(|()| "stopped")?,
    };
    let processes = processes.into_iter().map(|process| process.name).collect();
    invocation.screen.show(&Done { state, processes })
}

#[derive(Serialize)]
struct Done {
    state: &'static str,
    processes: Vec<String>,
}

impl Show for Done {
    fn text(&self, paint: Paint) -> String {
        format!("{} {}: {}", paint.good("OK"), self.state, self.processes.join(", "))
    }
}

struct Process<'a> {
    dir: &'a Path,
    name: String,
    arguments: String,
    grpc: &'a str,
    admin: Option<&'a str>,
}

fn processes(topology: &Topology) -> Vec<Process<'_>> {
    let dir = topology.directory();
    let nodes = topology.nodes.iter().map(|node| Process {
        dir,
        name: format!("node-{}", node.id),
        arguments: format!("node --id {0} --data data/node-{0}", node.id),
        grpc: &node.grpc,
        admin: node.admin.as_deref(),
    });
    let gateways = topology.gateways.iter().zip(1_usize..).map(|(gateway, number)| Process {
        dir,
        name: format!("gateway-{number}"),
        arguments: format!("gateway --number {number} --keys {KEYS}"),
        grpc: &gateway.grpc,
        admin: gateway.admin.as_deref(),
    });
    nodes.chain(gateways).collect()
}

fn start(processes: &[Process<'_>]) -> Result<(), Failure> {
    let mut stopped = Vec::new();
    for process in processes {
        if let Some(lock) = process.lock()? {
            process.check_ports()?;
            stopped.push((process, lock));
        }
    }
    let mut started = Vec::new();
    let ready = stopped
        .into_iter()
        .try_for_each(|(process, lock)| process.spawn(lock).map(|()| started.push(process)))
        .and_then(|()| processes.iter().try_for_each(|one| one.wait_until_ready(processes)));
    if ready.is_err() {
        for process in started {
            drop(process.stop());
        }
    }
    ready
}

/// Gateways stop first, so that their requests finish.
fn stop(processes: &[Process<'_>]) -> Result<(), Failure> {
    processes.iter().rev().map(Process::stop).fold(Ok(()), Result::and)
}

impl Process<'_> {
    fn file(&self, extension: &str) -> PathBuf {
        self.dir.join(format!("run/{}.{extension}", self.name))
    }

    /// The locked pid file, or `None` while the process runs.
    fn lock(&self) -> Result<Option<File>, Failure> {
        let path = self.file("pid");
        let file = File::options().read(true).write(true).create(true).truncate(false).open(&path);
        let file = file.map_err(|why| Failure::io(path.display(), &why))?;
        match file.try_lock() {
            Ok(()) => Ok(Some(file)),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(why)) => Err(Failure::io(path.display(), &why)),
        }
    }

    /// Checks that the ports are free. Otherwise another cluster on the same ports could answer the
    /// probe.
    fn check_ports(&self) -> Result<(), Failure> {
        for address in std::iter::once(self.grpc).chain(self.admin) {
            TcpListener::bind(address).map_err(|why| {
                Failure::io(address, &why).with_hint(
                    "stop what listens there, such as `paycore demo`, or create a cluster with --base-port",
                )
            })?;
        }
        Ok(())
    }

    fn spawn(&self, mut lock: File) -> Result<(), Failure> {
        let mut spawn = || -> io::Result<()> {
            let log = File::options().create(true).append(true).open(self.file("log"))?;
            lock.set_len(0)?;
            let mut command = std::process::Command::new(std::env::current_exe()?);
            command.args(self.arguments.split(' ')).args(["--topology", TOPOLOGY]);
            command.current_dir(self.dir).stdin(lock.try_clone()?);
            let mut child = command.stdout(log.try_clone()?).stderr(log).spawn()?;
            write!(lock, "{}", child.id()).inspect_err(|_| drop(child.kill()))
        };
        spawn().map_err(|why| Failure::io(format!("cannot start {}", self.name), &why))
    }

    fn wait_until_ready(&self, all: &[Self]) -> Result<(), Failure> {
        self.wait("become ready", || {
            for process in all {
                if process.lock()?.is_some() {
                    let what = format!("{} has exited", process.name);
                    return Err(Failure::internal(what).with_hint(process.see_log()));
                }
            }
            Ok(self.admin.is_none_or(|admin| is_ready(admin).unwrap_or(false)))
        })
    }

    fn stop(&self) -> Result<(), Failure> {
        if self.lock()?.is_some() {
            return Ok(());
        }
        let path = self.file("pid");
        let pid = fs::read_to_string(&path).and_then(|pid| pid.parse().map_err(io::Error::other));
        pid.and_then(app::signals::terminate).map_err(|why| Failure::io(path.display(), &why))?;
        self.wait("stop", || Ok(self.lock()?.is_some()))
    }

    fn wait(&self, verb: &str, is_done: impl Fn() -> Result<bool, Failure>) -> Result<(), Failure> {
        let began = Instant::now();
        while !is_done()? {
            if began.elapsed() > WAIT_MAX {
                let what = format!("{} did not {verb} within {WAIT_MAX:?}", self.name);
                return Err(Failure::new(TEMPORARY, what).with_hint(self.see_log()));
            }
            std::thread::sleep(POLL_EVERY);
        }
        Ok(())
    }

    fn see_log(&self) -> String {
        format!("see {}", self.file("log").display())
    }
}

fn is_ready(admin: &str) -> io::Result<bool> {
    let mut stream = TcpStream::connect(admin)?;
    stream.set_read_timeout(Some(PROBE_MAX))?;
    stream.write_all(b"GET /readyz HTTP/1.0\r\n\r\n")?;
    let mut status = *b"HTTP/1.x 000";
    stream.read_exact(&mut status)?;
    Ok(status.ends_with(b" 200"))
}
