// The dialog that sets, changes or lifts the limits of a user, a client id or an address.

import { useState } from "react";
import type { QuotaRow, QuotasInput } from "../../api/types/access";
import { ActionDialog, Row, Select, TextField } from "../../parts";
import { useUserNames } from "./AddRule";

/** Each key with the words for a column, and those for a field. */
export const LIMITS = {
  producer_byte_rate: ["Writes", "Writes, as a byte rate"],
  consumer_byte_rate: ["Reads", "Reads, as a byte rate"],
  request_percentage: ["Request time", "Request time, in % of a thread"],
  controller_mutation_rate: ["Partition changes", "Partitions created or deleted a second"],
  connection_creation_rate: ["Connections", "New connections a second"],
} as const;

type Key = keyof typeof LIMITS;

const SUBJECTS = [
  { value: "user", label: "A user" },
  { value: "client-id", label: "A client id" },
  { value: "ip", label: "An address" },
  { value: "user default", label: "Each user without a quota" },
  { value: "client-id default", label: "Each client id without a quota" },
  { value: "ip default", label: "Each address without a quota" },
];

/** Writes a byte rate with the largest unit that keeps it exact. */
function editable(key: string, value: string): string {
  const units = key.endsWith("byte_rate") ? Object.entries({ GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10, B: 1 }) : [];
  const unit = units.find(([, size]) => Number(value) % size === 0);
  return unit ? `${Number(value) / unit[1]} ${unit[0]}/s` : value;
}

export function SetQuota({ quota, onClose }: { quota?: QuotaRow; onClose: () => void }) {
  const present = Object.fromEntries(quota?.limits.map(({ key, value }) => [key, editable(key, value)]) ?? []);
  const [texts, setTexts] = useState(present);
  const [subject, setSubject] = useState("user");
  const [name, setName] = useState("");
  const users = useUserNames(name);
  const [type = "", isDefault] = subject.split(" ");
  const entity = quota?.entity ?? { [type]: isDefault ? null : name.trim() };
  const keys = (Object.keys(LIMITS) as Key[]).filter((key) => (key === "connection_creation_rate") === "ip" in entity);
  const changed = keys.filter((key) => (texts[key] ?? "") !== (present[key] ?? ""));
  const limits = Object.fromEntries(changed.map((key) => [key, texts[key]?.trim() || null]));
  const input: QuotasInput | null =
    0 < changed.length && (quota || isDefault || name.trim()) ? { entity, limits } : null;
  const title = quota ? `Quotas of ${quota.text}` : "Set a quota";
  return (
    <ActionDialog wide title={title} label="Set quota" path="access/quotas" input={input} onClose={onClose}>
      {(errorOf) => (
        <>
          {!quota && (
            <Row gap={16} align="start">
              <Select label="For" options={SUBJECTS} value={subject} onChange={setSubject} />
              {!isDefault && (
                <TextField
                  mono
                  data-first
                  label={type === "ip" ? "Address" : "Name"}
                  suggestions={type === "user" ? users : []}
                  value={name}
                  onChange={setName}
                  error={errorOf("entity")}
                />
              )}
            </Row>
          )}
          <Row gap={16} align="start">
            {keys.map((key) => (
              <TextField
                key={key}
                width="medium"
                label={LIMITS[key][1]}
                placeholder={key.endsWith("byte_rate") ? "No limit, or such as 10 MiB/s" : "No limit"}
                value={texts[key] ?? ""}
                onChange={(text) => setTexts({ ...texts, [key]: text })}
                error={errorOf(key)}
              />
            ))}
          </Row>
        </>
      )}
    </ActionDialog>
  );
}
