// The formats of keys and values, and JSON's layout. A message's JSON is never parsed, so its numbers stay exact.

import type { Encoding, MessageRow, Piece } from "../../api/types/messages";

export const FORMAT_NAMES: Record<Encoding, string> = {
  null: "Null",
  text: "Text",
  json: "JSON",
  avro: "Avro",
  protobuf: "Protobuf",
  "json-schema": "JSON with a schema",
  "message-pack": "MessagePack",
  int32: "32-bit integer",
  int64: "64-bit integer",
  kafka: "Kafka’s own record",
  hex: "Bytes",
};

/** The formats that need no schema. */
export const PLAIN_FORMATS = (["text", "json", "message-pack", "int32", "int64", "hex"] as const).map((value) => ({
  value,
  label: FORMAT_NAMES[value],
}));

export function hasSchema(format: Encoding): boolean {
  return ["avro", "protobuf", "json-schema"].includes(format);
}

/** Returns a message's place as the address and the server write it: `3:4711`. */
export function placeOf({ partition, offset }: Pick<MessageRow, "partition" | "offset">): string {
  return `${partition}:${offset}`;
}

/** Returns a key that also tells the messages of several topics apart. */
export function keyOf(row: MessageRow): string {
  return row.topic ? `${row.topic}/${placeOf(row)}` : placeOf(row);
}

/** Splits a line such as `orders, payments key:7` into its topics and the rest, as the server does. */
export function splitLine(line: string): { topics: string[]; terms: string } {
  const [list = ""] = line.match(/^\s*(?:,\s*|[^\s,])*/) ?? [];
  return { topics: [...new Set(list.split(/[\s,]+/).filter(Boolean))], terms: line.slice(list.length) };
}

/** Deeper levels are not indented further, or hostile nesting would multiply the text's size. */
const INDENTS_MAX = 12;

/** Puts each member of JSON on a line of its own. It changes only white space, and accepts text that is cut off. */
export function indented(json: string): string {
  const pieces: string[] = [];
  let depth = 0;
  const line = () => `\n${"  ".repeat(Math.max(0, Math.min(depth, INDENTS_MAX)))}`;
  for (let at = 0, opened = false; at < json.length; at++) {
    const character = json.charAt(at);
    if (" \t\r\n".includes(character)) continue;
    const closes = "}]".includes(character);
    if (closes) depth--;
    if (opened !== closes) pieces.push(line());
    opened = "{[".includes(character);
    if (opened) depth++;
    const start = at;
    if (character === '"') for (at++; at < json.length && json[at] !== '"'; ) at += json[at] === "\\" ? 2 : 1;
    pieces.push(json.slice(start, at + 1), character === "," ? line() : character === ":" ? " " : "");
  }
  return pieces.join("");
}

export function textOf(piece: Piece): string {
  return piece.isJson ? indented(piece.text) : piece.text;
}

/** Returns `00 01 …` as lines of 16 bytes, each with its offset. */
export function hexLines(hex: string): string {
  const lines = hex.match(/.{1,48}/g) ?? [];
  return lines.map((line, index) => `${(index * 16).toString(16).padStart(4, "0")}  ${line.trimEnd()}`).join("\n");
}
