//! Character classes of RE2/J, reduced to ASCII. No other character occurs in a topic name.

use regex_syntax::hir::{Class, ClassBytes, ClassBytesRange, Hir, HirKind};

/// A set of ASCII characters, one bit for each.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Ascii(u128);

/// The two characters outside of ASCII whose other cases are in it: the long s and the Kelvin sign.
const FOLDS_TO_ASCII: [(u32, char); 2] = [(0x17F, 's'), (0x212A, 'k')];

/// The classes of POSIX, as pairs of first and last characters.
const POSIX: [(&str, &str); 14] = [
    ("alnum", "09AZaz"),
    ("alpha", "AZaz"),
    ("ascii", "\0\x7F"),
    ("blank", "\t\t  "),
    ("cntrl", "\0\x1F\x7F\x7F"),
    ("digit", "09"),
    ("graph", "!~"),
    ("lower", "az"),
    ("print", " ~"),
    ("punct", "!/:@[`{~"),
    ("space", "\t\r  "),
    ("upper", "AZ"),
    ("word", "09AZ__az"),
    ("xdigit", "09AFaf"),
];

impl Ascii {
    pub(super) const ALL: Ascii = Ascii(u128::MAX);

    /// Returns the characters of a range of code points. With `folds`, their other cases are included.
    pub(super) fn range(first: u32, last: u32, folds: bool) -> Ascii {
        let set = Ascii((first..=last.min(127)).fold(0, |bits, code| bits | 1 << code));
        let foreign = FOLDS_TO_ASCII.iter().filter(|(code, _)| folds && (first..=last).contains(code));
        foreign.fold(set, |set, (_, letter)| Ascii(set.0 | 1 << u32::from(*letter))).folded(folds)
    }

    /// Returns `\d`, `\s` or `\w`.
    pub(super) fn perl(letter: char) -> Option<Ascii> {
        match letter {
            'd' => Ascii::posix("digit"),
            's' => Some(Ascii::of_pairs("\t\n\x0C\r  ")),
            'w' => Ascii::posix("word"),
            _ => None,
        }
    }

    pub(super) fn posix(name: &str) -> Option<Ascii> {
        POSIX.iter().find(|(known, _)| *known == name).map(|(_, pairs)| Ascii::of_pairs(pairs))
    }

    /// Returns a general category such as `Lu`, or a script such as `Latin`.
    pub(super) fn unicode(name: &str) -> Option<Ascii> {
        // The library also accepts other spellings, which RE2/J does not know.
        let is_capitalized = name.starts_with(|first: char| first.is_ascii_uppercase());
        let property = match name.as_bytes() {
            b"Any" => return Some(Ascii::ALL),
            b"Cs" => return Some(Ascii::default()),
            [_] | [_, b'a'..=b'z'] if is_capitalized && name != "Yi" => "gc",
            all if is_capitalized && all.iter().all(|byte| byte.is_ascii_alphabetic() || *byte == b'_') => "sc",
            _ => return None,
        };
        match regex_syntax::parse(&format!(r"\p{{{property}={name}}}")).ok()?.kind() {
            HirKind::Class(Class::Unicode(class)) => {
                let ranges = class.ranges().iter().take_while(|range| range.start().is_ascii());
                let sets = ranges.map(|range| Ascii::range(range.start().into(), range.end().into(), false));
                Some(sets.fold(Ascii::default(), Ascii::union))
            }
            // A category of a single character, which is outside of ASCII.
            _ => Some(Ascii::default()),
        }
    }

    fn of_pairs(pairs: &str) -> Ascii {
        let ranges = pairs.as_bytes().chunks(2).map(|pair| Ascii::range(pair[0].into(), pair[1].into(), false));
        ranges.fold(Ascii::default(), Ascii::union)
    }

    pub(super) fn union(self, other: Ascii) -> Ascii {
        Ascii(self.0 | other.0)
    }

    pub(super) fn negated(self, negates: bool) -> Ascii {
        if negates { Ascii(!self.0) } else { self }
    }

    /// Adds the other case of each letter, if `folds`.
    pub(super) fn folded(self, folds: bool) -> Ascii {
        const LETTERS: u128 = (1 << 26) - 1;
        let letters = (self.0 >> b'A' | self.0 >> b'a') & LETTERS;
        if folds { Ascii(self.0 | letters << b'A' | letters << b'a') } else { self }
    }

    pub(super) fn to_hir(self) -> Hir {
        let mut ranges = Vec::new();
        let mut rest = self.0;
        while rest != 0 {
            let first = rest.trailing_zeros();
            let end = first + (rest >> first).trailing_ones();
            ranges.push(ClassBytesRange::new(first as u8, (end - 1) as u8));
            rest &= u128::MAX.checked_shl(end).unwrap_or(0);
        }
        Hir::class(Class::Bytes(ClassBytes::new(ranges)))
    }
}
