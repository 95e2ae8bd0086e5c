//! How a command behaves as a Unix process: its [`signals`], its [`job`] control, and its standard [`streams`].

mod disposition;
pub mod job;
pub mod signals;
pub mod streams;
