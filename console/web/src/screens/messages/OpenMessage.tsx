// The message that the address names, with its bytes, its schemas, its neighbours, and the ways to send it again.

import { useEffect, useRef, useState } from "react";
import type { Encoding, Opened, Piece } from "../../api/types/messages";
import {
  apiUrl,
  Button,
  Code,
  Count,
  Details,
  Empty,
  formatBytes,
  Link,
  Loaded,
  Notice,
  Opener,
  Row,
  Select,
  Stack,
  setParams,
  to,
  useApi,
  withParams,
} from "../../parts";
import { hexLines, indented, PLAIN_FORMATS, placeOf } from "./formats";
import { MessageView } from "./MessageView";
import styles from "./messages.module.css";
import { Neighbours } from "./Rows";
import { SendLike } from "./Send";
import { SendTo } from "./SendTo";

interface OpenMessageProps {
  topic: string;
  /** Such as `3:4711`. */
  place: string;
  format: Encoding | null;
  onSent: (place: string | null) => void;
}

export function OpenMessage({ topic, place, format, onSent }: OpenMessageProps) {
  const [partition = "", offset = ""] = place.split(":");
  const [wholePlace, setWholePlace] = useState<string>();
  const params = { topic, partition, offset, format, whole: wholePlace === place };
  const query = useApi<Opened>("messages/one", params, { transient: true, keep: true });
  const heading = useRef<HTMLHeadingElement>(null);
  // The keyboard continues in the message, and returns to its row when it is closed.
  useEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    heading.current?.focus({ preventScroll: true });
    heading.current?.scrollIntoView({ block: "nearest" });
    return () => {
      if (opener?.closest("tbody") && place)
        setTimeout(() => document.activeElement === document.body && opener.focus());
    };
  }, [place]);
  const close = ({ key, defaultPrevented }: React.KeyboardEvent) =>
    key === "Escape" && !defaultPrevented && setParams({ open: null });
  return (
    <section className={styles.message} aria-label="The open message" onKeyDown={close}>
      <Row spread>
        <h2 ref={heading} tabIndex={-1}>
          Partition {partition}, offset <Count value={offset} />
        </h2>
        <Link to={withParams({ open: null })}>Close</Link>
      </Row>
      <Loaded query={query}>
        {({ message, neighbours, sendRefusal }) => {
          if (!message) return <Empty title="There is no message at or after this offset." />;
          const { key, value } = message;
          const address = { topic, partition: message.partition, offset: message.offset };
          const isCut = key.isCut || value.isCut || 0 < message.moreHeaders;
          const showAll = isCut && wholePlace !== place && (
            <Button kind="quiet" small onClick={() => setWholePlace(place)}>
              Show all
            </Button>
          );
          return (
            <div className={query.isPlaceholderData ? "stack gap-16 outdated" : "stack gap-16"}>
              {message.offset !== offset && !query.isPlaceholderData && (
                <Notice state="look">{`There is no message at this offset. This is the next one, at ${message.offset}.`}</Notice>
              )}
              <Row>
                <Opener
                  small
                  forbidden={sendRefusal}
                  dialog={(close) => <SendLike {...address} {...{ format, onSent }} onClose={close} />}
                >
                  Send one like this
                </Opener>
                <Opener small dialog={(close) => <SendTo topic={topic} places={[placeOf(message)]} onClose={close} />}>
                  Send this to
                </Opener>
              </Row>
              <MessageView message={message} actions={showAll} />
              <Stack gap={8}>
                <Details open summary="Neighbours in the partition">
                  <Neighbours rows={neighbours} open={placeOf(message)} />
                </Details>
                {(key.size !== null || value.size !== null) && (
                  <Details summary="Raw bytes and format" open={format !== null}>
                    <Bytes name="Key" piece={key} url={apiUrl("messages/bytes", { ...address, part: "key" })} />
                    <Bytes name="Value" piece={value} url={apiUrl("messages/bytes", { ...address, part: "value" })} />
                    <Row spread>
                      <span className="soft small">Compression of its batch: {message.compression}</span>
                      {!value.isMasked && <ShowAs format={format} />}
                    </Row>
                  </Details>
                )}
                <Schema name="key" piece={key} />
                <Schema name="value" piece={value} />
              </Stack>
            </div>
          );
        }}
      </Loaded>
    </section>
  );
}

/** Overrules the format of the topic's values, also for filters. */
function ShowAs({ format }: { format: Encoding | null }) {
  const formats = [{ value: "", label: "detected" } as const, ...PLAIN_FORMATS];
  const options = formats.map(({ value, label }) => ({ value, label: `Values as ${label}` }));
  const choose = (as: string) => setParams({ as }, { replace: true });
  return (
    <div>
      <Select hideLabel label="Show values" value={format ?? ""} options={options} onChange={choose} />
    </div>
  );
}

function Bytes({ name, piece: { size, hex }, url }: { name: string; piece: Piece; url: string }) {
  if (size === null) return null;
  const isCut = hex.length + 1 < 3 * size;
  const download = (
    <a href={url} download aria-label={`Download the bytes of the ${name.toLowerCase()}`}>
      Download
    </a>
  );
  return (
    <Code label={`${name} · ${formatBytes(size)}${isCut ? " · only its beginning" : ""}`} actions={download}>
      {hexLines(hex)}
    </Code>
  );
}

function Schema({ name, piece: { schema, typeName } }: { name: string; piece: Piece }) {
  if (!schema?.text) return null;
  const [subject, version] = schema.subject ?? [];
  const isJson = /^\s*["{[]/.test(schema.text);
  const link = subject && <Link to={to(["schemas", subject])}>Version {version}</Link>;
  return (
    <Details summary={`Schema of the ${name}`}>
      <Code
        label={[`Schema ${schema.id}`, typeName].filter(Boolean).join(" · ")}
        language={isJson ? "json" : undefined}
        actions={link}
      >
        {isJson ? indented(schema.text) : schema.text}
      </Code>
    </Details>
  );
}
