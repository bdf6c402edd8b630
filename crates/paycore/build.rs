//! Gives the binary a mimalloc without large pages, however it is built.
//!
//! `.cargo/config.toml` has the setting and its reason. But `cargo install --git` does not read that file, and a packager's `CFLAGS`
//! replace it. This script then compiles the same source again with the setting. The linker sees that copy first, and needs no other.

use std::env;
use std::path::PathBuf;

const SETTING: &str = "MI_ENABLE_LARGE_PAGES";

fn main() {
    println!("cargo::rerun-if-env-changed=CFLAGS");
    if env::var("CFLAGS").is_ok_and(|flags| flags.contains(SETTING)) {
        return;
    }
    let include = env::var_os("DEP_MIMALLOC_INCLUDE_DIR").expect("libmimalloc-sys is a dependency");
    let include = PathBuf::from(include);
    cc::Build::new()
        .file(include.with_file_name("src").join("static.c"))
        .include(include)
        .define(SETTING, "0")
        // The rest is as in libmimalloc-sys.
        .define("MI_DEBUG", "0")
        .define("MI_BUILD_RELEASE", None)
        .define("NDEBUG", None)
        .flag_if_supported("-ftls-model=initial-exec")
        .flag_if_supported("-Wno-error=date-time")
        .opt_level(3)
        .warnings(false)
        .link_lib_modifier("+whole-archive")
        .compile("mimalloc_without_large_pages");
}
