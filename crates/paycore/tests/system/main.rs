//! The binary from outside: real processes, real disks, the command line and the public APIs.

mod allowed_hosts;
mod annotations;
mod architecture;
mod audit;
mod backup;
mod bench;
mod bench_cluster;
mod books;
mod callbacks;
mod cards;
mod charges;
mod cli;
mod cli_cluster;
mod clock;
mod closures;
mod cluster_failpoints;
mod credit;
mod credit_quotes;
mod deploy;
mod directory;
mod disks;
mod envelopes;
mod failpoints;
mod feed;
mod file_permissions;
mod files;
mod first_contact;
mod http;
mod listeners;
mod lists;
mod manual;
mod onboarding;
mod operations;
mod operator_slips;
mod outbound_tls;
mod payments;
mod processes;
mod read_all;
mod reference;
mod refunds;
mod repayments;
mod replays;
mod report;
mod risk;
mod sandbox;
mod scores;
mod service_orders;
mod settled_charges;
mod stale_read;
mod storage;
mod tenant_isolation;
mod tenants;
mod tls;
mod traces;
mod transfers;
mod wallets;
mod watched;
mod webhooks;
mod wechatpay;
mod writes;

#[expect(dead_code, reason = "tests read the table, not each name")]
#[path = "../../../server/src/admin/series.rs"]
mod series;
#[path = "../support/mod.rs"]
mod support;
