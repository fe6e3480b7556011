// The form for a connector's settings. It sends only those that were touched, and never has a stored secret.

import { useState } from "react";
import type { ConnectorPage, ConnectorPatch } from "../../api/types/connectors";
import { ActionDialog, Button, Name, Row, Text, TextField } from "../../parts";
import styles from "./Edit.module.css";

export function Edit({ page, onClose }: { page: ConnectorPage; onClose: () => void }) {
  const { connector, settings, editableKeys } = page;
  // A hidden value is null in `stored`, and a removed one in `changes`.
  const [stored] = useState(() => new Map(settings.map(({ key, value }) => [key, value])));
  const [seen] = useState(() => ({ revision: page.revision, values: Object.fromEntries(stored) }));
  const [changes, setChanges] = useState<ReadonlyMap<string, string | null>>(new Map());
  const [added, setAdded] = useState<readonly { id: number; key: string; value: string }[]>([]);
  const change = (key: string, value: string | null | undefined) => {
    const next = new Map(changes);
    if (value === undefined || value === (stored.get(key) ?? "")) next.delete(key);
    else next.set(key, value);
    setChanges(next);
  };
  const fill = (id: number, part: { key: string } | { value: string }) =>
    setAdded(added.map((one) => (one.id === id ? { ...one, ...part } : one)));
  const values = [...changes, ...added.filter(({ key }) => key).map(({ key, value }) => [key, value] as const)];
  const input: ConnectorPatch | null = values.length ? { values: Object.fromEntries(values), seen } : null;
  const path = ["connectors", connector.connect, connector.name, "config"];
  return (
    <ActionDialog wide label="Change settings" {...{ path, input, onClose }}>
      <Text soft>
        Here you can tune tasks, sizes, intervals, retries and error tolerance
        {!page.resource && ", and replace a password"}. Change anything else{" "}
        {page.resource ? (
          `in the ${page.resource}`
        ) : (
          <>
            with <Name>ottla connectors alter</Name>
          </>
        )}
        .
      </Text>
      {[...stored]
        .filter(([key]) => editableKeys.includes(key))
        .map(([key, value]) => (
          <Setting key={key} name={key} stored={value} typed={changes.get(key)} onChange={(to) => change(key, to)} />
        ))}
      {added.map(({ id, key, value }) => (
        <div key={id} className={styles.setting}>
          <TextField mono autoFocus label="New key" value={key} onChange={(text) => fill(id, { key: text.trim() })} />
          <TextField mono label="Its value" value={value} onChange={(text) => fill(id, { value: text })} />
        </div>
      ))}
      <Row>
        <Button small onClick={() => setAdded([...added, { id: added.length, key: "", value: "" }])}>
          Add a setting
        </Button>
      </Row>
    </ActionDialog>
  );
}

interface SettingProps {
  name: string;
  stored: string | null;
  /** Null removes the setting, and undefined keeps it. */
  typed: string | null | undefined;
  onChange: (typed: string | null | undefined) => void;
}

function Setting({ name, stored, typed, onChange }: SettingProps) {
  const isRemoved = typed === null;
  const verb = isRemoved ? "Keep" : "Remove";
  const field = {
    label: name,
    value: isRemoved ? "" : (typed ?? stored ?? ""),
    placeholder: isRemoved ? "removed" : stored === null ? "hidden, and kept as it is" : undefined,
    onChange,
  };
  // Without `new-password`, a browser would fill in the visitor's own password.
  const secret = stored === null && { type: "password", autoComplete: "new-password" };
  return (
    <div className={styles.setting}>
      <TextField mono {...field} {...secret} />
      {!secret && (
        <Button kind="quiet" aria-label={`${verb} ${name}`} onClick={() => onChange(isRemoved ? undefined : null)}>
          {verb}
        </Button>
      )}
    </div>
  );
}
