//! An HTTP client that makes one call at a time. Every call must succeed.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use uuid::Uuid;

/// Long enough for the gateway to start under callgrind.
const ANSWER_MAX: Duration = Duration::from_secs(120);

/// What curl would send.
const HEADERS: &str = "Host: localhost\r\nUser-Agent: micro\r\nAccept: */*\r\n";

pub(super) struct Caller(BufReader<TcpStream>);

impl Caller {
    pub(super) fn connect(address: SocketAddr) -> Self {
        let stream = TcpStream::connect(address).expect("the gateway listens");
        stream.set_read_timeout(Some(ANSWER_MAX)).expect("it is not zero");
        Self(BufReader::new(stream))
    }

    /// Returns the response, with its head.
    pub(super) fn get(&mut self, target: &str) -> String {
        self.call(&format!("GET {target} HTTP/1.1\r\n{HEADERS}\r\n"))
    }

    /// Returns the response, with its head. The key is a UUIDv7, which needs no hash.
    pub(super) fn post(&mut self, target: &str, body: &str) -> String {
        let (key, length) = (Uuid::now_v7(), body.len());
        self.call(&format!(
            "POST {target} HTTP/1.1\r\n{HEADERS}Idempotency-Key: {key}\r\n\
            Content-Type: application/json\r\nContent-Length: {length}\r\n\r\n{body}"
        ))
    }

    /// Returns the name of the new resource.
    pub(super) fn create(&mut self, target: &str, body: &str) -> String {
        let response = self.post(target, body);
        header(&response, "location: /v1/").expect("it names the resource").to_owned()
    }

    fn call(&mut self, request: &str) -> String {
        let response = self.exchange(request).expect("the gateway answers");
        assert!(response.starts_with("HTTP/1.1 20"), "{request}\n{response}");
        response
    }

    fn exchange(&mut self, request: &str) -> io::Result<String> {
        self.0.get_mut().write_all(request.as_bytes())?;
        let mut response = String::new();
        while self.0.read_line(&mut response)? > "\r\n".len() {}
        let length = header(&response, "content-length: ").and_then(|it| it.parse().ok());
        self.0.by_ref().take(length.unwrap_or(0)).read_to_string(&mut response)?;
        Ok(response)
    }
}

fn header<'a>(response: &'a str, start: &str) -> Option<&'a str> {
    response.lines().find_map(|line| line.strip_prefix(start))
}
