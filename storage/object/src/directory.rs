//! A directory as a bucket: an object is a file, and its key the path below the root.
//!
//! **Invariants**
//! - I1  an object is durable when `put` returns, and is never seen half written.
//! - I2  a missing root is an error, never a missing object.

use crate::{Error, Object, Tier};
use bytes::Bytes;
use object_store::GetRange;
use object_store::path::Path as Key;
use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

/// The name of an unfinished file follows from its key, so that deleting the object also removes what a crash left.
const PARTIAL_SUFFIX: &str = ".partial";

#[derive(Debug)]
pub(crate) struct Directory {
    root: PathBuf,
}

impl Directory {
    pub(crate) fn new(root: PathBuf) -> Self {
        Self { root }
    }

    pub(crate) async fn put(&self, key: &Key, body: Bytes) -> Result<(), Error> {
        self.run(key.as_ref(), move |path| {
            let parent = path.parent().unwrap_or(path);
            let partial = partial(path);
            files::create_dir_durable(parent)?;
            if_exists(fs::remove_file(&partial))?;
            let mut file = File::create_new(&partial)?;
            // I1
            let written =
                file.write_all(&body).and_then(|()| file.sync_all()).and_then(|()| fs::rename(&partial, path));
            written.inspect_err(|_| drop(fs::remove_file(&partial)))?;
            files::sync_dir(parent)
        })
        .await
    }

    /// Competing callers need temporary files of their own. One that a crash leaves is listed, as `KEY.NUMBER.tmp`.
    pub(crate) async fn create(&self, key: &Key, body: Bytes) -> Result<bool, Error> {
        self.run(key.as_ref(), move |path| {
            let parent = path.parent().unwrap_or(path);
            let temporary = path.with_added_extension(format!("{:x}.tmp", RandomState::new().hash_one(path)));
            files::create_dir_durable(parent)?;
            let mut file = File::create_new(&temporary)?;
            let linked =
                file.write_all(&body).and_then(|()| file.sync_all()).and_then(|()| fs::hard_link(&temporary, path));
            drop(fs::remove_file(&temporary));
            match linked {
                Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(false),
                linked => linked.and_then(|()| files::sync_dir(parent)).map(|()| true),
            }
        })
        .await
    }

    pub(crate) async fn get(&self, key: &Key, range: Option<GetRange>) -> Result<Option<Bytes>, Error> {
        self.run(key.as_ref(), move |path| {
            let Some(mut file) = if_exists(File::open(path))? else { return Ok(None) };
            let size = file.metadata()?.len();
            let range = range.map_or(0..size, |range| range.as_range(size).unwrap_or(0..0));
            let mut bytes = Vec::with_capacity(usize::try_from(range.end - range.start).unwrap_or(0));
            file.seek(SeekFrom::Start(range.start))?;
            file.take(range.end - range.start).read_to_end(&mut bytes)?;
            Ok(Some(bytes.into()))
        })
        .await
    }

    pub(crate) async fn delete(&self, key: &Key) -> Result<(), Error> {
        self.run(key.as_ref(), |path| {
            let removed = [if_exists(fs::remove_file(partial(path)))?, if_exists(fs::remove_file(path))?];
            path.parent().filter(|_| removed.contains(&Some(()))).map_or(Ok(()), files::sync_dir)
        })
        .await
    }

    /// In the order of the keys.
    pub(crate) async fn list(&self, prefix: &str) -> Result<Vec<Object>, Error> {
        let prefix = prefix.to_owned();
        self.run("", move |root| {
            let mut objects = Vec::new();
            let mut pending = vec![String::new()];
            while let Some(directory) = pending.pop() {
                for entry in if_exists(fs::read_dir(root.join(&directory)))?.into_iter().flatten() {
                    let entry = entry?;
                    let key = format!("{directory}{}", entry.file_name().to_string_lossy());
                    let matches = key.starts_with(&prefix);
                    if !matches && !prefix.starts_with(&format!("{key}/")) {
                        continue;
                    }
                    let Some(metadata) = if_exists(fs::metadata(entry.path()))? else { continue };
                    if metadata.is_dir() && key != "lost+found" {
                        pending.push(key + "/");
                    } else if matches && metadata.is_file() && !key.ends_with(PARTIAL_SUFFIX) {
                        objects.push(Object { key, bytes: metadata.len(), tier: Tier::Online, etag: None });
                    }
                }
            }
            objects.sort_by(|a, b| a.key.cmp(&b.key));
            Ok(objects)
        })
        .await
    }

    /// Runs `work` with the key's path on a blocking thread.
    async fn run<T: Send + 'static>(
        &self,
        key: &str,
        work: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
    ) -> Result<T, Error> {
        let root = self.root.clone();
        let path = self.root.join(key);
        let done = tokio::task::spawn_blocking(move || {
            // I2
            fs::metadata(&root).map_err(|error| format!("cannot open directory {}: {error}", root.display()))?;
            work(&path).map_err(|error| error.to_string())
        });
        done.await.unwrap_or_else(|error| Err(error.to_string())).map_err(Error::Invalid)
    }
}

fn partial(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(PARTIAL_SUFFIX);
    name.into()
}

fn if_exists<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use crate::Bucket;

    #[tokio::test]
    async fn objects_are_written_read_in_ranges_listed_and_deleted() {
        let root = tempfile::tempdir().unwrap();
        let bucket = Bucket::directory(root.path());
        for key in ["a/b/1", "a/b/2", "a/bc", "ab"] {
            bucket.put(key, "0123456789".into()).await.unwrap();
        }
        assert!(!bucket.create("ab", "other".into()).await.unwrap());
        for (range, expected) in [(2..5, "234"), (8..20, "89"), (10..12, "")] {
            assert_eq!(bucket.get_range("ab", range).await.unwrap().unwrap(), expected);
        }
        assert_eq!(bucket.get("ab").await.unwrap().unwrap(), "0123456789");
        std::fs::write(root.path().join("a/b/3.partial"), "torn").unwrap();
        let keys = async |prefix| bucket.list(prefix).await.unwrap().into_iter().map(|o| o.key).collect::<Vec<_>>();
        assert_eq!(keys("a/b").await, ["a/b/1", "a/b/2", "a/bc"]);
        assert_eq!((keys("").await.len(), keys("x/").await.len()), (4, 0));
        assert_eq!(bucket.get("a/b/3").await.unwrap(), None, "I1");
        for key in ["a/b/1", "a/b/2", "a/b/3", "x/y"] {
            bucket.delete(key).await.unwrap();
        }
        assert_eq!(std::fs::read_dir(root.path().join("a/b")).unwrap().count(), 0);
        bucket.put("a/../../b", "".into()).await.unwrap_err();
    }

    #[tokio::test]
    async fn i2_a_missing_root_is_an_error_and_is_not_created() {
        let parent = tempfile::tempdir().unwrap();
        let bucket = Bucket::directory(parent.path().join("gone"));
        assert!(bucket.put("a/b", "x".into()).await.unwrap_err().to_string().contains("cannot open directory"));
        assert!(bucket.get("a").await.is_err() && bucket.delete("a").await.is_err() && bucket.list("").await.is_err());
    }
}
