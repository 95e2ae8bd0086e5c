//! Tokens for Amazon MSK's IAM access control. MSK accepts, over OAUTHBEARER, a URL for `kafka-cluster:Connect` that
//! is presigned with Signature Version 4.
//!
//! Must never: contact AWS or search for keys. The URL is only signed.

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use data_encoding::HEXLOWER;
use jiff::Timestamp;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use ring::{digest, hmac};

const ALGORITHM: &str = "AWS4-HMAC-SHA256";
/// Everything but the unreserved characters of RFC 3986.
pub(super) const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// An AWS access key, and the region of the cluster.
#[derive(PartialEq, Eq)]
pub(super) struct AccessKey {
    pub(super) region: String,
    pub(super) id: String,
    pub(super) secret: String,
    pub(super) session_token: Option<String>,
}

impl AccessKey {
    /// Returns a token that is valid for 15 minutes.
    pub(super) fn token(&self, now: Timestamp) -> String {
        BASE64_URL_SAFE_NO_PAD.encode(self.presigned_url(now) + "&User-Agent=chronik")
    }

    fn presigned_url(&self, now: Timestamp) -> String {
        let host = format!("kafka.{}.amazonaws.com", self.region);
        let time = now.strftime("%Y%m%dT%H%M%SZ").to_string();
        let scope = format!("{}/{}/kafka-cluster/aws4_request", now.strftime("%Y%m%d"), self.region);
        let credential = format!("{}/{scope}", self.id);
        // The signature requires this order.
        let parameters = [
            ("Action", Some("kafka-cluster:Connect")),
            ("X-Amz-Algorithm", Some(ALGORITHM)),
            ("X-Amz-Credential", Some(&credential)),
            ("X-Amz-Date", Some(&time)),
            ("X-Amz-Expires", Some("900")),
            ("X-Amz-Security-Token", self.session_token.as_deref()),
            ("X-Amz-SignedHeaders", Some("host")),
        ];
        let pairs = parameters
            .into_iter()
            .filter_map(|(name, value)| Some(format!("{name}={}", utf8_percent_encode(value?, RESERVED))));
        let query = pairs.collect::<Vec<_>>().join("&");
        let request = format!("GET\n/\n{query}\nhost:{host}\n\nhost\n{}", sha256(""));
        let key =
            scope.split('/').fold(format!("AWS4{}", self.secret).into_bytes(), |key, part| sign(&key, part));
        let signature = sign(&key, &format!("{ALGORITHM}\n{time}\n{scope}\n{}", sha256(&request)));
        format!("https://{host}/?{query}&X-Amz-Signature={}", HEXLOWER.encode(&signature))
    }
}

fn sha256(text: &str) -> String {
    HEXLOWER.encode(digest::digest(&digest::SHA256, text.as_bytes()).as_ref())
}

fn sign(key: &[u8], text: &str) -> Vec<u8> {
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text.as_bytes()).as_ref().to_vec()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The signatures come from botocore's `SigV4QueryAuth`, which AWS's signer for MSK uses.
    #[test]
    fn signatures_equal_those_of_the_aws_sdk() {
        for (session_token, signature) in [
            (None, "fc99314daabe82d5f124530e4fa3837e173875997e9a586ed2880a6c3b2543e4"),
            (
                Some("a+b/c= ~*".to_owned()),
                "3e0d4f0659e0c7d14c01d3560237b96e6475e142d40fc3007b7b3df31d399919",
            ),
        ] {
            let [region, id, secret] = ["eu-west-1", "AKIDEXAMPLE", "se/cr+et"].map(str::to_owned);
            let key = AccessKey { region, id, secret, session_token };
            let url = key.presigned_url("2026-03-04T05:06:07Z".parse().unwrap());
            assert_eq!(url.split_once("&X-Amz-Signature=").unwrap().1, signature);
        }
    }
}
