//! ShareFetch and ShareAcknowledge in every version.

use super::*;
use crate::queues::client::Worker;

pub(super) fn queues(law: &mut Law) {
    law.holds(is!(ShareFetchResponse), |law, _| {
        law.ids.map(|id| ShareFetchRequest { max_wait_ms: 100, ..Worker::new("ann", id).fetch_request(1) }).to_vec()
    });
    law.holds(is!(ShareAcknowledgeResponse), |law, version| {
        let request = Worker::new("ann", law.ids[0]).acknowledge_request(0, &[1]);
        vec![ShareAcknowledgeRequest { share_session_epoch: version.into(), ..request.clone() }, request]
    });
}
