//! Names the schema of a decoded key or value, for people.

use crate::Decoded;

impl Decoded {
    /// Returns a text such as `Avro schema 7`.
    pub fn schema_label(&self) -> String {
        match self.schema_id.filter(|_| !self.local) {
            Some(id) => format!("{} schema {id}", self.format),
            None => format!("{}, local schema", self.format),
        }
    }
}
