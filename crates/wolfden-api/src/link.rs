//! The latency, jitter and loss of the link between two sites, which the simulator and labs emulate
//! alike.

use std::fmt;
use std::str::FromStr;

/// All messages, in parts per million.
const MILLION: u32 = 1_000_000;
/// One per cent, in parts per million.
const PERCENT: u32 = MILLION / 100;
/// The first retransmission timeout of TCP on Linux, in ms. It doubles with each further loss (RFC
/// 6298, 5.5).
const RETRANSMISSION_TIMEOUT_MS: u64 = 200;
/// The most retransmissions that delay one round trip.
const MAX_RETRANSMISSIONS: u32 = 8;
/// The greatest latency, and the greatest jitter, in ms.
pub const MAX_DELAY_MS: u64 = 60_000;

/// What a link does to each message, in each direction. The default does nothing.
///
/// As text it is `latency 40ms jitter 5ms loss 0.5%`, where each part is optional.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "messages", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(feature = "messages", serde(rename_all = "PascalCase", deny_unknown_fields, default))]
pub struct LinkQuality {
    /// The least time that a message takes, one way.
    pub latency_ms: u64,
    /// The greatest additional delay. The delay is uniformly distributed.
    pub jitter_ms: u64,
    /// The share of messages that are lost, each independently, in parts per million.
    pub loss_ppm: u32,
}

/// Why a text or a set of numbers is not a valid [`LinkQuality`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkQualityError {
    /// A word is unknown, or lacks its value.
    Syntax,
    Delay,
    Loss,
}

impl fmt::Display for LinkQualityError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            LinkQualityError::Syntax => {
                "a link has a latency, a jitter and a loss, as in latency 40ms jitter 5ms loss 1%"
            }
            LinkQualityError::Delay => {
                "latency and jitter are times such as 40ms or 2s, of at most 60s"
            }
            LinkQualityError::Loss => {
                "loss is a percentage such as 1% or 0.05%, below 100%; to lose everything, cut the \
                 link"
            }
        })
    }
}

impl std::error::Error for LinkQualityError {}

impl LinkQuality {
    /// Whether messages pass unaffected.
    #[must_use]
    pub fn is_ideal(&self) -> bool {
        *self == LinkQuality::default()
    }

    /// The loss as a percentage, such as `0.05%`.
    #[must_use]
    pub fn loss_text(&self) -> String {
        format!("{}%", f64::from(self.loss_ppm) / f64::from(PERCENT))
    }

    /// Checks the limits.
    ///
    /// # Errors
    /// A delay above [`MAX_DELAY_MS`], or a loss of everything.
    pub fn check(self) -> Result<LinkQuality, LinkQualityError> {
        if self.latency_ms.max(self.jitter_ms) > MAX_DELAY_MS {
            Err(LinkQualityError::Delay)
        } else if self.loss_ppm >= MILLION {
            Err(LinkQualityError::Loss)
        } else {
            Ok(self)
        }
    }

    /// How long one message takes, in ms; `None`: it is lost. `random` gives uniform numbers, and
    /// is not called for a link without jitter and loss.
    pub fn random_delay_ms(self, random: &mut impl FnMut() -> u64) -> Option<u64> {
        if self.loss_ppm > 0 && random() % u64::from(MILLION) < u64::from(self.loss_ppm) {
            return None;
        }

        let jitter_ms =
            if self.jitter_ms > 0 { random() % self.jitter_ms.saturating_add(1) } else { 0 };
        Some(self.latency_ms.saturating_add(jitter_ms))
    }

    /// How long a request and its response take over TCP, in ms. A loss fails nothing: it costs a
    /// retransmission.
    pub fn random_round_trip_ms(self, random: &mut impl FnMut() -> u64) -> u64 {
        let mut waited_ms = 0;
        for attempt in 0..MAX_RETRANSMISSIONS {
            let request_ms = self.random_delay_ms(random);
            let response_ms = self.random_delay_ms(random);
            if let (Some(request_ms), Some(response_ms)) = (request_ms, response_ms) {
                return waited_ms + request_ms + response_ms;
            }
            waited_ms += (RETRANSMISSION_TIMEOUT_MS + 2 * self.latency_ms) << attempt;
        }
        waited_ms + 2 * self.latency_ms
    }
}

