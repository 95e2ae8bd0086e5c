//! Tests that span modules.

mod imports;
