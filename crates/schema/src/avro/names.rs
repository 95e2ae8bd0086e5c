//! Accepts names that Avro's specification forbids, such as the namespace `shop-db.2024`. Writers in other languages do
//! not check them, and reading does not depend on them.

use apache_avro::AvroResult;
use apache_avro::validator::{
    self, EnumSymbolNameValidator, RecordFieldNameValidator, SchemaNameValidator, SchemaNamespaceValidator,
};

struct AnyName;

/// Must precede the first parse. Later calls have no effect.
pub(super) fn accept_all() {
    drop(validator::set_schema_name_validator(Box::new(AnyName)));
    drop(validator::set_schema_namespace_validator(Box::new(AnyName)));
    drop(validator::set_enum_symbol_name_validator(Box::new(AnyName)));
    drop(validator::set_record_field_name_validator(Box::new(AnyName)));
}

impl SchemaNameValidator for AnyName {
    /// Returns where the name follows its namespace.
    fn validate(&self, full_name: &str) -> AvroResult<usize> {
        Ok(full_name.rfind('.').map_or(0, |dot| dot + 1))
    }
}

impl SchemaNamespaceValidator for AnyName {
    fn validate(&self, _: &str) -> AvroResult<()> {
        Ok(())
    }
}

impl EnumSymbolNameValidator for AnyName {
    fn validate(&self, _: &str) -> AvroResult<()> {
        Ok(())
    }
}

impl RecordFieldNameValidator for AnyName {
    fn validate(&self, _: &str) -> AvroResult<()> {
        Ok(())
    }
}
