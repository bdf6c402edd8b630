//! Encrypts a store's data in the age format, to public keys. The process that writes a backup cannot read it.

use std::io::{self, Read, Write};
use std::path::Path;

use age::{DecryptError, Decryptor, Encryptor, Identity, Recipient, pq, x25519};
use app::exit::Failure;

/// Parses a post-quantum or a classic public key.
#[expect(deprecated, reason = "`age-keygen` makes classic keys by default")]
fn public_key(text: &str) -> Option<Box<dyn Recipient>> {
    match text.parse::<pq::Recipient>() {
        Ok(key) => Some(Box::new(key)),
        Err(_) => Some(Box::new(text.parse::<x25519::Recipient>().ok()?)),
    }
}

/// Parses a private key of either kind, and returns it with its public key.
fn private_key(text: &str) -> Option<(Box<dyn Identity + Sync>, String)> {
    if let Ok(key) = text.parse::<pq::Identity>() {
        let public = key.to_public().to_string();
        return Some((Box::new(key), public));
    }
    let key = text.parse::<x25519::Identity>().ok()?;
    let public = key.to_public().to_string();
    Some((Box::new(key), public))
}

/// Reads the values of `--encrypt-to`.
pub(crate) fn recipients(texts: &[String]) -> Result<Vec<String>, Failure> {
    let keys = texts.iter().map(|text| recipient(text)).collect::<Result<Vec<_>, _>>()?;
    encrypt(&keys, &mut io::sink(), |_| Ok(())).map_err(|_| {
        Failure::usage("--encrypt-to: the keys must be all classic, or all post-quantum")
    })?;
    Ok(keys)
}

/// The error never repeats the text, in case the user passed a private key by mistake.
fn recipient(text: &str) -> Result<String, Failure> {
    let text = text.trim().to_ascii_lowercase();
    public_key(&text).map(|_| text).ok_or_else(|| {
        Failure::usage(
            "--encrypt-to: not an age public key; pass the age1… that `age-keygen` prints",
        )
    })
}

/// Calls `fill` to write to `out`, encrypted if there are recipients.
pub(super) fn encrypt(
    recipients: &[String],
    out: &mut dyn Write,
    fill: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> io::Result<()> {
    if recipients.is_empty() {
        return fill(out);
    }
    let keys: Option<Vec<_>> = recipients.iter().map(|key| public_key(key)).collect();
    let keys = keys.ok_or_else(|| io::Error::other("the store names an unknown kind of key"))?;
    let encryptor = Encryptor::with_recipients(keys.iter().map(AsRef::as_ref));
    let mut out = encryptor.map_err(io::Error::other)?.wrap_output(out)?;
    fill(&mut out)?;
    out.finish().map(drop)
}

/// The private keys that read a store; none if it is not encrypted.
pub(crate) struct Identities(Vec<Box<dyn Identity + Sync>>);

impl Identities {
    /// Reads a file as `age-keygen` writes it, and checks that it fits one of the store's recipients.
    pub(super) fn read(
        file: Option<&Path>,
        recipients: &[String],
        store: &str,
    ) -> Result<Self, Failure> {
        if recipients.is_empty() {
            return Ok(Self(Vec::new()));
        }
        let wanted = format!("{store} is encrypted to {}", recipients.join(" and "));
        let wrong = |what: String| {
            Failure::config(what)
                .with_hint("pass --identity with the file that `age-keygen` wrote for it")
        };
        let file = file.ok_or_else(|| wrong(wanted.clone()))?;
        let text = app::input::read_text(file).map_err(|why| Failure::io(file.display(), &why))?;
        if public_key(text.trim()).is_some() {
            return Err(wrong(format!("{}: this is a public key", file.display())));
        }
        let keys = text.lines().filter_map(|line| private_key(line.trim()));
        let keys: Vec<_> =
            keys.filter_map(|(key, public)| recipients.contains(&public).then_some(key)).collect();
        if keys.is_empty() {
            return Err(wrong(format!("{}: wrong key; {wanted}", file.display())));
        }
        Ok(Self(keys))
    }

    pub(super) fn decrypt(
        &self,
        input: impl Read + 'static,
    ) -> Result<Box<dyn Read>, DecryptError> {
        if self.0.is_empty() {
            return Ok(Box::new(input));
        }
        Ok(Box::new(
            Decryptor::new(input)?.decrypt(self.0.iter().map(|key| &**key as &dyn Identity))?,
        ))
    }
}
