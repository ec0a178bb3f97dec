//! Human-readable durations, sizes and counts.

/// A time: `3.2 s`, `12 s`, `4 min`, `3 h`, `2 days`.
pub fn format_duration(ms: u64) -> String {
    match ms {
        0..10_000 => format!("{}.{} s", ms / 1000, ms % 1000 / 100),
        10_000..120_000 => format!("{} s", ms / 1000),
        120_000..7_200_000 => format!("{} min", ms / 60_000),
        7_200_000..172_800_000 => format!("{} h", ms / 3_600_000),
        _ => format!("{} days", ms / 86_400_000),
    }
}

/// An amount of data: `512 B`, `1.4 KiB`, `20.0 MiB`.
pub fn format_bytes(bytes: u64) -> String {
    const UNITS: [&str; 4] = ["KiB", "MiB", "GiB", "TiB"];
    if bytes < 1024 {
        return format!("{bytes} B");
    }
    let mut tenths = bytes.saturating_mul(10) / 1024;
    let mut unit = 0;
    while tenths >= 10_240 && unit + 1 < UNITS.len() {
        tenths /= 1024;
        unit += 1;
    }
    format!("{}.{} {}", tenths / 10, tenths % 10, UNITS.get(unit).copied().unwrap_or_default())
}

/// `1 topic`, `2 topics`, `2 keys`, `2 entries`, for any integer type.
pub fn pluralize<N: std::fmt::Display + PartialEq + From<u8>>(count: N, noun: &str) -> String {
    match noun.strip_suffix('y').filter(|stem| !stem.ends_with(['a', 'e', 'o', 'u'])) {
        _ if count == N::from(1) => format!("1 {noun}"),
        Some(stem) => format!("{count} {stem}ies"),
        None => format!("{count} {noun}s"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_and_sizes_have_the_unit_that_fits() {
        let spans = [40, 3_250, 12_900, 300_000, 7_200_000, 172_800_000].map(format_duration);
        assert_eq!(spans, ["0.0 s", "3.2 s", "12 s", "5 min", "2 h", "2 days"]);
        let sizes = [0, 1023, 1434, 20 << 20, 5 << 40, 1 << 60].map(format_bytes);
        assert_eq!([pluralize(1, "topic"), pluralize(0, "topic")], ["1 topic", "0 topics"]);
        assert_eq!([pluralize(2, "key"), pluralize(2, "entry")], ["2 keys", "2 entries"]);
        assert_eq!(sizes, ["0 B", "1023 B", "1.4 KiB", "20.0 MiB", "5.0 TiB", "1048576.0 TiB"]);
    }
}
