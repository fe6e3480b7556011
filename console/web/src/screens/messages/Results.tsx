// The results of one search: how it stands, its rows, and the message that is open beside them.

import { useState } from "react";
import type { Encoding, SearchHead } from "../../api/types/messages";
import {
  Button,
  formatBytes,
  Link,
  Loading,
  Notice,
  Opener,
  Problem,
  Progress,
  Row,
  Sentence,
  Soft,
  Stack,
  setParams,
  Time,
  to,
  useParams,
  withParams,
} from "../../parts";
import { Export } from "./Export";
import { FORMAT_NAMES, placeOf } from "./formats";
import styles from "./messages.module.css";
import { OpenMessage } from "./OpenMessage";
import { Rows } from "./Rows";
import { Send } from "./Send";
import { SendTo } from "./SendTo";
import { useSearch } from "./useSearch";

interface ResultsProps {
  line: string;
  topic: string;
  format: Encoding | null;
  isLive: boolean;
  /** The rows come from several topics. Selecting, exporting and a new message need a single one. */
  isMixed: boolean;
  onAgain: () => void;
}

export function Results({ line, topic, format, isLive, isMixed, onAgain }: ResultsProps) {
  const search = useSearch({ line, format: isMixed ? null : format }, isLive);
  const { head, step, rows, dropped, problem, isRunning } = search;
  const { open, send } = useParams();
  const [ticked, setTicked] = useState<ReadonlySet<string>>(new Set());
  const places = rows.map(placeOf).filter((place) => ticked.has(place));
  const onSent = (place: string | null) => {
    setParams({ open: place, send: null }, { replace: true });
    if (!isLive) onAgain();
  };
  const sendTo = (close: () => void) => <SendTo {...{ topic, places }} onClose={close} />;
  const exporting = (close: () => void) => <Export {...{ line, format, places }} onClose={close} />;
  const sendButton = !isMixed && (
    <Button forbidden={head?.sendRefusal} aria-haspopup="dialog" onClick={() => setParams({ send: 1 })}>
      Send a message
    </Button>
  );
  return (
    <>
      <div className={styles.standing}>
        {head && <Terms head={head} />}
        {format && !isMixed && !head?.isMasked && (
          <Row>
            <Soft>All values are read as {FORMAT_NAMES[format]}, also by filters.</Soft>
            <Link to={withParams({ as: null })}>Detect their formats</Link>
          </Row>
        )}
        {step && <Standing {...{ search, isLive, isMixed }} actions={sendButton} />}
        {problem && <Problem problem={problem} onRetry={problem.field || step ? undefined : search.goOn} />}
        {problem?.status === 403 && !step && sendButton}
        {!step && !problem && <Loading>Asking the brokers…</Loading>}
      </div>
      {(0 < rows.length || open) && (
        <div className={styles.split} data-both={(open && 0 < rows.length) || undefined}>
          {0 < rows.length && (
            <div className={styles.list}>
              <Stack gap={8}>
                {!isMixed && (
                  <Row spread>
                    <span className="small soft" role="status">
                      {places.length ? `${places.length} selected` : !open && "Select messages to send them on."}
                      {0 < dropped && ` The first ${dropped} are no longer listed.`}
                    </span>
                    <Row gap={16}>
                      {0 < places.length && (
                        <Opener kind="quiet" small dialog={sendTo}>
                          Send to
                        </Opener>
                      )}
                      <Opener kind="quiet" small dialog={exporting}>
                        Export
                      </Opener>
                    </Row>
                  </Row>
                )}
                <Rows
                  rows={rows}
                  texts={head?.texts}
                  open={open && isMixed ? `${topic}/${open}` : open}
                  selection={isMixed ? undefined : { keys: ticked, onChange: setTicked }}
                />
                {step?.state === "enough" && (
                  <Row>
                    <Button busy={isRunning} onClick={search.goOn}>
                      {head?.isOldestFirst ? "Show newer ones" : "Show older ones"}
                    </Button>
                  </Row>
                )}
              </Stack>
            </div>
          )}
          {open && <OpenMessage key={topic} {...{ topic, format, onSent }} place={open} />}
        </div>
      )}
      {send && <Send topic={topic} onSent={onSent} onClose={() => setParams({ send: null }, { replace: true })} />}
    </>
  );
}

/** How the line was understood. A button shows the CEL that its terms stand for. */
function Terms({ head: { terms, isMasked } }: { head: SearchHead }) {
  const [isCel, setIsCel] = useState(false);
  if (terms.length === 0 && !isMasked) return null;
  const words = [...terms.map(({ label }) => label), ...(isMasked ? ["masked fields cannot be searched"] : [])];
  return (
    <div className={styles.terms}>
      <span>
        {isCel && terms.length ? <code>where {terms.map(({ cel }) => cel).join(" && ")}</code> : words.join(" · ")}
      </span>
      {0 < terms.length && (
        <Button kind="quiet" small onClick={() => setIsCel(!isCel)}>
          {isCel ? "In words" : "As CEL"}
        </Button>
      )}
    </div>
  );
}

interface StandingProps {
  search: ReturnType<typeof useSearch>;
  isLive: boolean;
  isMixed: boolean;
  actions: React.ReactNode;
}

/** The sentence, the progress, and the ways to go on. A search that has not read everything always offers to. */
function Standing({ search: { step, isRunning, problem, stop, goOn }, isLive, isMixed, actions }: StandingProps) {
  if (!step) return null;
  const isInterrupted = !isRunning && step.state === "running";
  const isUnfinished = isInterrupted || (!isRunning && step.state === "stopped");
  const interruption = problem ? "The search broke off early." : "You stopped the search early.";
  const buttons = (
    <>
      {isLive ? (
        <>
          <Button onClick={isRunning ? stop : goOn}>{isRunning ? "Pause" : "Go on"}</Button>
          {!isMixed && <Button onClick={() => setParams({ live: null })}>Stop following</Button>}
        </>
      ) : isRunning || isUnfinished ? (
        <Button onClick={isRunning ? stop : goOn}>{isRunning ? "Stop" : "Go on"}</Button>
      ) : (
        <Button onClick={() => setParams({ live: 1 })}>Follow live</Button>
      )}
      {actions}
    </>
  );
  return (
    <Stack gap={16}>
      <div aria-live="polite" aria-busy={isRunning}>
        <Sentence detail={isLive && !isRunning ? undefined : step.detail} actions={buttons}>
          {!isInterrupted ? step.sentence : isLive ? "Following is paused." : interruption}
        </Sentence>
      </div>
      {!isLive && (isRunning || isUnfinished) && !step.problem && (
        <Progress label="Searched" value={step.share}>
          {formatBytes(step.bytes)} read
          {step.reached && (
            <>
              , as far as <Time at={step.reached} />
            </>
          )}
        </Progress>
      )}
      {step.unchecked && (
        <Notice state="look">
          <span>For example: {step.unchecked}</span>
        </Notice>
      )}
      {step.problem && <Problem problem={step.problem} />}
      {0 < step.leads.length && (
        <Row>
          {step.leads.map(({ label, line }) => (
            <Button key={label} to={to("messages", { q: line })}>
              {label}
            </Button>
          ))}
        </Row>
      )}
    </Stack>
  );
}
