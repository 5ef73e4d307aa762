//! CPU architectures, named as in KurrentDB's built-in telemetry.

use telemetry_core::Label;

/// A CPU architecture, named as in .NET.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Label)]
pub enum Architecture {
    /// 32-bit x86.
    X86,
    /// 64-bit x86.
    X64,
    /// 32-bit ARM.
    Arm,
    /// 64-bit ARM.
    Arm64,
    /// WebAssembly.
    Wasm,
    /// IBM Z.
    S390x,
    /// 64-bit Loongson.
    LoongArch64,
    /// 32-bit ARM, version 6.
    Armv6,
    /// 64-bit little-endian POWER.
    Ppc64le,
    /// 64-bit RISC-V.
    RiscV64,
}

impl Architecture {
    /// Converts a [`std::env::consts::ARCH`] value. Returns `None` if there is no .NET equivalent.
    #[must_use]
    pub fn of_target(name: &str) -> Option<Self> {
        match name {
            "x86" => Some(Self::X86),
            "x86_64" => Some(Self::X64),
            "arm" => Some(Self::Arm),
            "aarch64" => Some(Self::Arm64),
            "wasm32" | "wasm64" => Some(Self::Wasm),
            "s390x" => Some(Self::S390x),
            "loongarch64" => Some(Self::LoongArch64),
            "powerpc64" if cfg!(target_endian = "little") => Some(Self::Ppc64le),
            "riscv64" => Some(Self::RiscV64),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn architecture_names_match_dotnet() {
        assert_eq!(Architecture::NAMES.join(" "), "X86 X64 Arm Arm64 Wasm S390x LoongArch64 Armv6 Ppc64le RiscV64");
    }

    #[test]
    fn rust_targets_map_to_architectures() {
        let targets = ["x86", "x86_64", "arm", "aarch64", "s390x", "loongarch64", "riscv64"];
        let names = targets.map(|target| Architecture::of_target(target).unwrap().name());
        assert_eq!(names, ["X86", "X64", "Arm", "Arm64", "S390x", "LoongArch64", "RiscV64"]);

        assert_eq!(Architecture::of_target("sparc64"), None);
        assert_eq!(Architecture::of_target(""), None);
    }
}
