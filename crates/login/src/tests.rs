//! Logins at a provider on loopback that rotates its refresh tokens.

use std::collections::VecDeque;
use std::os::unix::fs::PermissionsExt;
use std::sync::{Arc, Mutex, MutexGuard};

use axum::extract::State;
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Redirect, Response};
use axum::{Json, Router};
use chronik_util::retry::Backoff;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::*;

const NODE: &str = "http://127.0.0.1:1";

#[derive(Default)]
struct Issuer {
    document: Value,
    /// The number of the newest tokens.
    issued: u32,
    is_down: bool,
    redirects: bool,
    is_revoked: bool,
    /// The next responses of the token endpoint, each a status and an OAuth error.
    errors: VecDeque<(u16, &'static str)>,
    requests: Vec<String>,
}

async fn respond(State(issuer): State<Arc<Mutex<Issuer>>>, uri: Uri, form: String) -> Response {
    let mut issuer = issuer.lock().unwrap();
    issuer.requests.push(uri.path().to_owned());
    if let Some((status, error)) = issuer.errors.pop_front_if(|_| uri.path() == "/token") {
        return (StatusCode::from_u16(status).unwrap(), Json(json!({"error": error}))).into_response();
    }
    let is_current = form.contains(&format!("token=refresh-{}", issuer.issued)) && !issuer.is_revoked;
    let body = match uri.path() {
        _ if issuer.is_down => return StatusCode::BAD_GATEWAY.into_response(),
        _ if issuer.redirects => return Redirect::temporary("/elsewhere").into_response(),
        "/device" => {
            json!({"device_code": "d", "user_code": "AB-CD", "verification_uri": NODE, "expires_in": 60, "interval": 0})
        }
        "/token" if is_current || form.contains("device_code=d") => {
            issuer.issued += 1;
            let [access, refresh] = ["access", "refresh"].map(|kind| format!("{kind}-{}", issuer.issued));
            json!({"token_type": "Bearer", "access_token": access, "refresh_token": refresh, "expires_in": 3600})
        }
        "/token" => {
            return (StatusCode::BAD_REQUEST, Json(json!({"error": "invalid_grant"}))).into_response();
        }
        "/revoke" => {
            issuer.is_revoked = is_current;
            json!({})
        }
        _ => issuer.document.clone(),
    };
    Json(body).into_response()
}

struct Fixture {
    issuer: Arc<Mutex<Issuer>>,
    provider: Provider,
    login: Login,
    _folder: tempfile::TempDir,
}

impl Fixture {
    async fn new() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let document = json!({
            "issuer": url, "token_endpoint": format!("{url}/token"),
            "device_authorization_endpoint": format!("{url}/device"), "revocation_endpoint": format!("{url}/revoke"),
        });
        let issuer = Arc::new(Mutex::new(Issuer { document, ..Issuer::default() }));
        tokio::spawn(
            axum::serve(listener, Router::new().fallback(respond).with_state(issuer.clone())).into_future(),
        );
        let folder = tempfile::tempdir().unwrap();
        let provider = Provider { issuer: url, client_id: "ctl".into(), ..Provider::default() };
        Self { issuer, provider, login: Login::at(folder.path().join("logins/prod.json")), _folder: folder }
    }

    async fn logged_in() -> Self {
        let fixture = Self::new().await;
        fixture.log_in().await.unwrap();
        fixture
    }

    async fn log_in(&self) -> Result<(), LoginError> {
        let pending = PendingLogin::begin(self.provider.clone()).await?;
        assert_eq!(pending.prompt().code, "AB-CD");
        self.login.store(&pending.approval(vec![NODE.into()]).await?).await
    }

    fn issuer(&self) -> MutexGuard<'_, Issuer> {
        self.issuer.lock().unwrap()
    }

    /// Moves a time of the stored tokens into the past.
    fn pass(&self, time: &str) {
        let mut stored: Value = serde_json::from_slice(&std::fs::read(self.login.path()).unwrap()).unwrap();
        stored["tokens"][time] = 0.into();
        std::fs::write(self.login.path(), stored.to_string()).unwrap();
    }

    async fn token(&self) -> Result<String, LoginError> {
        self.login.token(NODE, None, || ()).await
    }
}

