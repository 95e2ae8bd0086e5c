//! The declaration of an operation, from which the server builds its route, its audit entry and its description, and
//! the client its request.

use std::marker::PhantomData;
use std::ops::Deref;

use super::{Access, AclRule, AuditAction, Resource};

/// The largest request body of an operation that declares no other limit, in bytes.
pub const MAX_BODY: usize = 64 * 1024;
/// The largest request head, in bytes. A token that lists many groups takes most of it.
pub const MAX_HEAD: usize = 64 * 1024;

/// The name and the meaning of a query parameter or a request header.
pub type Parameter = (&'static str, &'static str);

pub(super) const STALE: Parameter =
    ("consistency", "stale: respond from this node's local state, even without a metadata leader");
pub(super) const LIMIT: Parameter = ("limit", "1 to 10,000; default 1,000");
pub(super) const CURSOR: Parameter = ("cursor", "next_cursor of the previous response");
pub(super) const NAME: Parameter =
    ("name", "replaces the name - in the path; for names that are empty, . or ..");
pub(super) const MATCH: Parameter =
    ("match", "a pattern of topic or partition names, in which * is any text; may be repeated");
pub(super) const UNTIL: Parameter = ("until_ms", "latest time; next_until_ms continues a truncated response");

/// An operation with the request body `Q`, the response `R`, and `N` parameters in its path. A read has no
/// body: its `Q` is `()`.
#[derive(Debug)]
pub struct Endpoint<Q, R, const N: usize = 1> {
    /// Everything but the types.
    pub declaration: Declaration,
    types: PhantomData<fn(Q) -> R>,
}

/// An [`Endpoint`] without its types.
#[derive(Debug, Clone, Copy)]
pub struct Declaration {
    /// The HTTP method.
    pub method: HttpMethod,
    /// The path, with its parameters in braces.
    pub path: &'static str,
    /// Whether a client allows this change more time than others.
    pub is_slow: bool,
    /// The role or right that a key needs.
    pub access: Access,
    /// The ACLs that a caller needs if it is bound to a Kafka principal.
    pub acl_rule: AclRule,
    /// The resources that a request can change, or that its response can name.
    pub resources: &'static [Resource],
    /// The action under which a change is audited; `None` for a read.
    pub action: Option<AuditAction>,
    /// A valid body, for the reference and for the error about an invalid one; `None` if there is no body.
    pub example: Option<&'static str>,
    /// The largest body, in bytes.
    pub max_body: usize,
    /// The section of the reference that has the operation.
    pub tag: &'static str,
    /// Its description in the reference.
    pub summary: &'static str,
    /// Its query parameters.
    pub query: &'static [Parameter],
    /// The request headers that only this operation has.
    pub headers: &'static [Parameter],
    /// The statuses of responses with an `R`. A dry run gets the first, and a change the last.
    pub statuses: &'static [u16],
    /// Whether a dry run returns an `R`. Otherwise its status is 204 if it finds no problem.
    pub has_plan: bool,
}

/// The response of an [`Endpoint`] that sends server-sent events, whose data are JSON such as a `T`.
#[derive(Debug)]
pub struct EventStream<T>(PhantomData<T>);

/// The response of an [`Endpoint`] that sends text without a schema.
#[derive(Debug)]
pub struct Document;

/// The method of an [`Endpoint`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum HttpMethod {
    /// `GET`
    Get,
    /// `POST`
    Post,
    /// `PUT`
    Put,
    /// `PATCH`
    Patch,
    /// `DELETE`
    Delete,
}

