//! Evaluates port templates such as `9000 + {nodeId}`: sums, differences and products of integers, with parentheses.

use ottla_vocabulary::NodeId;

/// The placeholder for the broker id.
const NODE_ID: &str = "{nodeId}";

/// Evaluates a template for a broker, or returns what is wrong with it.
pub fn port(template: &str, node: NodeId) -> Result<u16, String> {
    let text = template.replace(NODE_ID, &format!(" {node} "));
    let mut rest = Reader(text.as_bytes());
    let number = rest.sum().filter(|_| rest.peek().is_none());
    let Some(number) = number else {
        return Err(format!(
            "must be a calculation with whole numbers, +, -, * and brackets, such as \"9000 + {NODE_ID}\" (got {template:?})"
        ));
    };
    let port = u16::try_from(number).ok().filter(|port| 0 < *port);
    port.ok_or_else(|| format!("gives broker {node} port {number}, and a port is from 1 to 65535"))
}

/// The unparsed rest of an expression.
struct Reader<'a>(&'a [u8]);

impl Reader<'_> {
    fn peek(&mut self) -> Option<u8> {
        self.0 = self.0.trim_ascii_start();
        self.0.first().copied()
    }

    fn take(&mut self, wanted: &[u8]) -> Option<u8> {
        let found = self.peek().filter(|byte| wanted.contains(byte))?;
        self.0 = &self.0[1..];
        Some(found)
    }

    fn sum(&mut self) -> Option<i64> {
        let mut sum = self.product()?;
        while let Some(sign) = self.take(b"+-") {
            let next = self.product()?;
            sum = if sign == b'+' { sum.checked_add(next)? } else { sum.checked_sub(next)? };
        }
        Some(sum)
    }

    fn product(&mut self) -> Option<i64> {
        let mut product = self.part()?;
        while self.take(b"*").is_some() {
            product = product.checked_mul(self.part()?)?;
        }
        Some(product)
    }

    fn part(&mut self) -> Option<i64> {
        // Nobody needs deep nesting, and unlimited nesting would overflow the stack.
        const BRACKETS_MAX: usize = 16;
        if self.take(b"(").is_some() {
            let is_shallow = self.0.iter().filter(|byte| **byte == b'(').count() < BRACKETS_MAX;
            let inner = if is_shallow { self.sum()? } else { return None };
            return self.take(b")").map(|_| inner);
        }
        self.peek()?;
        let length = self.0.iter().take_while(|byte| byte.is_ascii_digit()).count();
        let (digits, rest) = self.0.split_at(length);
        self.0 = rest;
        std::str::from_utf8(digits).ok()?.parse().ok()
    }
}
