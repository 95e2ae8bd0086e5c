//! Copy-on-write parts of the model's state. A step changes few of them, and the others are neither copied nor
//! hashed again.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash, Hasher};
use std::ops::{Deref, DerefMut};
use std::sync::{Arc, OnceLock};

#[derive(Debug, Clone, Default)]
pub(super) struct Shared<T>(Arc<(T, OnceLock<u64>)>);

impl<T: Hash> Shared<T> {
    pub(super) fn new(value: T) -> Self {
        Self(Arc::new((value, OnceLock::new())))
    }

    pub(super) fn fingerprint(&self) -> u64 {
        let (value, hash) = &*self.0;
        *hash.get_or_init(|| BuildHasherDefault::<DefaultHasher>::new().hash_one(value))
    }
}

impl<T> Deref for Shared<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0.0
    }
}

impl<T: Clone> DerefMut for Shared<T> {
    fn deref_mut(&mut self) -> &mut T {
        let (value, hash) = Arc::make_mut(&mut self.0);
        hash.take();
        value
    }
}

impl<T: Hash> Hash for Shared<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.fingerprint());
    }
}

impl<T: PartialEq> PartialEq for Shared<T> {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}
