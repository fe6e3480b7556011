// The facts about a node that both the list and its own page show.

import type { NodeRow, VolumeRow, Vote } from "../../api/types/brokers";
import { formatCount, formatPercent, Mark, Meter, None, Soft } from "../../parts";

export const VOTES: Record<Vote, string> = { leader: "Leads", "caught-up": "Votes", behind: "Votes, is behind" };

export function nameOf({ id, isBroker }: NodeRow): string {
  return `${isBroker ? "Broker" : "Controller"} ${id}`;
}

export function NodeState({ node }: { node: NodeRow }) {
  if (node.absence) return <Mark state={node.absence[0]}>{node.absence[1]}</Mark>;
  if (0 < node.outOfSync) return <Mark state="look">{formatCount(node.outOfSync)} out of sync</Mark>;
  if (node.pod?.isRestartRequested) return <Mark state="working">Restart due</Mark>;
  return <Mark state="well">{node.isBroker ? "Serving" : "Caught up"}</Mark>;
}

export function Fullness({ volume: { used, outlook } }: { volume: VolumeRow }) {
  if (used === null) return <None label="not known" />;
  return (
    <Meter value={used} state={outlook && outlook[0] !== "note" ? outlook[0] : undefined}>
      {formatPercent(used)}
    </Meter>
  );
}

export function Outlook({ volume: { outlook, isCordoned, used } }: { volume: VolumeRow }) {
  if (!outlook) {
    if (used === null) return <None label="not known" />;
    return <Soft>{isCordoned ? "Takes no new replicas" : "Lasts at this pace"}</Soft>;
  }
  const [severity, text] = outlook;
  return <Mark state={severity === "note" ? "well" : severity}>{text.charAt(0).toUpperCase() + text.slice(1)}</Mark>;
}
