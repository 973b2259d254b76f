//! Small line plots over the size of the cluster, as one SVG file.

use std::fmt::Write as _;

const COLUMNS: usize = 3;
const WIDTH: f64 = 280.0;
const HEIGHT: f64 = 200.0;
/// The space around the axes: left, top, right and bottom.
const MARGINS: [f64; 4] = [44.0, 44.0, 24.0, 36.0];
const COLOURS: [&str; 3] = ["#c0392b", "#2471a3", "#616a6b"];

/// One plot.
pub(crate) struct Panel {
    pub(crate) title: &'static str,
    /// Each line with its label, and one value for each size.
    pub(crate) series: Vec<(&'static str, Vec<f64>)>,
}

/// Draws the panels. The axis of the sizes is logarithmic, and the other one begins at 0.
pub(crate) fn draw(sizes: &[usize], panels: &[Panel]) -> String {
    let (width, height) = (WIDTH * COLUMNS as f64, HEIGHT * panels.len().div_ceil(COLUMNS) as f64);
    let mut svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" font-family=\"sans-serif\" \
         font-size=\"11\">\n<rect width=\"{width}\" height=\"{height}\" fill=\"white\"/>\n"
    );
    for (index, panel) in panels.iter().enumerate() {
        let (x, y) = (WIDTH * (index % COLUMNS) as f64, HEIGHT * (index / COLUMNS) as f64);
        let _ = writeln!(svg, "<g transform=\"translate({x} {y})\">\n{}</g>", draw_panel(sizes, panel));
    }
    svg + "</svg>\n"
}

fn draw_panel(sizes: &[usize], panel: &Panel) -> String {
    let [left, top, right, bottom] = MARGINS;
    let most = panel.series.iter().flat_map(|(_, values)| values).copied().fold(1.0, f64::max);
    let step = 10_f64.powf(most.log10().floor());
    let most = (most / step).ceil() * step;
    let logs: Vec<f64> = sizes.iter().map(|size| (*size as f64 / sizes[0] as f64).ln()).collect();
    let x = |at: usize| left + logs[at] / logs[logs.len() - 1].max(1.0) * (WIDTH - left - right);
    let y = |value: f64| HEIGHT - bottom - value / most * (HEIGHT - top - bottom);
    let text = |x: f64, y: f64, attributes: &str, text: &str| {
        format!("<text x=\"{x:.1}\" y=\"{y:.1}\" {attributes}>{text}</text>\n")
    };
    let mut svg = text(left, 18.0, "font-size=\"13\"", panel.title);
    for value in [0.0, most / 2.0, most] {
        let _ = writeln!(svg, "<path d=\"M{left} {:.1}H{}\" stroke=\"#ddd\"/>", y(value), WIDTH - right);
        svg += &text(left - 6.0, y(value) + 4.0, "text-anchor=\"end\"", &value.to_string());
    }
    for (at, size) in sizes.iter().enumerate() {
        svg += &text(x(at), HEIGHT - bottom + 14.0, "text-anchor=\"middle\" font-size=\"9\"", &size.to_string());
    }
    svg += &text((left + WIDTH - right) / 2.0, HEIGHT - 8.0, "text-anchor=\"middle\"", "nodes");
    for (index, ((label, values), colour)) in panel.series.iter().zip(COLOURS).enumerate() {
        let points: Vec<String> =
            values.iter().enumerate().map(|(at, value)| format!("{:.1},{:.1}", x(at), y(*value))).collect();
        let _ = writeln!(
            svg,
            "<polyline points=\"{}\" fill=\"none\" stroke=\"{colour}\" stroke-width=\"2\"/>",
            points.join(" ")
        );
        svg += &text(left + 70.0 * index as f64, 33.0, &format!("fill=\"{colour}\""), label);
    }
    svg
}
