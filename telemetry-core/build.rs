//! Does nothing. Cargo requires a build script for any package that sets `links`.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
}
