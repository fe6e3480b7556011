// The dialog that plans and starts the restore of a deleted topic, and the progress of restores.

import { useState } from "react";
import type { DeletedRow, RestoreDetails, RestoreInput, RestoreJob } from "../../api/types/trash";
import {
  ActionDialog,
  Checkbox,
  formatBytes,
  Link,
  Name,
  Notice,
  Problem,
  Progress,
  Section,
  Soft,
  Stack,
  TextField,
  Time,
  to,
  useApi,
} from "../../parts";

export function Restore({ topic, onClose }: { topic: DeletedRow; onClose: () => void }) {
  const [input, setInput] = useState<RestoreInput>({
    id: topic.id,
    name: topic.name,
    skipsGroups: false,
    includesOpenTransactions: false,
    keepsExpiredRecords: false,
    acceptedLosses: null,
  });
  const set = (changes: Partial<RestoreInput>) => setInput({ ...input, ...changes });
  const rename = (name: string) => set({ name });
  const flag = (key: "skipsGroups" | "includesOpenTransactions" | "keepsExpiredRecords", label: string) => (
    <Checkbox label={label} checked={input[key]} onChange={(isOn) => set({ [key]: isOn })} />
  );
  const choices = ({ losses, hasOpenTransactions, hasExpiredRecords }: RestoreDetails) => (
    <>
      {(hasOpenTransactions || input.includesOpenTransactions) &&
        flag("includesOpenTransactions", "Treat open transactions as committed")}
      {(hasExpiredRecords || input.keepsExpiredRecords) &&
        flag("keepsExpiredRecords", "Keep all messages, with unlimited retention")}
      {losses && (
        <Checkbox
          label="Accept these losses"
          checked={input.acceptedLosses === losses}
          onChange={(isAccepted) => set({ acceptedLosses: isAccepted ? losses : null })}
        />
      )}
    </>
  );
  return (
    <ActionDialog
      wide
      title={`Restore topic ${topic.name}`}
      label="Restore topic"
      path="trash/restore"
      input={input.name.trim() ? input : null}
      details={choices}
      onClose={onClose}
    >
      {(errorOf) => (
        <>
          <TextField mono autoFocus label="Restore as" value={input.name} onChange={rename} error={errorOf("name")} />
          {flag("skipsGroups", "Leave the groups' offsets out")}
        </>
      )}
    </ActionDialog>
  );
}

export function Restores() {
  const { data: jobs } = useApi<RestoreJob[]>("trash/restores", {}, { every: 1 });
  if (!jobs?.length) return null;
  return (
    <Section title="Restores">
      <Stack gap={16}>
        {jobs.map((job) => (
          <div key={job.name} className="stack gap-8" data-testid="restore">
            <p>
              <Link to={to(["topics", job.name])}>
                <Name>{job.name}</Name>
              </Link>{" "}
              <Soft>
                begun <Time at={job.began} />
              </Soft>
            </p>
            <State job={job} />
          </div>
        ))}
      </Stack>
    </Section>
  );
}

function State({ job: { name, copiedBytes, totalBytes, done, warnings, problem } }: { job: RestoreJob }) {
  if (problem) return <Problem problem={problem} />;
  if (done === null) {
    const share = totalBytes === "0" ? null : Math.min(1, Number(copiedBytes) / Number(totalBytes));
    return (
      <Progress label={`Restore of ${name}`} value={share}>
        {share === null ? "Preparing…" : `${formatBytes(copiedBytes)} of ${formatBytes(totalBytes)}`}
      </Progress>
    );
  }
  return (
    <div className="stack gap-8" role="status">
      <p>{done}</p>
      {warnings.map((warning) => (
        <Notice key={warning} state="look">
          {warning}
        </Notice>
      ))}
    </div>
  );
}
