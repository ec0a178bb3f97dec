//! Follows the files of a directory.

mod csv;
mod fields;
mod indented;
mod options;
mod parse;
mod position;
#[cfg(test)]
mod tests;
mod text;
mod tracker;

use crate::files::directory::{Directory, blocking};
use crate::framework::{Batch, Context, Error, Guarantee, Lag, Positions, Settings, Source, SourceWriter};
use async_trait::async_trait;
use options::Options;
use position::Chunk;
use std::convert::Infallible;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;
use tracker::{Tracked, Tracker};

const DOWNLOADING: &str = "the last line of a download is published once it has a line end, or the file is renamed";

struct FileSource(Options);

pub(crate) fn configure(settings: Settings) -> Result<Box<dyn Source>, Error> {
    Ok(Box::new(FileSource(Options::parse(&settings)?)))
}

#[async_trait]
impl Source for FileSource {
    fn guarantee(&self) -> Guarantee {
        Guarantee::ExactlyOnce
    }

    async fn check(&self, context: Arc<dyn Context>) -> Result<Vec<String>, Error> {
        let directory = Arc::new(Directory::granted(&*context, &self.0.input_directory)?);
        let mut tracker = self.scan(Tracker::new(directory, self.0.file_filter.clone(), &Positions::new())?).await?;
        let warning = format!("no file in {} matches fileFilter yet", self.0.input_directory);
        let is_empty = tracker.files().is_empty();
        Ok(tracker.warnings.into_iter().take(10).chain(is_empty.then_some(warning)).collect())
    }

    async fn run(
        &self,
        context: Arc<dyn Context>,
        positions: Positions,
        writer: &dyn SourceWriter,
    ) -> Result<Infallible, Error> {
        let directory = Arc::new(Directory::granted(&*context, &self.0.input_directory)?);
        let mut tracker = Tracker::new(directory, self.0.file_filter.clone(), &positions)?;
        loop {
            tracker = self.poll(tracker, &|lag| context.set_lag(lag), &|problem| context.warn(problem), writer).await?;
            context.set_activity(&format!("following {} files", tracker.files().len()));
            tokio::time::sleep(Duration::from_millis(self.0.polling_interval)).await;
            // The path may lead to a new directory or mount.
            tracker.directory = Arc::new(Directory::granted(&*context, &self.0.input_directory)?);
        }
    }
}

impl FileSource {
    async fn scan(&self, mut tracker: Tracker) -> Result<Tracker, Error> {
        let scanned = blocking(move || tracker.scan().map(|()| tracker)).await?;
        scanned.map_err(|error| Error::new(format!("cannot scan {}: {error}", self.0.input_directory)))
    }

    /// Reads every file up to its size at the scan, the oldest first.
    async fn poll(
        &self,
        tracker: Tracker,
        set_lag: &(dyn Fn(Lag) + Sync),
        warn: &(dyn Fn(&str) + Sync),
        writer: &dyn SourceWriter,
    ) -> Result<Tracker, Error> {
        let mut tracker = self.scan(tracker).await?;
        tracker.warnings.drain(..).for_each(|warning| warn(&warning));
        let positions = std::mem::take(&mut tracker.changes);
        let directory = Arc::clone(&tracker.directory);
        if !positions.is_empty() {
            writer.write(Batch { positions, ..Batch::default() }).await?;
        }
        let files = tracker.files();
        let timeout = Duration::from_millis(self.0.last_line_timeout_ms);
        let mut lag = files.iter().map(|file| file.unread()).fold(0, u64::saturating_add);
        set_lag(Lag::Bytes(lag));
        for file in files {
            let has_paused = !timeout.is_zero() && file.changed_at.elapsed() >= timeout;
            let is_quiet = has_paused && !file.is_downloading();
            if has_paused && !is_quiet && file.unread() > 0 && file.assumptions.insert(DOWNLOADING) {
                warn(&format!("{}: {DOWNLOADING}", file.position.name));
            }
            while file.unread() > 0 && file.stalled != Some(is_quiet) {
                let unread = file.unread();
                let reported = file.assumptions.clone();
                match self.read(&directory, file, is_quiet).await {
                    Ok(Some(batch)) => {
                        file.has_failed = false;
                        writer.write(batch).await?;
                    }
                    Ok(None) => file.stalled = Some(is_quiet),
                    Err(problem) => {
                        if !std::mem::replace(&mut file.has_failed, true) {
                            warn(&format!("cannot read {}: {problem}", file.position.name));
                        }
                        break;
                    }
                }
                for assumption in file.assumptions.difference(&reported) {
                    warn(&format!("{}: {assumption}", file.position.name));
                }
                lag = lag.saturating_sub(unread - file.unread());
                set_lag(Lag::Bytes(lag));
            }
        }
        Ok(tracker)
    }

    /// `None` if there is no complete record, or the file has been replaced since the scan.
    async fn read(
        &self,
        directory: &Arc<Directory>,
        file: &mut Tracked,
        is_quiet: bool,
    ) -> Result<Option<Batch>, Error> {
        let Some(entry) = file.entry.clone() else { return Ok(None) };
        let directory = Arc::clone(directory);
        let position = file.position.clone();
        let size = entry.size;
        let chunk = match blocking(move || Chunk::read(&directory.open(&entry.name)?, &position)).await? {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            chunk => chunk.map_err(Error::new)?,
        };
        let Some(chunk) = chunk else {
            file.entry = None;
            return Ok(None);
        };
        let offset = file.position.offset;
        // After a parse error, the file is not read again until it changes.
        file.stalled = Some(is_quiet);
        let mut batch =
            parse::parse(&self.0, &chunk, is_quiet && chunk.ends_at(size), &mut file.position, &mut file.assumptions)?;
        file.stalled = None;
        batch.positions.push(file.saved());
        Ok((file.position.offset > offset).then_some(batch))
    }
}
