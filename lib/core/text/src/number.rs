//! Numbers as people type them and as the console prints them, with spaces between groups of three digits.

/// Returns a text without the spaces that group its digits: `1 204 days` becomes `1204 days`.
///
/// Only the console's own narrow space counts, unless the text is nothing but such a number.
pub fn ungrouped(text: &str) -> String {
    let mut groups = text.trim().trim_start_matches('-').split(char::is_whitespace);
    let is_group = |group: &str, length_min| (length_min..=3).contains(&group.len()) && is_digits(group);
    if groups.next().is_some_and(|first| is_group(first, 1)) && groups.all(|group| is_group(group, 3)) {
        return text.replace(char::is_whitespace, "");
    }
    text.replace('\u{202f}', "")
}

/// Multiplies a number such as `1.5` or `1,5`, and rounds the result. Returns `None` for `1,000`, which could be one or a
/// thousand.
pub(crate) fn times(text: &str, factor: u64) -> Option<u64> {
    let text = ungrouped(text.trim());
    let (whole, fraction) = text.split_once(['.', ',']).unwrap_or((&text, "0"));
    if !is_digits(whole) || !is_digits(fraction) || (text.contains(',') && fraction.len() == 3) {
        return None;
    }
    let scale = 10_u128.checked_pow(fraction.len().try_into().ok()?)?;
    let scaled = format!("{whole}{fraction}").parse::<u128>().ok()?.checked_mul(factor.into())?;
    (scaled.checked_add(scale / 2)? / scale).try_into().ok()
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_groups_of_three_digits_are_joined() {
        for (text, expected) in
            [(" -1 204 ", "-1204"), ("1\u{202f}204 days", "1204 days"), ("1 20", "1 20"), ("a 100", "a 100")]
        {
            assert_eq!(super::ungrouped(text), expected);
        }
    }
}
