//! What the table of routes says of each of them.

use utoipa::ToSchema;
use utoipa::openapi::schema::Schema;
use utoipa::openapi::{Ref, RefOr};

use crate::body::RequestBody;

/// A type that requests or answers contain.
#[derive(Clone, Copy)]
pub(super) struct Shape {
    /// Its name among the schemas.
    pub name: fn() -> String,
    /// Adds its schema and those that it refers to.
    pub collect: fn(&mut Vec<(String, RefOr<Schema>)>),
}

impl Shape {
    pub(super) fn of<T: ToSchema>() -> Self {
        Self { name: || T::name().into_owned(), collect: collect::<T> }
    }

    pub(super) fn reference(self) -> Ref {
        Ref::from_schema_name((self.name)())
    }
}

fn collect<T: ToSchema>(schemas: &mut Vec<(String, RefOr<Schema>)>) {
    schemas.push((T::name().into_owned(), T::schema()));
    T::schemas(schemas);
}

/// The content of a successful answer.
#[derive(Clone, Copy)]
pub(super) enum Content {
    /// JSON.
    Json(Shape),
    /// Server-sent events whose data are JSON.
    Events(Shape),
    /// Text of this media type.
    Text(&'static str),
}

/// A method of a path.
pub(super) struct Route {
    pub method: &'static str,
    pub path: &'static str,
    /// The kind of object that the route concerns.
    pub tag: &'static str,
    pub summary: &'static str,
    /// Whether it needs no key.
    pub open: bool,
    /// Query parameters: name and meaning.
    pub query: &'static [(&'static str, &'static str)],
    /// Request headers that only this route has: name and meaning.
    pub headers: &'static [(&'static str, &'static str)],
    /// The request body, and an example of it.
    pub request: Option<(Shape, &'static str)>,
    pub answer: Content,
    /// The statuses of successful answers.
    pub statuses: &'static [u16],
}

impl Route {
    fn new(tag: &'static str, method: &'static str, path: &'static str, answer: Content) -> Self {
        let (query, headers, statuses): (&[_], &[_], &[_]) = (&[], &[], &[200]);
        Self { method, path, tag, summary: "", open: false, query, headers, request: None, answer, statuses }
    }

    pub(super) fn says(self, summary: &'static str) -> Self {
        Self { summary, ..self }
    }

    pub(super) fn open(self) -> Self {
        Self { open: true, ..self }
    }

    pub(super) fn query(self, query: &'static [(&'static str, &'static str)]) -> Self {
        Self { query, ..self }
    }

    pub(super) fn headers(self, headers: &'static [(&'static str, &'static str)]) -> Self {
        Self { headers, ..self }
    }

    pub(super) fn takes<T: RequestBody + ToSchema>(self) -> Self {
        Self { request: Some((Shape::of::<T>(), T::EXAMPLE)), ..self }
    }

    pub(super) fn statuses(self, statuses: &'static [u16]) -> Self {
        Self { statuses, ..self }
    }
}

pub(super) fn json<T: ToSchema>(tag: &'static str, method: &'static str, path: &'static str) -> Route {
    Route::new(tag, method, path, Content::Json(Shape::of::<T>()))
}

pub(super) fn events<T: ToSchema>(tag: &'static str, path: &'static str) -> Route {
    Route::new(tag, "get", path, Content::Events(Shape::of::<T>()))
}

pub(super) fn text(tag: &'static str, path: &'static str, media: &'static str) -> Route {
    Route::new(tag, "get", path, Content::Text(media))
}
