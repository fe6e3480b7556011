//! Returns freed memory to the system. glibc does that by itself only at the end of a heap, so a process stays near its peak.
//!
//! This crate holds the workspace's only `unsafe`: one declaration. Keep it that way.

/// Releases the free pages of all heaps. It locks each heap in turn, which can take milliseconds.
pub fn trim() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    {
        // SAFETY: this is the signature in <malloc.h>. The function takes no pointer, accepts every value and is thread-safe.
        unsafe extern "C" {
            safe fn malloc_trim(pad: usize) -> std::ffi::c_int;
        }
        malloc_trim(0);
    }
}
