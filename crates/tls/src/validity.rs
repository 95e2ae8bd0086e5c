//! The period in which a certificate chain is valid.

use rustls::CertificateError;
use rustls::pki_types::{CertificateDer, UnixTime};
use x509_cert::Certificate as Parsed;
use x509_cert::der::{self, Decode};
use x509_cert::time::Time;

/// The period that all certificates of a chain have in common, in milliseconds since 1970.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Validity {
    pub begins_ms: i64,
    pub expires_ms: i64,
}

impl Validity {
    pub fn of(chain: &[CertificateDer<'_>]) -> der::Result<Self> {
        let ms = |time: Time| i64::try_from(time.to_unix_duration().as_millis()).unwrap_or(i64::MAX);
        chain.iter().try_fold(Self { begins_ms: 0, expires_ms: i64::MAX }, |common, certificate| {
            let parsed = Parsed::from_der(certificate)?;
            let own = parsed.tbs_certificate().validity();
            Ok(Self {
                begins_ms: common.begins_ms.max(ms(own.not_before)),
                expires_ms: common.expires_ms.min(ms(own.not_after)),
            })
        })
    }
}

pub(crate) fn check_dates(certificate: &CertificateDer<'_>, now: UnixTime) -> Result<(), CertificateError> {
    let validity =
        Validity::of(std::slice::from_ref(certificate)).map_err(|_| CertificateError::BadEncoding)?;
    match i64::try_from(now.as_secs().saturating_mul(1000)).unwrap_or(i64::MAX) {
        now_ms if now_ms < validity.begins_ms => Err(CertificateError::NotValidYet),
        now_ms if now_ms > validity.expires_ms => Err(CertificateError::Expired),
        _ => Ok(()),
    }
}
