// Opens partition folders with Apache Kafka's own log, and prints what it reads in each. The arguments are the time and the folders.
// A folder whose name begins with "dirty" is first compacted by Kafka's cleaner, from the offset that follows that word.

import java.io.File;
import java.util.Map;
import java.util.Optional;

import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.server.storage.log.FetchIsolation;
import org.apache.kafka.server.util.KafkaScheduler;
import org.apache.kafka.storage.internals.log.Cleaner;
import org.apache.kafka.storage.internals.log.LogConfig;
import org.apache.kafka.storage.internals.log.LogDirFailureChannel;
import org.apache.kafka.storage.internals.log.LogToClean;
import org.apache.kafka.storage.internals.log.ProducerStateManagerConfig;
import org.apache.kafka.storage.internals.log.SkimpyOffsetMap;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import org.apache.kafka.storage.internals.utils.Throttler;
import org.apache.kafka.storage.log.metrics.BrokerTopicStats;

public final class CleanerOracle {
    public static void main(String[] arguments) throws Exception {
        var scheduler = new KafkaScheduler(1);
        scheduler.startup();
        var config = new LogConfig(Map.of("cleanup.policy", "compact", "delete.retention.ms", "1000"));
        for (int index = 0; index < arguments.length; index += 2) {
            long now = Long.parseLong(arguments[index]);
            var folder = new File(arguments[index + 1]);
            var log = UnifiedLog.create(folder, config, 0, 0, scheduler, new BrokerTopicStats(), at(now), 3_600_000,
                new ProducerStateManagerConfig(86_400_000, false), 600_000, new LogDirFailureChannel(1), true, Optional.empty());
            log.updateHighWatermark(log.logEndOffset());
            if (folder.getName().startsWith("dirty")) {
                long firstDirty = Long.parseLong(folder.getName().replaceAll("dirty|-.*", ""));
                var throttler = new Throttler(Double.MAX_VALUE, Long.MAX_VALUE, "io", "bytes", Time.SYSTEM);
                var cleaner = new Cleaner(0, new SkimpyOffsetMap(1 << 16), 1 << 16, 1 << 20, 0.9, throttler, Time.SYSTEM, done -> { });
                cleaner.doClean(new LogToClean(log, firstDirty, log.activeSegment().baseOffset(), false), now);
            }
            System.out.println("log " + describe(log));
        }
        System.exit(0);
    }

    /** Reads batch by batch, so that each is found through the indexes. */
    private static String describe(UnifiedLog log) throws Exception {
        var text = new StringBuilder();
        for (long next = 0; next < log.logEndOffset();) {
            RecordBatch batch = log.read(next, 1, FetchIsolation.LOG_END, true).records.batches().iterator().next();
            batch.ensureValid();
            next = batch.nextOffset();
            // Only Ottla keeps the emptied batches before the last one of an idempotent producer.
            var producer = log.producerStateManager().lastEntry(batch.producerId());
            if (producer.isPresent() && !batch.isTransactional()) {
                if (producer.get().lastDataOffset() < batch.lastOffset()) {
                    throw new IllegalStateException("Kafka has loaded an outdated entry of the snapshot: " + producer);
                }
                if (batch.countOrNull() == 0 && batch.lastOffset() < producer.get().lastDataOffset()) {
                    continue;
                }
            }
            var found = log.fetchOffsetByTimestamp(batch.maxTimestamp(), Optional.empty()).timestampAndOffsetOpt();
            text.append(String.format("[%d-%d %s producer %d/%d/%d txn %b control %b max %d found %s horizon %s", batch.baseOffset(),
                batch.lastOffset(), batch.compressionType(), batch.producerId(), batch.producerEpoch(), batch.baseSequence(),
                batch.isTransactional(), batch.isControlBatch(), batch.maxTimestamp(), found.map(one -> one.offset),
                batch.deleteHorizonMs()));
            for (Record record : batch) {
                text.append(String.format(" %d@%d:%s=%s", record.offset(), record.timestamp(),
                    java.util.Arrays.toString(Utils.toArray(record.key())), record.hasValue() ? record.value().hashCode() : null));
            }
            text.append("]");
        }
        return text + " aborted " + log.collectAbortedTransactions(0, log.logEndOffset());
    }

    private static Time at(long now) {
        return new Time() {
            public long milliseconds() {
                return now;
            }

            public long nanoseconds() {
                return now * 1_000_000;
            }

            public void sleep(long ms) {
                throw new UnsupportedOperationException();
            }
        };
    }
}
