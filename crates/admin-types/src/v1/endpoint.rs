//! The declaration of an operation, from which the server builds its route and the client its request.

use std::marker::PhantomData;

use super::{Access, AclRule, Resource};

/// An operation with the request body `Q`, the response `R`, and `N` parameters in its path. A read has no
/// body: its `Q` is `()`.
#[derive(Debug)]
pub struct Endpoint<Q, R, const N: usize = 1> {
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
    types: PhantomData<fn(Q) -> R>,
}

/// The response of an [`Endpoint`] that sends server-sent events, whose data are JSON such as a `T`.
#[derive(Debug)]
pub struct EventStream<T>(PhantomData<T>);

/// The response of an [`Endpoint`] that sends text without a schema.
#[derive(Debug)]
pub struct Document;

/// The method of an [`Endpoint`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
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

impl<Q, R, const N: usize> Endpoint<Q, R, N> {
    /// Declares an operation. A constant does not compile unless its path has `N` parameters.
    pub(crate) const fn new(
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
        Self {
            method,
            path,
            is_slow: false,
            access,
            acl_rule: AclRule::Denied,
            resources,
            types: PhantomData,
        }
    }

    /// Admits callers that are bound to a Kafka principal.
    pub(crate) const fn acl(self, acl_rule: AclRule) -> Self {
        Self { acl_rule, ..self }
    }

    /// Marks a change that may wait for many leaders, a transaction or the archive.
    pub(crate) const fn slow(self) -> Self {
        Self { is_slow: true, ..self }
    }

    /// Returns the same operation with other Rust types for its JSON, such as those of an earlier release.
    pub const fn with_types<Request, Response>(&self) -> Endpoint<Request, Response, N> {
        let Self { method, path, is_slow, access, acl_rule, resources, .. } = *self;
        Endpoint { method, path, is_slow, access, acl_rule, resources, types: PhantomData }
    }
}
