//! A tenant's postings in bulk. The shard encodes the whole response.

use ledger::{Sequence, Time};
use prost::Message as _;
use tonic::Status;
use wire::convert::Refusal;
use wire::proto::v1;
use wire::transfers::TransferQuestion;

use super::TransferReader;
use crate::reads::{read, refused};

impl TransferReader<'_> {
    pub(crate) async fn export(
        self,
        asked: &v1::ExportPostingsRequest,
    ) -> Result<v1::ExportPostingsResponse, Status> {
        let shards = self.reads.router.shards().count();
        let Some(shard) = u16::try_from(asked.shard).ok().filter(|shard| *shard < shards) else {
            let why = format!("{} is not a shard; send a number below {shards}", asked.shard);
            return Err(refused(Refusal::field("shard", why)));
        };
        if let Some(after) = asked.after.filter(|it| it.time_ms > ledger::ValueDate::MAX.end().0) {
            let why = format!("{} is out of range; send the cursor of a posting", after.time_ms);
            return Err(refused(Refusal::field("after.time_ms", why)));
        }
        let after = asked.after.map(|v1::ExportCursor { time_ms, index, number }| Sequence {
            at: Time(time_ms),
            index,
            number,
        });
        match self.ask(shard, TransferQuestion::Export(self.tenant, after)).await?.pop() {
            Some(page) => read(v1::ExportPostingsResponse::decode(page).ok()),
            None => Err(refused(Refusal::CursorLost { since: Time(0), until: read(after)?.at })),
        }
    }
}
