// Messages: one search line, its results, and one open message. The address holds all of it.

import { useEffect, useRef, useState } from "react";
import type { Encoding, TopicNames } from "../../api/types/messages";
import {
  Button,
  Page,
  setParams,
  TextField,
  useAddress,
  useApi,
  useIsPhone,
  useParams,
  useSettled,
  useZone,
} from "../../parts";
import { PLAIN_FORMATS, splitLine } from "./formats";
import styles from "./messages.module.css";
import { Results } from "./Results";
import { Start } from "./Start";

export default function Messages() {
  const { q: line = "", live, open, as, of } = useParams();
  const { cluster } = useAddress();
  const zone = useZone();
  // The same line may be searched again, for what has arrived since.
  const [round, setRound] = useState(0);
  const again = () => setRound((before) => before + 1);
  const { topics, terms } = splitLine(line);
  // Several topics are always followed. The topic and the format are then those of the open message.
  const isMixed = 1 < topics.length;
  const topic = topics.find((one) => one === of) ?? topics[0] ?? "";
  const format: Encoding | null = PLAIN_FORMATS.find(({ value }) => value === as)?.value ?? null;
  const search = (typed: string) => {
    const isSameTopic = splitLine(typed).topics.join() === topic;
    setParams({ q: typed, open: null, of: null, send: null, as: isSameTopic ? as : null });
    again();
  };
  return (
    <Page title="Messages">
      <div className={styles.screen} data-open={open && topic ? true : undefined}>
        <SearchLine line={line} onSearch={search} />
        {topic ? (
          <Results
            key={[cluster, line, isMixed || format, live, zone, round].join("\n")}
            line={topics.join() + terms}
            {...{ topic, format, isMixed }}
            isLive={isMixed || !!live}
            onAgain={again}
          />
        ) : (
          <Start />
        )}
      </div>
    </Page>
  );
}

function SearchLine({ line, onSearch }: { line: string; onSearch: (line: string) => void }) {
  const [typed, setTyped] = useState(line);
  useEffect(() => setTyped(line), [line]);
  const input = useRef<HTMLInputElement>(null);
  // On a phone, the keyboard would cover the topics.
  const [isBlank] = useState(!useIsPhone() && !line);
  useEffect(() => {
    // The shell focuses a new screen's main element first.
    const timer = setTimeout(() => isBlank && input.current?.focus());
    return () => clearTimeout(timer);
  }, [isBlank]);
  const [, earlier = "", last = ""] = typed.match(/^((?:[\w.-]+, ?)*)([\w.-]+)$/) ?? [];
  const isNamingTopic = typed !== line && last !== "";
  const settled = useSettled(last);
  const topics = useApi<TopicNames>(isNamingTopic ? "messages/topics" : null, { q: settled }, { keep: true });
  const offered = isNamingTopic ? topics.data?.names.filter((name) => name.includes(last) && name !== last) : [];
  return (
    <search className={styles.line}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          onSearch(typed.trim());
        }}
      >
        <TextField
          ref={input}
          mono
          hideLabel
          search="large"
          label="Search messages"
          placeholder="orders 14:05 key:4711"
          enterKeyHint="search"
          value={typed}
          // No topic begins with the key that focuses this line, which it may be already.
          onChange={(text) => setTyped(text.replace(/^\//, ""))}
          suggestions={offered?.map((name) => `${earlier}${name} `) ?? []}
        />
        <Button kind="primary" type="submit">
          Search
        </Button>
      </form>
    </search>
  );
}
