// The dialog that downloads the selected messages, or all that match. The browser saves the file as it arrives.

import { useState } from "react";
import type { Encoding } from "../../api/types/messages";
import { Button, Choice, Dialog, Problem, plural, Text, useExport, useZone } from "../../parts";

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
  const params = { q: line, as: kind, format, zone: useZone(), places: places.join(",") };
  const { start, busy, error } = useExport(params, onClose);
  const footer = (
    <>
      <Button onClick={onClose}>Cancel</Button>
      <Button kind="primary" busy={busy} onClick={start}>
        Download
      </Button>
    </>
  );
  const options = [
    { value: "jsonl", label: "JSON lines" },
    { value: "csv", label: "CSV" },
  ] as const;
  return (
    <Dialog
      title={`Export ${places.length ? plural(places.length, "message") : "all matches"}`}
      {...{ footer, onClose }}
    >
      {places.length === 0 && (
        <Text>
          The file gets every message that matches the line, also those beyond the search’s limits. The download begins
          when the transactions that are open have ended.
        </Text>
      )}
      <Choice label="Format" options={options} value={kind} onChange={setKind} />
      <Text soft>{KINDS[kind]}</Text>
      {error !== null && <Problem error={error} />}
    </Dialog>
  );
}
