//! Runs a core on one thread in virtual time. A seed determines which task or job runs next and when a task is
//! preempted, so every run is reproducible.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::future::{Future, poll_fn};
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};

use ottla_vocabulary::{Instant, Now, Timestamp};
use parking_lot::Mutex;

use crate::lock::set_preemption;
use crate::runtime::{BoxFuture, Disk, Job, Runtime, Work};
use crate::{OnDrop, entropy};

/// A runtime whose choices all follow from a seed. Clones share the same runtime.
#[derive(Clone)]
pub struct Simulated {
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    random: u64,
    now: Now,
    tasks: Vec<Task>,
    ready: Vec<usize>,
    timers: BTreeMap<(Instant, u64), Waker>,
    jobs: BTreeMap<(Disk, Work), VecDeque<Job>>,
    /// The lanes (a disk and a kind of work) that hang.
    hanging: BTreeSet<(Disk, Work)>,
    /// The sequential lanes that are running a job. The job may be preempted, but no other job of its lane may start.
    busy: BTreeSet<(Disk, Work)>,
    preempts: bool,
}

enum Task {
    Waiting(BoxFuture<()>),
    /// The task is being polled. It may be preempted, and woken in the meantime.
    Running,
    Over,
}

/// The task or job that runs next.
enum Next {
    Task(usize, BoxFuture<()>),
    Job((Disk, Work), Job),
}

thread_local! {
    /// The runtime whose tasks this thread runs.
    static CURRENT: RefCell<Option<Simulated>> = const { RefCell::new(None) };
}

impl fmt::Debug for Simulated {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Simulated")
    }
}

/// A handle to the result of a task.
#[derive(Debug)]
pub struct Outcome<T>(Arc<Mutex<Option<T>>>);

impl<T> Outcome<T> {
    /// Takes the result, if the task has finished.
    pub fn take(&self) -> Option<T> {
        self.0.lock().take()
    }
}

impl Simulated {
    /// Creates a runtime at time zero that never preempts tasks.
    pub fn new(seed: u64) -> Simulated {
        Simulated { state: Arc::new(Mutex::new(State { random: seed, ..State::default() })) }
    }

    /// Creates a runtime that may preempt a task whenever it takes a lock.
    pub fn preempting(seed: u64) -> Simulated {
        let simulated = Simulated::new(seed);
        simulated.state.lock().preempts = true;
        simulated
    }

    /// Starts a task, and returns a handle to its result.
    pub fn start<T: Send + 'static>(&self, task: impl Future<Output = T> + Send + 'static) -> Outcome<T> {
        let outcome = Arc::new(Mutex::new(None));
        let place = Arc::clone(&outcome);
        self.spawn(Box::pin(async move {
            let done = task.await;
            *place.lock() = Some(done);
        }));
        Outcome(outcome)
    }

    /// Runs one task or job that is ready; returns false if there is none.
    pub fn step(&self) -> bool {
        let Some(next) = self.state.lock().choose() else { return false };
        let _current = self.enter();
        match next {
            Next::Task(id, mut task) => {
                let waker = Waker::from(Arc::new(Ready { id, state: Arc::clone(&self.state) }));
                let is_over = task.as_mut().poll(&mut Context::from_waker(&waker)).is_ready();
                // Drop the task without holding the lock, because its destructors may call back into the runtime.
                let task = if is_over { Task::Over } else { Task::Waiting(task) };
                if let Some(place) = self.state.lock().tasks.get_mut(id) {
                    *place = task;
                }
            }
            Next::Job(lane, job) => {
                job();
                self.state.lock().busy.remove(&lane);
            }
        }
        true
    }

    /// Makes this runtime current on this thread until the guard is dropped.
    fn enter(&self) -> OnDrop<impl FnOnce()> {
        let before = CURRENT.replace(Some(self.clone()));
        let preemption = set_preemption(self.state.lock().preempts.then_some(preempt));
        OnDrop::new(move || {
            set_preemption(preemption);
            CURRENT.replace(before);
        })
    }

    /// Runs until nothing is ready. No time passes.
    pub fn run(&self) {
        while self.step() {}
    }

    /// Advances time to `until`. Timers fire in order, and the tasks that they wake run at the timer's time.
    pub fn pass(&self, until: Instant) {
        loop {
            self.run();
            let due = self.next_due(until);
            if due.is_empty() {
                return;
            }
            due.into_iter().for_each(Waker::wake);
        }
    }

    /// Advances time to `until` as if the process were paused: nothing runs, and overdue timers all fire later.
    pub fn pause(&self, until: Instant) {
        self.state.lock().advance(until);
    }

    /// Advances the clock to the next timer and takes all wakers of that instant. Without a due timer, advances to
    /// `until`.
    fn next_due(&self, until: Instant) -> Vec<Waker> {
        let state = &mut *self.state.lock();
        let next = state.timers.first_key_value().map(|((at, _), _)| *at).filter(|at| *at <= until);
        state.advance(next.unwrap_or(until));
        let Some(at) = next else { return Vec::new() };
        let later = state.timers.split_off(&(Instant { nanos: at.nanos.saturating_add(1) }, 0));
        std::mem::replace(&mut state.timers, later).into_values().collect()
    }

    /// Returns when the next timer fires.
    pub fn next_timer(&self) -> Option<Instant> {
        self.state.lock().timers.first_key_value().map(|((at, _), _)| *at)
    }

    /// Returns the time of the next event: now if a task or job is ready, and otherwise that of the next timer.
    pub fn next_event(&self) -> Option<Instant> {
        let state = &*self.state.lock();
        let can_run = |(lane, jobs): (&(Disk, Work), &VecDeque<Job>)| !jobs.is_empty() && !state.hanging.contains(lane);
        if !state.ready.is_empty() || state.jobs.iter().any(can_run) {
            return Some(state.now.instant);
        }
        state.timers.first_key_value().map(|((at, _), _)| *at)
    }

    /// Sets the wall clock.
    pub fn set_wall(&self, wall: Timestamp) {
        self.state.lock().now.wall = wall;
    }

    /// Makes a kind of work on a disk hang or resume.
    pub fn hang(&self, disk: Disk, work: Work, hangs: bool) {
        let state = &mut *self.state.lock();
        if hangs {
            state.hanging.insert((disk, work));
        } else {
            state.hanging.remove(&(disk, work));
        }
    }

    /// Runs one job of a hanging lane, which simulates a disk that is merely slow.
    pub fn run_one_job(&self, disk: Disk, work: Work) {
        let job = self.state.lock().jobs.get_mut(&(disk, work)).and_then(VecDeque::pop_front);
        let _current = self.enter();
        job.into_iter().for_each(|job| job());
    }

    /// Resumes all work on all disks.
    pub fn resume_all(&self) {
        self.state.lock().hanging.clear();
    }

    /// Returns the number of queued jobs of one kind on a disk.
    pub fn queued(&self, disk: Disk, work: Work) -> usize {
        self.state.lock().jobs.get(&(disk, work)).map_or(0, VecDeque::len)
    }

    /// Drops all tasks and jobs, as when a process is killed.
    pub fn kill(&self) {
        // Destructors may cancel waits, and so call back into the runtime.
        let (tasks, jobs, timers) = {
            let state = &mut *self.state.lock();
            state.ready.clear();
            (std::mem::take(&mut state.tasks), std::mem::take(&mut state.jobs), std::mem::take(&mut state.timers))
        };
        drop((tasks, jobs, timers));
        let state = &mut *self.state.lock();
        state.tasks.clear();
        state.ready.clear();
        state.hanging.clear();
        state.busy.clear();
    }

    /// Returns the state of the random number generator, which distinguishes two runs.
    pub fn fingerprint(&self) -> u64 {
        self.state.lock().random
    }
}

