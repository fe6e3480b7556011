//! Notices that work was dropped before it reached some point.

/// Calls a function when it is dropped, unless it was disarmed.
pub struct OnCancel<F: FnOnce()>(Option<F>);

impl<F: FnOnce()> OnCancel<F> {
    /// Arms the function.
    pub fn new(act: F) -> OnCancel<F> {
        OnCancel(Some(act))
    }

    /// Drops the function without calling it.
    pub fn disarm(mut self) {
        self.0.take();
    }
}

impl<F: FnOnce()> Drop for OnCancel<F> {
    fn drop(&mut self) {
        if let Some(act) = self.0.take() {
            act();
        }
    }
}
