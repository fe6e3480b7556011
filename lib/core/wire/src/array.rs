//! Lazily decoded arrays. The reader validates an array once and keeps only its position in the frame; iteration
//! decodes the elements again on demand. An array from a client therefore takes no memory until it is collected and
//! charged to a [`Budget`].
//!
//! For writing, an array is built from a `Vec`.

use core::fmt;

use crate::WireError;
use crate::budget::Budget;
use crate::element::Element;
use crate::form::Form;
use crate::reader::Reader;

/// An array whose elements are in a frame or in memory.
#[derive(Clone)]
pub struct Array<'a, T> {
    place: Place<'a, T>,
}

#[derive(Clone)]
enum Place<'a, T> {
    /// Exactly `count` elements, which the reader has validated.
    Frame {
        bytes: &'a [u8],
        count: u32,
        form: Form,
    },
    Memory(Vec<T>),
}

impl<'a, T: Element<'a>> Array<'a, T> {
    /// Creates an array from `bytes`, which the reader has just validated as exactly `count` elements.
    pub(crate) fn walked(bytes: &'a [u8], count: u32, form: Form) -> Array<'a, T> {
        Array { place: Place::Frame { bytes, count, form } }
    }

    /// Returns the number of elements.
    pub fn len(&self) -> usize {
        match &self.place {
            Place::Frame { count, .. } => *count as usize,
            Place::Memory(elements) => elements.len(),
        }
    }

    /// Returns whether the array is empty.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Iterates over the elements by value, decoding them from the frame or cloning them.
    pub fn iter(&self) -> Iter<'a, '_, T> {
        match &self.place {
            Place::Frame { bytes, count, form } => {
                Iter { source: Source::Frame { reader: Reader::new(bytes), left: *count, form: *form } }
            }
            Place::Memory(elements) => Iter { source: Source::Memory(elements.iter()) },
        }
    }

    /// Collects the elements into a `Vec`, charging its size to `budget`.
    pub fn collect(&self, budget: &mut Budget) -> Result<Vec<T>, WireError> {
        budget.charge::<T>(self.len())?;
        // `Iterator::collect` would allocate room for four elements when only one was charged.
        let mut elements = Vec::with_capacity(self.len());
        elements.extend(self.iter());
        Ok(elements)
    }

    /// Calls `act` for each element, without cloning elements that are in memory.
    pub fn for_each(&self, mut act: impl FnMut(&T)) {
        match &self.place {
            Place::Frame { .. } => self.iter().for_each(|element| act(&element)),
            Place::Memory(elements) => elements.iter().for_each(act),
        }
    }

    /// Calls `act` for each element until it fails, without cloning elements that are in memory.
    pub(crate) fn try_for_each(&self, mut act: impl FnMut(&T) -> Result<(), WireError>) -> Result<(), WireError> {
        match &self.place {
            Place::Frame { .. } => self.iter().try_for_each(|element| act(&element)),
            Place::Memory(elements) => elements.iter().try_for_each(act),
        }
    }
}

impl<T> Default for Array<'_, T> {
    fn default() -> Self {
        Array { place: Place::Memory(Vec::new()) }
    }
}

impl<T> From<Vec<T>> for Array<'_, T> {
    fn from(elements: Vec<T>) -> Self {
        Array { place: Place::Memory(elements) }
    }
}

impl<T> FromIterator<T> for Array<'_, T> {
    fn from_iter<I: IntoIterator<Item = T>>(elements: I) -> Self {
        Vec::from_iter(elements).into()
    }
}

impl<'a, T: Element<'a> + PartialEq> PartialEq for Array<'a, T> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter().eq(other.iter())
    }
}

impl<'a, T: Element<'a> + fmt::Debug> fmt::Debug for Array<'a, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

impl<'a, 's, T: Element<'a>> IntoIterator for &'s Array<'a, T> {
    type Item = T;
    type IntoIter = Iter<'a, 's, T>;

    fn into_iter(self) -> Iter<'a, 's, T> {
        self.iter()
    }
}

/// An iterator over the elements of an [`Array`], by value.
#[derive(Clone)]
pub struct Iter<'a, 's, T> {
    source: Source<'a, 's, T>,
}

#[derive(Clone)]
enum Source<'a, 's, T> {
    Frame { reader: Reader<'a>, left: u32, form: Form },
    Memory(std::slice::Iter<'s, T>),
}

impl<'a, T: Element<'a>> Iterator for Iter<'a, '_, T> {
    type Item = T;

    fn next(&mut self) -> Option<T> {
        match &mut self.source {
            Source::Frame { reader, left, form } => {
                *left = left.checked_sub(1)?;
                Some(T::decode(reader, *form).expect("the reader walked over these same bytes without an error"))
            }
            Source::Memory(elements) => elements.next().cloned(),
        }
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        let left = match &self.source {
            Source::Frame { left, .. } => *left as usize,
            Source::Memory(elements) => elements.len(),
        };
        (left, Some(left))
    }
}

impl<'a, T: Element<'a>> ExactSizeIterator for Iter<'a, '_, T> {}
