// The direction of a group's lag, as a shape and a word.

import type { Direction } from "../../api/types/shared";
import { Mark, type State } from "../../parts";

export const DIRECTIONS: Record<Direction, [State, string]> = {
  "keeps-up": ["well", "Keeps up"],
  unknown: ["unknown", "Behind"],
  "catching-up": ["working", "Catching up"],
  stopped: ["look", "Nobody reads"],
  "falling-behind": ["look", "Falling further"],
  stalled: ["look", "Stands still"],
};

export function Trend({ direction }: { direction: Direction }) {
  const [state, words] = DIRECTIONS[direction];
  return <Mark state={state}>{words}</Mark>;
}
