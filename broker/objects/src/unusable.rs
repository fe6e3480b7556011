//! Stands in for a store whose client cannot be created, so that a broker still serves its local records.

use ottla_tiering::{ObjectStore, StoreError, Stored};

/// Fails every request with this message.
#[derive(Debug)]
pub struct Unusable(pub String);

impl Unusable {
    fn fail<T: Send + 'static>(&self) -> Stored<T> {
        Box::pin(std::future::ready(Err(StoreError(self.0.clone()))))
    }
}

impl ObjectStore for Unusable {
    fn put(&self, _: &str, _: Vec<u8>) -> Stored<()> {
        self.fail()
    }

    fn get(&self, _: &str) -> Stored<Option<Vec<u8>>> {
        self.fail()
    }

    fn list(&self, _: &str) -> Stored<Vec<String>> {
        self.fail()
    }

    fn delete(&self, _: &str) -> Stored<()> {
        self.fail()
    }

    fn delete_folder(&self, _: &str) -> Stored<()> {
        self.fail()
    }
}
