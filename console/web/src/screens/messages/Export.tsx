// The dialog that downloads the selected messages, or all that match. The browser saves the file as it arrives.

import { useState } from "react";
import type { Encoding } from "../../api/types/messages";
import { Button, Choice, Dialog, plural, Text, useExport } from "../../parts";

const KINDS = {
  jsonl: "One line for each message, with its exact bytes unless they are masked. ottla produce --json reads it back.",
  csv: "One row for each message, decoded as on this page, for a spreadsheet.",
};

interface ExportProps {
  line: string;
  format: Encoding | null;
  places: string[];
  onClose: () => void;
}

export function Export({ line, format, places, onClose }: ExportProps) {
  const [kind, setKind] = useState<keyof typeof KINDS>("jsonl");
  const { start, busy, status } = useExport({ q: line, as: kind, format, places: places.join(",") });
  const footer = (
    <>
      <Button onClick={onClose}>{status ? "Close" : "Cancel"}</Button>
      <Button kind="primary" busy={busy} onClick={start}>
        Download
      </Button>
    </>
  );
  const options = [
    { value: "jsonl", label: "JSON lines" },
    { value: "csv", label: "CSV" },
  ] as const;
  const title = `Export ${places.length ? plural(places.length, "message") : "all matches"}`;
  return (
    <Dialog {...{ title, footer, onClose }}>
      {places.length === 0 && (
        <Text>
          The file gets every message that matches the line, also those beyond the search’s limits. The download begins
          when the transactions that are open have ended.
        </Text>
      )}
      <Choice label="Format" options={options} value={kind} onChange={setKind} />
      <Text soft>{KINDS[kind]}</Text>
      {status}
    </Dialog>
  );
}
