//! Lines over time, drawn by plotters.

use plotters::prelude::*;

/// Number of plotters' pixels for each pixel of the page. Plotters places points on whole pixels,
/// which would be too coarse.
const SUBPIXELS: u32 = 10;

/// Returns polylines for runs of points, as SVG elements without an `svg` element around them. The
/// coordinates are in tenths of a pixel, so the elements belong in a group with the transform
/// [`scale`].
///
/// `size` is in pixels; `x` and `y` are the values at the edges. A run with a single point becomes
/// a short dash. The class of the group sets the colours.
pub(crate) fn lines(
    runs: &[Vec<(f64, f64)>],
    size: (f64, f64),
    x: std::ops::Range<f64>,
    y: std::ops::Range<f64>,
) -> String {
    let mut drawn = String::new();
    let pixels = (size.0 as u32 * SUBPIXELS, size.1 as u32 * SUBPIXELS);
    // Drawing into a string cannot fail. If it ever did, only a line would be missing.
    let _ = draw(&mut drawn, runs, pixels, (x, y));
    drawn.lines().filter(|line| line.starts_with("<polyline")).collect::<Vec<_>>().join("\n")
}

/// Transform of a group that contains [`lines`]. `corner` is the position of their upper left
/// corner.
pub(crate) fn scale(corner: (f64, f64)) -> String {
    let (x, y) = (crate::drawing::svg::number(corner.0), crate::drawing::svg::number(corner.1));
    format!("translate({x} {y}) scale({})", 1.0 / f64::from(SUBPIXELS))
}

type Ranges = (std::ops::Range<f64>, std::ops::Range<f64>);

fn draw(
    out: &mut String,
    runs: &[Vec<(f64, f64)>],
    pixels: (u32, u32),
    ranges: Ranges,
) -> Result<(), DrawingAreaErrorKind<std::io::Error>> {
    let area = SVGBackend::with_string(out, pixels).into_drawing_area();
    let dash = (ranges.0.end - ranges.0.start) / 1_000.0;
    let mut chart = ChartBuilder::on(&area).build_cartesian_2d(ranges.0, ranges.1)?;
    for run in runs {
        let points = match run[..] {
            [(x, y)] => vec![(x - dash, y), (x + dash, y)],
            _ => run.clone(),
        };
        chart.draw_series(LineSeries::new(points, &BLACK))?;
    }
    area.present()?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_become_polylines() {
        let runs = [vec![(0.0, 0.0), (5.0, 5.0), (10.0, 10.0)], vec![(7.0, 2.0)]];
        let drawn = lines(&runs, (100.0, 50.0), 0.0..10.0, 0.0..10.0);
        assert_eq!(drawn.matches("<polyline").count(), 2);
        assert!(drawn.contains("points=\"0,499 "), "{drawn}");
        assert!(!drawn.contains("svg"));
    }
}
