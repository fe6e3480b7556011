//! Decodes specs and statuses that may be invalid.

use core::fmt::Debug;

use serde_json::Value;

use crate::schema::Object;

/// The type of a spec or a status.
pub trait Part: Clone + Debug + Default + PartialEq + Send + Sync + 'static {
    /// Returns the schema that is derived from the type.
    fn schema() -> &'static Object;

    /// Decodes any value. Unknown fields, values of a wrong type and unknown words of an enumeration are left out, so that
    /// one fault does not hide the other fields. Bounds and patterns are not checked.
    fn decode(json: &Value) -> Self;
}

/// Implements [`Part`]. The functions are not generic, so the decoders are compiled in this crate only.
macro_rules! part {
    ($type:ty) => {
        impl $crate::Part for $type {
            fn schema() -> &'static $crate::schema::Object {
                static SCHEMA: std::sync::OnceLock<$crate::schema::Object> = std::sync::OnceLock::new();
                SCHEMA.get_or_init(|| $crate::schema::derive::object(<$type as schemars::JsonSchema>::json_schema))
            }

            fn decode(json: &serde_json::Value) -> Self {
                serde_json::from_value(Self::schema().decodable(json)).expect("only values of the right type are left")
            }
        }
    };
}
pub(crate) use part;

part!(crate::shared::Workers);
part!(crate::shared::Servers);
