//! A webhook receiver that records every delivery, and can refuse some or leave them unanswered.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use serde_json::Value;

#[derive(Clone, Debug)]
pub(crate) struct Message {
    pub(crate) headers: BTreeMap<String, String>,
    pub(crate) body: String,
    /// The response status, or 0 for no response.
    pub(crate) status: u16,
}

impl Message {
    pub(crate) fn id(&self) -> &str {
        &self.headers["webhook-id"]
    }

    /// The event's data, decrypted with its endpoint's key in base64.
    pub(crate) fn data(&self, key: &str) -> Value {
        let event: Value = serde_json::from_str(&self.body).unwrap();
        let key = UnboundKey::new(&AES_256_GCM, &BASE64_STANDARD.decode(key).unwrap()).unwrap();
        let [nonce, mut data] = ["nonce", "ciphertext"]
            .map(|field| BASE64_STANDARD.decode(event["data"][field].as_str().unwrap()).unwrap());
        let nonce = Nonce::try_assume_unique_for_key(&nonce).unwrap();
        let kind = Aad::from(event["type"].as_str().unwrap());
        let data = LessSafeKey::new(key).open_in_place(nonce, kind, &mut data).unwrap();
        serde_json::from_slice(data).unwrap()
    }
}

/// A receiver that runs until the test ends.
pub(crate) struct Receiver {
    pub(crate) url: String,
    messages: Arc<Mutex<Vec<Message>>>,
}

impl Receiver {
    /// Starts listening. `answer` gets the event id and its number of earlier deliveries, and
    /// returns a status, or 0 for no response.
    pub(crate) fn start(answer: fn(&str, usize) -> u16) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/hook?shop=1", listener.local_addr().unwrap());
        let messages = Arc::new(Mutex::new(Vec::new()));
        let kept = Arc::clone(&messages);
        std::thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                let kept = Arc::clone(&kept);
                std::thread::spawn(move || serve(&stream, &kept, answer));
            }
        });
        Self { url, messages }
    }

    pub(crate) fn messages(&self) -> Vec<Message> {
        self.messages.lock().unwrap().clone()
    }
}

/// Answers on one connection until it ends.
fn serve(stream: &TcpStream, kept: &Mutex<Vec<Message>>, answer: fn(&str, usize) -> u16) {
    let mut reader = BufReader::new(stream);
    while let Some((headers, body)) = read(&mut reader) {
        let mut message = Message { headers, body, status: 0 };
        let status = {
            let mut kept = kept.lock().unwrap();
            let before = kept.iter().filter(|other| other.id() == message.id()).count();
            message.status = answer(message.id(), before);
            let status = message.status;
            kept.push(message);
            status
        };
        if status == 0 {
            return;
        }
        let mut stream = stream;
        if write!(stream, "HTTP/1.1 {status} Whatever\r\nContent-Length: 0\r\n\r\n").is_err() {
            return;
        }
    }
}

fn read(reader: &mut BufReader<&TcpStream>) -> Option<(BTreeMap<String, String>, String)> {
    let mut lines = Vec::new();
    loop {
        let mut line = String::new();
        if reader.read_line(&mut line).ok()? == 0 {
            return None;
        }
        match line.trim_end() {
            "" => break,
            line => lines.push(line.to_owned()),
        }
    }
    assert!(lines[0].starts_with("POST /hook?shop=1 "), "{}", lines[0]);
    let headers = lines[1..].iter().filter_map(|line| line.split_once(": "));
    let headers: BTreeMap<String, String> =
        headers.map(|(name, value)| (name.to_ascii_lowercase(), value.to_owned())).collect();
    let mut body = vec![0; headers["content-length"].parse().unwrap()];
    reader.read_exact(&mut body).ok()?;
    Some((headers, String::from_utf8(body).unwrap()))
}
