//! The parameters of a study, and their combinations.

use std::str::FromStr;

use wolfden_api::names::same;

use super::{MAX_POINTS, Setting, StudyError};

/// The values of a range are rounded to one part in this many.
const RANGE_PRECISION: f64 = 1e6;

/// A name with the values that it takes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parameter {
    pub name: String,
    /// As a scenario would have them; no two are equal.
    pub values: Vec<String>,
}

impl FromStr for Parameter {
    type Err = StudyError;

    /// Reads `NAME=VALUES`. Values are separated by commas, and each may be a range
    /// `FROM..TO[:STEP]` that includes both ends.
    fn from_str(text: &str) -> Result<Parameter, StudyError> {
        let (name, list) = text.split_once('=').ok_or(StudyError::InvalidValues)?;
        let mut values: Vec<String> = Vec::new();
        for item in list.split(',').map(str::trim) {
            if item.is_empty() || item.contains(char::is_control) {
                return Err(StudyError::InvalidValues);
            }

            let expanded =
                if item.contains("..") { expand_range(item)? } else { vec![item.to_owned()] };
            for value in expanded {
                if !values.contains(&value) {
                    values.push(value);
                }
            }
            if values.len() > MAX_POINTS {
                return Err(StudyError::TooManyPoints);
            }
        }
        Ok(Parameter { name: name.trim().to_owned(), values })
    }
}

fn expand_range(text: &str) -> Result<Vec<String>, StudyError> {
    let (range, step) = text.split_once(':').unwrap_or((text, "1"));
    let (from, to) = range.split_once("..").ok_or(StudyError::InvalidValues)?;
    let [Some((from, from_unit)), Some((to, to_unit)), Some((step, step_unit))] =
        [from, to, step].map(split_unit)
    else {
        return Err(StudyError::InvalidValues);
    };

    let mut units = [from_unit, to_unit, step_unit].into_iter().filter(|unit| !unit.is_empty());
    let unit = units.next().unwrap_or_default();
    if units.any(|other| other != unit) || step <= 0.0 || to < from {
        return Err(StudyError::InvalidValues);
    }

    let round = |number: f64| (number * RANGE_PRECISION).round() / RANGE_PRECISION;
    let steps = round((to - from) / step).floor();
    if steps >= MAX_POINTS as f64 {
        return Err(StudyError::TooManyPoints);
    }
    Ok((0..=steps as u32)
        .map(|index| format!("{}{unit}", round(from + f64::from(index) * step)))
        .collect())
}

/// Splits `2.5%` into its number and its unit, which may be empty.
pub(crate) fn split_unit(text: &str) -> Option<(f64, &str)> {
    let (number, unit) =
        text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len()));
    Some((number.parse().ok()?, unit))
}

/// Every combination of values; the last parameter changes fastest. Without parameters there is
/// one, which is empty.
pub(super) fn combinations(parameters: &[Parameter]) -> Result<Vec<Vec<Setting>>, StudyError> {
    let mut points: Vec<Vec<Setting>> = vec![Vec::new()];
    for (index, Parameter { name, values }) in parameters.iter().enumerate() {
        if parameters[..index].iter().any(|other| same(&other.name, name)) {
            return Err(StudyError::VariedTwice(name.clone()));
        }
        if points.len() * values.len() > MAX_POINTS {
            return Err(StudyError::TooManyPoints);
        }

        let mut extended = Vec::new();
        for point in &points {
            for value in values {
                let setting = Setting { name: name.clone(), value: value.clone() };
                extended.push(point.iter().cloned().chain([setting]).collect());
            }
        }
        points = extended;
    }
    Ok(points)
}
