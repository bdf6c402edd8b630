//! A scripted HTTP server on loopback: a webhook receiver, a risk engine or an egress proxy.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::sync::{Arc, Mutex};

use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{ServerConfig, ServerConnection, StreamOwned};

#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) target: String,
    /// By lower-case name.
    pub(crate) headers: BTreeMap<String, String>,
    pub(crate) body: String,
}

pub(crate) enum Reply {
    /// A status line's code and reason, optionally followed by header lines.
    Head(String),
    Json(&'static str),
    Close,
    /// No response until the client gives up.
    Stall,
    /// Accepts a `CONNECT`, and relays to this address.
    Tunnel(SocketAddr),
}

pub(crate) fn head(text: &str) -> Reply {
    Reply::Head(text.to_owned())
}

pub(crate) struct MockServer {
    pub(crate) address: SocketAddr,
    requests: Arc<Mutex<Vec<Request>>>,
}

impl MockServer {
    /// `certs` is a directory of `Cluster::make_certs`, for TLS. `script` gets each request and the
    /// number of requests before it.
    pub(crate) fn start(
        certs: Option<&Path>,
        script: impl Fn(&Request, usize) -> Reply + Send + Sync + 'static,
    ) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = Self { address: listener.local_addr().unwrap(), requests: Arc::default() };
        let (tls, requests) = (certs.map(tls), Arc::clone(&server.requests));
        let handle = Arc::new(move |request: Request| {
            let mut requests = requests.lock().unwrap();
            requests.push(request.clone());
            script(&request, requests.len() - 1)
        });
        std::thread::spawn(move || {
            for socket in listener.incoming().map_while(Result::ok) {
                let (tls, handle) = (tls.clone(), Arc::clone(&handle));
                std::thread::spawn(move || match tls {
                    Some(tls) => {
                        let session = ServerConnection::new(tls).unwrap();
                        serve(StreamOwned::new(session, &socket), &socket, &*handle)
                    }
                    None => serve(&socket, &socket, &*handle),
                });
            }
        });
        server
    }

    pub(crate) fn requests(&self) -> Vec<Request> {
        self.requests.lock().unwrap().clone()
    }
}

fn tls(certs: &Path) -> Arc<ServerConfig> {
    let cert = CertificateDer::from_pem_file(certs.join("node-1.pem")).unwrap();
    let key = PrivateKeyDer::from_pem_file(certs.join("node-1.key")).unwrap();
    let config = ServerConfig::builder_with_provider(access::tls::provider());
    let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    Arc::new(config.with_single_cert(vec![cert], key).unwrap())
}

fn serve(
    stream: impl Read + Write,
    socket: &TcpStream,
    handle: &dyn Fn(Request) -> Reply,
) -> Option<()> {
    let mut stream = BufReader::new(stream);
    loop {
        let (head, body) = match handle(read(&mut stream)?) {
            Reply::Head(head) => (head, ""),
            Reply::Json(body) => ("200 OK".to_owned(), body),
            Reply::Close => return None,
            Reply::Stall => continue,
            Reply::Tunnel(to) => return relay(socket, to),
        };
        let response = format!("HTTP/1.1 {head}\r\nContent-Length: {}\r\n\r\n{body}", body.len());
        stream.get_mut().write_all(response.as_bytes()).ok()?;
    }
}

/// Reads a request, or a response, whose status code is then the `target`.
pub(crate) fn read(stream: &mut BufReader<impl Read>) -> Option<Request> {
    let mut lines = stream.lines().map_while(Result::ok).take_while(|line| !line.is_empty());
    let target = lines.next()?.split(' ').nth(1)?.to_owned();
    let header = |line: String| {
        line.split_once(": ").map(|(name, value)| (name.to_ascii_lowercase(), value.to_owned()))
    };
    let headers: BTreeMap<_, _> = lines.filter_map(header).collect();
    let length = headers.get("content-length").map_or(0, |length| length.parse().unwrap());
    let mut body = vec![0; length];
    stream.read_exact(&mut body).ok()?;
    Some(Request { target, headers, body: String::from_utf8_lossy(&body).into_owned() })
}

fn relay(mut client: &TcpStream, to: SocketAddr) -> Option<()> {
    let server = TcpStream::connect(to).ok()?;
    client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").ok()?;
    std::thread::scope(|scope| {
        for (mut from, mut to) in [(client, &server), (&server, client)] {
            scope.spawn(move || (std::io::copy(&mut from, &mut to), to.shutdown(Shutdown::Write)));
        }
    });
    Some(())
}
