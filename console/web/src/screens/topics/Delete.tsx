// The dialogs that delete a topic or its oldest messages. Both offer to export the messages first.

import { useState } from "react";
import type { DeleteInput, DeleteRecordsInput, RecordRange, TopicPage } from "../../api/types/topics";
import { ActionDialog, Button, Choice, navigate, Text, TextField, to, useExport } from "../../parts";
import styles from "./topics.module.css";

interface Props {
  topic: TopicPage;
  onClose: () => void;
}

export function DeleteTopic({ topic, onClose }: Props) {
  const input: DeleteInput = { topic: topic.name };
  return (
    <ActionDialog
      danger
      label="Delete topic"
      path="topics/delete"
      input={input}
      {...useExportFirst(topic)}
      onDone={() => navigate(to("topics"), { replace: true })}
      onClose={onClose}
    />
  );
}

const RANGES = [
  { value: "before-time", label: "Before a time" },
  { value: "before-offset", label: "Before an offset" },
  { value: "all", label: "All" },
] as const;

export function DeleteMessages({ topic, onClose }: Props) {
  const [kind, setKind] = useState<RecordRange["kind"]>("before-time");
  const [time, setTime] = useState("");
  const [partition, setPartition] = useState("0");
  const [offset, setOffset] = useState("");
  const range = kind === "all" ? { kind } : kind === "before-time" ? { kind, time } : { kind, partition, offset };
  const input: DeleteRecordsInput = { topic: topic.name, range };
  return (
    <ActionDialog
      danger
      label="Delete messages"
      path="topics/delete-records"
      input={Object.values(range).every(Boolean) ? input : null}
      {...useExportFirst(topic)}
      onClose={onClose}
    >
      {(errorOf) => (
        <>
          <Choice label="Messages" options={RANGES} value={kind} onChange={setKind} />
          {kind === "before-time" && (
            <TextField
              data-first
              label="Time"
              hint="Such as 14:05, yesterday, 2h or 2026-03-01 14:05."
              value={time}
              onChange={setTime}
              error={errorOf("time")}
            />
          )}
          {kind === "before-offset" && (
            <div className={styles.pair}>
              <TextField
                label="Partition"
                inputMode="numeric"
                value={partition}
                onChange={setPartition}
                error={errorOf("partition")}
              />
              <TextField
                label="First offset that stays"
                inputMode="numeric"
                value={offset}
                onChange={setOffset}
                error={errorOf("offset")}
              />
            </div>
          )}
        </>
      )}
    </ActionDialog>
  );
}

/** Once an export has begun, nothing can be deleted until it is complete. */
function useExportFirst(topic: TopicPage) {
  const { start, busy, hasFailed, status } = useExport({ q: topic.name, as: "jsonl" });
  const offer = (
    <>
      <Text>
        <Button kind="quiet" busy={busy} onClick={start}>
          Export the messages first
        </Button>
      </Text>
      {status}
      {hasFailed && <Text soft>To delete without an export, close this dialog and open it again.</Text>}
    </>
  );
  return { isHeld: busy || hasFailed, details: () => (status || topic.messages !== "0") && offer };
}
