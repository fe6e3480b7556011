// The settings of a topic or a broker with their origins. Defaults are listed on request, or when a filter finds them.

import type { Refusal } from "../../api/types/shared";
import type { Setting, SettingOrigin } from "../../api/types/topics";
import {
  Button,
  Checkbox,
  type Column,
  Empty,
  Filter,
  Loaded,
  Name,
  None,
  type Path,
  Row,
  Soft,
  Table,
  useApi,
  useParam,
} from "../../parts";
import styles from "./topics.module.css";
import { inWords, withUnit } from "./units";

export const ORIGINS: Record<SettingOrigin, string> = {
  topic: "Set on this topic",
  broker: "Set on the broker",
  cluster: "Set for all brokers",
  file: "Broker's file",
  default: "Default",
  unknown: "Not known",
};

/** The defaults that people look for in every topic. */
const ESSENTIAL = ["cleanup.policy", "retention.ms", "retention.bytes", "min.insync.replicas", "max.message.bytes"];

export interface SettingsProps {
  path: Path;
  /** Adds a button to each row. */
  onChange?: (key: string) => void;
  refusal?: Refusal | null;
}

export function Settings({ path, onChange, refusal }: SettingsProps) {
  const query = useApi<Setting[]>(path, {}, { every: 5 });
  const [all, setAll] = useParam("defaults");
  const filter = useParam("filter")[0].trim().toLowerCase();
  const isShown = ({ key, origin }: Setting) =>
    filter ? key.includes(filter) : all !== "" || origin !== "default" || ESSENTIAL.includes(key);
  const columns: Column<Setting>[] = [
    { id: "key", header: "Setting", cell: (row) => <Key setting={row} /> },
    { id: "value", header: "Value", cell: (row) => <Value setting={row} /> },
    {
      id: "origin",
      header: "Origin",
      width: 168,
      cell: ({ origin }) => (origin === "default" ? <Soft>{ORIGINS[origin]}</Soft> : ORIGINS[origin]),
    },
  ];
  if (onChange) {
    const cell = ({ key }: Setting) => (
      <Button kind="quiet" small aria-label={`Change ${key}`} forbidden={refusal} onClick={() => onChange(key)}>
        Change
      </Button>
    );
    columns.push({ id: "change", header: "Change", hideHeader: true, align: "end", width: 96, cell });
  }
  return (
    <Loaded query={query}>
      {(settings) => (
        <>
          <Row gap={24}>
            <Filter label="Filter settings" />
            <Checkbox label="Show all defaults" checked={all !== ""} onChange={(on) => setAll(on ? "true" : null)} />
          </Row>
          <Table
            label="Settings"
            columns={columns}
            rows={settings.filter(isShown)}
            rowKey={(row) => row.key}
            empty={<Empty title="No setting has this in its name." text="Shorten the filter." />}
          />
        </>
      )}
    </Loaded>
  );
}

function Key({ setting }: { setting: Setting }) {
  return (
    <span className={styles.value} title={setting.documentation ?? undefined}>
      <Name>{setting.key}</Name>
    </span>
  );
}

function Value({ setting: { key, value, isSensitive } }: { setting: Setting }) {
  if (isSensitive) return <Soft>secret</Soft>;
  if (!value) return <None label={value === null ? "not set" : "empty"} />;
  const words = inWords(key, value);
  return (
    <span className={styles.value}>
      <Name>{withUnit(key, value)}</Name> {words && <Soft>{words}</Soft>}
    </span>
  );
}