impl fmt::Display for LinkQuality {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "latency {}ms jitter {}ms loss {}",
            self.latency_ms,
            self.jitter_ms,
            self.loss_text()
        )
    }
}

impl FromStr for LinkQuality {
    type Err = LinkQualityError;

    fn from_str(text: &str) -> Result<LinkQuality, LinkQualityError> {
        let mut quality = LinkQuality::default();
        let mut words = text.split_whitespace();
        while let Some(word) = words.next() {
            let value = words.next().ok_or(LinkQualityError::Syntax)?;
            match word.to_ascii_lowercase().as_str() {
                "latency" => quality.latency_ms = parse_delay_ms(value)?,
                "jitter" => quality.jitter_ms = parse_delay_ms(value)?,
                "loss" => quality.loss_ppm = parse_loss_ppm(value)?,
                _ => return Err(LinkQualityError::Syntax),
            }
        }
        quality.check()
    }
}

/// Reads `40ms` or `2s`.
///
/// # Errors
/// Any other text, or more than [`MAX_DELAY_MS`].
pub fn parse_delay_ms(text: &str) -> Result<u64, LinkQualityError> {
    let delay_ms = crate::Millis::parse(text).map(|span| span.0);
    delay_ms.filter(|ms| *ms <= MAX_DELAY_MS).ok_or(LinkQualityError::Delay)
}

/// Reads `1%` or `0.05%`, to four decimal places.
///
/// # Errors
/// Any other text, or 100% and more.
pub fn parse_loss_ppm(text: &str) -> Result<u32, LinkQualityError> {
    let parse = || {
        let number = text.strip_suffix('%')?;
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        let is_number = !whole.is_empty()
            && whole.bytes().chain(fraction.bytes()).all(|digit| digit.is_ascii_digit());
        if !is_number || fraction.len() > 4 {
            return None;
        }

        // A percentage with four decimal places has the same digits as its parts per million.
        format!("{whole}{fraction:0<4}").parse::<u32>().ok()
    };
    parse().filter(|ppm| *ppm < MILLION).ok_or(LinkQualityError::Loss)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quality_is_read_and_written_as_text() {
        let quality = LinkQuality { latency_ms: 2_000, jitter_ms: 5, loss_ppm: 500 };
        assert_eq!("loss 0.05% Latency 2s jitter 5ms".parse(), Ok(quality));
        assert_eq!(quality.to_string(), "latency 2000ms jitter 5ms loss 0.05%");
        assert_eq!("".parse(), Ok(LinkQuality::default()));
        for (text, error) in [
            ("latency", LinkQualityError::Syntax),
            ("speed 1ms", LinkQualityError::Syntax),
            ("latency 40", LinkQualityError::Delay),
            ("jitter 61s", LinkQualityError::Delay),
            ("loss 100%", LinkQualityError::Loss),
            ("loss 1", LinkQualityError::Loss),
            ("loss %", LinkQualityError::Loss),
            ("loss 0.00001%", LinkQualityError::Loss),
        ] {
            assert_eq!(text.parse::<LinkQuality>(), Err(error), "{text}");
        }
    }

    #[test]
    fn loss_costs_a_round_trip_a_retransmission() {
        let quality = LinkQuality { latency_ms: 40, jitter_ms: 0, loss_ppm: 10 };
        let check = |draws: &[u64], expected_ms: u64| {
            let mut draws = draws.iter().copied();
            assert_eq!(
                quality.random_round_trip_ms(&mut || draws.next().expect("enough draws")),
                expected_ms
            );
        };
        check(&[10, 10], 80);
        check(&[9, 10, 10, 10], 280 + 80);
        check(&[9, 10, 10, 9, 10, 10], 280 + 560 + 80);
    }
}
