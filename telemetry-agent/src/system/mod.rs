//! Platform-specific code. Both modules export the same items, which `unix.rs` documents.

cfg_select! {
    unix => {
        mod unix;
        pub(crate) use self::unix::*;
    }
    windows => {
        mod windows;
        pub(crate) use self::windows::*;
    }
}
