//! The trait for array elements and field values, which connects the generated structs to the reader and writer.
//!
//! Generated code implements [`Element`] for every struct; users of messages use [`Message`](crate::Message).

use std::borrow::Cow;

use ottla_vocabulary::Uuid;

use crate::WireError;
use crate::form::Form;
use crate::reader::Reader;
use crate::writer::Writer;

/// A value whose encoding depends on the [`Form`] of its message.
pub trait Element<'a>: Clone {
    /// Decodes a value.
    fn decode(reader: &mut Reader<'a>, form: Form) -> Result<Self, WireError>;

    /// Encodes the value.
    fn encode(&self, writer: &mut Writer, form: Form) -> Result<(), WireError>;

    /// Returns the encoded size of a value, if it is known without decoding.
    #[inline]
    fn width(_form: Form) -> Width {
        Width::Varies
    }
}

/// The encoded size of a value, which allows skipping over an array.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Width {
    /// The size is known only after decoding.
    Varies,
    /// A fixed size, and any bytes are valid.
    Exactly(usize),
    /// A fixed size of arbitrary bytes, followed by a struct's tagged fields.
    BeforeTags(usize),
}

macro_rules! numbers {
    ($($ty:ty, $method:ident;)*) => { $(
        impl<'a> Element<'a> for $ty {
            #[inline]
            fn decode(reader: &mut Reader<'a>, _form: Form) -> Result<Self, WireError> {
                reader.$method()
            }

            #[inline]
            fn encode(&self, writer: &mut Writer, _form: Form) -> Result<(), WireError> {
                writer.$method(*self);
                Ok(())
            }

            #[inline]
            fn width(_form: Form) -> Width {
                Width::Exactly(size_of::<$ty>())
            }
        }
    )* };
}

numbers! {
    i8, int8;
    i16, int16;
    i32, int32;
    i64, int64;
    u16, uint16;
    u32, uint32;
    f64, float64;
    Uuid, uuid;
}

impl<'a> Element<'a> for Cow<'a, str> {
    #[inline]
    fn decode(reader: &mut Reader<'a>, form: Form) -> Result<Self, WireError> {
        reader.string(form)
    }

    #[inline]
    fn encode(&self, writer: &mut Writer, form: Form) -> Result<(), WireError> {
        writer.string(self, form)
    }
}