impl State {
    /// Takes one of the tasks and jobs that are ready.
    fn choose(&mut self) -> Option<Next> {
        self.ready.retain(|id| !matches!(self.tasks[*id], Task::Over));
        let mut ready = self.ready.iter().filter(|id| matches!(self.tasks[**id], Task::Waiting(_)));
        let is_free = |lane: &(Disk, Work)| !self.hanging.contains(lane) && !self.busy.contains(lane);
        let mut lanes = self.jobs.iter().filter(|(lane, jobs)| !jobs.is_empty() && is_free(lane));
        // This runs for every task of every simulated node, so it counts instead of collecting.
        let (ready_count, lane_count) = (ready.clone().count(), lanes.clone().count());
        if ready_count + lane_count == 0 {
            return None;
        }
        let choice = (entropy::advance(&mut self.random) % (ready_count + lane_count) as u64) as usize;
        if let Some(&id) = ready.nth(choice) {
            self.ready.retain(|other| *other != id);
            let Task::Waiting(task) = std::mem::replace(&mut self.tasks[id], Task::Running) else { return None };
            return Some(Next::Task(id, task));
        }
        let (&(disk, work), _) = lanes.nth(choice - ready_count)?;
        if work.threads_max(disk) == 1 {
            self.busy.insert((disk, work));
        }
        Some(Next::Job((disk, work), self.jobs.get_mut(&(disk, work))?.pop_front()?))
    }

    fn below(&mut self, bound: u64) -> u64 {
        entropy::advance(&mut self.random) % bound
    }

    fn advance(&mut self, to: Instant) {
        let passed = to.since(self.now.instant);
        self.now.instant = self.now.instant.max(to);
        self.now.wall.0 += i64::try_from(passed.as_millis()).unwrap_or(0);
    }
}

/// Sometimes runs another task up to its next `await`, in the middle of the current one.
fn preempt() {
    let Some(current) = CURRENT.with_borrow(Clone::clone) else { return };
    let interrupts = current.state.lock().below(4) == 0;
    if interrupts {
        current.step();
    }
}

struct Ready {
    id: usize,
    state: Arc<Mutex<State>>,
}

impl Wake for Ready {
    fn wake(self: Arc<Self>) {
        self.state.lock().ready.push(self.id);
    }
}

impl Runtime for Simulated {
    fn now(&self) -> Now {
        self.state.lock().now
    }

    fn sleep_until(&self, at: Instant) -> BoxFuture<()> {
        let state = Arc::clone(&self.state);
        Box::pin(async move {
            let key = (at, state.lock().below(u64::MAX));
            let _timer = OnDrop::new(|| {
                // The waker is dropped after the lock.
                let _waker = state.lock().timers.remove(&key);
            });
            poll_fn(|context| {
                let state = &mut *state.lock();
                if at <= state.now.instant {
                    return Poll::Ready(());
                }
                state.timers.insert(key, context.waker().clone());
                Poll::Pending
            })
            .await;
        })
    }

    fn spawn(&self, task: BoxFuture<()>) {
        let state = &mut *self.state.lock();
        state.ready.push(state.tasks.len());
        state.tasks.push(Task::Waiting(task));
    }

    fn processors(&self) -> usize {
        1
    }

    fn may_wait(&self, disk: Disk) -> bool {
        let state = &mut *self.state.lock();
        // A request never blocks on a hanging disk, and sometimes finds all threads taken.
        !state.hanging.iter().any(|(hanging, _)| *hanging == disk) && (!state.preempts || state.below(4) != 0)
    }

    fn waited(&self, _disk: Disk) {}

    fn queue(&self, disk: Disk, work: Work, job: Job) {
        self.state.lock().jobs.entry((disk, work)).or_default().push_back(job);
    }
}
