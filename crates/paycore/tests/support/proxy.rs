//! A link between two processes that can delay gRPC messages. HTTP/2 pings still pass, so the connection stays open.

use std::net::TcpListener as StdListener;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Builder;
use tokio::sync::watch;

const PREFACE_BYTES: usize = 24;
const FRAME_HEAD_BYTES: usize = 9;
const DATA_FRAME: u8 = 0;

/// Dropping it closes the port and every connection.
pub(crate) struct Proxy {
    pub(crate) address: String,
    holds_requests: watch::Sender<bool>,
    holds_responses: watch::Sender<bool>,
}

impl Proxy {
    pub(crate) fn to(server: String) -> Self {
        let listener = StdListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        listener.set_nonblocking(true).unwrap();
        let (holds_requests, requests) = watch::channel(false);
        let (holds_responses, responses) = watch::channel(false);
        let runtime = Builder::new_current_thread().enable_all().build().unwrap();
        let mut owner = requests.clone();
        runtime.spawn(async move {
            let listener = TcpListener::from_std(listener).unwrap();
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(connect(
                    client,
                    server.clone(),
                    [requests.clone(), responses.clone()],
                ));
            }
        });
        std::thread::spawn(move || {
            runtime.block_on(async { while owner.changed().await.is_ok() {} });
        });
        Self { address, holds_requests, holds_responses }
    }

    pub(crate) fn hold_requests(&self, holds: bool) {
        self.holds_requests.send_replace(holds);
    }

    pub(crate) fn hold_responses(&self, holds: bool) {
        self.holds_responses.send_replace(holds);
    }
}

async fn connect(
    mut client: TcpStream,
    server: String,
    [requests, responses]: [watch::Receiver<bool>; 2],
) -> std::io::Result<()> {
    let mut server = TcpStream::connect(server).await?;
    server.set_nodelay(true)?;
    client.set_nodelay(true)?;
    let mut preface = [0; PREFACE_BYTES];
    client.read_exact(&mut preface).await?;
    server.write_all(&preface).await?;
    let ((from_client, to_client), (from_server, to_server)) =
        (client.into_split(), server.into_split());
    tokio::select! {
        ended = forward(from_client, to_server, requests) => ended,
        ended = forward(from_server, to_client, responses) => ended,
    }
}

async fn forward(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    mut holds: watch::Receiver<bool>,
) -> std::io::Result<()> {
    let (mut received, mut held) = (Vec::new(), Vec::new());
    loop {
        tokio::select! {
            read = from.read_buf(&mut received) => if read? == 0 { return Ok(()) },
            changed = holds.changed() => changed.map_err(std::io::Error::other)?,
        }
        let is_holding = *holds.borrow();
        let mut out = if is_holding { Vec::new() } else { std::mem::take(&mut held) };
        while let [a, b, c, kind, ..] = received[..] {
            let length = FRAME_HEAD_BYTES + u32::from_be_bytes([0, a, b, c]) as usize;
            if received.len() < length {
                break;
            }
            let queue = if is_holding && kind == DATA_FRAME { &mut held } else { &mut out };
            queue.extend(received.drain(..length));
        }
        to.write_all(&out).await?;
    }
}
