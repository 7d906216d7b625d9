//! Draws log-log plots side by side as an SVG. A slope of 45 degrees is linear scaling.

use std::fmt::Write as _;

/// Points with names for their axes.
pub(crate) struct Curve {
    pub(crate) title: &'static str,
    pub(crate) x: &'static str,
    pub(crate) y: &'static str,
    pub(crate) points: Vec<(f64, f64)>,
}

/// Size of one plot, and the margin around its axes, in pixels.
const SIDE: f64 = 300.0;
const MARGIN: f64 = 55.0;

pub(crate) fn draw(curves: &[Curve]) -> String {
    let width = SIDE * curves.len() as f64;
    let mut svg = format!(
        r##"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {SIDE}" font-family="sans-serif" font-size="11" fill="#444">
<rect width="100%" height="100%" fill="#fff"/>
"##
    );
    for (number, curve) in curves.iter().enumerate() {
        // Writing to a string cannot fail.
        let _ = writeln!(svg, r#"<g transform="translate({} 0)">"#, SIDE * number as f64);
        let _ =
            writeln!(svg, r#"<text x="{MARGIN}" y="20" font-weight="bold">{}</text>"#, curve.title);
        let _ = writeln!(
            svg,
            r#"<text x="{}" y="{}" text-anchor="end">{}</text>"#,
            SIDE - 15.0,
            SIDE - 8.0,
            curve.x
        );
        let _ = writeln!(svg, r#"<text x="{MARGIN}" y="38">{}</text>"#, curve.y);
        draw_curve(&curve.points, &mut svg);
        svg.push_str("</g>\n");
    }
    svg + "</svg>\n"
}

fn draw_curve(points: &[(f64, f64)], svg: &mut String) {
    let (xs, ys): (Vec<f64>, Vec<f64>) =
        points.iter().map(|(x, y)| (x.max(1e-3).ln(), y.max(1e-3).ln())).unzip();
    let (left, right, top, bottom) = (MARGIN, SIDE - 15.0, 50.0, SIDE - 40.0);
    let pixels: Vec<(f64, f64)> = xs
        .iter()
        .map(|x| normalize(*x, &xs))
        .zip(ys.iter().map(|y| normalize(*y, &ys)))
        .map(|(x, y)| (left + x * (right - left), bottom - y * (bottom - top)))
        .collect();
    let _ =
        writeln!(svg, r##"<path d="M{left} {top}V{bottom}H{right}" fill="none" stroke="#999"/>"##);
    let line: Vec<String> = pixels.iter().map(|(x, y)| format!("{x:.1},{y:.1}")).collect();
    let _ = writeln!(
        svg,
        r##"<polyline points="{}" fill="none" stroke="#2563eb" stroke-width="2"/>"##,
        line.join(" ")
    );
    for ((x, y), (label, value)) in pixels.iter().zip(points) {
        let _ = writeln!(svg, r##"<circle cx="{x:.1}" cy="{y:.1}" r="3" fill="#2563eb"/>"##);
        let _ = writeln!(
            svg,
            r#"<text x="{x:.1}" y="{:.1}" text-anchor="middle">{}</text>"#,
            y - 8.0,
            format_number(*value)
        );
        let _ = writeln!(
            svg,
            r#"<text x="{x:.1}" y="{:.1}" text-anchor="middle">{label}</text>"#,
            bottom + 15.0
        );
    }
}

/// The position of `value` between the minimum and maximum of `values`, from 0 to 1.
fn normalize(value: f64, values: &[f64]) -> f64 {
    let (min, max) = values.iter().fold((f64::MAX, f64::MIN), |(a, b), v| (a.min(*v), b.max(*v)));
    if max > min { (value - min) / (max - min) } else { 0.5 }
}

/// Formats with about three significant digits.
pub(crate) fn format_number(value: f64) -> String {
    match value {
        _ if value >= 100.0 => format!("{value:.0}"),
        _ if value >= 10.0 => format!("{value:.1}"),
        _ => format!("{value:.2}"),
    }
}
