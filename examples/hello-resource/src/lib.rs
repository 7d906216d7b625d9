//! A resource type: while it is online, a file holds a greeting.
#![forbid(unsafe_code)]

use std::{fs, io::Write, path::PathBuf};

use resapi::{Context, Guard, Properties, ResourceType, Result, Worker};

#[derive(Properties)]
struct Settings {
    path: PathBuf,
    #[property(default = "Hello, cluster!")]
    greeting: String,
}

struct Hello;

impl ResourceType for Hello {
    const NAME: &str = "Hello";
    type Properties = Settings;
    type Running = Guard<PathBuf>;

    fn open(_: &Context) -> Result<Self> {
        Ok(Hello)
    }

    fn online(&self, settings: Settings, cx: &Worker) -> Result<Self::Running> {
        cx.log().info("saying hello");
        let mut file = fs::File::create(&settings.path)?;
        let path = cx.guard(settings.path, |path| Ok(fs::remove_file(path)?))?;
        file.write_all(settings.greeting.as_bytes())?;
        Ok(path)
    }

    fn is_alive(&self, path: &mut Self::Running, _: &Context) -> Result {
        path.metadata()?;
        Ok(())
    }

    fn offline(&self, path: Self::Running, _: &Worker) -> Result {
        drop(path);
        Ok(())
    }
}

resapi::export!(Hello);

#[cfg(test)]
mod tests;
