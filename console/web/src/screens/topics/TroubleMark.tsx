// The state of a partition or a topic that lacks leaders or replicas.

import type { Trouble } from "../../api/types/shared";
import { Mark, type State } from "../../parts";

const MARKS: Record<Trouble, [State, string]> = {
  "no-leader": ["act-now", "No leader"],
  "below-min-isr": ["act-now", "Refuses writes"],
  "replicas-missing": ["look", "Lacks replicas"],
};

export function TroubleMark({ trouble }: { trouble: Trouble }) {
  const [state, words] = MARKS[trouble];
  return <Mark state={state}>{words}</Mark>;
}
