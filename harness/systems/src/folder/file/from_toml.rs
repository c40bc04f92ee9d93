//! Equivalent of `toml::from_str` that compiles to less code.
//!
//! `toml` has several types that present a table, and serde compiles the reader of each struct for
//! all of them. Here tables, arrays and spans share one type. `toml` still parses the text and
//! reads all single values.

use std::fmt;
use std::ops::Range;

use serde::de::value::StrDeserializer;
use serde::de::{self, DeserializeOwned, DeserializeSeed, Deserializer, Expected, Visitor};
use toml::Spanned;
use toml::de::{DeTable, DeValue, ValueDeserializer};

/// Reads a TOML document.
///
/// # Errors
/// If the text is not TOML, or does not fit `T`.
pub(crate) fn from_toml<T: DeserializeOwned>(text: &str) -> Result<T, TomlError> {
    let table = DeTable::parse(text)?;
    let root = Spanned::new(table.span(), DeValue::Table(table.into_inner()));
    T::deserialize(Item::Value(&root)).map_err(|error| error.at(Item::Value(&root)))
}

/// Error in a document.
#[derive(Debug)]
pub(crate) struct TomlError {
    pub(crate) message: String,
    /// Bytes of the innermost key or value that is wrong.
    pub(crate) span: Option<Range<usize>>,
}

impl TomlError {
    fn at(self, item: Item<'_>) -> TomlError {
        let span = match item {
            Item::Key(_, span) => Some(span),
            Item::Value(value) => Some(value.span()),
            Item::Offset(_) => None,
        };
        TomlError { span: self.span.or(span), ..self }
    }
}

impl From<toml::de::Error> for TomlError {
    fn from(error: toml::de::Error) -> TomlError {
        TomlError { message: error.message().to_owned(), span: error.span() }
    }
}

impl fmt::Display for TomlError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.message)
    }
}

impl std::error::Error for TomlError {}

impl de::Error for TomlError {
    fn custom<T: fmt::Display>(message: T) -> TomlError {
        TomlError { message: message.to_string(), span: None }
    }
}

/// Part of a document.
#[derive(Clone)]
enum Item<'a> {
    Key(&'a str, Range<usize>),
    Value(&'a Spanned<DeValue<'a>>),
    /// Start or end of a span.
    Offset(usize),
}

/// Elements of an array, or keys and values of a table in turn.
struct Items<'a>(std::vec::IntoIter<Item<'a>>);

impl<'a> Item<'a> {
    fn elements(&self) -> Option<Items<'a>> {
        let Item::Value(value) = self else { return None };
        let items: Vec<_> = value.get_ref().as_array()?.iter().map(Item::Value).collect();
        Some(Items(items.into_iter()))
    }

    /// Entries for the struct `name`. The `fields` of a [`Spanned`] are start, end and value.
    fn entries(&self, name: &'static str, fields: &[&'a str]) -> Option<Items<'a>> {
        let Item::Value(value) = self else { return None };
        let (span, mut items) = (value.span(), Vec::new());
        if serde_spanned::de::is_spanned(name) {
            let parts = [Item::Offset(span.start), Item::Offset(span.end), self.clone()];
            for (field, part) in fields.iter().zip(parts) {
                items.extend([Item::Key(field, span.clone()), part]);
            }
        } else {
            for (key, value) in value.get_ref().as_table()? {
                items.extend([Item::Key(key.get_ref(), key.span()), Item::Value(value)]);
            }
        }
        Some(Items(items.into_iter()))
    }

    /// Error that names the type of the item and the expected one.
    fn wrong_type(self, expected: &dyn Expected) -> TomlError {
        struct Refusal<'a>(&'a dyn Expected);
        impl Visitor<'_> for Refusal<'_> {
            type Value = std::convert::Infallible;

            fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(out)
            }
        }
        let Err(error) = self.deserialize_any(Refusal(expected));
        error
    }
}

impl<'a> Deserializer<'a> for Item<'a> {
    type Error = TomlError;

    fn deserialize_any<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, TomlError> {
        match self {
            Item::Key(key, _) => visitor.visit_borrowed_str(key),
            Item::Value(it) => Ok(ValueDeserializer::from(it.clone()).deserialize_any(visitor)?),
            Item::Offset(offset) => visitor.visit_u64(offset as u64),
        }
    }

    fn deserialize_identifier<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, TomlError> {
        let Item::Key(key, _) = self else { return Err(self.wrong_type(&visitor)) };
        visitor.visit_borrowed_str(key)
    }

    fn deserialize_option<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, TomlError> {
        visitor.visit_some(self)
    }

    fn deserialize_seq<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, TomlError> {
        let Some(elements) = self.elements() else { return Err(self.wrong_type(&visitor)) };
        visitor.visit_seq(elements)
    }

    fn deserialize_map<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, TomlError> {
        self.deserialize_struct("", &[], visitor)
    }

    fn deserialize_struct<V: Visitor<'a>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, TomlError> {
        match self.entries(name, fields) {
            Some(entries) => visitor.visit_map(entries),
            None => self.deserialize_seq(visitor),
        }
    }

    fn deserialize_enum<V: Visitor<'a>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, TomlError> {
        match self {
            Item::Key(key, _) => visitor.visit_enum(StrDeserializer::new(key)),
            Item::Value(it) => {
                Ok(ValueDeserializer::from(it.clone()).deserialize_enum(name, variants, visitor)?)
            }
            Item::Offset(_) => Err(self.wrong_type(&visitor)),
        }
    }

    serde::forward_to_deserialize_any! {
        <V: Visitor<'a>>
        bool u8 u16 u32 u64 i8 i16 i32 i64 f32 f64 char str string bytes byte_buf unit unit_struct
        newtype_struct tuple tuple_struct ignored_any
    }
}

impl<'a> de::SeqAccess<'a> for Items<'a> {
    type Error = TomlError;

    fn next_element_seed<S: DeserializeSeed<'a>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, TomlError> {
        if self.0.len() == 0 {
            return Ok(None);
        }
        Ok(Some(de::MapAccess::next_value_seed(self, seed)?))
    }
}

impl<'a> de::MapAccess<'a> for Items<'a> {
    type Error = TomlError;

    fn next_key_seed<S: DeserializeSeed<'a>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, TomlError> {
        de::SeqAccess::next_element_seed(self, seed)
    }

    fn next_value_seed<S: DeserializeSeed<'a>>(&mut self, seed: S) -> Result<S::Value, TomlError> {
        let item = self.0.next().expect("invariant: a value follows each key");
        seed.deserialize(item.clone()).map_err(|error| error.at(item))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::folder::file::SystemFile;

    #[test]
    fn mutated_files_give_the_values_and_errors_of_toml() {
        let short = "name = 'a'\nnodes = [1, 3, 3]\nclient = {}\noptions = { a = 1, b = '2' }\n\
            node = [{ address = 'b', kill = ['c'] }]\n\
            claim = [{ faults = ['kill'], promise = 'linearizable' }]\n\
            workload = [{ name = 'w', object = 'register', functions = { read = 9 } }]\n";
        let examples = [
            short,
            include_str!("../../builtin/etcd.toml"),
            include_str!("../../builtin/redis.toml"),
        ];
        crate::mutator::mutate_text(&examples, 1_000, |text| {
            let expected = toml::from_str::<SystemFile>(text).map_err(TomlError::from);
            assert_eq!(format!("{:?}", from_toml::<SystemFile>(text)), format!("{expected:?}"));
            expected.is_ok()
        });
    }
}