#[tokio::test]
async fn the_file_is_private_and_its_token_is_only_for_the_nodes_of_the_login() {
    let it = Fixture::new().await;
    assert_eq!(it.token().await, Err(LoginError::NotLoggedIn));
    it.log_in().await.unwrap();
    assert_eq!(it.token().await.unwrap(), "access-1");
    let other = "http://127.0.0.1:2";
    assert_eq!(it.login.token(other, None, || ()).await, Err(LoginError::OtherNode(other.into())));

    let path = it.login.path();
    let modes =
        [path, path.parent().unwrap()].map(|path| path.metadata().unwrap().permissions().mode() & 0o777);
    assert_eq!(modes, [0o600, 0o700]);
    std::fs::write(path, r#"{"provider": "access-1"}"#).unwrap();
    assert!(it.token().await.unwrap_err().to_string().ends_with(": it is damaged"));
    std::fs::set_permissions(path, PermissionsExt::from_mode(0o640)).unwrap();
    assert!(it.token().await.unwrap_err().to_string().contains("other users"));
}

#[tokio::test]
async fn concurrent_commands_spend_a_refresh_token_once() {
    let it = Fixture::logged_in().await;
    it.pass("refresh_at_ms");
    let command = |login: Login| async move { login.token(NODE, None, || ()).await };
    let commands: tokio::task::JoinSet<_> = (0..8).map(|_| command(it.login.clone())).collect();
    assert_eq!(commands.join_all().await, vec![Ok("access-2".to_owned()); 8]);
    assert_eq!(it.issuer().requests.iter().filter(|path| *path == "/token").count(), 2);

    assert_eq!(it.login.token(NODE, Some("access-1"), || ()).await.unwrap(), "access-2");
    assert_eq!(it.login.token(NODE, Some("access-2"), || ()).await.unwrap(), "access-3");
}

#[tokio::test]
async fn a_cancelled_request_still_stores_the_new_refresh_token() {
    let it = Fixture::logged_in().await;
    it.pass("refresh_at_ms");
    tokio::select! {
        biased;
        _ = it.token() => panic!("the provider cannot have responded"),
        () = std::future::ready(()) => {}
    }
    let stored = Backoff::POLL.until(|| !it.login.is_refresh_due());
    tokio::time::timeout(std::time::Duration::from_mins(1), stored).await.unwrap();
    assert_eq!(it.token().await.unwrap(), "access-2");
}

#[tokio::test]
async fn a_token_outlasts_an_outage_until_it_expires_and_the_login_outlasts_both() {
    let it = Fixture::logged_in().await;
    it.issuer().is_down = true;
    it.pass("refresh_at_ms");
    assert_eq!(it.token().await.unwrap(), "access-1");
    it.pass("expires_at_ms");
    assert!(it.token().await.unwrap_err().is_transient());
    it.issuer().is_down = false;
    assert_eq!(it.token().await.unwrap(), "access-2");

    it.issuer().is_revoked = true;
    let ended = it.login.token(NODE, Some("access-2"), || ()).await.unwrap_err();
    assert!(!ended.is_transient() && ended.to_string().contains("invalid_grant"), "{ended}");
}

#[tokio::test]
async fn a_transient_error_of_a_refresh_does_not_end_the_login() {
    let it = Fixture::logged_in().await;
    it.pass("refresh_at_ms");
    it.pass("expires_at_ms");
    for (status, code) in [(400, "temporarily_unavailable"), (400, "server_error"), (429, "slow_down")] {
        it.issuer().errors.push_back((status, code));
        let error = it.token().await.unwrap_err();
        assert!(error.is_transient() && error.to_string().contains(code), "{error}");
    }
    assert_eq!(it.token().await.unwrap(), "access-2");
}

#[tokio::test]
async fn a_failed_login_is_attributed_to_the_provider_the_client_or_the_user() {
    const FAILED: (u16, &str) = (500, "server_error");
    const PENDING: (u16, &str) = (400, "authorization_pending");
    let outcome = async |errors: &[(u16, &'static str)]| {
        let it = Fixture::new().await;
        it.issuer().errors.extend(errors);
        it.log_in().await.map_or_else(|error| error.to_string(), |()| "logged in".into())
    };
    let cases: [(&[_], _); 6] = [
        (&[FAILED, FAILED, FAILED], "HTTP status 500 Internal Server Error (server_error)"),
        (&[FAILED, FAILED, PENDING, FAILED], "logged in"),
        (&[FAILED, (400, "invalid_grant")], "HTTP status 500"),
        (&[FAILED, PENDING, (400, "expired_token")], "rejected the login: expired_token"),
        (&[FAILED, (400, "access_denied")], "rejected the login: access_denied"),
        (&[(401, "invalid_client")], "rejected the client: invalid_client"),
    ];
    for (errors, expected) in cases {
        let outcome = outcome(errors).await;
        assert!(outcome.contains(expected), "{errors:?}: {outcome}");
    }
}

#[tokio::test]
async fn a_request_to_slow_down_adds_five_seconds_whatever_its_status() {
    let it = Fixture::new().await;
    it.issuer().errors.push_back((429, "slow_down"));
    let began = std::time::Instant::now();
    it.log_in().await.unwrap();
    assert!(began.elapsed().as_secs() >= 5);
}

#[tokio::test]
async fn a_refresh_token_follows_no_redirect() {
    let it = Fixture::logged_in().await;
    it.issuer().redirects = true;
    assert!(it.login.token(NODE, Some("access-1"), || ()).await.unwrap_err().to_string().contains("307"));
    assert_eq!(it.issuer().requests.last().unwrap(), "/token");
}

#[tokio::test]
async fn a_login_needs_the_configured_issuer_with_tls_and_the_device_flow() {
    for (field, value, cause) in [
        ("issuer", json!(NODE), "reports another issuer"),
        ("revocation_endpoint", json!("http://login.invalid/revoke"), "does not use TLS"),
        ("device_authorization_endpoint", Value::Null, "does not offer the device flow"),
    ] {
        let it = Fixture::new().await;
        it.issuer().document[field] = value;
        let error = it.log_in().await.unwrap_err();
        assert!(error.to_string().contains(cause), "{error}");
        assert_eq!((it.issuer().requests.len(), it.login.exists()), (1, false));
    }
    let mut it = Fixture::new().await;
    for issuer in ["", "127.0.0.1", "ftp://127.0.0.1", "http://me:secret@127.0.0.1:1", "http://127.0.0.1:1?a"]
    {
        it.provider.issuer = issuer.into();
        assert!(matches!(it.log_in().await, Err(LoginError::Settings(_))), "{issuer}");
    }
}

#[tokio::test]
async fn a_logout_revokes_the_refresh_token_and_deletes_the_file_even_if_it_cannot() {
    let it = Fixture::logged_in().await;
    assert_eq!(it.login.log_out().await, Ok(Logout::Complete));
    assert!(it.issuer().is_revoked);
    assert_eq!(it.login.log_out().await, Ok(Logout::NotLoggedIn));
    it.log_in().await.unwrap();
    it.issuer().is_down = true;
    assert!(matches!(it.login.log_out().await, Ok(Logout::NotRevoked(_))));
    assert!(!it.login.exists());
}
