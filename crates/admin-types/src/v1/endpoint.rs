//! The declaration of an operation, from which the server builds its route and the client its request.

use std::marker::PhantomData;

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
    types: PhantomData<fn(Q) -> R>,
}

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
    pub(crate) const fn new(method: HttpMethod, path: &'static str) -> Self {
        let (mut bytes, mut parameters) = (path.as_bytes(), 0);
        while let [byte, rest @ ..] = bytes {
            if *byte == b'{' {
                parameters += 1;
            }
            bytes = rest;
        }
        assert!(parameters == N, "N must be the number of parameters in the path");
        Self { method, path, is_slow: false, types: PhantomData }
    }

    /// Marks a change that may wait for many leaders, a transaction or the archive.
    pub(crate) const fn slow(self) -> Self {
        Self { is_slow: true, ..self }
    }
}
