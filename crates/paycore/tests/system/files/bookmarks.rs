//! A bookmark is written once, and belongs to one tenant.

use client::{Client, TenantId};

use super::Workspace;

#[test]
fn a_bookmark_is_written_once_and_read_only_by_its_tenant() {
    let home = Workspace::start();
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
        let client = Client::connect(format!("http://{}", home.0.endpoint)).await.unwrap();
        let longest = "x".repeat(3_072);
        assert!(!client.create_bookmark("a", &longest).await.unwrap().replayed);
        assert!(client.create_bookmark("a", &longest).await.unwrap().replayed);
        for (name, content, code) in [
            ("a", "other", "KEY_REUSED"),
            ("", "", "INVALID_FIELD"),
            ("b", &"x".repeat(3_073), "INVALID_FIELD"),
        ] {
            assert_eq!(client.create_bookmark(name, content).await.unwrap_err().code(), Some(code));
        }
        assert_eq!(client.bookmark("a").await.unwrap().content, Some(longest));
        let other = client.for_tenant(TenantId(7)).bookmark("a").await.unwrap();
        assert_eq!((other.content, other.tenant), (None, 7));
    });
}
