//! The secrets of restricted credentials: customer sessions, merchant keys and checkout links.
//!
//! A secret carries its owner's identity and a MAC. So a gateway refuses a forged one without
//! calling a node, and stores nothing. The ledger records whether a genuine one is still valid.

use std::num::NonZeroU32;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use governor::Quota;
use ledger::TenantId;

use crate::rate::Buckets;
use crate::{MacKey, Secrets};

const CLAIMS_BYTES: usize = 28;
const MAC_BYTES: usize = 20;

/// The holder of a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum TokenKind {
    /// The owner of one wallet.
    Session,
    /// One merchant.
    MerchantKey,
    /// Anyone who has a charge's checkout address.
    CheckoutLink,
}

impl TokenKind {
    const fn prefix(self) -> &'static str {
        match self {
            Self::Session => "pcs_",
            Self::MerchantKey => "pmk_",
            Self::CheckoutLink => "pcl_",
        }
    }

    /// The kind that an `Authorization` header claims, and the rest of its secret. `None` for an API key.
    #[inline]
    #[must_use]
    pub fn of_header(header: &[u8]) -> Option<(Self, &[u8])> {
        let (scheme, secret) = header.split_at_checked("bearer ".len())?;
        let secret = secret.trim_ascii();
        let mut kinds = [Self::Session, Self::MerchantKey, Self::CheckoutLink].into_iter();
        let found = kinds.find_map(|it| Some((it, secret.strip_prefix(it.prefix().as_bytes())?)));
        found.filter(|_| scheme.eq_ignore_ascii_case(b"bearer "))
    }
}

/// The claims in a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Token {
    pub kind: TokenKind,
    pub tenant: TenantId,
    /// The account, or a link's charge.
    pub subject: u128,
    /// The credential's id, or a link's expiry time.
    pub id: u64,
}

impl Token {
    /// The secret. The same token and key always give the same one.
    #[must_use]
    pub fn secret(&self, secrets: &Secrets) -> String {
        let (tenant, subject) = (self.tenant.0.to_be_bytes(), self.subject.to_be_bytes());
        let mut bytes = [&tenant[..], &subject, &self.id.to_be_bytes()].concat();
        bytes.extend(mac(secrets.current(), self.kind, &bytes));
        format!("{}{}", self.kind.prefix(), URL_SAFE_NO_PAD.encode(bytes))
    }

    /// Parses an `Authorization` header. `None` unless the token was signed with one of `secrets`.
    #[must_use]
    pub fn read(header: &[u8], secrets: &Secrets) -> Option<Self> {
        let (kind, text) = TokenKind::of_header(header)?;
        let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
        let (claims, shown) = bytes.split_at_checked(CLAIMS_BYTES)?;
        let shown: &[u8; MAC_BYTES] = shown.try_into().ok()?;
        secrets.all().find(|secret| secret.derives(kind.prefix().as_bytes(), claims, shown))?;
        let (tenant, rest) = claims.split_first_chunk()?;
        let (subject, id) = rest.split_first_chunk()?;
        Some(Self {
            kind,
            tenant: TenantId(u32::from_be_bytes(*tenant)),
            subject: u128::from_be_bytes(*subject),
            id: u64::from_be_bytes(id.try_into().ok()?),
        })
    }
}

fn mac(secret: &MacKey, kind: TokenKind, claims: &[u8]) -> [u8; MAC_BYTES] {
    let mac = secret.derive(kind.prefix().as_bytes(), claims);
    *mac.first_chunk().expect("a MAC has 32 bytes")
}

/// A wallet screen sends a dozen requests at once, and then few.
const PERSON: Quota = quota(20, 100);

/// Enough for a large shop, and too little to overload a gateway.
const MERCHANT: Quota = quota(1_000, 2_000);

const fn quota(per_second: u32, burst: u32) -> Quota {
    Quota::per_second(NonZeroU32::new(per_second).expect("a rate is positive"))
        .allow_burst(NonZeroU32::new(burst).expect("a burst is positive"))
}

/// A gateway's per-token rate limits.
#[derive(Debug)]
pub struct TokenLimits {
    people: Buckets<Token>,
    merchants: Buckets<Token>,
}

impl Default for TokenLimits {
    fn default() -> Self {
        Self { people: Buckets::new(PERSON), merchants: Buckets::new(MERCHANT) }
    }
}

impl TokenLimits {
    /// Counts one request, or returns how long to wait.
    pub fn take_one(&self, token: &Token) -> Result<(), Duration> {
        let is_merchant = token.kind == TokenKind::MerchantKey;
        let buckets = if is_merchant { &self.merchants } else { &self.people };
        buckets.take_one(token)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOKEN: Token = Token { kind: TokenKind::Session, tenant: TenantId(7), subject: 9, id: 4 };

    fn read(secret: &str, secrets: &Secrets) -> Option<Token> {
        Token::read(format!("Bearer {secret}").as_bytes(), secrets)
    }

    #[test]
    fn a_secret_is_read_only_as_it_was_made() {
        let [old, new] = [(); 2].map(|()| MacKey::random().unwrap());
        let secrets = Secrets::from(old.clone());
        let secret = TOKEN.secret(&secrets);
        assert_eq!(read(&secret, &secrets), Some(TOKEN));
        assert_eq!(read(&secret, &new.clone().into()), None);
        assert_eq!(read(&secret, &Secrets::new(new, vec![old]).unwrap()), Some(TOKEN));
        assert_eq!(read(&secret.replacen("pcs_", "pmk_", 1), &secrets), None);
        for place in 0..secret.len() {
            let (head, tail) = secret.split_at(place);
            let other = if tail.starts_with('A') { 'B' } else { 'A' };
            let changed: String = head.chars().chain([other]).chain(tail.chars().skip(1)).collect();
            assert_eq!(read(&changed, &secrets), None, "{changed}");
            assert_eq!(read(head, &secrets), None, "{head}");
        }
    }

    #[test]
    fn each_token_has_a_limit_of_its_own() {
        let limits = TokenLimits::default();
        let allowed = (0..1_000).take_while(|_| limits.take_one(&TOKEN).is_ok()).count();
        assert!((100..1_000).contains(&allowed), "{allowed}");
        assert_eq!(limits.take_one(&Token { id: 6, ..TOKEN }), Ok(()));
    }
}
