//! Runs commands and records the shapes of what they print.

use std::io::Write as _;
use std::process::{Output, Stdio};

use serde_json::Value;

use crate::pins::Surface;
use crate::support::{Cluster, until};

/// Fields whose content depends on timing or on the machine. Only the field itself is pinned.
const VOLATILE: [&str; 11] = [
    "bench .cpu_s",
    "bench .disk_bytes",
    "bench .failed",
    "bench .leaders",
    "bench .rejected",
    "bench .rss_bytes_max",
    "cluster rebalance .steps",
    "cluster remove-node .steps",
    "cluster scale .steps",
    "cluster transfer-leader .steps",
    "credit repay .credit_line.pending",
];

/// A cluster, and the shapes that its commands have printed so far.
pub(super) struct Recorder {
    pub(super) cluster: Cluster,
    pub(super) surface: Surface,
}

impl Recorder {
    pub(super) fn new(cluster: Cluster) -> Self {
        Self { cluster, surface: Surface::default() }
    }

    /// Runs a command that must succeed.
    pub(super) fn run(&mut self, words: &str) -> Value {
        self.run_with_input(words, "")
    }

    /// Runs a command that must succeed, and returns one text field of its output.
    pub(super) fn get(&mut self, field: &str, words: &str) -> String {
        let printed = self.run(words);
        let text = printed[field].as_str();
        text.unwrap_or_else(|| panic!("`{words}` prints no `{field}`: {printed}")).to_owned()
    }

    /// Runs a command that must succeed, with `input` on its stdin.
    pub(super) fn run_with_input(&mut self, words: &str, input: &str) -> Value {
        let output = self.execute(words, input);
        assert!(output.status.success(), "{words}: {}", String::from_utf8_lossy(&output.stderr));
        self.record(words, &output.stdout)
    }

    /// Runs a command that must fail. Records its error, and records and returns its report, if it prints one.
    pub(super) fn fail(&mut self, words: &str) -> Value {
        let output = self.execute(words, "");
        assert!(!output.status.success(), "`{words}` succeeded");
        let report = (!output.stdout.is_empty()).then(|| self.record(words, &output.stdout));
        let stderr = String::from_utf8(output.stderr).unwrap();
        let error = serde_json::from_str(stderr.lines().last().unwrap()).expect(&stderr);
        self.add_shape("stderr ", &error);
        report.unwrap_or_default()
    }

    /// Repeats a command until it succeeds and its output meets a condition.
    pub(super) fn wait(&mut self, words: &str, is_ready: impl Fn(&Value) -> bool) -> Value {
        let stdout = until(&format!("`{words}` prints the expected fields"), || {
            let output = self.execute(words, "");
            let printed = serde_json::from_slice(&output.stdout).ok()?;
            (output.status.success() && is_ready(&printed)).then_some(output.stdout)
        });
        self.record(words, &stdout)
    }

    /// Writes a file into the directory in which commands run.
    pub(super) fn write(&self, name: &str, content: &str) {
        std::fs::write(self.cluster.home.path().join(name), content).unwrap();
    }

    /// Records what a command has printed, one document or several. Returns the last.
    pub(super) fn record(&mut self, words: &str, stdout: &[u8]) -> Value {
        let line = format!("{words} ");
        let commands = super::released_commands().map(|name| format!("{name} "));
        let command = commands.filter(|name| line.starts_with(name)).max_by_key(String::len);
        let command = command.unwrap_or_else(|| panic!("`{words}` is not a released command"));
        let documents = serde_json::Deserializer::from_slice(stdout).into_iter::<Value>();
        let documents = documents.map(|document| document.expect(&command));
        let mut documents: Vec<Value> = documents.collect();
        documents.iter().for_each(|document| self.add_shape(&command, document));
        documents.pop().unwrap_or_else(|| panic!("{command}printed nothing"))
    }

    fn execute(&self, words: &str, input: &str) -> Output {
        let mut command = self.cluster.command(words);
        if !words.contains(" -o ") {
            command.args(["-o", "json"]);
        }
        command.env("PAYCORE__CLIENT__TIMEOUT_MS", "60000");
        command.env("PAYCORE__CLUSTER__TOPOLOGY", self.cluster.topology());
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
        child.wait_with_output().unwrap()
    }

    fn add_shape(&mut self, path: &str, value: &Value) {
        let kind = match value {
            Value::Null => None,
            Value::Bool(_) => Some("boolean"),
            Value::Number(number) if number.is_f64() => Some("float"),
            Value::Number(_) => Some("integer"),
            Value::String(_) => Some("string"),
            Value::Array(_) => Some("array"),
            Value::Object(_) => Some("object"),
        };
        // The root of a document needs no line: its fields imply it.
        if !path.ends_with(' ') {
            self.surface.add(path, kind);
        }
        if VOLATILE.contains(&path) {
            return;
        }
        for item in value.as_array().into_iter().flatten() {
            self.add_shape(&format!("{path}[]"), item);
        }
        for (name, field) in value.as_object().into_iter().flatten() {
            self.add_shape(&format!("{path}.{name}"), field);
        }
    }
}

/// Whether an array has an item with this field, and the field is not null.
pub(super) fn any_has(array: &Value, field: &str) -> bool {
    array.as_array().into_iter().flatten().any(|item| !item[field].is_null())
}
