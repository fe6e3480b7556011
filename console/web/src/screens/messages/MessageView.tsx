// One message: its time, key, value and headers. Other screens use `MessageAt`, which loads it.

import type { ReactNode } from "react";
import type { Opened, OpenMessage, Piece } from "../../api/types/messages";
import {
  Code,
  Count,
  Empty,
  Facts,
  formatBytes,
  Link,
  Loaded,
  Name,
  None,
  Notice,
  Soft,
  Stack,
  Time,
  to,
  useApi,
} from "../../parts";
import { FORMAT_NAMES, placeOf, textOf } from "./formats";
import styles from "./messages.module.css";

type Place = { partition: number; offset: string };

/** The longest key that is shown on one line. */
const SHORT_KEY_MAX = 120;

/** Returns the address of a message among those after it. */
export function messagesPath(topic: string, place: Place): string {
  const line = `${topic} partition:${place.partition} offset:${place.offset}- order:oldest`;
  return to("messages", { q: line, open: placeOf(place) });
}

/** The first message at or after an offset. Without an offset, it is the newest message of the topic. */
export function MessageAt({ topic, ...place }: { topic: string } & Partial<Place>) {
  const empty = place.offset ? "There is no message at or after this offset." : "This topic has no messages yet.";
  const query = useApi<Opened>("messages/one", { topic, ...place }, { transient: true });
  return (
    <Loaded query={query}>
      {({ message }) =>
        message ? (
          <MessageView message={message} withPlace actions={<Link to={messagesPath(topic, message)}>Open</Link>} />
        ) : (
          <Empty title={empty} />
        )
      }
    </Loaded>
  );
}

interface MessageViewProps {
  message: OpenMessage;
  withPlace?: boolean;
  /** Links and buttons beside the value's "Copy". */
  actions?: ReactNode;
}

export function MessageView({ message, withPlace, actions }: MessageViewProps) {
  const { key, value, headers, moreHeaders } = message;
  const isKeyShort = key.text.length <= SHORT_KEY_MAX && !key.failure;
  const place = (
    <>
      {message.partition} <Soft>at offset</Soft> <Count value={message.offset} />
    </>
  );
  return (
    <Stack gap={16}>
      <Facts
        facts={[
          [
            "Time",
            <Time key="time" at={message.time} date precision="millisecond" />,
            message.isAppendTime && "set by the broker",
          ],
          withPlace && ["Partition", place],
          isKeyShort && ["Key", <Inline key="key" piece={key} />],
          message.isTransactional && ["Transaction", "Committed"],
          0 < headers.length && [
            "Headers",
            <ul key="headers" className={styles.headers}>
              {headers.map(([name, value], index) => (
                <li key={index}>
                  <Soft>
                    <Name>{name}</Name>
                  </Soft>{" "}
                  <Inline piece={value} />
                </li>
              ))}
              {0 < moreHeaders && <li className="soft">and {moreHeaders} more</li>}
            </ul>,
          ],
        ]}
      />
      {!isKeyShort && <Block name="Key" piece={key} />}
      <Block name="Value" piece={value} actions={actions} />
    </Stack>
  );
}

function Inline({ piece }: { piece: Piece }) {
  if (piece.format === "null") return <None label="null" />;
  return (
    <>
      <Name>{piece.isCut ? `${piece.text}…` : piece.text}</Name>
      {piece.format !== "text" && <span className="soft small"> {FORMAT_NAMES[piece.format]}</span>}
    </>
  );
}

function Block({ name, piece, actions }: { name: string; piece: Piece; actions?: ReactNode }) {
  const notes = [
    FORMAT_NAMES[piece.format],
    piece.size !== null && formatBytes(piece.size),
    piece.isMasked && "masked",
    piece.isCut && "only its beginning",
  ];
  const label = [name, ...notes.filter(Boolean)].join(" · ");
  return (
    <Stack gap={8}>
      {piece.failure && (
        <Notice state="look">
          <span>{piece.failure}</span>
        </Notice>
      )}
      <Code label={label} language={piece.isJson ? "json" : undefined} actions={actions}>
        {piece.format === "null" ? "null (a tombstone)" : textOf(piece)}
      </Code>
    </Stack>
  );
}
