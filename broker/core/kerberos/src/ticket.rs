//! Checks a client's first token: a ticket, which the KDC encrypted with the service's key, and an authenticator, which proves that the
//! client knows the session key in the ticket. The rules are those of RFC 4120, section 3.2.3; the field numbers are in section 5.
//!
//! Credentials that the client delegates are never read.

use ottla_vocabulary::Timestamp;

use crate::der::{self, APPLICATION, Fields, INTEGER};
use crate::error::KerberosError::{self, Malformed, Refused};
use crate::key::{Key, Kind};
use crate::keytab::Keytab;
use crate::name::Name;
use crate::replay::{ReplayCache, SKEW_MS_MAX};

/// The object identifier of Kerberos 5, 1.2.840.113554.1.2.2.
pub(crate) const MECHANISM: &[u8] = &[6, 9, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x12, 1, 2, 2];
/// The type of checksum that marks an authenticator as made for GSSAPI (RFC 4121).
const GSSAPI_CHECKSUM: i32 = 0x8003;

// The numbers of messages.
const TICKET: u8 = 1;
const AUTHENTICATOR: u8 = 2;
const TICKET_CONTENT: u8 = 3;
const REQUEST: u8 = 14;
const REPLY: u8 = 15;
const REPLY_CONTENT: u8 = 27;

// Key usages.
const FOR_TICKET: u32 = 2;
const FOR_AUTHENTICATOR: u32 = 11;
const FOR_REPLY: u32 = 12;

// Flags of a request, and of a ticket.
const MUTUAL_REQUIRED: usize = 2;
const INVALID: usize = 7;
const TRANSITED_POLICY_CHECKED: usize = 12;

/// An authenticated client, and the key that it shares with the server.
#[derive(Debug)]
pub(crate) struct Context {
    pub(crate) client: Name,
    pub(crate) key: Key,
    /// The sequence number of the server's first message.
    pub(crate) sequence: u32,
}

/// Checks the token. Also returns the token by which the server authenticates itself, if the client asks for one.
pub(crate) fn accept(
    token: &[u8],
    keytab: &Keytab,
    replays: &ReplayCache,
    now: Timestamp,
    random: [u8; 16],
) -> Result<(Context, Option<Vec<u8>>), KerberosError> {
    let Some([1, 0, request @ ..]) = der::content(APPLICATION, token)?.strip_prefix(MECHANISM) else {
        return Err(Malformed);
    };
    let request = Fields::of_message(REQUEST, request)?;
    if (request.integer(0)?, request.integer(1)?) != (5, REQUEST.into()) {
        return Err(Malformed);
    }
    let ticket = decrypt_ticket(&Fields::of_message(TICKET, request.raw(3)?)?, keytab)?;
    let ticket = Fields::of_message(TICKET_CONTENT, &ticket)?;
    let (session_key, client) = (read_key(&ticket.structure(1)?)?, ticket.name(2)?);

    let sealed = request.structure(4)?.octets(2)?;
    let Some(authenticator) = session_key.decrypt(FOR_AUTHENTICATOR, sealed) else {
        return Err(Refused(client, "the client does not have the ticket's session key"));
    };
    let authenticator = Fields::of_message(AUTHENTICATOR, &authenticator)?;
    if let Some(fault) = find_fault(&client, &ticket, &authenticator, now)? {
        return Err(Refused(client, fault));
    }
    if !replays.insert(&client.to_string(), sealed, authenticator.time(5)?, now) {
        return Err(Refused(client, "the login is a replay of an earlier one"));
    }

    let is_mutual = request.flag(2, MUTUAL_REQUIRED)?;
    let reply = is_mutual.then(|| reply(&session_key, &authenticator, random)).transpose()?;
    let key = if authenticator.has(6) { read_key(&authenticator.structure(6)?)? } else { session_key };
    let sequence = if authenticator.has(7) { authenticator.integer(7)?.cast_unsigned() } else { 0 };
    Ok((Context { client, key, sequence }, reply))
}

/// Decrypts a ticket. The service name in it is not authenticated, so only the keys of exactly that name are tried.
fn decrypt_ticket(ticket: &Fields<'_>, keytab: &Keytab) -> Result<Vec<u8>, KerberosError> {
    let (service, encrypted) = (ticket.name(1)?, ticket.structure(3)?);
    let keys = keytab.keys_of(&service);
    if keys.is_empty() {
        return Err(KerberosError::OtherService(service));
    }
    let (kind, sealed) = (Kind::of(encrypted.integer(0)?)?, encrypted.octets(2)?);
    let content = keys.iter().filter(|key| key.kind() == kind).find_map(|key| key.decrypt(FOR_TICKET, sealed));
    content.ok_or(KerberosError::WrongKey(service))
}

fn read_key(key: &Fields<'_>) -> Result<Key, KerberosError> {
    Key::new(Kind::of(key.integer(0)?)?, key.octets(1)?)
}

fn find_fault(
    client: &Name,
    ticket: &Fields<'_>,
    authenticator: &Fields<'_>,
    now: Timestamp,
) -> Result<Option<&'static str>, KerberosError> {
    let (begins, ends) = (ticket.time(if ticket.has(6) { 6 } else { 5 })?, ticket.time(7)?);
    let has_crossed_realms = !ticket.structure(4)?.octets(1)?.is_empty();
    let skew_ms = (authenticator.time(5)?.0 - now.0).abs();
    let faults = [
        (authenticator.name(1)? != *client, "the authenticator names another client"),
        (authenticator.structure(3)?.integer(0)? != GSSAPI_CHECKSUM, "the authenticator was not made for GSSAPI"),
        (SKEW_MS_MAX < skew_ms, "the clocks of client and broker differ by more than five minutes"),
        (now.0 + SKEW_MS_MAX < begins.0 || ticket.flag(0, INVALID)?, "the ticket is not valid yet"),
        (ends.0 + SKEW_MS_MAX < now.0, "the ticket has expired"),
        (
            has_crossed_realms && !ticket.flag(0, TRANSITED_POLICY_CHECKED)?,
            "the KDC did not check the realms that the ticket passed through",
        ),
        (client.components == ["WELLKNOWN", "ANONYMOUS"], "the ticket is anonymous"),
    ];
    Ok(faults.into_iter().find_map(|(is_found, fault)| is_found.then_some(fault)))
}

/// Proves that the server could read the ticket, by returning the client's time. The server adopts the client's sequence number, as it
/// has to when there is no reply.
fn reply(session_key: &Key, authenticator: &Fields<'_>, random: [u8; 16]) -> Result<Vec<u8>, KerberosError> {
    let sequence = authenticator.raw(7).unwrap_or(&[INTEGER, 1, 0]);
    let content = der::message(REPLY_CONTENT, &[(0, authenticator.raw(5)?), (1, authenticator.raw(4)?), (3, sequence)]);
    let encrypted = encrypted(session_key, FOR_REPLY, random, &content);
    let reply = der::message(REPLY, &[(0, &[INTEGER, 1, 5]), (1, &[INTEGER, 1, REPLY]), (2, &encrypted)]);
    Ok(der::application(0, &[MECHANISM, &[2, 0], &reply].concat()))
}

pub(crate) fn encrypted(key: &Key, usage: u32, random: [u8; 16], content: &[u8]) -> Vec<u8> {
    der::structure(&[
        (0, &[INTEGER, 1, key.kind() as u8]),
        (2, &yasna::construct_der(|writer| writer.write_bytes(&key.encrypt(usage, random, content)))),
    ])
}
