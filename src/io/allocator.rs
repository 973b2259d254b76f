//! When the allocator, mimalloc, returns freed memory to the system.
#![expect(unsafe_code, reason = "mimalloc's options have no safe wrapper")]

use libmimalloc_sys::{mi_collect, mi_option_arena_purge_min_size, mi_option_purge_delay, mi_option_set};

/// Makes the allocator return freed memory to the system after a millisecond. Its default of a second raises the peak while
/// a large zone is read. Without any delay, a block that is alone in its page costs a system call each time it is freed.
///
/// It returns ranges from 64 KiB on. By default it keeps all below the size of a huge page, and few gaps between zones are that large.
pub fn tune_allocator() {
    for (option, value) in [(mi_option_purge_delay, 1), (mi_option_arena_purge_min_size, 64)] {
        // SAFETY: the function takes any option and value, and may be called at any time.
        unsafe { mi_option_set(option, value) }
    }
}

/// Returns freed memory to the system. The allocator does so only in a later call, which may never come on an idle node.
pub fn purge_freed_memory() {
    // SAFETY: the function may be called at any time, on any thread.
    unsafe { mi_collect(true) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_between_live_blocks_return_to_the_system() {
        const BLOCK: usize = 600 << 10;
        tune_allocator();
        // SAFETY: each block is written only within its size, and is freed once.
        let freed = unsafe {
            let pairs = [(); 32].map(|()| [(); 2].map(|()| libmimalloc_sys::mi_malloc(BLOCK)));
            pairs.as_flattened().iter().for_each(|block| block.write_bytes(1, BLOCK));
            let freed = pairs.map(|[_live, freed]| freed);
            freed.iter().for_each(|block| libmimalloc_sys::mi_free(*block));
            freed
        };
        purge_freed_memory();
        // SAFETY: the call only reads a constant.
        let page = unsafe { libc::sysconf(libc::_SC_PAGESIZE) } as usize;
        let is_resident = |block: &&*mut libc::c_void| {
            let (middle, mut state) = (block.map_addr(|start| (start + BLOCK / 2).next_multiple_of(page)), 0);
            // SAFETY: the call only looks at the mapping, and writes one byte for the one page.
            unsafe { libc::mincore(middle, page, &raw mut state) == 0 && state & 1 == 1 }
        };
        assert_eq!(freed.iter().filter(is_resident).count(), 0);
    }
}
