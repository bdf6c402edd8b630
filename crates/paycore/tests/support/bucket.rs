//! An S3 bucket in memory, on loopback, whose faults a test scripts. It checks no signature.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::{sleep, spawn};
use std::time::Duration;

use bytes::Bytes;

pub(crate) const LOCATION: &str = "s3://bucket/live";

/// Small, so that listings have several pages.
const PAGE_KEYS: usize = 10;

/// A throttled body passes in this many pieces.
const PIECES: usize = 32;

pub(crate) struct Request {
    pub(crate) method: String,
    /// Whether the host name has the bucket.
    pub(crate) is_virtual_hosted: bool,
    /// Without the location's prefix. Empty for a request to the bucket itself.
    pub(crate) name: String,
    pub(crate) query: BTreeMap<String, String>,
    pub(crate) headers: BTreeMap<String, String>,
}

impl Request {
    pub(crate) fn is(&self, method: &str, prefix: &str) -> bool {
        self.method == method && self.name.starts_with(prefix)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    Delay(Duration),
    /// Each body takes this long.
    Throttle(Duration),
    /// A status and an error code. The request has no effect.
    Refuse(u16, &'static str),
    /// The request takes effect, and is answered with 500.
    FailAfter,
    /// The request takes effect, and the connection closes.
    LoseAnswer,
    /// The connection closes after this many bytes of the body.
    Cut(usize),
    /// The connection falls silent after this many bytes of the body.
    Stall(usize),
}

type Script = Box<dyn FnMut(&Request) -> Option<Fault> + Send>;

#[derive(Default)]
pub(crate) struct State {
    pub(crate) objects: BTreeMap<String, Bytes>,
    /// The most requests that were delayed at the same time.
    pub(crate) delayed_max: usize,
    /// A lifecycle rule expires the objects whose names begin with this.
    pub(crate) expiring: Option<&'static str>,
    /// Whether a write replaces an object whatever its conditions, as in a versioned bucket of OSS.
    pub(crate) ignores_conditions: bool,
    delayed: usize,
    parts: BTreeMap<String, BTreeMap<u32, Bytes>>,
    /// Header lines, by object.
    metadata: BTreeMap<String, String>,
    script: Option<Script>,
}

pub(crate) struct Bucket {
    pub(crate) endpoint: String,
    state: Arc<Mutex<State>>,
}

/// A status, header lines and a body.
type Response = (u16, String, Bytes);

impl Bucket {
    pub(crate) fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let endpoint = format!("http://{}", listener.local_addr().unwrap());
        let bucket = Self { endpoint, state: Arc::default() };
        let state = Arc::downgrade(&bucket.state);
        spawn(move || {
            while let (Ok((socket, _)), Some(state)) = (listener.accept(), state.upgrade()) {
                drop(socket.set_nodelay(true));
                let mut stream = BufReader::new(socket);
                spawn(move || while serve(&mut stream, &state).is_some() {});
            }
        });
        bucket
    }

    pub(crate) fn environment(&self) -> [(&str, &str); 4] {
        [
            ("AWS_ENDPOINT", &self.endpoint),
            ("AWS_ALLOW_HTTP", "true"),
            ("AWS_ACCESS_KEY_ID", "test"),
            ("AWS_SECRET_ACCESS_KEY", "not-a-secret"),
        ]
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    /// Chooses the fault of each request from now on.
    pub(crate) fn script(&self, script: impl FnMut(&Request) -> Option<Fault> + Send + 'static) {
        self.state().script = Some(Box::new(script));
    }
}

fn read_head(stream: &mut BufReader<TcpStream>) -> Option<Request> {
    let mut lines = stream.lines().map_while(Result::ok).take_while(|line| !line.is_empty());
    let first = lines.next()?;
    let mut words = first.split(' ');
    let method = words.next()?.to_owned();
    // As a proxy, it is sent whole URLs.
    let url = url::Url::parse("http://server").ok()?.join(words.next()?).ok()?;
    let is_virtual_hosted = url.host_str()?.starts_with("bucket.");
    let prefix = if is_virtual_hosted { "/live/" } else { "/bucket/live/" };
    let header = |line: String| {
        line.split_once(": ").map(|(name, value)| (name.to_ascii_lowercase(), value.to_owned()))
    };
    Some(Request {
        method,
        is_virtual_hosted,
        name: url.path().strip_prefix(prefix).unwrap_or_default().replace("%3D", "="),
        query: url.query_pairs().into_owned().collect(),
        headers: lines.filter_map(header).collect(),
    })
}

/// Serves one request. `None` closes the connection.
fn serve(stream: &mut BufReader<TcpStream>, state: &Mutex<State>) -> Option<()> {
    let (request, state) = (read_head(stream)?, || state.lock().unwrap());
    let fault = state().script.as_mut().and_then(|script| script(&request));
    let pace = || {
        if let Some(Fault::Throttle(time)) = fault {
            sleep(time / u32::try_from(PIECES).unwrap());
        }
    };
    let len: usize = request.headers.get("content-length").map_or(0, |it| it.parse().unwrap());
    let mut body = vec![0; len];
    for piece in body.chunks_mut(len / PIECES + 1) {
        pace();
        stream.read_exact(piece).ok()?;
    }
    if let Some(Fault::Delay(time)) = fault {
        state().begin_delay();
        sleep(time);
        state().delayed -= 1;
    }
    let response = match fault {
        Some(Fault::Refuse(status, code)) => error(status, code),
        _ => state().answer(&request, body.into()),
    };
    let (status, headers, mut body) = match fault {
        Some(Fault::FailAfter) => error(500, "InternalError"),
        Some(Fault::LoseAnswer) => return None,
        _ => response,
    };
    let len = body.len();
    let head =
        format!("HTTP/1.1 {status} -\r\nContent-Length: {len}\r\nETag: \"1\"\r\n{headers}\r\n");
    stream.get_mut().write_all(head.as_bytes()).ok()?;
    if request.method == "HEAD" {
        return Some(());
    }
    if let Some(Fault::Cut(sent) | Fault::Stall(sent)) = fault {
        body.truncate(sent);
    }
    for piece in body.chunks(len / PIECES + 1) {
        pace();
        stream.get_mut().write_all(piece).ok()?;
    }
    (body.len() == len || matches!(fault, Some(Fault::Stall(_)))).then_some(())
}

fn error(status: u16, code: &str) -> Response {
    (status, String::new(), format!("<Error><Code>{code}</Code></Error>").into())
}

fn success(xml: &str) -> Response {
    (200, String::new(), format!("<Result>{xml}</Result>").into())
}

impl State {
    fn begin_delay(&mut self) {
        self.delayed += 1;
        self.delayed_max = self.delayed_max.max(self.delayed);
    }

    fn answer(&mut self, request: &Request, body: Bytes) -> Response {
        let (name, has) = (request.name.clone(), |key| request.query.contains_key(key));
        match request.method.as_str() {
            "GET" if has("list-type") => return self.list(&request.query),
            "HEAD" if self.expiring.is_some_and(|prefix| name.starts_with(prefix)) => {
                let (status, headers, body) = self.get(request);
                return (status, headers + "x-amz-expiration: rule-id=\"tidy\"\r\n", body);
            }
            "GET" | "HEAD" => return self.get(request),
            "POST" if has("delete") => return self.delete(&String::from_utf8_lossy(&body)),
            "POST" if has("uploads") => {
                let metadata = request.headers.iter().filter(|it| it.0.starts_with("x-amz-meta-"));
                let lines = metadata.map(|(name, value)| format!("{name}: {value}\r\n"));
                self.metadata.insert(name.clone(), lines.collect());
                self.parts.insert(name, BTreeMap::new());
                return success("<UploadId>1</UploadId>");
            }
            _ if has("uploadId") && !self.parts.contains_key(&name) => {
                return error(404, "NoSuchUpload");
            }
            "POST" => {
                let parts = Vec::from_iter(self.parts.remove(&name).unwrap().into_values());
                self.objects.insert(name, parts.concat().into());
                return success("<ETag>1</ETag>");
            }
            "PUT" if has("uploadId") => {
                let number = request.query["partNumber"].parse().unwrap();
                self.parts.entry(name).or_default().insert(number, body);
            }
            "PUT" if self.ignores_conditions => drop(self.objects.insert(name, body)),
            "PUT"
                if request.headers.contains_key("if-none-match")
                    && self.objects.contains_key(&name) =>
            {
                return error(412, "PreconditionFailed");
            }
            "PUT"
                if request.headers.contains_key("x-oss-forbid-overwrite")
                    && self.objects.contains_key(&name) =>
            {
                return error(409, "FileAlreadyExists");
            }
            "PUT" => drop(self.objects.insert(name, body)),
            _ => drop(self.parts.remove(&name)),
        }
        (200, String::new(), Bytes::new())
    }

    fn get(&self, request: &Request) -> Response {
        let Some(object) = self.objects.get(&request.name) else { return error(404, "NoSuchKey") };
        let Some(range) = request.headers.get("range") else {
            return (
                200,
                self.metadata.get(&request.name).cloned().unwrap_or_default(),
                object.clone(),
            );
        };
        let (first, last) = range.trim_start_matches("bytes=").split_once('-').unwrap();
        if first.parse::<usize>().unwrap() >= object.len() {
            return error(416, "InvalidRange");
        }
        let [first, last] =
            [first, last].map(|it| it.parse::<usize>().unwrap().min(object.len() - 1));
        let header = format!("Content-Range: bytes {first}-{last}/{}\r\n", object.len());
        (206, header, object.slice(first..=last))
    }

    /// The first page is always empty, as S3's can be in a bucket with many deleted versions.
    fn list(&self, query: &BTreeMap<String, String>) -> Response {
        let more = |after: &str| format!("<NextContinuationToken>{after}</NextContinuationToken>");
        let Some(after) = query.get("continuation-token") else {
            return success(&more(query.get("start-after").map_or("a", String::as_str)));
        };
        let all = self.objects.iter().map(|(name, bytes)| (format!("live/{name}"), bytes.len()));
        let page = all.filter(|(key, _)| key > after && key.starts_with(&query["prefix"]));
        let mut xml = String::new();
        for (place, (key, size)) in (1..=PAGE_KEYS).zip(page) {
            let time = "<LastModified>2026-01-01T00:00:00Z</LastModified>";
            xml += &format!("<Contents><Key>{key}</Key><Size>{size}</Size>{time}</Contents>");
            xml.extend((place == PAGE_KEYS).then(|| more(&key)));
        }
        success(&xml)
    }

    fn delete(&mut self, xml: &str) -> Response {
        let mut deleted = String::new();
        for (name, _) in xml.split("<Key>live/").skip(1).filter_map(|it| it.split_once('<')) {
            self.objects.remove(name);
            deleted += &format!("<Deleted><Key>live/{name}</Key></Deleted>");
        }
        success(&deleted)
    }
}
