//! Nonces and salts that look like those of Apache Kafka.
//!
//! Kafka's tools make the salt of a new credential in this way. A salt of another form would distinguish
//! users that exist from users that do not.
//!
//! Must never: change the form of the text.

/// How many random bytes `random_text` takes.
pub const RANDOM_BYTES: usize = 17;

/// A number of 130 random bits in base 36, which is text of at most 26 letters and
/// digits (`ScramFormatter.secureRandomString` in Apache Kafka).
///
/// Its bytes are the salt of a new credential.
pub fn random_text(mut number: [u8; RANDOM_BYTES]) -> String {
    const BASE: u32 = 36;
    let [most_significant, ..] = &mut number;
    *most_significant &= 0b11;

    let mut digits = Vec::new();
    loop {
        // One step of a long division: the number becomes the quotient.
        let mut remainder = 0;
        for byte in &mut number {
            let dividend = (remainder << 8) | u32::from(*byte);
            *byte = (dividend / BASE) as u8;
            remainder = dividend % BASE;
        }
        digits.extend(char::from_digit(remainder, BASE));
        if number == [0; RANDOM_BYTES] {
            return digits.iter().rev().collect();
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_greatest_number_has_26_digits() {
        assert_eq!(random_text([255; RANDOM_BYTES]), "1omfro7zwmumr3umxudzyj6scf");
    }

    #[test]
    fn zero_has_one_digit() {
        assert_eq!(random_text([0; RANDOM_BYTES]), "0");
    }

    proptest! {
        #[test]
        fn the_text_is_the_number_in_base_36(number: u128) {
            let mut bytes = [0; RANDOM_BYTES];
            bytes[1..].copy_from_slice(&number.to_be_bytes());
            prop_assert_eq!(u128::from_str_radix(&random_text(bytes), 36), Ok(number));
        }
    }
}
