//! The thread of one demo node, which can be stopped and started again.

use std::net::TcpListener;

use app::exit::Failure;
use server::{Sockets, Supervisor, node};
use tokio::sync::watch;

/// Runs a node whenever it is not stopped, until the demo ends.
pub(super) fn run(
    plan: &node::Plan,
    mut is_stopped: watch::Receiver<bool>,
    mut is_ending: watch::Receiver<bool>,
) -> Result<(), Failure> {
    // The thread keeps the ports, so that no other program takes them while the node is stopped.
    let spec = plan.topology.node(plan.id).into_iter();
    let addresses = spec.flat_map(|spec| std::iter::once(&spec.grpc).chain(&spec.admin));
    let ports: Vec<_> = addresses
        .filter_map(|address| Some((address.clone(), plan.ports.sockets.take(address)?)))
        .collect();
    while !*is_ending.borrow() {
        let mut plan = plan.clone();
        plan.ports.sockets = Sockets::opened(share(&ports)?);
        let asked = async {
            tokio::select! {
                () = until(&mut is_stopped, true) => Ok(()),
                () = until(&mut is_ending, true) => Ok(()),
            }
        };
        node::serve(plan, Supervisor::none(), Box::pin(asked))?;
        app::block_on(async {
            for (_, listener) in share(&ports)? {
                tokio::spawn(refuse(listener));
            }
            tokio::select! {
                () = until(&mut is_stopped, false) => Ok(()),
                () = until(&mut is_ending, true) => Ok(()),
            }
        })?;
    }
    Ok(())
}

fn share(ports: &[(String, TcpListener)]) -> Result<Vec<(String, TcpListener)>, Failure> {
    let share = |(address, listener): &(String, TcpListener)| {
        let shared = listener.try_clone().map_err(|why| Failure::io(address, &why))?;
        Ok((address.clone(), shared))
    };
    ports.iter().map(share).collect()
}

async fn until(switch: &mut watch::Receiver<bool>, wanted: bool) {
    // The senders outlive the demo's threads.
    let _ = switch.wait_for(|is_on| *is_on == wanted).await;
}

/// Closes each connection at once, so that callers do not wait for a stopped node.
async fn refuse(listener: TcpListener) -> std::io::Result<()> {
    listener.set_nonblocking(true)?;
    let listener = tokio::net::TcpListener::from_std(listener)?;
    loop {
        drop(listener.accept().await?);
    }
}
