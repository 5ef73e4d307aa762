//! The shorter examples of `docs/library` and `docs/reference/library.md`. The longer ones are crates in `examples`.
#![allow(clippy::unwrap_used, reason = "tests")]

use telemetry_core::testing::PRODUCT;
use telemetry_core::{
    CollectError, Context, Provider, Providers, Section, Setting, register_provider, register_values,
};
use usage_telemetry::{EnvVars, Product, Setup};

/// Graphics processors.
#[derive(Section)]
#[section(reason = "Tells which servers could compute on graphics processors")]
struct AcmeGpu {
    /// Graphics processors that the server may use.
    device_count: u64,
}

#[derive(Clone, Debug)]
struct GpuCount(u64);

impl Setting for GpuCount {
    type Reader = Providers;
}

#[derive(Default)]
struct GpuProvider;

impl Provider for GpuProvider {
    type Section = AcmeGpu;

    async fn collect(&self, cx: &Context) -> Result<AcmeGpu, CollectError> {
        let GpuCount(count) = cx.setting().ok_or(CollectError::NotSupplied)?;
        Ok(AcmeGpu { device_count: *count })
    }
}

register_provider!(GpuProvider);

/// Graphics processors.
#[derive(Section)]
#[section(name = "environment", reason = "Shows whether to compute on graphics processors")]
struct Gpus {
    /// Processors that the driver lists.
    gpu_count: u64,
}

register_values!(Gpus, || Ok(Gpus { gpu_count: 2 }));

fn report() -> serde_json::Value {
    let preview = Setup::new(PRODUCT, "1.0.0").builder().setting(GpuCount(3)).preview().unwrap();
    serde_json::from_str(preview.report().text()).unwrap()
}

#[test]
fn a_provider_reads_a_setting() {
    assert_eq!(report()["acmeGpu"]["deviceCount"], 3);
}

#[test]
fn a_field_joins_the_section_of_another_crate() {
    let environment = &report()["environment"];

    assert_eq!(environment["gpuCount"], 2);
    assert!(environment["processorArchitecture"].is_string(), "{environment}");
}

#[test]
fn a_product_has_its_own_variables_and_its_own_introduction() {
    let product = Product {
        opt_out: "ORBIT_NO_REPORTS",
        older_opt_outs: &["COMET_NO_REPORTS"],
        ..Product::new("Orbit", "Example Ltd", "https://orbit.example/telemetry")
    };
    let telemetry = Setup::new(product, "1.0.0").builder().introduction("Orbit counts which features are used.");

    let (sender, events) = std::sync::mpsc::channel();
    let telemetry = telemetry.env_vars(EnvVars::from([("COMET_NO_REPORTS", "true")]));
    let _outcome =
        telemetry.observe(move |event| drop(sender.send(event.to_string()))).report_once(std::future::pending());

    let notice = events.recv().unwrap();
    assert!(notice.contains("\nOrbit counts which features are used. Orbit "), "{notice}");
    assert!(notice.contains("\nYou have opted out of sending telemetry by setting the COMET_NO_REPORTS "), "{notice}");
}
