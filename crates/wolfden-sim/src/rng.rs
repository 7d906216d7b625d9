//! A small seeded random number generator, the same on every machine (splitmix64).

/// Random numbers from one seed.
#[derive(Clone, Debug)]
pub struct Rng {
    state: u64,
}

impl Rng {
    #[must_use]
    pub fn new(seed: u64) -> Rng {
        Rng { state: seed ^ 0x5DEE_CE66_D1CE_4E5B }
    }

    /// The next 64 random bits.
    pub fn next_u64(&mut self) -> u64 {
        self.state = self.state.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut z = self.state;
        z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        z ^ (z >> 31)
    }

    /// A number from `low` to `high`, both included.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        low + self.next_u64() % (high.saturating_sub(low) + 1)
    }

    /// An exponentially distributed number with this mean, rounded up.
    pub fn exponential(&mut self, mean: f64) -> u64 {
        const STEPS: u64 = 1 << f64::MANTISSA_DIGITS;
        (-(self.between(1, STEPS) as f64 / STEPS as f64).ln() * mean).ceil() as u64
    }

    /// True in `per_mille` of 1000 cases.
    pub fn chance_permille(&mut self, per_mille: u64) -> bool {
        self.next_u64() % 1000 < per_mille
    }

    /// A random element; `None` if the slice is empty.
    pub fn pick<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        let index = usize::try_from(self.next_u64() % (items.len().max(1) as u64)).unwrap_or(0);
        items.get(index)
    }

    /// An independent generator, so that one part of the simulation does not affect the random
    /// numbers of another.
    #[must_use]
    pub fn fork(&mut self) -> Rng {
        Rng::new(self.next_u64())
    }
}
