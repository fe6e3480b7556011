//! Serves the files of the page. They are embedded in the program, and compressed when they are first requested.
//!
//! Every address that is not a file gets `index.html`, because the page reads its own address.

use std::collections::HashMap;
use std::io::Write;
use std::path::PathBuf;

use flate2::Compression;
use flate2::write::GzEncoder;
use ottla_http::{Bytes, HeaderValue, Request, Response, StatusCode, header, response};
use parking_lot::Mutex;

/// The files by their paths.
const EMBEDDED: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/page.rs"));
/// Names a folder that is served in place of the embedded files, for those who work on the page.
const FOLDER_VARIABLE: &str = "OTTLA_CONSOLE_PAGE";
const INDEX: &str = "index.html";
/// The files in this folder have a hash of their content in their names.
const ASSETS: &str = "assets/";
const TEXT: &str = "text/plain; charset=utf-8";
/// Each extension with its media type, and whether compression helps.
const TYPES: [(&str, &str, bool); 6] = [
    (".html", "text/html; charset=utf-8", true),
    (".js", "text/javascript; charset=utf-8", true),
    (".css", "text/css; charset=utf-8", true),
    (".svg", "image/svg+xml", true),
    (".txt", TEXT, true),
    (".woff2", "font/woff2", false),
];

/// The files of the page.
#[derive(Debug)]
pub(crate) struct Page {
    folder: Option<PathBuf>,
    /// Holds only embedded files, which bounds it.
    compressed: Mutex<HashMap<String, Bytes>>,
}

impl Page {
    pub(crate) fn new() -> Page {
        let folder = std::env::var_os(FOLDER_VARIABLE).filter(|folder| !folder.is_empty()).map(PathBuf::from);
        Page { folder, compressed: Mutex::default() }
    }

    /// Responds to a GET request outside of the API.
    pub(crate) async fn respond(&self, request: &Request) -> Response {
        let path = request.uri.path().trim_start_matches('/');
        let (name, content) = match self.read(path).await {
            Some(content) => (path, Some(content)),
            None if path.starts_with(ASSETS) => (path, None),
            None => (INDEX, self.read(INDEX).await),
        };
        let (Some(content), Some((_, media_type, is_compressible))) =
            (content, TYPES.into_iter().find(|(extension, ..)| name.ends_with(extension)))
        else {
            return response(
                StatusCode::NOT_FOUND,
                TEXT,
                "this version of the console has no such file; reload the page\n",
            );
        };
        let is_compressed = is_compressible && request.header(header::ACCEPT_ENCODING).is_some_and(accepts_gzip);
        let content = if is_compressed { self.compress(name, content).await } else { content };
        let mut response = response(StatusCode::OK, media_type, content);
        let headers = response.headers_mut();
        let caching = if name.starts_with(ASSETS) { "public, max-age=31536000, immutable" } else { "no-cache" };
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static(caching));
        headers.insert(header::VARY, HeaderValue::from_static("accept-encoding"));
        if is_compressed {
            headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        }
        response
    }

    async fn read(&self, path: &str) -> Option<Bytes> {
        let Some(folder) = &self.folder else {
            return EMBEDDED.iter().find(|(name, _)| *name == path).map(|(_, content)| Bytes::from_static(content));
        };
        let file = path.split('/').all(|part| !part.is_empty() && !part.starts_with('.')).then(|| folder.join(path))?;
        tokio::task::spawn_blocking(|| std::fs::read(file)).await.ok()?.ok().map(Bytes::from)
    }

    async fn compress(&self, name: &str, content: Bytes) -> Bytes {
        if let Some(known) = self.compressed.lock().get(name) {
            return known.clone();
        }
        let compressed = ottla_console_screens::output(tokio::task::spawn_blocking(move || gzip(&content))).await;
        if self.folder.is_none() {
            self.compressed.lock().insert(name.to_owned(), compressed.clone());
        }
        compressed
    }
}

fn accepts_gzip(encodings: &str) -> bool {
    encodings.split(',').any(|entry| {
        let (name, weight) = entry.split_once(";q=").unwrap_or((entry, "1"));
        name.trim() == "gzip" && weight.trim().parse().is_ok_and(|weight: f32| 0.0 < weight)
    })
}

fn gzip(content: &[u8]) -> Bytes {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(content).and_then(|()| encoder.finish()).expect("memory takes any bytes").into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_embedded_file_has_a_media_type() {
        assert!(EMBEDDED.iter().any(|(name, _)| *name == INDEX));
        for (name, _) in EMBEDDED {
            assert!(TYPES.iter().any(|(extension, ..)| name.ends_with(extension)), "{name}");
        }
    }

    #[tokio::test]
    async fn no_file_outside_of_the_folder_is_read() {
        let crate_root = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
        let page = Page { folder: Some(crate_root.join("src")), compressed: Mutex::default() };
        assert!(page.read("page.rs").await.is_some());
        for path in ["../build.rs", "config/../../build.rs", &crate_root.join("build.rs").to_string_lossy()] {
            assert_eq!(page.read(path).await, None, "{path}");
        }
    }
}
