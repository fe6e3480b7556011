//! The format strings of `ottla consume -f`, with the placeholders of kcat and those of rpk that do not contradict them.

use std::io::Write;

use anyhow::{Context, Result, bail};
use ottla_client::Record;

use crate::delimiter::first_byte;

const PLACEHOLDERS: &str = "%s or %v (value), %k (key), %t (topic), %p (partition), %o (offset), %T or %d (timestamp), \
                            %h (headers), %S or %V (value's length) and %K (key's length)";

/// A parsed format string.
#[derive(Clone, Debug)]
pub(super) struct Format(Vec<Part>);

#[derive(Clone, Copy, Debug)]
enum Part {
    Byte(u8),
    Value,
    ValueLength,
    Key,
    KeyLength,
    Topic,
    Partition,
    Offset,
    Timestamp,
    Headers,
}

impl Format {
    pub(super) fn parse(text: &str) -> Result<Format> {
        let (mut parts, mut rest) = (Vec::new(), text.as_bytes());
        loop {
            let (part, length) = match rest {
                // A group would commit records of which nothing was printed.
                [] if parts.iter().all(|part| matches!(part, Part::Byte(_))) => {
                    bail!("a format needs a placeholder: {PLACEHOLDERS}; for JSON, use --output json")
                }
                [] => return Ok(Format(parts)),
                [b'%', b'%', ..] => (Part::Byte(b'%'), 2),
                [b'%', _, b'{', ..] => bail!("placeholders take no modifiers in braces; write a brace there as \\x7b"),
                [b'%', after @ ..] => {
                    let part = after.first().and_then(|letter| placeholder(*letter));
                    (part.with_context(|| format!("the placeholders are {PLACEHOLDERS}"))?, 2)
                }
                _ => first_byte(rest).map(|(byte, length)| (Part::Byte(byte), length))?,
            };
            parts.push(part);
            rest = &rest[length..];
        }
    }

    /// Writes a record. As in kcat, no line break is added, and null has the length -1.
    pub(super) fn write(&self, record: &Record, null: &[u8], output: &mut impl Write) -> std::io::Result<()> {
        let length = |bytes: Option<&[u8]>| bytes.map_or(-1, |bytes| bytes.len() as i64);
        let (key, value) = (record.key.as_deref(), record.value.as_deref());
        self.0.iter().try_for_each(|part| match part {
            Part::Byte(byte) => output.write_all(&[*byte]),
            Part::Value => output.write_all(value.unwrap_or(null)),
            Part::ValueLength => write!(output, "{}", length(value)),
            Part::Key => output.write_all(key.unwrap_or(null)),
            Part::KeyLength => write!(output, "{}", length(key)),
            Part::Topic => output.write_all(record.topic.as_bytes()),
            Part::Partition => write!(output, "{}", record.partition),
            Part::Offset => write!(output, "{}", record.offset.0),
            Part::Timestamp => write!(output, "{}", record.timestamp.0),
            Part::Headers => {
                let headers = record.headers.iter();
                let pairs = headers.map(|one| [&one.name[..], b"=", one.value.as_deref().unwrap_or(b"NULL")].concat());
                output.write_all(&pairs.collect::<Vec<_>>().join(&b','))
            }
        })
    }
}

fn placeholder(letter: u8) -> Option<Part> {
    Some(match letter {
        b's' | b'v' => Part::Value,
        b'S' | b'V' => Part::ValueLength,
        b'k' => Part::Key,
        b'K' => Part::KeyLength,
        b't' => Part::Topic,
        b'p' => Part::Partition,
        b'o' => Part::Offset,
        b'T' | b'd' => Part::Timestamp,
        b'h' => Part::Headers,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use ottla_client::{Header, Offset, Timestamp};

    use super::*;

    #[test]
    fn every_placeholder_is_filled_in_and_an_unknown_one_is_refused() {
        let record = Record {
            topic: "t".into(),
            partition: 1,
            offset: Offset(2),
            timestamp: Timestamp(3),
            key: None,
            value: Some("é".into()),
            headers: vec![
                Header { name: "a".into(), value: Some("b".into()) },
                Header { name: "c".into(), value: None },
            ],
        };
        let mut written = Vec::new();
        Format::parse(r"%t[%p]@%o %T %k(%K)\t%s(%S) %h 5%% ü\x21\n")
            .unwrap()
            .write(&record, b"", &mut written)
            .unwrap();
        assert_eq!(String::from_utf8(written).unwrap(), "t[1]@2 3 (-1)\té(2) a=b,c=NULL 5% ü!\n");
        for text in ["", "yaml", "%", "%z", "%v{hex}", r"\x4"] {
            assert!(Format::parse(text).is_err(), "{text}");
        }
    }
}
