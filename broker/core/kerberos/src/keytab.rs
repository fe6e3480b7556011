//! Keytabs: the long-term keys of services, in the file format of MIT Kerberos, Heimdal and Active Directory's `ktpass`.

use crate::key::{Key, Kind};
use crate::name::Name;

/// The keys of a listener's service principals.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Keytab(Vec<(Name, Key)>);

impl Keytab {
    /// Reads the AES keys of the principals that `is_wanted` accepts. All versions of a key are kept, because tickets outlive a
    /// change of keys.
    ///
    /// # Errors
    /// If the file is damaged or has no such key. The message continues a sentence that begins with the file's name.
    pub fn read(bytes: &[u8], is_wanted: impl Fn(&Name) -> bool) -> Result<Keytab, String> {
        let mut keys = entries(bytes).ok_or("is not a keytab, or is damaged")?;
        let mut found: Vec<String> = keys.iter().map(|(name, _)| name.to_string()).collect();
        keys.retain(|(name, _)| is_wanted(name));
        if keys.is_empty() {
            found.sort();
            found.dedup();
            return Err(format!("has no AES key of that principal, only of [{}]", found.join(", ")));
        }
        Ok(Keytab(keys))
    }

    pub(crate) fn keys_of(&self, service: &Name) -> Vec<&Key> {
        self.0.iter().filter(|(name, _)| name == service).map(|(_, key)| key).collect()
    }
}

fn entries(bytes: &[u8]) -> Option<Vec<(Name, Key)>> {
    let (mut rest, mut keys) = (bytes.strip_prefix(&[5, 2])?, Vec::new());
    while !rest.is_empty() {
        let size = i32::from_be_bytes(take(&mut rest)?);
        let entry = &mut rest.split_off(..size.unsigned_abs() as usize)?;
        match size {
            0 => break,
            ..0 => continue, // a deleted entry
            _ => {}
        }
        let (count, realm) = (u16::from_be_bytes(take(entry)?), text(entry)?);
        let components = (0..count).map(|_| text(entry)).collect::<Option<_>>()?;
        take::<9>(entry)?; // the type of the name, a timestamp and the version of the key
        if let Ok(kind) = Kind::of(u16::from_be_bytes(take(entry)?).into()) {
            keys.push((Name { components, realm }, Key::new(kind, counted(entry)?).ok()?));
        }
    }
    Some(keys)
}

fn take<const LENGTH: usize>(bytes: &mut &[u8]) -> Option<[u8; LENGTH]> {
    bytes.split_off(..LENGTH)?.try_into().ok()
}

fn counted<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = u16::from_be_bytes(take(bytes)?);
    bytes.split_off(..usize::from(length))
}

fn text(bytes: &mut &[u8]) -> Option<String> {
    Some(String::from_utf8_lossy(counted(bytes)?).into_owned())
}