impl HttpMethod {
    /// Its name in lower case, as the `OpenAPI` document has it.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The fields that the request of every change has.
pub trait ChangeRequest {
    /// Whether the request only previews or validates the change.
    fn dry_run(&self) -> bool;
    /// The reason to record in the audit log.
    fn reason(&self) -> Option<&str>;
}

/// Implements [`ChangeRequest`] for structs with the fields `dry_run` and `reason`. They cannot share a flattened
/// struct, because serde would then accept unknown fields.
macro_rules! change_requests {
    ($($request:ty),+ $(,)?) => {$(
        impl $crate::v1::ChangeRequest for $request {
            fn dry_run(&self) -> bool {
                self.dry_run
            }

            fn reason(&self) -> Option<&str> {
                self.reason.as_deref()
            }
        }
    )+};
}
pub(super) use change_requests;

impl<R, const N: usize> Endpoint<(), R, N> {
    /// Declares a `GET`.
    pub(crate) const fn read(path: &'static str, access: Access, resources: &'static [Resource]) -> Self {
        Self::new(HttpMethod::Get, path, access, resources)
    }
}

impl<Q, R, const N: usize> Endpoint<Q, R, N> {
    /// A constant does not compile unless its path has `N` parameters.
    const fn new(
        method: HttpMethod,
        path: &'static str,
        access: Access,
        resources: &'static [Resource],
    ) -> Self {
        let (mut bytes, mut parameters) = (path.as_bytes(), 0);
        while let [byte, rest @ ..] = bytes {
            if *byte == b'{' {
                parameters += 1;
            }
            bytes = rest;
        }
        assert!(parameters == N, "N must be the number of parameters in the path");
        let declaration = Declaration {
            method,
            path,
            is_slow: false,
            access,
            acl_rule: AclRule::Denied,
            resources,
            action: None,
            example: None,
            max_body: MAX_BODY,
            tag: "",
            summary: "",
            query: &[],
            headers: &[],
            statuses: &[200],
            has_plan: true,
        };
        Self { declaration, types: PhantomData }
    }

    /// Declares a `POST` that changes nothing, and therefore has no audit action.
    pub(crate) const fn read_with_body(
        path: &'static str,
        access: Access,
        resources: &'static [Resource],
        example: &'static str,
    ) -> Self {
        let mut endpoint = Self::new(HttpMethod::Post, path, access, resources);
        endpoint.declaration.example = Some(example);
        endpoint
    }

    /// Declares a change.
    pub(crate) const fn change(
        method: HttpMethod,
        path: &'static str,
        access: Access,
        resources: &'static [Resource],
        action: AuditAction,
        example: &'static str,
    ) -> Self {
        let mut endpoint = Self::new(method, path, access, resources);
        endpoint.declaration.action = Some(action);
        endpoint.declaration.example = Some(example);
        endpoint
    }

    /// Admits callers that are bound to a Kafka principal.
    pub(crate) const fn acl(mut self, acl_rule: AclRule) -> Self {
        self.declaration.acl_rule = acl_rule;
        self
    }

    /// Marks a change that may wait for many leaders, a transaction or the archive.
    pub(crate) const fn slow(mut self) -> Self {
        self.declaration.is_slow = true;
        self
    }

    /// Sets the section and the text in the reference.
    pub(crate) const fn describe(mut self, tag: &'static str, summary: &'static str) -> Self {
        self.declaration.tag = tag;
        self.declaration.summary = summary;
        self
    }

    pub(crate) const fn query(mut self, query: &'static [Parameter]) -> Self {
        self.declaration.query = query;
        self
    }

    pub(crate) const fn headers(mut self, headers: &'static [Parameter]) -> Self {
        self.declaration.headers = headers;
        self
    }

    pub(crate) const fn statuses(mut self, statuses: &'static [u16]) -> Self {
        self.declaration.statuses = statuses;
        self
    }

    pub(crate) const fn max_body(mut self, bytes: usize) -> Self {
        self.declaration.max_body = bytes;
        self
    }

    /// Marks a change whose dry run has nothing to show.
    pub(crate) const fn without_plan(mut self) -> Self {
        self.declaration.has_plan = false;
        self
    }

    /// The audit action of a change.
    ///
    /// # Panics
    /// The operation is a read. In a constant, that is an error of the compiler.
    #[expect(clippy::expect_used, reason = "the routes are built once, and every test of a node builds them")]
    pub const fn action(&self) -> AuditAction {
        self.declaration.action.expect("a read has no audit action")
    }
}

impl<Q, R, const N: usize> Deref for Endpoint<Q, R, N> {
    type Target = Declaration;

    fn deref(&self) -> &Declaration {
        &self.declaration
    }
}
