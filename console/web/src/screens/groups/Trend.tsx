// The direction of a group's lag, as a shape and a word.

import type { Direction } from "../../api/types/shared";
import { Mark, type State } from "../../parts";

const DIRECTIONS: Record<Direction, [State, string]> = {
  "keeps-up": ["well", "Keeps up"],
  "catching-up": ["working", "Catching up"],
  unknown: ["unknown", "Not known"],
  uncommitted: ["look", "No commit"],
  stopped: ["look", "Nobody reads"],
  "falling-behind": ["look", "Falling further"],
  stalled: ["look", "Stands still"],
};

export function Trend({ direction }: { direction: Direction }) {
  const [state, words] = DIRECTIONS[direction];
  return <Mark state={state}>{words}</Mark>;
}
