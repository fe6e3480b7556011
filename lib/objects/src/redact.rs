//! Removes secrets from the errors of stores, which end up in logs and in the status of resources.

/// Returns a message without the queries and logins of its URLs, and with only the explanation from a response in XML.
///
/// Azure's shared access signatures and AWS's web identity tokens are sent in the query. The XML of a refusal can repeat the
/// request's session token and signature.
pub fn redact(message: &str) -> String {
    let (text, xml) = message.split_at(message.find('<').filter(|_| message.contains("</")).unwrap_or(message.len()));
    let element = |name: &str| xml.split_once(&format!("<{name}>"))?.1.split(['<', '\n']).next();
    let explanation: Vec<&str> = ["Code", "Message", "Details"].into_iter().filter_map(element).collect();
    let message = format!("{text}{}", explanation.join(": "));
    message.split(' ').map(redact_url).collect::<Vec<_>>().join(" ")
}

fn redact_url(word: &str) -> String {
    let Some((scheme, rest)) = word.split_once("://") else { return word.to_owned() };
    let rest = rest.split_once('?').map_or(rest, |(rest, _)| rest);
    let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    format!("{scheme}://{}{path}", authority.rsplit_once('@').map_or(authority, |(_, address)| address))
}

#[cfg(test)]
mod tests {
    #[test]
    fn errors_keep_their_explanation_and_lose_their_secrets() {
        for (message, expected) in [
            ("PUT https://me:secret@a.test/b@c?sig=secret failed? yes", "PUT https://a.test/b@c failed? yes"),
            (
                "400: <?xml version=\"1.0\"?>\n<Error><Code>ExpiredToken</Code><Message>Too old.\nRequestId:1</Message>\
                 <Token-0>secret</Token-0></Error>",
                "400: ExpiredToken: Too old.",
            ),
            ("1 < 2", "1 < 2"),
        ] {
            assert_eq!(super::redact(message), expected);
        }
    }
}
