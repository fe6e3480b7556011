//! Waits for many futures at once, such as one for each partition of a request or of a broker.

use std::collections::BTreeSet;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};

use parking_lot::Mutex;

use crate::runtime::BoxFuture;

/// Up to this many futures are all polled whenever one is woken, which is cheaper than allocating a waker for each. For
/// more, that would take quadratic time.
const FEW_MAX: usize = 32;

/// Waits for all futures concurrently, and returns their results in order.
pub async fn all<T>(futures: Vec<BoxFuture<T>>) -> Vec<T> {
    let mut pending = futures.len();
    let wakers = (FEW_MAX < pending).then(|| Wakers::new(pending));
    let mut slots: Vec<(Option<BoxFuture<T>>, Option<T>)> =
        futures.into_iter().map(|future| (Some(future), None)).collect();
    poll_fn(|context| {
        let count = slots.len();
        let mut poll = |index: usize, waker: &Waker| {
            if let Some(future) = &mut slots[index].0
                && let Poll::Ready(result) = future.as_mut().poll(&mut Context::from_waker(waker))
            {
                slots[index] = (None, Some(result));
                pending -= 1;
            }
        };
        match &wakers {
            None => (0..count).for_each(|index| poll(index, context.waker())),
            Some(wakers) => wakers.take_woken(context.waker()).for_each(|index| poll(index, &wakers.each[index])),
        }
        if pending == 0 { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
    slots.into_iter().filter_map(|(_, result)| result).collect()
}

/// A waker for each future.
struct Wakers {
    each: Vec<Waker>,
    woken: Arc<Mutex<Woken>>,
}

/// The futures that need polling, and the task that polls them.
struct Woken {
    indexes: BTreeSet<usize>,
    task: Option<Waker>,
}

/// The waker of one future.
struct IndexWaker {
    index: usize,
    woken: Arc<Mutex<Woken>>,
}

impl Wakers {
    /// Creates the wakers. Initially, every future needs polling.
    fn new(count: usize) -> Wakers {
        let woken = Arc::new(Mutex::new(Woken { indexes: (0..count).collect(), task: None }));
        let each = (0..count).map(|index| Waker::from(Arc::new(IndexWaker { index, woken: Arc::clone(&woken) })));
        Wakers { each: each.collect(), woken }
    }

    /// Returns the futures that need polling, in order. The next wake-up of any future wakes `task`.
    fn take_woken(&self, task: &Waker) -> impl Iterator<Item = usize> + use<> {
        let mut woken = self.woken.lock();
        woken.task = Some(task.clone());
        std::mem::take(&mut woken.indexes).into_iter()
    }
}

impl Wake for IndexWaker {
    fn wake(self: Arc<Self>) {
        let mut woken = self.woken.lock();
        woken.indexes.insert(self.index);
        let task = woken.task.take();
        drop(woken);
        if let Some(task) = task {
            task.wake();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::pin::Pin;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use futures_channel::oneshot;

    use super::*;
    use crate::simulation::Simulated;

    /// Completes futures one at a time, the last one first. Returns how often they were polled.
    fn polls_for(count: usize) -> usize {
        let (runtime, polls) = (Simulated::new(1), Arc::new(AtomicUsize::new(0)));
        let (mut senders, mut futures) = (Vec::new(), Vec::<BoxFuture<usize>>::new());
        for _ in 0..count {
            let ((sender, mut receiver), polls) = (oneshot::channel::<usize>(), Arc::clone(&polls));
            senders.push(sender);
            futures.push(Box::pin(poll_fn(move |context| {
                polls.fetch_add(1, Ordering::Relaxed);
                Pin::new(&mut receiver).poll(context).map(Result::unwrap)
            })));
        }
        let results = runtime.start(all(futures));
        runtime.run();
        for (index, sender) in senders.into_iter().enumerate().rev() {
            assert_eq!(results.take(), None);
            sender.send(index).unwrap();
            runtime.run();
        }
        assert_eq!(results.take(), Some((0..count).collect::<Vec<_>>()));
        polls.load(Ordering::Relaxed)
    }

    #[test]
    fn results_come_in_order_and_many_futures_take_linear_time() {
        assert_eq!([0, 1, 3, 1000].map(polls_for), [0, 2, 9, 2000]);
    }
}
