//! A guard that cleans up at the end of a scope, even if its future is cancelled or its code panics.

/// Calls a function when it is dropped, unless it was disarmed.
pub struct OnDrop<F: FnOnce()>(Option<F>);

impl<F: FnOnce()> OnDrop<F> {
    /// Arms the function.
    pub fn new(act: F) -> OnDrop<F> {
        OnDrop(Some(act))
    }

    /// Drops the function without calling it.
    pub fn disarm(mut self) {
        self.0.take();
    }
}

impl<F: FnOnce()> Drop for OnDrop<F> {
    fn drop(&mut self) {
        if let Some(act) = self.0.take() {
            act();
        }
    }
}
