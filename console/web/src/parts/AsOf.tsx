// The age of what a page shows. `Page` includes both parts.

import { useLive } from "../api/live";
import { Mark, Notice } from "./Sentence";
import { Ago, Prose, Time } from "./Value";

/** The time at which the cluster last answered. */
export function AsOf() {
  const { pulse, isLost } = useLive();
  return (
    <span className="as-of" data-testid="as-of">
      {isLost ? (
        <Mark state="working">Reconnecting</Mark>
      ) : (
        pulse?.asOf && (
          <>
            as of <Time at={pulse.asOf} />
          </>
        )
      )}
    </span>
  );
}

/** Says that the console answers from what it last saw, because the cluster does not. It greys the page below it. */
export function Outage() {
  const { pulse, isLost } = useLive();
  if (isLost || !pulse?.problem || !pulse.asOf) return null;
  return (
    <div className="outage" role="alert">
      <Notice state="look">
        <strong>
          The cluster last answered{" "}
          <span aria-live="off">
            <Ago at={pulse.asOf} />
          </span>
          .
        </strong>{" "}
        <Prose>{`${pulse.problem.answer} ${pulse.problem.remedy}`}</Prose>
      </Notice>
    </div>
  );
}
