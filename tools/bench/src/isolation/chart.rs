//! SVG chart of the results: two bars per aggressor on a logarithmic scale. It has its own background and supports dark mode.

/// The victim's p99 publish latency, relative to running alone.
pub(super) struct Bars {
    /// Inserted into the markup unescaped.
    pub(super) aggressor: &'static str,
    pub(super) limited: f64,
    pub(super) control: f64,
}

const WIDTH: f64 = 720.0;
const MARGIN: f64 = 20.0;
/// The x coordinate where bars start, which represents `RATIO_MIN`.
const LEFT: f64 = 150.0;
const RATIO_MIN: f64 = 0.5;
const LONGEST: f64 = 500.0;
const TOP: f64 = 76.0;
const BAR: f64 = 12.0;
const PAIR: f64 = 34.0;
const STYLE: &str = "text{font:12px system-ui,Helvetica,Arial,sans-serif;fill:#1f2328}.head{font-size:14px;font-weight:600}\
    .page{fill:#fff}.limited{fill:#2f81f7}.control{fill:#8c959f}line{stroke:#8c959f;stroke-opacity:.4}\
    @media(prefers-color-scheme:dark){text{fill:#f0f6fc}.page{fill:#0d1117}}";

pub(super) fn svg(pairs: &[Bars]) -> String {
    let most = pairs.iter().map(|pair| pair.limited.max(pair.control)).fold(10.0, f64::max);
    let length = |ratio: f64| LONGEST * (ratio.max(RATIO_MIN) / RATIO_MIN).ln() / (most / RATIO_MIN).ln();
    let title = "A quiet tenant's p99 from send to receipt beside a noisy one, in times of that alone";
    let mut parts = vec![
        format!(r#"<text class="head" x="{MARGIN}" y="28">{title}</text>"#),
        bar("limited", MARGIN, 40.0, BAR, "with quota and shares"),
        bar("control", LEFT + 40.0, 40.0, BAR, "control: without them"),
    ];
    let mut y = TOP;
    for Bars { aggressor, limited, control } in pairs {
        parts.push(text(MARGIN, y + BAR + 4.0, aggressor));
        parts.push(bar("limited", LEFT, y, length(*limited), &format!("{limited:.1}")));
        parts.push(bar("control", LEFT, y + BAR + 1.0, length(*control), &format!("{control:.1}")));
        y += PAIR;
    }
    for mark in (0..9).map(|power| 10_f64.powi(power)).take_while(|mark| *mark <= most) {
        let x = LEFT + length(mark);
        parts.push(format!(r#"<line x1="{x:.0}" x2="{x:.0}" y1="{}" y2="{y}"/>"#, TOP - 8.0));
        parts.push(text(x - 8.0, y + BAR + 2.0, &format!("{mark} ×")));
    }
    let height = y + BAR + MARGIN;
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{WIDTH}\" height=\"{height}\" viewBox=\"0 0 {WIDTH} {height}\" role=\"img\">\
         <title>{title}</title><style>{STYLE}</style><rect class=\"page\" width=\"100%\" height=\"100%\" rx=\"6\"/>\n{}\n</svg>\n",
        parts.join("\n")
    )
}

fn bar(class: &str, x: f64, y: f64, length: f64, label: &str) -> String {
    let label = text(x + length + 6.0, y + BAR - 2.0, label);
    format!(r#"<rect class="{class}" x="{x}" y="{y}" width="{length:.0}" height="{BAR}"/>{label}"#)
}

fn text(x: f64, y: f64, label: &str) -> String {
    format!(r#"<text x="{x:.0}" y="{y}">{label}</text>"#)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_factors_are_equally_long_and_no_bar_leaves_the_picture() {
        let chart = svg(&[
            Bars { aggressor: "flood", limited: 5.0, control: 50.0 },
            Bars { aggressor: "storm", limited: 0.0, control: 0.5 },
        ]);
        let of_bars = chart.split(r#"x="150" y="#).skip(1);
        let lengths: Vec<_> = of_bars.filter_map(|rest| rest.split('"').nth(3)).collect();
        assert_eq!(lengths, ["250", "500", "0", "0"]);
        assert!(chart.contains(">10 ×<") && !chart.contains(">100 ×<"));
    }
}
