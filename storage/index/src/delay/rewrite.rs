//! Writes one run from several sources, without their stale records: the flush of records in memory, or a merge of runs.

use crate::delay::index::DelayIndex;
use crate::delay::io::{Requests, Token, Upload};
use crate::delay::source::{Source, pop_lowest};
use crate::runs::{CorruptRun, Next, Run, RunWriter};
use base::LedgerId;
use managed::AttachmentResponse;

/// Blocks that each input reads at once.
const READ_BLOCKS: u32 = 64;

/// A run that is being written.
#[derive(Debug)]
pub(crate) struct Rewrite {
    /// The tokens of the runs that it replaces.
    pub(crate) replaces: Vec<Token>,
    inputs: Vec<Source>,
    /// Becomes `run` after the last record.
    writer: Option<RunWriter<3>>,
    run: Option<Run<3>>,
    upload: Upload,
}

impl Rewrite {
    pub(crate) fn start(replaces: Vec<Token>, inputs: Vec<Source>, records: u64, requests: &mut Requests) -> Self {
        Self { replaces, inputs, writer: Some(RunWriter::new(records)), run: None, upload: Upload::start(requests) }
    }

    pub(crate) fn expects(&self, token: Token) -> bool {
        self.upload.token == token || self.inputs.iter().any(|input| input.token == token)
    }

    /// Copies up to `records_max` records and returns how many; fewer if it waits for storage.
    pub(crate) fn advance(&mut self, index: &DelayIndex, records_max: u64, requests: &mut Requests) -> u64 {
        let Some(mut writer) = self.writer.take_if(|_| self.upload.has_room()) else { return 0 };
        let mut copied = 0;
        while copied < records_max {
            match pop_lowest(&mut self.inputs) {
                Next::Row(record) if record.is_of_ledger() || index.is_current(record) => writer.push(record.row()),
                Next::Row(_) => (),
                Next::Starved { .. } => break,
                Next::End => {
                    let (run, blocks) = writer.finish();
                    self.run = Some(run);
                    self.upload.append(blocks, true, requests);
                    return copied;
                }
            }
            copied += 1;
        }
        self.upload.append(writer.take_blocks(), false, requests);
        self.inputs.iter_mut().for_each(|input| input.read_ahead(READ_BLOCKS, requests));
        self.writer = Some(writer);
        copied
    }

    /// Returns the run once its ledger is closed.
    pub(crate) fn handle(
        &mut self,
        token: Token,
        response: AttachmentResponse,
        requests: &mut Requests,
    ) -> Result<Option<(LedgerId, Run<3>)>, CorruptRun> {
        if let Some(input) = self.inputs.iter_mut().find(|input| input.token == token) {
            return input.handle(Some(response)).map(|()| None);
        }
        Ok(self.upload.handle(&response, requests).and_then(|ledger| Some((ledger, self.run.take()?))))
    }

    pub(crate) fn abandon(self, requests: &mut Requests) {
        self.upload.abandon(requests);
    }
}
