//! In-memory log device for this crate's tests: executes the real write plans one at a time and simulates crashes.

use crate::disk::{DiskEvent, DiskOp, DiskReadError, FileId};
use crate::layout::{
    GroupWriter, LayoutOptions, LogBytes, NextWrite, RecordLocator, RecoveredLog, Recovery, WritePlan, recover,
};
use crate::schedule::{AppendScheduler, SMALL_WRITE_BYTES};
use base::Mono;
use bytes::Bytes;
use std::collections::{BTreeMap, VecDeque};

/// File contents, including stale data in recycled files.
pub(crate) type Files = BTreeMap<FileId, Vec<u8>>;

pub(crate) struct MemoryDisk {
    pub(crate) options: LayoutOptions,
    pub(crate) files: Files,
    pub(crate) writer: GroupWriter,
    /// FIFO, unless a test replaces it.
    pub(crate) scheduler: AppendScheduler,
    /// Contents of freed files, recycled without being cleared.
    pub(crate) pool: Vec<Vec<u8>>,
    /// Maximum number of files; reaching it simulates a full disk.
    pub(crate) files_max: usize,
    pub(crate) reads: VecDeque<DiskOp>,
    nonce: u64,
    pub(crate) writes: u64,
    pub(crate) bytes_read: u64,
    locator: RecordLocator,
}

pub(crate) fn recover_files(files: &Files, options: LayoutOptions) -> Recovery {
    let bytes: BTreeMap<FileId, Bytes> = files.iter().map(|(id, b)| (*id, Bytes::copy_from_slice(b))).collect();
    let sources: BTreeMap<FileId, &dyn LogBytes> = bytes.iter().map(|(id, b)| (*id, b as &dyn LogBytes)).collect();
    recover(&sources, options).unwrap()
}

impl MemoryDisk {
    pub(crate) fn open(mut files: Files, options: LayoutOptions, nonce: u64) -> (Self, RecoveredLog) {
        let mut recovery = recover_files(&files, options);
        recovery.set_boot(crate::layout::BootTag::of(&nonce.to_le_bytes()));
        let mut nonce = nonce;
        if let Some(spare) = recovery.spare {
            nonce += 1;
            recovery.writer.add_file(spare, nonce);
        }
        let pool = recovery.unused.iter().filter_map(|file| files.remove(file)).collect();
        let disk = Self {
            options,
            files,
            writer: recovery.writer,
            scheduler: AppendScheduler::new(options, 0, SMALL_WRITE_BYTES),
            pool,
            files_max: usize::MAX,
            reads: VecDeque::new(),
            nonce,
            writes: 0,
            bytes_read: 0,
            locator: RecordLocator::default(),
        };
        (disk, recovery.log)
    }

    /// Each write takes 50 ms.
    fn now(&self) -> Mono {
        Mono(self.writes * 50_000_000)
    }

    pub(crate) fn submit(&mut self, op: DiskOp) {
        match op {
            DiskOp::Append { id, record } => self.scheduler.push(self.now(), id, record),
            DiskOp::Sync => (),
            DiskOp::Free { file } => self.writer.free(file),
            DiskOp::Read { .. } => self.reads.push_back(op),
        }
    }

    /// The next write, not yet executed.
    pub(crate) fn next_plan(&mut self) -> Option<WritePlan> {
        loop {
            if let Some(file) = self.writer.wants_file()
                && self.files.len() < self.files_max
            {
                let size = usize::try_from(self.options.file_bytes).unwrap();
                let content = self.pool.pop().filter(|c| c.len() == size).unwrap_or_else(|| vec![0; size]);
                self.files.insert(file, content);
                self.nonce += 1;
                self.writer.add_file(file, self.nonce);
            }
            match self.scheduler.next_write(self.now(), &mut self.writer) {
                NextWrite::Idle => return None,
                NextWrite::NeedFile if self.files.len() >= self.files_max => return None,
                NextWrite::NeedFile => (),
                NextWrite::Write(plan) => return Some(plan),
            }
        }
    }

    /// Writes the first `bytes` of a plan.
    pub(crate) fn write_part(&mut self, plan: &WritePlan, mut bytes: usize) {
        for (offset, buffers) in plan.writes() {
            let flat: Vec<u8> = buffers.concat();
            let at = usize::try_from(offset).unwrap();
            let len = bytes.min(flat.len());
            let content = self.files.get_mut(&plan.file).unwrap();
            let size = content.len().max(at + len); // A truncated file grows again, as on a real disk.
            content.resize(size, 0);
            content[at..at + len].copy_from_slice(&flat[..len]);
            bytes -= len;
        }
    }

    /// Executes one write and its fsync.
    pub(crate) fn write_one(&mut self) -> Option<DiskEvent> {
        let plan = self.next_plan()?;
        self.write_part(&plan, usize::MAX);
        self.writes += 1;
        for file in plan.freed {
            self.pool.extend(self.files.remove(&file));
        }
        Some(DiskEvent::Appended { done: plan.placements })
    }

    pub(crate) fn read_one(&mut self) -> Option<DiskEvent> {
        let Some(DiskOp::Read { id, file, offset, len, only }) = self.reads.pop_front() else {
            return None;
        };
        let outcome = self.files.get(&file).ok_or(DiskReadError::NoSuchFile).map(|content| {
            let mut read = |range: std::ops::Range<u64>| {
                self.bytes_read += range.end - range.start;
                let [start, end] = [range.start, range.end].map(|at| usize::try_from(at).unwrap().min(content.len()));
                Bytes::copy_from_slice(&content[start..end])
            };
            match only {
                Some(selection) => self.locator.select(file, &selection, read),
                None => read(offset..offset + u64::from(len)),
            }
        });
        Some(DiskEvent::Read { id, outcome })
    }

    /// Simulates a crash, which drops everything not yet written.
    pub(crate) fn crash(self) -> (Self, RecoveredLog) {
        let nonce = self.nonce + 1000;
        let files_max = self.files_max;
        let (mut disk, log) = Self::open(self.files, self.options, nonce);
        disk.files_max = files_max;
        (disk, log)
    }
}
