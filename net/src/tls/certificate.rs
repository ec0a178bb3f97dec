//! Certificate fields: common name and validity.

use rustls::pki_types::CertificateDer;
use x509_parser::asn1_rs::Tag;
use x509_parser::prelude::{FromDer, X509Certificate};

/// The subject's common name, which TLS authentication uses as the role. If there are several, the last and most specific one is
/// used. Only a trusted certificate may yield a role: see [`ServerTls::client_name`](crate::tls::ServerTls::client_name).
pub fn common_name(certificate: &CertificateDer<'_>) -> Option<String> {
    let (_, parsed) = X509Certificate::from_der(certificate).ok()?;
    let attribute = parsed.subject().iter_common_name().last()?;
    let bytes = attribute.as_slice();
    let name = match attribute.attr_value().tag() {
        // OpenSSL and Java both read this type as ISO 8859-1.
        Tag::T61String => bytes.iter().copied().map(char::from).collect(),
        Tag::BmpString => {
            let (units, []) = bytes.as_chunks() else { return None };
            char::decode_utf16(units.iter().copied().map(u16::from_be_bytes)).collect::<Result<_, _>>().ok()?
        }
        _ => attribute.as_str().ok()?.to_owned(),
    };
    (!name.is_empty()).then_some(name)
}

/// A certificate's validity period, in Unix seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Validity {
    pub not_before_s: u64,
    pub not_after_s: u64,
}

impl Validity {
    /// `None` when the certificate cannot be read.
    pub fn of(certificate: &CertificateDer<'_>) -> Option<Self> {
        let (_, parsed) = X509Certificate::from_der(certificate).ok()?;
        Some(Self::read(&parsed))
    }

    pub fn contains(self, unix_s: u64) -> bool {
        (self.not_before_s..=self.not_after_s).contains(&unix_s)
    }

    /// Whether a warning is due: in the last 30 days, or in the last twentieth of the period, which is half a year of ten years.
    pub fn ends_soon(self, now_s: u64) -> bool {
        let notice_s = (self.not_after_s.saturating_sub(self.not_before_s) / 20).max(30 * 24 * 3600);
        self.not_after_s.saturating_sub(now_s) <= notice_s
    }

    pub(crate) fn read(parsed: &X509Certificate<'_>) -> Self {
        let second = |time: x509_parser::time::ASN1Time| u64::try_from(time.timestamp()).unwrap_or(0);
        Self { not_before_s: second(parsed.validity().not_before), not_after_s: second(parsed.validity().not_after) }
    }
}

/// Unix seconds as a date, in UTC.
pub fn date(unix_s: u64) -> String {
    let time = i64::try_from(unix_s).ok().and_then(|time| x509_parser::time::ASN1Time::from_timestamp(time).ok());
    let date = time.map(|time| time.to_datetime().date());
    date.map_or_else(|| unix_s.to_string(), |date| date.to_string())
}
