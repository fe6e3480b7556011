// The screen before any search: the topics, and the terms of the search line.

import type { TopicNames } from "../../api/types/messages";
import { Button, Columns, Facts, Link, Loaded, Name, Section, Sentence, Table, to, useApi } from "../../parts";
import styles from "./messages.module.css";

const TERMS = [
  ["key:4711", "The whole key."],
  ['"out of stock"', "Text in the key, the value or a header."],
  ["14:05", "That minute. Also yesterday 9-10, or since:10m."],
  ["header:source=web", "A header, with or without its value."],
  ["partition:3", "Some partitions. Also offset:100-200."],
  ["order:oldest", "The oldest first. Also limit:500."],
  ["where value.total > 100", "Anything else, in CEL, as the last term."],
] as const;

export function Start() {
  const query = useApi<TopicNames>("messages/topics", {}, { every: 10 });
  return (
    <Loaded query={query}>
      {({ sentence, names }) =>
        names.length === 0 ? (
          <Sentence
            detail="Messages appear here once there is a topic that you may see."
            actions={<Button to={to("topics")}>Go to Topics</Button>}
          >
            {sentence}
          </Sentence>
        ) : (
          <>
            <Sentence detail="Type the name of a topic, and then what you know about the message. To follow several topics, put commas between them.">
              {sentence}
            </Sentence>
            <Columns wide="last">
              <Section title="Topics" actions={<Link to={to("topics")}>All topics</Link>}>
                <div className={styles.headless}>
                  <Table
                    oneLine
                    label="Topics"
                    columns={[{ id: "name", header: "Topic", cell: (name) => <Name>{name}</Name> }]}
                    rows={names}
                    rowKey={(name) => name}
                    rowTo={(name) => to("messages", { q: name })}
                  />
                </div>
              </Section>
              <Section title="After the topic">
                <div className={styles.names}>
                  <Facts facts={TERMS} />
                </div>
              </Section>
            </Columns>
          </>
        )
      }
    </Loaded>
  );
}
