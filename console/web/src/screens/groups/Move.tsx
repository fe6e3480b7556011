// The dialogs that move a group's offsets: anywhere, or past one message.

import { useState } from "react";
import type { MessagePlace, MoveDetails, MoveInput, MoveTo } from "../../api/types/groups";
import { ActionDialog, Choice, Row, Select, Text, TextField } from "../../parts";
import { MoveTable } from "./MoveTable";

const DESTINATIONS = [
  { value: "time", label: "Time" },
  { value: "earliest", label: "Earliest" },
  { value: "latest", label: "Latest" },
  { value: "shift", label: "Shift" },
  { value: "offset", label: "Offset" },
] as const;

const FIELDS: Partial<Record<MoveTo, { label: string; hint: string }>> = {
  time: { label: "Time", hint: "Such as 14:00, yesterday 9:30 or 2h ago." },
  shift: { label: "Messages", hint: "Per partition; negative goes back." },
  offset: { label: "Offset", hint: "The next message that the group reads." },
};

function details(details: MoveDetails) {
  return (
    <>
      {details.time && <Text>The group continues with the first message at or after {details.time}.</Text>}
      <MoveTable details={details} />
    </>
  );
}

export function Move({ group, topics, onClose }: { group: string; topics: string[]; onClose: () => void }) {
  const [to, setTo] = useState<MoveTo>("time");
  const [values, setValues] = useState<Partial<Record<MoveTo, string>>>({});
  const [topic, setTopic] = useState("");
  const [partition, setPartition] = useState("");
  const [field, value] = [FIELDS[to], values[to] ?? ""];
  const input: MoveInput = { group, topic: topic || null, partition, to, value };
  const isComplete = !field || !/^\s*-?\s*$/.test(value);
  return (
    <ActionDialog
      wide
      label="Move offsets"
      path="groups/move"
      input={isComplete ? input : null}
      details={details}
      onClose={onClose}
    >
      {(errorOf) => (
        <>
          <Choice<MoveTo> label="Move to" options={DESTINATIONS} value={to} onChange={setTo} />
          <Row align="start" gap={16}>
            {field && (
              <TextField
                {...field}
                data-first
                width="medium"
                value={value}
                onChange={(next) => setValues({ ...values, [to]: next })}
                error={errorOf("value")}
              />
            )}
            <Select
              label="Topic"
              width="medium"
              options={[{ value: "", label: "All topics" }, ...topics]}
              value={topic}
              onChange={setTopic}
            />
            {topic && (
              <TextField
                label="Partition"
                width="short"
                placeholder="All"
                inputMode="numeric"
                value={partition}
                onChange={setPartition}
                error={errorOf("partition")}
              />
            )}
          </Row>
        </>
      )}
    </ActionDialog>
  );
}

export function StepPast({ group, place, onClose }: { group: string; place: MessagePlace; onClose: () => void }) {
  const { topic, partition, offset } = place;
  const input: MoveInput = { group, topic, partition: String(partition), to: "past", value: offset };
  return (
    <ActionDialog
      wide
      danger
      label="Skip the message"
      title="Step past one message"
      path="groups/move"
      input={input}
      details={details}
      onClose={onClose}
    />
  );
}
