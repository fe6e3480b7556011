// The form that sends one message, empty or filled from another. The server checks it against its schema while it is typed.

import { useState } from "react";
import type { DraftPart, Encoding, MessageDraft, Opened, OpenMessage, Piece } from "../../api/types/messages";
import {
  ActionDialog,
  Button,
  Dialog,
  Loaded,
  Notice,
  Row,
  Select,
  Stack,
  TextArea,
  TextField,
  useApi,
} from "../../parts";
import { FORMAT_NAMES, hasSchema, PLAIN_FORMATS, textOf } from "./formats";
import styles from "./messages.module.css";

interface SendProps {
  topic: string;
  /** The message that fills the form. */
  like?: OpenMessage;
  /** Gets the place of the new message. */
  onSent: (place: string | null) => void;
  onClose: () => void;
}

type Header = { id: number; name: string; value: DraftPart };

/** A text field cannot hold a line break, so such a key or header is edited as bytes. */
function draftOf(piece: Piece | undefined, isOneLine: boolean): DraftPart {
  if (!piece) return { format: null, text: "" };
  if (piece.format === "text" && (isOneLine ? /[\r\n]/ : /\r/).test(piece.text)) {
    const bytes = Array.from(new TextEncoder().encode(piece.text), (byte) => byte.toString(16).padStart(2, "0"));
    return { format: "hex", text: bytes.join(" ") };
  }
  // JSON is sent as it is typed, so it keeps the layout of the original.
  const keepsLayout = isOneLine || piece.format === "json" || piece.format === "json-schema";
  return { format: piece.format, text: keepsLayout ? piece.text : textOf(piece) };
}

export function Send({ topic, like, onSent, onClose }: SendProps) {
  const [key, setKey] = useState(() => draftOf(like?.key, true));
  const [value, setValue] = useState(() => draftOf(like?.value, false));
  const [partition, setPartition] = useState("");
  const [headers, setHeaders] = useState<Header[]>(() =>
    (like?.headers ?? []).map(([name, value], id) => ({ id, name, value: draftOf(value, true) })),
  );
  const input: MessageDraft = {
    topic,
    partition,
    key,
    value,
    headers: headers.filter(({ name, value }) => name || value.text).map(({ name, value }) => [name, value]),
    like: like ? [like.partition, like.offset] : null,
  };
  const pieces = like ? [like.key, like.value, ...like.headers.map(([, value]) => value)] : [];
  const isIncomplete = pieces.some(({ isMasked, isCut }) => isMasked || isCut) || !!like?.moreHeaders;
  const change = (id: number, changes: Partial<Header>) =>
    setHeaders(headers.map((one) => (one.id === id ? { ...one, ...changes } : one)));
  const add = () =>
    setHeaders([...headers, { id: (headers.at(-1)?.id ?? 0) + 1, name: "", value: draftOf(undefined, true) }]);
  return (
    <ActionDialog<string | null>
      wide
      label="Send"
      title={`Send a message to ${topic}`}
      path="messages/send"
      input={input}
      onDone={({ details }) => onSent(details)}
      onClose={onClose}
    >
      {(errorOf) => (
        <>
          {isIncomplete && (
            <Notice state="look">Parts of the original are masked or cut off. They are sent as they stand here.</Notice>
          )}
          <div className={styles.part}>
            <TextField
              mono
              label="Key"
              placeholder={key.format === "text" ? "empty" : "none"}
              disabled={key.format === "null"}
              value={key.text}
              error={errorOf("key")}
              onChange={(text) => setKey({ ...key, text })}
            />
            <FormatChoice label="Key format" part={key} original={like?.key} onChange={setKey} />
          </div>
          <div className={styles.part}>
            <TextArea
              data-first
              label="Value"
              rows={8}
              disabled={value.format === "null"}
              value={value.text}
              error={errorOf("value")}
              onChange={(text) => setValue({ ...value, text })}
            />
            <Stack>
              <FormatChoice label="Value format" part={value} original={like?.value} onChange={setValue} />
              <TextField
                label="Partition"
                placeholder="by the key"
                inputMode="numeric"
                value={partition}
                error={errorOf("partition")}
                onChange={setPartition}
              />
            </Stack>
          </div>
          <Stack gap={8}>
            {headers.map(({ id, name, value }, index) => (
              <div key={id} className={styles.header}>
                <TextField
                  mono
                  hideLabel={0 < index}
                  label="Header"
                  value={name}
                  onChange={(name) => change(id, { name })}
                />
                <TextField
                  mono
                  hideLabel={0 < index}
                  label="Header’s value"
                  hint={value.format === "hex" ? "Bytes in hexadecimal" : undefined}
                  placeholder={value.format === "null" ? "null" : undefined}
                  value={value.text}
                  onChange={(text) => change(id, { value: { format: value.format === "hex" ? "hex" : "text", text } })}
                />
                <Button
                  kind="quiet"
                  small
                  aria-label={`Remove header ${name}`}
                  onClick={() => setHeaders(headers.filter((one) => one.id !== id))}
                >
                  Remove
                </Button>
              </div>
            ))}
            <Row>
              <Button kind="quiet" small onClick={add}>
                Add a header
              </Button>
            </Row>
          </Stack>
        </>
      )}
    </ActionDialog>
  );
}

type FormatChoiceProps = { label: string; part: DraftPart; original?: Piece; onChange: (part: DraftPart) => void };

function FormatChoice({ label, part, original, onChange }: FormatChoiceProps) {
  const own = original && hasSchema(original.format) ? original.format : undefined;
  const first = { value: own ?? "", label: own ? FORMAT_NAMES[own] : "Schema, or else text" } as const;
  const options = [first, ...PLAIN_FORMATS, { value: "null", label: "Null" } as const];
  const choose = (format: Encoding | "") => onChange({ ...part, format: format || null });
  return <Select<Encoding | ""> label={label} options={options} value={part.format ?? ""} onChange={choose} />;
}

type SendLikeProps = Omit<SendProps, "like"> & { partition: number; offset: string; format: Encoding | null };

/** Reads a message whole, and fills the form with it. */
export function SendLike({ partition, offset, format, ...props }: SendLikeProps) {
  const params = { topic: props.topic, partition, offset, format, whole: true };
  const query = useApi<Opened>("messages/one", params, { transient: true });
  if (query.data) return <Send {...props} like={query.data.message ?? undefined} />;
  return (
    <Dialog wide title={`Send a message to ${props.topic}`} onClose={props.onClose}>
      <Loaded query={query}>{() => null}</Loaded>
    </Dialog>
  );
}
