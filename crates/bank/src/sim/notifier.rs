//! The simulated bank's signed notifications to a gateway.

use std::path::Path;
use std::time::Duration;

use app::exit::Failure;
use app::outbound::TlsFiles;
use reqwest::Client;
use reqwest::header::{AUTHORIZATION, CONTENT_TYPE};

use crate::protocol::Answer;
use crate::signature::{Secret, request_target};

/// Time-out of a notification. It may delay the response to a payment.
const NOTIFY_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(super) struct Notifier(Option<Client>);

impl Notifier {
    /// Accepts any certificate. A notification is signed, and holds only a reference and a status.
    pub(super) fn new() -> Self {
        let client = app::outbound::trusting([]).no_proxy().danger_accept_invalid_certs(true);
        Self(client.build().ok())
    }

    /// Accepts only certificates that a CA in the file has issued.
    pub(super) fn trusting(ca: &Path) -> Result<Self, Failure> {
        let files = TlsFiles { ca: Some(ca), ..TlsFiles::default() };
        Ok(Self(Some(files.client("--notify-ca", "https://", Path::new(""))?)))
    }

    /// Sends a payment's status twice, like a bank that missed the acknowledgement.
    pub(super) async fn tell(&self, secret: &Secret, url: &str, answer: &Answer) {
        for _ in 0..2 {
            if let Err(why) = self.call(secret, url, answer).await {
                tracing::debug!(url, why = format!("{why:#}"), "a notification failed");
            }
        }
    }

    async fn call(&self, secret: &Secret, url: &str, answer: &Answer) -> anyhow::Result<()> {
        let url: reqwest::Url = url.parse()?;
        let target = request_target(&url);
        let body = serde_json::to_vec(answer)?;
        let (shown, _) = secret.authorize(("POST", &target), &body);
        let Some(client) = &self.0 else { anyhow::bail!("the HTTP client could not be created") };
        let call = client.post(url).timeout(NOTIFY_TIMEOUT).header(AUTHORIZATION, shown);
        let answer = call.header(CONTENT_TYPE, "application/json").body(body).send().await?;
        answer.error_for_status()?;
        Ok(())
    }
}
