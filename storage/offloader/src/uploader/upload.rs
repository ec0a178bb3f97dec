//! One upload: reads its ledgers into parts, writes each part under a recorded intent, and commits the locations.
//!
//! The next part is read while the previous one is written.
//!
//! **Invariants**
//! - I1  a part is written only under a durable intent that covers it and is younger than [`PendingUpload::RENEW_AFTER`].
//! - I2  after a failed write the intent stays, because the object may still arrive. The collector removes both later.
//! - I3  an upload of several ledgers has one part.

use super::commit::Commit;
use super::env::{Env, Outcome, Task};
use super::queue::PART_BYTES;
use super::source::Source;
use crate::call::{Event, MetaCall, mark_garbage};
use base::{EntryData, Mono, RequestId};
use meta_api::{Compare, MetaRequest, MetaResponse, Versioned, Write};
use offload::format::{ENTRY_OVERHEAD, Section, to_json};
use offload::{Extent, PendingUpload, StoreError, StoreRequest, StoreResponse, Upload, keys};
use std::collections::VecDeque;

/// The durable intent.
#[derive(Clone, Copy, Debug)]
struct Intent {
    parts: u32,
    since: Mono,
    /// Of its record.
    version: u64,
}

#[derive(Debug)]
enum Output {
    Idle,
    Recording(MetaCall, Intent),
    Writing(RequestId),
    Committing(Commit),
}

#[derive(Debug)]
pub(super) struct RunningUpload {
    /// `parts` counts those that are written.
    upload: Upload,
    is_shared: bool,
    /// The ledgers that are not read completely; `source` reads the first.
    unread: VecDeque<Task>,
    source: Option<Source>,
    read: Vec<Task>,
    part: Vec<Section>,
    part_bytes: u64,
    /// Those of the written sections: one for each part, or one for each ledger.
    extents: Vec<Extent>,
    intent: Option<Intent>,
    output: Output,
}

impl RunningUpload {
    pub(super) fn start(upload: Upload, tasks: Vec<Task>, env: &mut Env<'_>) -> Self {
        Self {
            upload,
            is_shared: tasks.len() > 1,
            source: tasks.first().map(|task| Source::start(&task.job.description, env)),
            unread: tasks.into(),
            read: Vec::new(),
            part: Vec::new(),
            part_bytes: 0,
            extents: Vec::new(),
            intent: None,
            output: Output::Idle,
        }
    }

    /// False once the upload has ended.
    pub(super) fn handle(&mut self, event: &Event, env: &mut Env<'_>) -> bool {
        if let Output::Committing(commit) = &mut self.output {
            return commit.handle(event, env);
        }
        if let Err(error) = self.handle_output(event, env) {
            self.unread.iter().chain(&self.read).for_each(|task| env.fail(task, error.clone())); // I2
            return false;
        }
        match self.source.as_mut().map(|source| source.handle(event, env)) {
            Some(Ok(entries)) if !entries.is_empty() => self.add(entries, env),
            Some(Err(reason)) => self.give_up(&reason, env),
            Some(Ok(_)) | None => (),
        }
        self.advance(env)
    }

    fn handle_output(&mut self, event: &Event, env: &mut Env<'_>) -> Result<(), StoreError> {
        match (&mut self.output, event) {
            (Output::Recording(call, intent), _) => match call.poll(event, env) {
                None => return Ok(()),
                // A conflict with an existing record is one with an earlier attempt of this request.
                Some(
                    &MetaResponse::Committed { revision: version }
                    | &MetaResponse::Conflict { actual: Some(Versioned { version, .. }), .. },
                ) => {
                    self.intent = Some(Intent { version, ..*intent });
                }
                Some(MetaResponse::Refused { reason }) => {
                    return Err(StoreError::unavailable(format!("the metadata store refuses the upload: {reason}")));
                }
                Some(_) => {
                    mark_garbage(&self.upload, env);
                    return Err(StoreError::unavailable("the upload stalled, and was abandoned"));
                }
            },
            (Output::Writing(sent), Event::Store(id, result)) if id == sent => {
                let error = match result {
                    Ok(StoreResponse::Written(extents)) => {
                        self.extents.extend(extents);
                        self.upload.parts += 1;
                        self.output = Output::Idle;
                        return Ok(());
                    }
                    Ok(_) => StoreError::unavailable("the object store did not confirm a write"),
                    Err(error) => error.clone(),
                };
                env.outcomes.push(Outcome::WriteFailed { bucket: self.upload.bucket.clone(), error: error.clone() });
                return Err(error);
            }
            (Output::Idle | Output::Writing(_) | Output::Committing(_), _) => return Ok(()),
        }
        self.output = Output::Idle;
        Ok(())
    }

