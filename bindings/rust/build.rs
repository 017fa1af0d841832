//! Compiles the C library, or links one that exists. The crate's documentation has the choices.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// It has links to the C sources, because `cargo vendor` copies only the crate's folder.
const ROOT: &str = "c";

fn main() {
    assert!(
        env::var("CARGO_CFG_TARGET_OS").is_ok_and(|system| system == "linux"),
        "conclave-client needs Linux. On other systems, use a client of etcd or Redis with \
         Conclave's gateway."
    );
    println!("cargo:rerun-if-env-changed=CONCLAVE_LIB_DIR");
    let folder = env::var("CONCLAVE_LIB_DIR").ok();
    let folder = folder.filter(|folder| !folder.is_empty());
    let has_dpdk = env::var_os("CARGO_FEATURE_DPDK").is_some();

    check_layouts();
    if folder.is_some() || has_dpdk {
        link_library(folder, has_dpdk);
    } else {
        compile_library();
    }
}

fn watched(path: &str) -> PathBuf {
    let path = Path::new(ROOT).join(path);
    println!("cargo:rerun-if-changed={}", path.display());
    path
}

fn list(name: &str) -> Vec<String> {
    let path = watched(&format!("bindings/c/{name}.txt"));
    let text = fs::read_to_string(&path).unwrap_or_else(|error| {
        panic!(
            "Cannot read {}: {error}. Depend on the repository with `git = URL`, or copy the \
             crate with `cargo vendor`.",
            path.display()
        )
    });
    text.lines().map(String::from).collect()
}

/// layout.c asserts the same numbers as src/ffi.rs. A plain copy of the crate has no headers.
fn check_layouts() {
    println!("cargo:rerun-if-changed=layout.c");
    if Path::new(ROOT).join("include/conclave.h").exists() {
        cc::Build::new()
            .include(watched("include"))
            .file("layout.c")
            .compile("conclave_layout");
    }
}

fn link_library(folder: Option<String>, has_dpdk: bool) {
    if let Some(folder) = folder {
        println!("cargo:rustc-link-search=native={folder}");
    }
    if has_dpdk {
        println!("cargo:rustc-link-lib=dylib=conclave-dpdk");
    }
    println!("cargo:rustc-link-lib=dylib=conclave");
}

fn compile_library() {
    let mut build = cc::Build::new();
    for flag in list("flags") {
        build.flag(flag.as_str());
    }
    let mut libraries = vec!["dl".to_string()];
    if env::var_os("CARGO_FEATURE_LINK_OPENSSL").is_some() {
        build.file(watched("security/openssl_link.c"));
        libraries.extend(find_openssl(&mut build));
    } else {
        let advice = r#""enable the feature link-openssl of conclave-client""#;
        build.define("OPENSSL_LINK_ADVICE", advice);
        build.file(watched("security/openssl_load.c"));
    }
    watched("client"); // not all of its folders are include folders
    let prefix = watched("bindings/c/prefix.h");
    let compiled = build
        .flag("-include")
        .flag(prefix.to_string_lossy().as_ref())
        .includes(list("includes").iter().map(|folder| watched(folder)))
        .file(watched("bindings/c/library.c"))
        .warnings(false)
        .try_compile("conclave");
    if let Err(error) = compiled {
        panic!(
            "Cannot compile libconclave: see the compiler's message above. The library needs a \
             current C compiler, and OpenSSL's headers (in Debian: libssl-dev). {error}"
        );
    }
    for library in libraries {
        println!("cargo:rustc-link-lib={library}");
    }
}

/// Returns the archives of OpenSSL, and of what this system's OpenSSL needs, such as zstd.
fn find_openssl(build: &mut cc::Build) -> Vec<String> {
    println!("cargo:rerun-if-env-changed=PKG_CONFIG_PATH");
    let asked = Command::new("pkg-config")
        .args(["--static", "--cflags", "--libs", "openssl"])
        .output();
    let answer = asked.ok().filter(|answer| answer.status.success()).expect(
        "The feature link-openssl cannot find OpenSSL: install pkg-config and libssl-dev, or set \
         PKG_CONFIG_PATH.",
    );
    let mut archives = Vec::new();
    for word in String::from_utf8_lossy(&answer.stdout).split_whitespace() {
        if let Some(folder) = word.strip_prefix("-I") {
            build.include(folder);
        } else if let Some(folder) = word.strip_prefix("-L") {
            println!("cargo:rustc-link-search=native={folder}");
        } else if let Some(name) = word.strip_prefix("-l")
            && !["dl", "m", "pthread"].contains(&name)
        {
            archives.push(format!("static:-bundle={name}"));
        }
    }
    archives
}
