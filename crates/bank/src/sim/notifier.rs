//! What the bank says by itself: it calls whoever has asked for a payment, under the secret that both have.

use std::time::Duration;

use reqwest::Client;
use reqwest::header::{AUTHORIZATION, CONTENT_TYPE};

use crate::protocol::Answer;
use crate::signature::Secret;

/// How long whoever is called may take: the bank has other things to do.
const HEARD_WITHIN: Duration = Duration::from_secs(2);

/// The way to whoever is called.
#[derive(Debug)]
pub(super) struct Notifier(Option<Client>);

impl Notifier {
    /// What is said is signed, so whoever hears it need not be trusted.
    pub(super) fn new() -> Self {
        let client = Client::builder()
            .no_proxy()
            .tls_built_in_root_certs(false)
            .danger_accept_invalid_certs(true);
        Self(client.timeout(HEARD_WITHIN).build().ok())
    }

    /// Says what became of a payment, twice: that is what banks do when they have not heard that they were heard.
    pub(super) async fn tell(&self, secret: &Secret, url: &str, answer: &Answer) {
        for _ in 0..2 {
            if let Err(why) = self.call(secret, url, answer).await {
                tracing::debug!(url, %why, "nobody has heard the bank");
            }
        }
    }

    async fn call(&self, secret: &Secret, url: &str, answer: &Answer) -> anyhow::Result<()> {
        let url: reqwest::Url = url.parse()?;
        let target = match url.query() {
            Some(query) => format!("{}?{query}", url.path()),
            None => url.path().to_owned(),
        };
        let body = serde_json::to_vec(answer)?;
        let (shown, _) = secret.authorize(("POST", &target), &body);
        let Some(client) = &self.0 else { anyhow::bail!("no way out") };
        let call = client.post(url).header(AUTHORIZATION, shown);
        let answer = call.header(CONTENT_TYPE, "application/json").body(body).send().await?;
        answer.error_for_status()?;
        Ok(())
    }
}
