// The parts that the list and a connector's page share: its state, its failures, and the buttons that control it.

import type { ReactNode } from "react";
import type { ConnectorRow, Control as Input } from "../../api/types/connectors";
import type { Refusal } from "../../api/types/shared";
import { ActionDialog, Mark, Name, Opener, Row, Soft, Stack, Text } from "../../parts";

/** A state as the console or Connect names it. */
export function State({ of }: { of: string }) {
  const word = of.charAt(0).toUpperCase() + of.slice(1).toLowerCase();
  if (word === "Failed") return <Mark state="act-now">{word}</Mark>;
  if (word === "Unassigned") return <Mark state="look">{word}</Mark>;
  if (word === "Unknown") return <Mark state="unknown">{word}</Mark>;
  if (word === "Paused" || word === "Stopped") return <Soft>{word}</Soft>;
  return <Mark state={word === "Running" ? "well" : "working"}>{word}</Mark>;
}

interface ControlProps {
  of: ConnectorRow;
  input: Input;
  refusal: Refusal | null;
  isPrimary?: boolean;
}

const VERBS = { restart: "Restart", pause: "Pause", stop: "Stop", resume: "Resume" };

/** A button that restarts, pauses, stops or resumes, after a preview. */
export function Control({ of: { connect, name }, input, refusal, isPrimary }: ControlProps) {
  const task = typeof input === "string" ? undefined : input["restart-task"];
  const verb = VERBS[typeof input === "string" ? input : "restart"];
  const label = `${verb} ${task === undefined ? "connector" : "task"}`;
  return (
    <Opener
      kind={isPrimary ? "primary" : task === undefined ? "plain" : "quiet"}
      small={task !== undefined}
      aria-label={`${verb} ${task === undefined ? name : `task ${task}`}`}
      forbidden={refusal}
      dialog={(close) => (
        <ActionDialog label={label} path={["connectors", connect, name]} input={input} onClose={close} />
      )}
    >
      {verb}
    </Opener>
  );
}

export interface Failure {
  key: string;
  /** Null if the page's sentence has said it. */
  what: string | null;
  error: string | null;
  more?: ReactNode;
}

/** Failures in the form of findings. An error is a worker's text, so it is not read as prose with commands in it. */
export function Failures({ failures }: { failures: Failure[] }) {
  if (failures.length === 0) return null;
  return (
    <ul className="findings" aria-label="Failures">
      {failures.map(({ key, what, error, more }) => (
        <li key={key}>
          <Mark state="act-now" />
          <Stack gap={12}>
            <Stack gap={4}>
              {what && <p className="text strong">{what}</p>}
              <Text soft={!error}>
                {error ? <Name>{error}</Name> : "Reading its error takes the right DescribeConfigs on the cluster."}
              </Text>
            </Stack>
            {more && <Row>{more}</Row>}
          </Stack>
        </li>
      ))}
    </ul>
  );
}
