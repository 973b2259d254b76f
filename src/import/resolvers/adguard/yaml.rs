//! Reads YAML so that every scalar but null keeps its text. A name such as `no`, `007` or `1.10` needs no quotes in AdGuard
//! Home, whose options have types.

use std::fmt;

use serde::Deserialize;
use serde::de::{DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};
use serde_saphyr::NonFiniteFloatPolicy;

/// The parser guesses the type of a scalar unless it is asked for a string. So a first pass finds out where the scalars are.
pub(super) fn read(text: &str) -> Result<Value, serde_saphyr::Error> {
    let options = serde_saphyr::options! {
        non_finite_float_policy: NonFiniteFloatPolicy::AsString,
        strict_booleans: true,
        leading_zero_numbers_as_strings: true,
    };
    let shape: Value = serde_saphyr::from_str_with_options(text, options)?;
    serde_saphyr::with_deserializer_from_str(text, |parser| Shape(&shape).deserialize(parser))
}

/// A node as the first pass has read it.
struct Shape<'v>(&'v Value);

impl<'de> DeserializeSeed<'de> for Shape<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, parser: D) -> Result<Value, D::Error> {
        match self.0 {
            Value::Null => Value::deserialize(parser),
            Value::Array(_) | Value::Object(_) => parser.deserialize_any(self),
            // A scalar with a tag such as `!!int` cannot be read as a string, and keeps its type.
            typed => Ok(String::deserialize(parser).map_or_else(|_| typed.clone(), Value::String)),
        }
    }
}

impl<'de> Visitor<'de> for Shape<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a sequence or a mapping")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut parser: A) -> Result<Value, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = parser.next_element_seed(Shape(&self.0[items.len()]))? {
            items.push(item);
        }
        Ok(Value::Array(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut parser: A) -> Result<Value, A::Error> {
        let mut table = Map::new();
        while let Some(key) = parser.next_key::<String>()? {
            let value = parser.next_value_seed(Shape(&self.0[&key]))?;
            table.insert(key, value);
        }
        Ok(Value::Object(table))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn every_scalar_keeps_its_text() {
        for name in ["no", "True", "007", "1.10", "0x1F", "1_000", "+1", "1e3", "123e456", ".NaN", "2001-02-03"] {
            let text = format!("one: &it {name}\nlist:\n- name: {name}\n- [*it, '{name}', ~]\nnone:\nempty: []\n");
            let expected =
                json!({"one": name, "list": [{"name": name}, [name, name, null]], "none": null, "empty": []});
            assert_eq!(read(&text).ok(), Some(expected), "{name}");
        }
        let tagged = read("tagged: !!int 5\nlist: [!!bool true, 0x1F]\nname: 1.10\n");
        assert_eq!(tagged.ok(), Some(json!({"tagged": 5, "list": [true, "0x1F"], "name": "1.10"})));
    }
}
