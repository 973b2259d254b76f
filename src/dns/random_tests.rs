//! The length of random tests, in this crate and outside it.

/// The number of random rounds for a test: `full`, or a quarter of it if `GRAPEVINE_SHORT_RUNS` is set.
pub fn rounds<N: From<u8> + std::ops::Add<Output = N> + std::ops::Div<Output = N>>(full: N) -> N {
    if std::env::var_os("GRAPEVINE_SHORT_RUNS").is_some() { (full + N::from(3)) / N::from(4) } else { full }
}
