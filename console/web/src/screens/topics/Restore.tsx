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
  const [name, setName] = useState(topic.name);
  const [skipsGroups, setSkipsGroups] = useState(false);
  const [includesOpenTransactions, setIncludesOpenTransactions] = useState(false);
  const [keepsExpiredRecords, setKeepsExpiredRecords] = useState(false);
  const [acceptedLosses, setAcceptedLosses] = useState<string | null>(null);
  const input: RestoreInput = {
    id: topic.id,
    name,
    skipsGroups,
    includesOpenTransactions,
    keepsExpiredRecords,
    acceptedLosses,
  };
  const choices = ({ losses, hasOpenTransactions, hasExpiredRecords }: RestoreDetails) => (
    <>
      {(hasOpenTransactions || includesOpenTransactions) && (
        <Checkbox
          label="Treat open transactions as committed"
          checked={includesOpenTransactions}
          onChange={setIncludesOpenTransactions}
        />
      )}
      {(hasExpiredRecords || keepsExpiredRecords) && (
        <Checkbox
          label="Keep all messages, with unlimited retention"
          checked={keepsExpiredRecords}
          onChange={setKeepsExpiredRecords}
        />
      )}
      {losses && (
        <Checkbox
          label="Accept these losses"
          checked={acceptedLosses === losses}
          onChange={(isAccepted) => setAcceptedLosses(isAccepted ? losses : null)}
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
      input={name.trim() ? input : null}
      details={choices}
      onClose={onClose}
    >
      {(errorOf) => (
        <>
          <TextField mono autoFocus label="Restore as" value={name} onChange={setName} error={errorOf("name")} />
          <Checkbox label="Leave the groups' offsets out" checked={skipsGroups} onChange={setSkipsGroups} />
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
