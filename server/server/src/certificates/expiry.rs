//! Rate-limited warnings about certificate expiry.

use net::tls::Validity;

const DAY_S: u64 = 24 * 3600;

/// Warning state for one certificate.
#[derive(Debug)]
pub(super) struct ExpiryWarning {
    /// Its label in the metrics.
    pub(super) certificate: &'static str,
    description: &'static str,
    remedy: String,
    /// The expiry time last warned about, and the time of that warning.
    last_warning: Option<(u64, u64)>,
}

impl ExpiryWarning {
    pub(super) fn new(certificate: &'static str, description: &'static str, remedy: String) -> Self {
        Self { certificate, description, remedy, last_warning: None }
    }

    /// The warning to log now, if any: daily while the certificate ends soon, and immediately for a new expiry time.
    pub(super) fn due(&mut self, validity: Validity, now_s: u64) -> Option<String> {
        let ends_s = validity.not_after_s;
        let left_s = ends_s.saturating_sub(now_s);
        let is_recent = self.last_warning.is_some_and(|(end_s, at_s)| end_s == ends_s && now_s < at_s + DAY_S);
        if !validity.ends_soon(now_s) || is_recent {
            return None;
        }
        self.last_warning = Some((ends_s, now_s));
        let what = self.description;
        let date = net::tls::date(ends_s);
        let remedy = &self.remedy;
        Some(match left_s / DAY_S {
            0 if left_s == 0 => format!("{what} expired on {date}: {remedy}"),
            days => format!("{what} expires on {date}, in {days} days: {remedy}"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn one_year_to(not_after_s: u64) -> Validity {
        Validity { not_before_s: not_after_s - 365 * DAY_S, not_after_s }
    }

    #[test]
    fn a_certificate_for_ten_years_is_warned_of_half_a_year_ahead() {
        let mut warning = ExpiryWarning::new("region", "the certificate", String::new());
        let validity = Validity { not_before_s: 0, not_after_s: 3650 * DAY_S };
        assert_eq!(warning.due(validity, (3650 - 183) * DAY_S), None);
        assert!(warning.due(validity, (3650 - 182) * DAY_S).is_some());
    }

    #[test]
    fn the_last_thirty_days_are_warned_of_once_a_day() {
        let mut warning = ExpiryWarning::new("client-port", "the certificate", "put a new one there".to_owned());
        let end = 1000 * DAY_S;
        assert_eq!(warning.due(one_year_to(end), end - 31 * DAY_S), None);
        let expected = "the certificate expires on 1972-09-27, in 30 days: put a new one there";
        assert_eq!(warning.due(one_year_to(end), end - 30 * DAY_S).as_deref(), Some(expected));
        assert_eq!(warning.due(one_year_to(end), end - 30 * DAY_S + 4), None);
        assert!(warning.due(one_year_to(end), end - 29 * DAY_S).is_some());
        let expected = "the certificate expired on 1972-09-27: put a new one there";
        assert_eq!(warning.due(one_year_to(end), end + 5).as_deref(), Some(expected));
    }

    #[test]
    fn a_new_certificate_that_ends_soon_is_warned_of_at_once_and_a_good_one_is_not() {
        let mut warning = ExpiryWarning::new("region", "the certificate", String::new());
        let end = 1000 * DAY_S;
        assert!(warning.due(one_year_to(end), end - DAY_S).is_some());
        assert!(warning.due(one_year_to(end + DAY_S), end - DAY_S).is_some());
        assert_eq!(warning.due(one_year_to(end + 400 * DAY_S), end - DAY_S), None);
    }
}
