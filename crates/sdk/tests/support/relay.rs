//! One address whose gateway can be replaced, as by a restart or a TCP load balancer.

use tokio::io::{AsyncWriteExt, copy, copy_bidirectional, sink};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

pub struct Relay {
    pub endpoint: String,
    /// Each connection holds a receiver until its client has hung up.
    target: watch::Sender<String>,
}

impl Relay {
    pub async fn to(endpoint: &str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let target = watch::Sender::new(endpoint.to_owned());
        let relay = Self {
            endpoint: format!("http://{}", listener.local_addr().unwrap()),
            target: target.clone(),
        };
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(carry(client, target.subscribe()));
            }
        });
        relay
    }

    /// Ends the connections, and leads new ones to another gateway.
    pub fn switch_to(&self, endpoint: &str) {
        self.target.send_replace(endpoint.to_owned());
    }

    /// Waits until the clients have closed their ends.
    pub async fn idle(&self) {
        self.target.closed().await;
    }
}

async fn carry(mut client: TcpStream, mut target: watch::Receiver<String>) {
    let address = target.borrow_and_update().replace("http://", "");
    let mut gateway = TcpStream::connect(address).await.unwrap();
    tokio::select! {
        _ = copy_bidirectional(&mut client, &mut gateway) => {}
        _ = target.changed() => {
            drop(client.shutdown().await);
            drop(copy(&mut client, &mut sink()).await);
        }
    }
}
