//! JSON Schemas of the numbers and names in schedules and claims.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

use crate::{CoverageMark, FaultId, Nanos, NodeId, Promise};

macro_rules! written_as {
    ($name:ident, $schema:tt) => {
        impl JsonSchema for $name {
            fn schema_name() -> Cow<'static, str> {
                stringify!($name).into()
            }

            fn inline_schema() -> bool {
                true
            }

            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!($schema)
            }
        }
    };
}

written_as!(CoverageMark, { "type": "string", "pattern": "^[a-z0-9-]+$" });
written_as!(FaultId, { "type": "integer", "minimum": 0 });
written_as!(NodeId, { "title": "node name", "type": "string", "pattern": "^n[0-9]+$" });
// `--schedule` also accepts times with units.
written_as!(Nanos, { "title": "time", "type": ["integer", "string"], "minimum": 0 });

impl JsonSchema for Promise {
    fn schema_name() -> Cow<'static, str> {
        "Promise".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        // Only Tribunal's own nodes report their elections.
        let is_usable = |it: &Promise| !matches!(it, Promise::OneAtATime | Promise::OnePerEpoch);
        let named = Promise::NAMED.into_iter().filter(is_usable).map(|it| {
            json_schema!({ "type": "string", "const": it.as_str(), "description": it.meaning() })
        });
        let limited = [(Promise::EndsWithin(10), "s"), (Promise::ListedWithin(1_500), "ms")];
        let limited = limited.map(|(it, unit)| {
            json_schema!({
                "type": "string",
                "pattern": format!("^{} +[0-9]+ *{unit}$", it.as_str()),
                "examples": [it.to_string()],
                "description": it.meaning(),
            })
        });
        let forms: Vec<_> = named.chain(limited).collect();
        json_schema!({ "description": "Guarantee that a system gives.", "oneOf": forms })
    }
}
