//! Runs functions that were written for Pulsar, in Python or Java, as restricted processes.
//!
//! A `child` restricts itself (`sandbox`), is held to its limits by a thread (`monitor`), and exchanges `frame`s with the worker.
//! The other end of that channel is in the directories `python` and `java` beside `src`, which the binary embeds.
//!
//! **Out of scope**  Validating settings (`functions`); restarts, and the topics of Python functions (`meridian-worker`).
//!
//! **Tests**  chaos/live/python/functions/python_runtime.py and chaos/live/python/functions/java_runtime.py.

mod archive;
mod child;
mod frame;
mod java;
mod launch;
mod monitor;
mod python;
mod sandbox;

pub use archive::check_archive;
pub use java::{Broker, JavaEvent, JavaInstance, JavaStatus};
pub use launch::{Launch, Settings};
pub use sandbox::sandbox_main;

use functions::guest::Guest;
use functions::host::{Host, InstanceInfo};
use std::os::unix::fs::DirBuilderExt;
use tokio::sync::OnceCell;

/// Starts instances. It inspects each interpreter on first use, so a worker needs only those that its functions use.
pub struct Runtime {
    settings: Settings,
    python: OnceCell<python::Interpreter>,
    java: OnceCell<java::Jvm>,
}

impl Runtime {
    /// # Errors
    /// The kernel has no Landlock, or the directory is not writable.
    pub fn new(mut settings: Settings) -> Result<Self, String> {
        sandbox::check_kernel()?;
        let directory = settings.directory.join("sandboxes");
        // A worker that was killed leaves its files behind.
        let _ = std::fs::remove_dir_all(&directory);
        let created = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&directory);
        settings.directory = created.and_then(|()| directory.canonicalize()).map_err(|error| {
            format!("cannot create {}: {error}; give the worker a writable directory", directory.display())
        })?;
        Ok(Self { settings, python: OnceCell::new(), java: OnceCell::new() })
    }

    /// Returns once the code is loaded. What it logs until then is in `host`, also after an error.
    ///
    /// # Errors
    /// Python is missing, or the code cannot be loaded.
    pub async fn start_python(&self, launch: &Launch<'_>, host: &mut Box<Host>) -> Result<Box<dyn Guest>, String> {
        let interpreter = self.python.get_or_try_init(|| python::Interpreter::prepare(&self.settings)).await?;
        interpreter.start(launch.directory(&self.settings).await?, launch, host).await
    }

    /// Returns before the code is loaded: the first [`JavaEvent::Status`] or [`JavaEvent::Exited`] has the outcome.
    ///
    /// # Errors
    /// The JDK or Pulsar's runtime is missing, or the memory limit is too low for a JVM.
    pub async fn start_java(
        &self,
        launch: &Launch<'_>,
        info: &InstanceInfo,
        broker: &Broker,
    ) -> Result<JavaInstance, String> {
        let jvm = self.java.get_or_try_init(|| java::Jvm::prepare(&self.settings)).await?;
        jvm.start(launch.directory(&self.settings).await?, launch, info, broker)
    }
}
