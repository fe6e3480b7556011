// The form for a new topic. The brokers check it while it is filled.

import { useState } from "react";
import type { CreateInput } from "../../api/types/topics";
import { ActionDialog, Checkbox, Choice, navigate, TextField, to } from "../../parts";
import styles from "./topics.module.css";

const POLICIES = [
  { value: "delete", label: "All messages, for a time" },
  { value: "compact", label: "The latest of each key" },
] as const;

export function Create({ onClose }: { onClose: () => void }) {
  const [name, setName] = useState("");
  const [partitions, setPartitions] = useState("");
  const [replicationFactor, setReplicationFactor] = useState("");
  const [policy, setPolicy] = useState<"delete" | "compact">("delete");
  const [retention, setRetention] = useState("");
  const [asResource, setAsResource] = useState(false);
  const values: Record<string, string> =
    policy === "compact" ? { "cleanup.policy": policy } : retention.trim() ? { "retention.ms": retention } : {};
  const input: CreateInput = { name, partitions, replicationFactor, values, asResource };
  return (
    <ActionDialog<boolean>
      title="New topic"
      label="Create topic"
      path="topics/create"
      input={name.trim() ? input : null}
      details={(takesResources) =>
        takesResources && <Checkbox label="Manage it with a KafkaTopic" checked={asResource} onChange={setAsResource} />
      }
      // The operator takes a moment to create the topic of a KafkaTopic, so its page may not exist yet.
      onDone={() => asResource || navigate(to(["topics", name.trim()]))}
      onClose={onClose}
    >
      {(errorOf) => (
        <>
          <TextField mono autoFocus label="Name" value={name} onChange={setName} />
          <div className={styles.pair}>
            <TextField
              label="Partitions"
              inputMode="numeric"
              placeholder="Brokers' default"
              value={partitions}
              onChange={setPartitions}
              error={errorOf("partitions")}
            />
            <TextField
              label="Replication factor"
              inputMode="numeric"
              placeholder="Brokers' default"
              value={replicationFactor}
              onChange={setReplicationFactor}
              error={errorOf("replicationFactor")}
            />
          </div>
          <Choice label="Keep" options={POLICIES} value={policy} onChange={setPolicy} />
          {policy === "delete" && (
            <TextField
              label="Retention"
              placeholder="Brokers' default"
              hint="Such as 12 hours, 7 days or no limit."
              error={errorOf("retention.ms")}
              value={retention}
              onChange={setRetention}
            />
          )}
        </>
      )}
    </ActionDialog>
  );
}
