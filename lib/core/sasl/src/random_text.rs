//! Random text for salts and nonces.

/// Encodes 130 random bits in base 36. Kafka's tools generate their salts the same way, so a salt does not reveal who
/// made it. The surplus bits of the argument are ignored.
pub fn random_text(mut random: [u8; 17]) -> String {
    const BASE: u32 = 36;
    random[0] &= 0b11;
    let mut digits = Vec::new();
    while digits.is_empty() || random != [0; 17] {
        let remainder = random.iter_mut().fold(0, |remainder, byte| {
            let value = remainder << 8 | u32::from(*byte);
            *byte = (value / BASE) as u8;
            value % BASE
        });
        digits.push(char::from_digit(remainder, BASE).expect("a remainder is a digit"));
    }
    digits.iter().rev().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_the_number_in_base_36() {
        let number = |last: [u8; 2]| {
            let mut random = [0; 17];
            random[15..].copy_from_slice(&last);
            random_text(random)
        };
        assert_eq!([number([0, 0]), number([0, 35]), number([0, 36]), number([5, 16])], ["0", "z", "10", "100"]);
        // 2^130 - 1, by Java's BigInteger.
        assert_eq!(random_text([255; 17]), "1omfro7zwmumr3umxudzyj6scf");
    }
}