    fn add(&mut self, entries: Vec<EntryData>, env: &mut Env<'_>) {
        let (Some(source), Some(task)) = (&self.source, self.unread.front()) else { return };
        self.part_bytes += size(&entries);
        match self.part.last_mut().filter(|section| section.description.ledger == task.ledger()) {
            Some(section) => section.entries.extend(entries),
            None => {
                let description = task.job.description.clone();
                let first_entry = source.next - entries.len() as u64;
                self.part.push(Section { description, first_entry, entries });
            }
        }
        if source.is_complete() {
            self.read.extend(self.unread.pop_front());
            self.start_next(env);
        } else if self.is_shared && self.part_bytes > 2 * PART_BYTES {
            let again = self.remove_current(env).map(|task| Task { is_underestimated: true, ..task }); // I3
            env.outcomes.extend(again.map(Outcome::Again));
        }
    }

    /// Fails the ledger that is being read.
    fn give_up(&mut self, reason: &str, env: &mut Env<'_>) {
        if let Some(task) = self.remove_current(env) {
            env.fail(&task, StoreError::unavailable(format!("it cannot be read for its upload: {reason}")));
        }
    }

    fn remove_current(&mut self, env: &mut Env<'_>) -> Option<Task> {
        let task = self.unread.pop_front()?;
        if let Some(section) = self.part.pop_if(|section| section.description.ledger == task.ledger()) {
            self.part_bytes -= size(&section.entries);
        }
        self.start_next(env);
        Some(task)
    }

    fn start_next(&mut self, env: &mut Env<'_>) {
        self.source = self.unread.front().map(|task| Source::start(&task.job.description, env));
    }

    fn is_part_full(&self) -> bool {
        !self.is_shared && self.part_bytes >= PART_BYTES
    }

    /// Starts the next write or the commit, and the next read. False if nothing is left to do.
    fn advance(&mut self, env: &mut Env<'_>) -> bool {
        if matches!(self.output, Output::Idle) && (self.source.is_none() || self.is_part_full()) {
            if !self.part.is_empty() {
                self.write(env);
            } else if self.intent.is_none() {
                return false;
            } else {
                let tasks = std::mem::take(&mut self.read);
                let extents = std::mem::take(&mut self.extents);
                self.output = Output::Committing(Commit::start(self.upload.clone(), tasks, extents, env));
            }
        }
        let has_room = !self.is_part_full();
        if let Some(Err(reason)) = self.source.as_mut().filter(|_| has_room).map(|source| source.read(env)) {
            self.give_up(&reason, env);
            return self.advance(env);
        }
        true
    }

    /// Writes the part, or first records an intent for it (I1).
    fn write(&mut self, env: &mut Env<'_>) {
        let part = self.upload.parts;
        let now = env.now;
        if self.intent.is_some_and(|intent| part < intent.parts && now.mono < intent.since + PendingUpload::RENEW_AFTER)
        {
            let upload = self.upload.clone();
            let sections = std::mem::take(&mut self.part);
            self.output = Output::Writing(env.store(StoreRequest::Write { upload, part: part as usize, sections }));
            self.part_bytes = 0;
            return;
        }
        let parts = part + if self.source.is_some() { 16 } else { 1 };
        let key = keys::pending(&self.upload);
        let value =
            to_json(&PendingUpload { upload: Upload { parts, ..self.upload.clone() }, renewed_ms: now.wall_ms });
        let compare = match self.intent {
            // So that an earlier renewal that arrives late cannot replace this one.
            Some(Intent { version, .. }) => Compare::Version { key: key.clone(), version },
            None => Compare::Absent { key: key.clone() },
        };
        let request = MetaRequest::Txn { compare: vec![compare], writes: vec![Write::Put { key, value }] };
        self.output = Output::Recording(MetaCall::start(request, env), Intent { parts, since: now.mono, version: 0 });
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let output = match &self.output {
            Output::Recording(call, _) => Some(call.due),
            Output::Committing(commit) => Some(commit.due()),
            Output::Idle | Output::Writing(_) => None,
        };
        base::earliest(output, self.source.as_ref().and_then(Source::next_deadline))
    }
}

fn size(entries: &[EntryData]) -> u64 {
    entries.iter().map(|entry| (entry.len() + ENTRY_OVERHEAD) as u64).sum()
}
