//! The checks of a batch that need no log, and therefore run before its lock is taken.

use ottla_commit_log::Origin;
use ottla_config::memory::{LIMIT, Part};
use ottla_records::compression::memory::{QUICK_BYTES_MAX, USUAL_BYTES_MAX};
use ottla_records::validate::Problem;
use ottla_records::{
    BatchError, BatchHeader, BatchView, Decompressor, HEADER_BYTES, ProduceRules, Refusal, Rejection, ValidBatch,
    import, validate_import, validate_inspected, validate_produce,
};
use ottla_schema_check::Check;
use ottla_vocabulary::Instant;
use ottla_wire::ErrorCode;

use super::{Attempt, Need, NotWritten, Obstacle, Reason};
use crate::counts::TopicCount;
use crate::settings::TopicSettings;

/// A decompressor that a compression bomb has inflated beyond this size is dropped.
const RETAINED_BYTES_MAX: usize = 1 << 20;

/// The memory for one key during compaction, which maps all keys of a batch at once. Any topic may be compacted later.
const KEY_BYTES: u64 = 20;

/// A batch that has passed validation.
pub(super) struct Validated<'a> {
    pub(super) batch: ValidBatch<'a>,
    pub(super) origin: Origin,
    decompressed_bytes: u64,
    /// Set if the topic demands another codec.
    conversion_began: Option<Instant>,
}

impl<'a> Attempt<'a> {
    pub(super) fn validate(&self) -> Result<Validated<'a>, Obstacle> {
        let Attempt { replicas, partition, batch, options, met, .. } = *self;
        if met.decompressor {
            self.check_memory()?;
        }
        options.expansion.check()?;
        let (settings, header) = (partition.settings.load(), BatchHeader::parse(batch).ok());
        let origin = match header.as_ref().and_then(import::follows) {
            Some(follows) => Origin::Import { follows },
            None => Origin::Client,
        };
        partition.check_origin(origin, &settings)?;
        let is_converted = match (settings.rules.compression, header) {
            (Some(target), Some(header)) => origin == Origin::Client && header.attributes.codec() != Ok(target.codec),
            _ => false,
        };
        let conversion_began = is_converted.then(|| replicas.env.now().instant);

        let mut decompressor = replicas.admission.decompressors.take();
        decompressor.set_cutoff(if met.decompressor { u64::MAX } else { QUICK_BYTES_MAX });
        let output_before = decompressor.output_bytes();
        let valid = self.check_records(&settings, &mut decompressor);
        let decompressed_bytes = decompressor.output_bytes() - output_before;
        options.expansion.count(batch, decompressed_bytes);
        if decompressor.kept_bytes() <= RETAINED_BYTES_MAX {
            replicas.admission.decompressors.give(decompressor);
        }
        Ok(Validated { batch: valid?, origin, decompressed_bytes, conversion_began })
    }

    /// Refuses a batch that could be neither validated nor compacted within the memory limit.
    fn check_memory(&self) -> Result<(), NotWritten> {
        let Ok(view) = BatchView::parse(self.batch) else { return Ok(()) };
        let usage = self.replicas.env.view.usage(Part::Decompression);
        let bytes = view.cost().memory_bytes.max(KEY_BYTES * view.header().records_count.max(0) as u64);
        let bytes_max = usage.budget().saturating_mul(2).max(USUAL_BYTES_MAX);
        if bytes <= bytes_max {
            return Ok(());
        }
        usage.count_refusal();
        Err(Reason::TooLarge.with(format_args!(
            "{LIMIT}: processing a batch may take {bytes_max} bytes of memory (got {bytes}); send smaller batches, or \
             use a lower compression level"
        )))
    }

    /// Checks the format, the topic's rules and the schema ids in one pass.
    fn check_records(
        &self,
        settings: &TopicSettings,
        decompressor: &mut Decompressor,
    ) -> Result<ValidBatch<'a>, Obstacle> {
        let Attempt { replicas, partition, batch, options, met, now } = *self;
        let rules = ProduceRules { produce_version: options.version, ..settings.rules };
        let (valid, rejected) = if settings.imports {
            (validate_import(batch, &rules, decompressor), None)
        } else if let Some(schema_rules) = settings.schemas {
            let schemas = replicas.known_schemas(now.instant);
            let mut check = Check::new(&schemas, partition.name.topic.as_str(), schema_rules);
            (validate_inspected(batch, &rules, now.wall, decompressor, &mut check), check.finish())
        } else {
            (validate_produce(batch, &rules, now.wall, decompressor), None)
        };
        if decompressor.is_cut_off() {
            return Err(Obstacle::Wait(Need::Decompressor));
        }
        let valid = valid.map_err(|refusal| self.invalid(&refusal))?;
        let Some(rejected) = rejected else { return Ok(valid) };
        let status = partition.status();
        status.role.check_leads()?;
        if rejected.may_be_stale && !met.schemas {
            return Err(Obstacle::Wait(Need::Schemas));
        }
        let refusal = Reason::InvalidSchema.with(rejected.message(partition.name.topic.as_str()));
        Err(NotWritten { records: rejected.records, log_start: Some(status.log_start), ..refusal }.into())
    }

    fn invalid(&self, refusal: &Refusal) -> NotWritten {
        let name = &self.partition.name;
        self.replicas.counts.on_invalid(refusal);
        let mut invalid = Reason::of(ErrorCode::from_code(refusal.rejection().code())).with(refusal.message(name));
        invalid.records = refusal.records.iter().map(|record| (record.index, record.message(name))).collect();
        if reports_log_start(refusal) {
            invalid.log_start = Some(self.partition.status().log_start);
        }
        invalid
    }

    /// Counts the work of codecs on an appended batch.
    pub(super) fn count_codecs(&self, validated: &Validated<'_>) {
        let Attempt { replicas, partition, batch, .. } = *self;
        let read_bytes = validated.decompressed_bytes + HEADER_BYTES as u64;
        if let Some(began) = validated.conversion_began {
            partition.counts.add(TopicCount::Conversions, validated.batch.header.records_count as u64);
            // Kafka counts the batch that it reads and the one that it writes. Our conversion decompresses twice.
            let bytes = (read_bytes + HEADER_BYTES as u64).max(2 * batch.len() as u64);
            let time = replicas.env.now().instant.since(began);
            replicas.counts.on_codec_used(bytes, time.as_micros() as u64);
        } else if 0 < validated.decompressed_bytes {
            replicas.counts.on_codec_used(read_bytes, 0);
        }
    }
}

/// Returns whether Kafka's response includes the log start offset, as it does for a single batch with invalid records
/// or timestamps.
fn reports_log_start(refusal: &Refusal) -> bool {
    let is_one_batch = !matches!(
        refusal.problem,
        Problem::NoBatch { .. }
            | Problem::ManyBatches { .. }
            | Problem::Magic { .. }
            | Problem::Unreadable(BatchError::Partial { .. } | BatchError::Legacy { .. })
    );
    is_one_batch && matches!(refusal.rejection(), Rejection::InvalidRecord | Rejection::InvalidTimestamp)
}
