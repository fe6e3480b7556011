// The Changes screen: one time line, newest first. `?at=` opens it at a minute.

import { useState } from "react";
import type { TimeLine } from "../../api/types/changes";
import {
  Button,
  Choice,
  Empty,
  Filter,
  formatCount,
  Link,
  Loaded,
  Notice,
  Page,
  Prose,
  Row,
  Section,
  Sentence,
  Soft,
  Stack,
  setParams,
  TextField,
  Time,
  useApi,
  useParams,
  useSettled,
  withParams,
} from "../../parts";
import { Line } from "./Line";

/** The changes on one page. */
const COUNT = 50;

const SOURCES = [
  { value: "", label: "Everything" },
  { value: "console", label: "Actions here" },
  { value: "audit", label: "Audit trail" },
] as const;

export default function Changes() {
  const { at, start, source, filter = "" } = useParams();
  const params = { at, start, source, filter: useSettled(filter, 80), count: COUNT };
  const query = useApi<TimeLine>("changes", params, { every: 2, keep: true });
  const error = query.error?.problem.field === "at" ? query.error.problem : undefined;
  return (
    <Page title="Changes">
      {error ? (
        <Sentence detail={error.remedy} actions={<GoTo at={at} />}>
          {`“${at}” is not a time.`}
        </Sentence>
      ) : (
        <Loaded query={query}>
          {(line) => (
            <>
              <Sentence
                actions={<GoTo at={at} />}
                detail={
                  <>
                    Actions in the console are kept for up to 30 days. Other changes to topics and brokers are known
                    since <Time at={line.noticedSince} precision="minute" />. <Prose>{line.trail}</Prose>
                  </>
                }
              >
                {line.sentence}
              </Sentence>
              {0 < line.warnings.length && (
                <Stack gap={8}>
                  {line.warnings.map((warning) => (
                    <Notice key={warning} state="look">
                      {warning}
                    </Notice>
                  ))}
                </Stack>
              )}
              <Section
                title="Time line"
                actions={
                  <>
                    <Choice<string>
                      hideLabel
                      label="Show"
                      options={SOURCES}
                      value={source ?? ""}
                      onChange={(source) => setParams({ source, start: null })}
                    />
                    <Filter label="Filter changes" />
                  </>
                }
              >
                {0 < line.page.start && <Pages page={line.page} />}
                {line.page.rows.length === 0 ? (
                  <Nothing isNarrowed={Boolean(filter || source)} />
                ) : (
                  <Line line={line} />
                )}
                {line.page.start + line.page.rows.length < line.page.total && <Pages page={line.page} />}
              </Section>
            </>
          )}
        </Loaded>
      )}
    </Page>
  );
}

function GoTo({ at }: { at?: string }) {
  const [phrase, setPhrase] = useState("");
  return (
    <>
      {at && <Button to={withParams({ at: null, start: null })}>Back to now</Button>}
      <form
        onSubmit={(event) => {
          event.preventDefault();
          setParams({ at: phrase.trim(), start: null });
        }}
      >
        <TextField
          hideLabel
          label="Go to a time"
          placeholder="Go to a time: 14:05"
          enterKeyHint="go"
          value={phrase}
          onChange={setPhrase}
        />
      </form>
    </>
  );
}

function Nothing({ isNarrowed }: { isNarrowed: boolean }) {
  return isNarrowed ? (
    <Empty title="No change matches.">
      <Link to={withParams({ filter: null, source: null, start: null })}>Show all changes</Link>
    </Empty>
  ) : (
    <Empty
      title="No changes yet."
      text="Every action in the console appears here, with the way to put it back. So do new and deleted topics, changed retention, brokers that come and go, and moved leaders, whoever caused them."
    />
  );
}

function Pages({ page: { start, total, rows } }: { page: TimeLine["page"] }) {
  const end = start + rows.length;
  const link = (start: number, label: string) => (
    <Link to={withParams({ start })} onClick={() => scrollTo(0, 0)}>
      {label}
    </Link>
  );
  return (
    <Row gap={16}>
      <Soft>
        {formatCount(start + 1)} to {formatCount(end)} of {formatCount(total)}
      </Soft>
      {0 < start && link(Math.max(0, start - COUNT), "Later changes")}
      {end < total && link(end, "Earlier changes")}
    </Row>
  );
}
