//! Downloads one file and verifies its checksum. Files with a checksum are cached under it.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use aws_lc_rs::digest::SHA512;
use hyper::Method;
use tempfile::NamedTempFile;

use crate::artifact::Download;
use crate::digest::{self, Hashing};
use crate::fetch::FetchOptions;
use crate::ftp;
use crate::http::{self, Call, Http, Url};

/// The largest artifact. The largest plugins known, which bundle Hadoop, have about 500 MB.
const BYTES_MAX: u64 = 2 << 30;

/// Returns the path of the verified file, which is in the cache or in `scratch`.
pub(crate) fn download(http: &Http, file: &Download, options: &FetchOptions, scratch: &Path) -> Result<PathBuf> {
    let expected = file.checksum();
    let cached = options.cache.as_ref().zip(expected.as_ref()).map(|(cache, sum)| cache.join("sha512").join(sum));
    // The cache is verified too, because other programs can write to it.
    if let Some(cached) = cached.as_ref().filter(|cached| digest::of_file(&SHA512, cached).ok() == expected) {
        return Ok(cached.clone());
    }
    let path = scratch.join("download");
    let actual = if ftp::shown(&file.url).is_some() {
        store(&path, |sink| ftp::copy(&file.url, sink, BYTES_MAX))?
    } else {
        let url = Url::parse(&file.url)?;
        let login = options.credentials.for_url(&url);
        let call = Call {
            authorization: login.map(|login| login.basic()),
            is_insecure: file.insecure == Some(true),
            ..Call::new(Method::GET, url)
        };
        http::retry(|| store(&path, |sink| copy(http, call.clone(), sink)))?
    };
    if let Some(expected) = expected {
        ensure!(
            actual == expected,
            "sha512sum: the downloaded file has the checksum {actual}, not {expected}. Check the URL, and update \
             sha512sum only if you trust the new file"
        );
    }
    if let Some(cached) = cached {
        add_to_cache(&path, &cached).with_context(|| format!("write {}", cached.display()))?;
    }
    Ok(path)
}

/// Has `write` fill the file at `path`, and returns its checksum.
fn store(path: &Path, write: impl FnOnce(&mut Hashing<File>) -> Result<()>) -> Result<String> {
    let mut file = Hashing::new(&SHA512, File::create(path).with_context(|| format!("create {}", path.display()))?);
    write(&mut file)?;
    Ok(file.finish().1)
}

fn copy(http: &Http, call: Call<'_>, sink: &mut Hashing<File>) -> Result<()> {
    let response = http.send(call)?;
    let status = response.status();
    let server = response.url.authority();
    match status.as_u16() {
        200 => {}
        401 | 403 => bail!("{server} responded with {status}. Provide a login for this server, or correct it"),
        _ => bail!("{server} responded with {status}. Check the URL"),
    }
    response.copy_to(sink, BYTES_MAX)
}

/// Adds a file atomically, because several processes may share the cache.
fn add_to_cache(file: &Path, cached: &Path) -> Result<()> {
    let folder = cached.parent().expect("cached files are in a folder");
    fs::create_dir_all(folder)?;
    let copy = NamedTempFile::new_in(folder)?;
    fs::copy(file, copy.path())?;
    copy.persist(cached)?;
    Ok(())
}
