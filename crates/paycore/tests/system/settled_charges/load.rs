//! Creates, pays and settles charges in full frames, sent to the node as a gateway sends them.
//! The public API takes one call for each step, which would take much longer.

use std::ops::Range;

use futures::{StreamExt, stream};
use ledger::batch::put_record;
use ledger::{AccountId, AccountKind, Amount, Command, Currency, Key, OrderId, Request, TenantId};
use products::Rate;
use products::merchant::{Action, Terms};
use tonic::transport::Channel;
use wire::proto::cluster::Frame;
use wire::proto::cluster::shard_client::ShardClient;

use crate::support::{Cluster, until};

/// Charges in a frame: nearly a full batch.
const FRAME: usize = 2_000;

/// A merchant and its one customer.
pub(super) struct Till {
    merchant: AccountId,
    payer: AccountId,
}

impl Till {
    pub(super) fn open(cluster: &Cluster) -> Self {
        let [merchant, payer] = ["", "--opening 1000000000"].map(|flags| {
            let opened = cluster.json(&format!("account open --currency CNY {flags}"));
            opened["account"].as_str().unwrap().parse().unwrap()
        });
        Self { merchant, payer }
    }

    /// Settles a charge of 10.00 for each number. Every step must succeed.
    pub(super) fn settle(&self, node: &str, numbers: Range<u64>) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let address = Channel::from_shared(format!("http://{node}")).unwrap();
        let mut node = ShardClient::new(runtime.block_on(address.connect()).unwrap());
        for first in numbers.clone().step_by(FRAME) {
            let (mut steps, mut count) = ([const { Vec::new() }; 3], 0);
            for number in (first..numbers.end).take(FRAME) {
                for (request, records) in self.requests(number).iter().zip(&mut steps) {
                    put_record(request, records).unwrap();
                }
                count += 1;
            }
            for records in steps {
                let records = records.into();
                let frame = Frame {
                    level: ledger::LEVEL_MAX,
                    timeout_ms: 30_000,
                    count,
                    records,
                    ..Frame::default()
                };
                until("the frame is applied", || runtime.block_on(send(&mut node, frame.clone())));
            }
        }
    }

    fn requests(&self, number: u64) -> [Request; 3] {
        let Self { merchant, payer } = *self;
        // Scattered like the hashes that real ids and keys are.
        let bits = u128::from(number + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835);
        let order = OrderId::new(AccountKind::Charge, bits, merchant.slot());
        let (amount, currency) = (Amount::from_minor(1_000).unwrap(), Currency::CNY);
        let (fee, share_cap) = (Rate::from_ppm(6_000).unwrap(), Rate::ZERO);
        let terms = Terms { merchant, amount, fee, share_cap }.encode();
        let key = Key::from_digest(bits.to_be_bytes());
        [
            Command::Make { order, currency, terms, seed: [0; 32] },
            Command::Transfer { debit: payer, credit: order.payee(), amount, currency },
            Command::Act { order, action: Action::Settle.encode() },
        ]
        .map(|command| Request { key, tenant: TenantId(0), command })
    }
}

/// `None` if a request has no outcome yet. A busy node may miss a ping and close the stream, in
/// which case a gateway would resend too.
async fn send(node: &mut ShardClient<Channel>, frame: Frame) -> Option<()> {
    let count = usize::try_from(frame.count).unwrap();
    let session = node.session(stream::iter([frame]).chain(stream::pending())).await.ok()?;
    let answer = session.into_inner().message().await.ok()??;
    for reply in wire::reply::decode(&answer.answers, count).unwrap() {
        reply.unwrap().answer()?.outcome.unwrap();
    }
    Some(())
}
