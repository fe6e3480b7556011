//! The steps of a login (RFC 4752): the client's ticket, the server's own proof if the client asks for it, and the choice of a security
//! layer in two signed messages (the wrap tokens of RFC 4121). Kafka uses no security layer; it relies on TLS.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use ottla_vocabulary::Timestamp;

use crate::error::KerberosError::{self, Malformed, Refused};
use crate::key::Key;
use crate::keytab::Keytab;
use crate::name::Name;
use crate::replay::ReplayCache;
use crate::ticket::{self, Context};

const NO_SECURITY_LAYER: u8 = 1;

/// The state of one login.
#[derive(Debug, Default)]
pub struct Login(State);

/// The message that the server waits for.
#[derive(Debug, Default)]
enum State {
    #[default]
    Ticket,
    Acknowledgement(Context),
    Choice(Context),
}

/// The result of one message.
#[derive(Debug, PartialEq, Eq)]
pub enum Step {
    /// The login continues after this message to the client.
    Challenge(Vec<u8>),
    /// This client is authenticated.
    Done(Name),
}

/// The sender of a signed message, as its flags encode it.
#[derive(Clone, Copy)]
pub(crate) enum Side {
    Client = 0,
    Server = 1,
}

impl Login {
    /// Handles the client's next message. The random bytes must be new each time.
    ///
    /// # Errors
    /// If the login has failed.
    pub fn step(
        &mut self,
        message: &[u8],
        keytab: &Keytab,
        replays: &ReplayCache,
        now: Timestamp,
        random: [u8; 16],
    ) -> Result<Step, KerberosError> {
        let context = match std::mem::take(&mut self.0) {
            State::Ticket => match ticket::accept(message, keytab, replays, now, random)? {
                (context, None) => context,
                (context, Some(reply)) => {
                    self.0 = State::Acknowledgement(context);
                    return Ok(Step::Challenge(reply));
                }
            },
            State::Acknowledgement(context) if message.is_empty() => context,
            State::Acknowledgement(_) => return Err(Malformed),
            State::Choice(context) => return check_choice(context, message).map(Step::Done),
        };
        let offer = wrap(&context.key, Side::Server, context.sequence.into(), &[NO_SECURITY_LAYER, 0, 0, 0]);
        self.0 = State::Choice(context);
        Ok(Step::Challenge(offer))
    }
}

fn check_choice(Context { client, key, .. }: Context, message: &[u8]) -> Result<Name, KerberosError> {
    let Some(choice) = verify(&key, message) else {
        return Err(Refused(client, "the last message is not signed with the session key"));
    };
    // An authorization id may follow. Kafka ignores it, and kafka-python and aiokafka send the name of the service there.
    let [NO_SECURITY_LAYER, _, _, _, ..] = &*choice else {
        return Err(Refused(client, "the client asks for a security layer; use SASL_SSL for encryption"));
    };
    Ok(client)
}

/// Signs a payload without encrypting it.
pub(crate) fn wrap(key: &Key, side: Side, sequence: u64, payload: &[u8]) -> Vec<u8> {
    let header =
        |checksum_bytes: u8| [[5, 4, side as u8, 0xff, 0, checksum_bytes, 0, 0], sequence.to_be_bytes()].concat();
    let usage = match side {
        Side::Server => 22,
        Side::Client => 24,
    };
    let checksum = key.checksum(usage, &[payload, &header(0)].concat());
    [&header(checksum.len() as u8), payload, &checksum].concat()
}

/// Returns the payload of a message that the client has signed. Any sequence number is accepted: there is only one such message, and
/// the Go clients always send zero.
fn verify(key: &Key, message: &[u8]) -> Option<Vec<u8>> {
    let mut message = message.to_vec();
    let (header, body) = message.split_first_chunk_mut::<16>()?;
    let payload_bytes = body.len().checked_sub(key.kind().mac_bytes())?;
    // Windows rotates the checksum to the front.
    body.rotate_left(usize::from(u16::from_be_bytes([header[6], header[7]])) % body.len());
    header[6..8].fill(0);
    let (sequence, payload) = (u64::from_be_bytes(*header.last_chunk()?), body[..payload_bytes].to_vec());
    verify_slices_are_equal(&wrap(key, Side::Client, sequence, &payload), &message).ok().map(|()| payload)
}
