//! The calls to glibc that no safe library offers. This crate holds the workspace's only `unsafe`.

/// Releases the free pages of all heaps. glibc does that by itself only at the end of a heap, so a process stays near its peak.
///
/// It locks each heap in turn, which can take milliseconds.
pub fn trim_heaps() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    {
        // SAFETY: this is the signature in <malloc.h>. The function takes no pointer, accepts every value and is thread-safe.
        unsafe extern "C" {
            safe fn malloc_trim(pad: usize) -> std::ffi::c_int;
        }
        malloc_trim(0);
    }
}

/// Makes a static program look names up only in the files of `/etc` and in DNS. Every program calls it first, before it has threads.
///
/// For any other source in `/etc/nsswitch.conf`, glibc would load a module of the host, and with it a second libc, which crashes.
pub fn avoid_nss_modules() {
    #[cfg(all(target_os = "linux", target_env = "gnu", target_feature = "crt-static"))]
    {
        use std::ffi::{c_char, c_int};
        unsafe extern "C" {
            fn __nss_configure_lookup(database: *const c_char, sources: *const c_char) -> c_int;
        }
        // The standard library reads `passwd` for the home directory if HOME is not set.
        for (database, sources) in [(c"hosts", c"files dns"), (c"passwd", c"files")] {
            // SAFETY: this is the signature in <nss.h>, both strings are static and end with a zero, and no other thread runs yet.
            let status = unsafe { __nss_configure_lookup(database.as_ptr(), sources.as_ptr()) };
            assert_eq!(status, 0, "glibc knows the database {database:?}");
        }
    }
}
