//! Makes all randomness of one thread depend on a seed, so that a simulation repeats exactly.
//!
//! Seeding our own code is not enough. The order of a hash map, the first branch of a `select!`, UUIDs and openraft's
//! election timeouts all depend on random numbers that libraries request from the C library's `getrandom`. A binary
//! that links this crate replaces that function. Every thread that has not called [`seed_this_thread`] still gets its
//! bytes from the kernel.
//!
//! On macOS, the crate replaces `getentropy` and `CCRandomGenerateBytes` instead.

#![expect(unsafe_code, reason = "this crate overrides C symbols that take raw pointers")]

use std::cell::Cell;

thread_local! {
    /// The state of the generator. It has no destructor, so it can be used at any point of a thread's life.
    static STATE: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Makes every later `getrandom` call of this thread return bytes that follow from `seed`. This cannot be undone.
///
/// Call it first thing on a new thread, because the standard library picks a thread's hash keys only once. The thread
/// must never create a secret that protects anything real.
pub fn seed_this_thread(seed: u64) {
    STATE.set(Some(seed));
}

/// Fills a buffer from the seed of this thread. Returns `false` if the thread has no seed.
///
/// # Safety
/// `buffer` is null, or points to `len` writable bytes.
unsafe fn fill_from_seed(buffer: *mut u8, len: usize) -> bool {
    let Some(state) = STATE.get().filter(|_| !buffer.is_null()) else { return false };
    let mut generator = fastrand::Rng::with_seed(state);
    for offset in 0..len {
        // SAFETY: the offset is within the buffer. The bytes may be uninitialized, so no slice is formed.
        unsafe { buffer.add(offset).write(generator.u8(..)) };
    }
    STATE.set(Some(generator.get_seed()));
    true
}

/// Replaces the C library's function.
///
/// # Safety
/// As for the replaced function: `buffer` points to `len` writable bytes.
#[cfg(not(target_os = "macos"))]
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut u8, len: usize, flags: u32) -> isize {
    // SAFETY: both calls have the same contract as this function. The system call sets `errno` like the replaced function.
    unsafe {
        match fill_from_seed(buffer, len) {
            true => len.cast_signed(),
            false => libc::syscall(libc::SYS_getrandom, buffer, len, flags) as isize,
        }
    }
}

/// Replaces the function that the crate `getrandom` calls on macOS.
///
/// # Safety
/// As for the replaced function: `buffer` points to `len` writable bytes.
#[cfg(target_os = "macos")]
#[unsafe(no_mangle)]
unsafe extern "C" fn getentropy(buffer: *mut u8, len: usize) -> i32 {
    // SAFETY: both calls have the same contract as this function.
    unsafe {
        if !fill_from_seed(buffer, len) {
            // This is the system's cryptographic generator. It cannot call back into this function, because macOS binds
            // each symbol of a system library to the library that defines it.
            libc::arc4random_buf(buffer.cast(), len);
        }
    }
    0
}

/// Replaces the function that the standard library calls on macOS.
///
/// # Safety
/// As for the replaced function: `buffer` points to `len` writable bytes.
#[cfg(target_os = "macos")]
#[unsafe(export_name = "CCRandomGenerateBytes")]
unsafe extern "C" fn generate_bytes(buffer: *mut u8, len: usize) -> i32 {
    // SAFETY: the contract is the same, and both functions return 0 for success.
    unsafe { getentropy(buffer, len) }
}

#[cfg(test)]
mod tests {
    use std::hash::{BuildHasher, RandomState};

    use super::*;

    /// Returns a number that depends on the hash keys of a new thread.
    fn draw(seed: Option<u64>) -> u64 {
        let thread = std::thread::spawn(move || {
            seed.into_iter().for_each(seed_this_thread);
            RandomState::new().hash_one(0)
        });
        thread.join().unwrap()
    }

    #[test]
    fn seed_decides_the_randomness_of_libraries() {
        assert_eq!(draw(Some(1)), draw(Some(1)));
        assert_ne!(draw(Some(1)), draw(Some(2)));
    }

    #[test]
    fn other_threads_keep_the_randomness_of_the_kernel() {
        seed_this_thread(1);
        let first = draw(None);
        seed_this_thread(1);
        assert_ne!(first, draw(None));
    }
}
