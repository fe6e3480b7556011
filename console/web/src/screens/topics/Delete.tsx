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
      details={() => <Export topic={topic} />}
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
      details={() => <Export topic={topic} />}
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

function Export({ topic }: { topic: TopicPage }) {
  const { start, busy, status } = useExport({ q: topic.name, as: "jsonl" });
  if (topic.messages === "0") return null;
  return (
    <>
      <Text>
        <Button kind="quiet" busy={busy} onClick={start}>
          Export the messages first
        </Button>
      </Text>
      {status}
    </>
  );
}
