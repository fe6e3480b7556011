//! Writes a distinguished name as Kafka does in principals: in the RFC 2253 form of Java's `X500Principal`.
//!
//! ACLs and lists of super users contain these names, so the output equals Java's even where Java escapes more than the RFC
//! requires.

use std::fmt::Write;

use x509_parser::asn1_rs::{Tag, ToDer};
use x509_parser::certificate::X509Certificate;
use x509_parser::prelude::FromDer;
use x509_parser::x509::{AttributeTypeAndValue, X509Name};

/// The attributes that have a keyword. Others are written as object identifiers.
const KEYWORDS: &[(&str, &str)] = &[
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.25", "DC"),
    ("0.9.2342.19200300.100.1.1", "UID"),
];

/// Returns the subject of a certificate in DER, or `None` if it is malformed.
pub fn subject(certificate: &[u8]) -> Option<String> {
    Some(distinguished_name(X509Certificate::from_der(certificate).ok()?.1.subject()))
}

/// Writes a name, its last component first.
pub fn distinguished_name(name: &X509Name<'_>) -> String {
    let parts: Vec<String> =
        name.iter_rdn().map(|part| part.iter().map(attribute).collect::<Vec<_>>().join("+")).collect();
    parts.into_iter().rev().collect::<Vec<_>>().join(",")
}

fn attribute(attribute: &AttributeTypeAndValue<'_>) -> String {
    let number = attribute.attr_type().to_id_string();
    let keyword = KEYWORDS.iter().find(|(known, _)| *known == number).map(|(_, keyword)| *keyword);
    match (keyword, text(attribute)) {
        (Some(keyword), Some(text)) => format!("{keyword}={}", escape(&text)),
        (keyword, _) => format!("{}=#{}", keyword.unwrap_or(&number), hexadecimal(attribute)),
    }
}

/// Decodes a string value; `None` if the value is not a string.
fn text(attribute: &AttributeTypeAndValue<'_>) -> Option<String> {
    let bytes = attribute.as_slice();
    match attribute.attr_value().tag() {
        Tag::Utf8String => Some(String::from_utf8_lossy(bytes).into_owned()),
        Tag::PrintableString | Tag::Ia5String | Tag::T61String | Tag::GeneralString => {
            Some(bytes.iter().copied().map(char::from).collect())
        }
        Tag::BmpString => {
            let units: Vec<u16> = bytes.chunks_exact(2).map(|pair| u16::from_be_bytes([pair[0], pair[1]])).collect();
            Some(String::from_utf16_lossy(&units))
        }
        _ => None,
    }
}

fn escape(text: &str) -> String {
    let is_blank = |character: char| character == ' ' || character == '\r';
    let lead = text.len() - text.trim_start_matches(is_blank).len();
    let trail = text.trim_end_matches(is_blank).len();
    let mut escaped = String::with_capacity(text.len());
    for (place, character) in text.char_indices() {
        match character {
            '\0' => escaped.push_str("\\00"),
            _ => {
                if ",=+<>#;\"\\".contains(character) || place < lead || trail <= place {
                    escaped.push('\\');
                }
                escaped.push(character);
            }
        }
    }
    escaped
}

fn hexadecimal(attribute: &AttributeTypeAndValue<'_>) -> String {
    // Writing into memory cannot fail.
    let bytes = attribute.attr_value().to_der_vec_raw().unwrap_or_default();
    bytes.iter().fold(String::new(), |mut written, byte| {
        let _ = write!(written, "{byte:02x}");
        written
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_written_as_java_writes_them() {
        // The DER of names that OpenSSL made, and what `X500Principal.getName()` of Java 17 gives for them.
        for (der, expected) in
            [("300c310a300806035504030c0168", "CN=h"), (BLANKS, "OU=b+CN=my-cluster-kafka,O=\\ a\\ "), (ODD, ODD_NAME)]
        {
            let bytes = (0..der.len()).step_by(2).map(|place| u8::from_str_radix(&der[place..place + 2], 16).unwrap());
            let bytes: Vec<u8> = bytes.collect();
            assert_eq!(distinguished_name(&X509Name::from_der(&bytes).unwrap().1), expected);
        }
    }

    const BLANKS: &str = "\
        3033310c300a060355040a0c0320612031233008060355040b0c0162301706035504030c106d792d636c75737465722d6b61\
        666b61\
        ";
    const ODD: &str = "\
        3081df310b30090603550406130244453114301206035504080c0b536f6d652c207768657265310e300c06035504070c0520\
        4c656164311d301b060355040a0c14412b4220227122203c783e3b202379203d205c7a310e300c060355040b0c05c39c6e69\
        74310f300d06035504030c0623616c6963653114301206092a864886f70d01090116056140622e63310b3009060355040513\
        02373731173015060a0992268993f22c64011916076578616d706c6531123010060a0992268993f22c6401010c027531310d\
        300b06035504090c044d61696e310b3009060355040c0c024472\
        ";
    const ODD_NAME: &str = "2.5.4.12=#0c024472,STREET=Main,UID=u1,DC=example,2.5.4.5=#13023737,\
                            1.2.840.113549.1.9.1=#16056140622e63,CN=\\#alice,OU=Ünit,\
                            O=A\\+B \\\"q\\\" \\<x\\>\\; \\#y \\= \\\\z,L=\\ Lead,ST=Some\\, where,C=DE";
}
