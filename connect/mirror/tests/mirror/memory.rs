//! The memory that source tasks share.

use ottla_mirror::source::memory::Pool;

#[test]
fn a_batch_of_any_size_fits_alone_and_its_room_returns_as_the_queue_drains() {
    // The tasks of other tests use the process's pool.
    static POOL: Pool = Pool::new(16);
    let mut fetch = POOL.empty_room();
    assert!(fetch.try_grow_to(usize::MAX));
    let mut queue = POOL.empty_room();
    queue.merge(fetch);
    let mut other = POOL.empty_room();
    assert!(POOL.is_exhausted() && other.try_grow_to(0) && !other.try_grow_to(1));
    queue.shrink_to(1);
    assert!(other.try_grow_to(1) && !other.try_grow_to(usize::MAX));
    drop(queue);
    assert!(other.try_grow_to(usize::MAX));
}
