// The form that changes one setting of a topic. The brokers check it while it is filled.

import { useState } from "react";
import type { Setting, SettingsInput } from "../../api/types/topics";
import { ActionDialog, Checkbox, Select, TextField, useApi } from "../../parts";
import { ORIGINS } from "./Settings";
import { inWords, kindOf, withUnit } from "./units";

const EXAMPLES = { time: "Such as 12 hours or 7 days", size: "Such as 512 MiB or 10 GiB" };

export interface ChangeSettingProps {
  topic: string;
  /** The key and the value that the form begins with. */
  name: string;
  value: string;
  onClose: () => void;
}

export function ChangeSetting({ topic, onClose, ...initial }: ChangeSettingProps) {
  const settings = useApi<Setting[]>(["topics", topic, "settings"]).data ?? [];
  const [key, setKey] = useState(initial.name);
  const [typed, setTyped] = useState(withUnit(initial.name, initial.value));
  const [inherits, setInherits] = useState(false);
  const setting = settings.find((one) => one.key === key);
  const value = inherits ? null : typed.trim();
  const input: SettingsInput = { topic, values: { [key]: value } };
  const shown = (value: string | null) => inWords(key, value) ?? withUnit(key, value || "empty");
  const kind = kindOf(key);
  const choose = (next: string) => {
    setKey(next);
    setTyped("");
    setInherits(false);
  };
  const present = setting && `Now ${shown(setting.value)} (${ORIGINS[setting.origin].toLowerCase()})`;
  return (
    <ActionDialog
      title="Change a setting"
      label="Change setting"
      path="topics/settings"
      input={value === "" ? null : input}
      onClose={onClose}
    >
      {(errorOf) => (
        <>
          <Select
            label="Setting"
            options={[...new Set([key, ...settings.map((one) => one.key)])].toSorted()}
            hint={setting?.documentation?.replace(/<\/?(a|br|code|li|p|ul)\b[^>]*>/g, "")}
            value={key}
            onChange={choose}
          />
          <TextField
            data-first
            label="New value"
            placeholder={kind && EXAMPLES[kind]}
            disabled={inherits}
            hint={present}
            error={errorOf(key)}
            value={typed}
            onChange={setTyped}
          />
          {setting?.origin === "topic" && (
            <Checkbox label="Use the brokers' value instead" checked={inherits} onChange={setInherits} />
          )}
        </>
      )}
    </ActionDialog>
  );
}
