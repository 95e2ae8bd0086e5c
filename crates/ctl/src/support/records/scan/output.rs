//! Decodes the records of a scan, and writes them to standard output.

use chronik_admin_types::v1::RecordView;

use super::{Scan, Stop};
use crate::support::records::decode::{self, Parts};
use crate::support::records::stdout;

/// How much output is collected before it is written, in bytes. Decoding can make a page many times larger.
const OUTPUT_BUFFER: usize = 1 << 20;

impl Scan<'_> {
    /// Decoding waits, and may be interrupted, so the cursor moves with each write.
    pub(super) async fn write_records(&mut self, partition: i32, records: &[RecordView]) -> Result<(), Stop> {
        let (mut out, mut unwritten) = (Vec::new(), 0);
        let mut page = decode::page(self.decoder.as_deref(), &self.source.topic, records);
        for (index, record) in records.iter().enumerate() {
            let decoded = Parts::decode(&mut page, index).await;
            if !self.printer.shows_reasons() {
                for message in self.failures.new_messages(record, &decoded) {
                    self.notify(&message);
                }
            }
            self.printer.print(record, &decoded, &mut out)?;
            unwritten += 1;
            if out.len() < OUTPUT_BUFFER && index + 1 < records.len() {
                continue;
            }
            self.clear_progress();
            if !stdout::write(&out)? {
                return Err(Stop::PipeClosed);
            }
            out.clear();
            self.summary.records += std::mem::take(&mut unwritten);
            if let Some(cursor) = self.cursors.get_mut(&partition) {
                cursor.next = record.offset + 1;
            }
        }
        Ok(())
    }
}
