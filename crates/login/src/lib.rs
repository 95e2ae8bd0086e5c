//! A person's login at an `OpenID` Connect provider: the device flow (RFC 8628), and the private file that keeps and
//! refreshes its token.
//!
//! Must never: show a token or the client secret; give the access token out for a node that the login was not made for;
//! or send the refresh token or the client secret anywhere but to the endpoints that the configured issuer named at the login.

mod error;
mod file;
mod http;
mod login;
mod polling;
mod provider;
#[cfg(test)]
mod tests;

pub use error::LoginError;
pub use login::{Approval, Login, Logout, PendingLogin};
pub use provider::{Prompt, Provider};
