// Exports messages. The browser saves the file as it arrives, and a second request tells the page how that ends.

import { type ReactNode, useEffect, useRef, useState } from "react";
import type { Params } from "../address";
import { apiUrl, postLines, problemOf } from "../api/client";
import type { ExportProgress } from "../api/types/messages";
import { plural } from "../format";
import { announce } from "./Announcement";
import { Notice } from "./Sentence";
import { Loading, Problem } from "./Status";

const PATH = "messages/export";
const BROKEN = { tried: "Could not export all messages.", remedy: "No file was saved. Export them again." };

/** Closing the component cancels an export that has not begun. The end of one that has begun is then announced. */
export function useExport(params: Params) {
  const [phase, setPhase] = useState<"busy" | "failed" | "complete">();
  const [status, setStatus] = useState<ReactNode>();
  const onClose = useRef(() => {});
  useEffect(() => () => onClose.current(), []);
  const start = async () => {
    const [request, ticket] = [new AbortController(), String(Math.random())];
    let report: (status: ReactNode) => void = setStatus;
    let last: ExportProgress | undefined;
    onClose.current = () => {
      if (last) report = announce;
      else request.abort();
    };
    setPhase("busy");
    setStatus(undefined);
    try {
      for await (const lines of postLines<ExportProgress>(apiUrl(PATH, { ...params, ticket }), {}, request.signal)) {
        for (const line of lines) {
          if (!last)
            Object.assign(document.createElement("a"), { href: apiUrl(PATH, { ticket }), download: "" }).click();
          last = line;
          setStatus(<Loading>{`Exporting: ${plural(line.exported, "message")} so far…`}</Loading>);
        }
      }
      const broken = { ...problemOf(null), ...BROKEN, answer: "The download was cancelled, or has broken off." };
      report(last?.isComplete ? <Complete {...last} /> : <Problem problem={last?.problem ?? broken} />);
    } catch (error) {
      report(<Problem error={error} />);
    }
    setPhase(last?.isComplete ? "complete" : "failed");
  };
  return { start, busy: phase === "busy", hasFailed: phase === "failed", status };
}

function Complete({ exported, undecoded }: ExportProgress) {
  const gap = undecoded ? ` It has the bytes of ${plural(undecoded, "message")} that could not be decoded.` : "";
  return <Notice state={gap ? "look" : "note"}>{`The file is complete: ${plural(exported, "message")}.${gap}`}</Notice>;
}
