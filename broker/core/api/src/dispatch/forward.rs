//! Sends a client's request to the active controller in an envelope, and follows the leadership when it moves.

use std::sync::Arc;

use ottla_controller::ActiveController;
use ottla_vocabulary::Duration;
use ottla_waiting::{MaybeReady, before};

use super::controller::decide_here;
use crate::call::{Answer, Apis, Close, Context, OwnedContext};
use crate::handlers::envelope::{unwrap_response, wrap};

/// The pause before a broker retries.
const BACKOFF: Duration = Duration::from_millis(50);

/// The longest wait for a controller that has lost its leadership. One that is alive answers well within
/// this time, so its request is not repeated; one that is frozen or cut off never does.
const DEPOSED_GRACE: Duration = Duration::from_secs(1);

/// Forwards the request in `frame`, whose body starts at `begin`, and returns its response. Retries until
/// `request.timeout.ms`. If an earlier attempt took effect, the client gets the result of the repeated one, such as
/// TOPIC_ALREADY_EXISTS.
pub(super) fn forward(apis: &Arc<Apis>, context: &Context<'_>, frame: &[u8], begin: usize) -> MaybeReady<Answer> {
    let Some(frame) = apis.node.controller.backlog.copy_request(frame) else {
        return MaybeReady::Now(Answer::Close(Close::Crowded));
    };
    let (this, late) = (Arc::clone(apis), OwnedContext::of(context));
    let timeout = context.view.config.network.request_timeout;
    MaybeReady::Later(Box::pin(async move {
        let node = Arc::clone(&this.node);
        let deadline = node.runtime().now().instant + timeout;
        let asking = async {
            loop {
                match node.controller.active() {
                    ActiveController::Here => return decide_here(this, late.clone(), frame, begin).await,
                    ActiveController::Nobody => node.controller.is_led().await,
                    ActiveController::At(address) => {
                        let deposed = async {
                            node.controller.moves_from(ActiveController::At(Arc::clone(&address))).await;
                            node.runtime().sleep_until(node.runtime().now().instant + DEPOSED_GRACE).await;
                        };
                        let envelope = wrap(&late.peer, &frame);
                        let asked = before(deposed, node.controller.peers.send(&address, &envelope, timeout)).await;
                        let Some(answer) = asked else { continue };
                        match answer.and_then(|answer| Ok(unwrap_response(&answer.read()?, late.head))) {
                            Ok(Some(answer)) => return answer,
                            Ok(None) => {}
                            Err(error) => {
                                tracing::debug!(controller = %address, "cannot forward a request: {error}");
                            }
                        }
                        node.runtime().sleep_until(node.runtime().now().instant + BACKOFF).await;
                    }
                }
            }
        };
        let answered = before(node.runtime().sleep_until(deadline), asking).await;
        answered.unwrap_or(Answer::Close(Close::NoController))
    }))
}
