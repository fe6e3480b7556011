// The dialog that has the registry check a schema while it is typed, and registers it.

import { useState } from "react";
import type { Check, RegisterInput, Shown } from "../../api/types/schemas";
import {
  ActionDialog,
  Choice,
  Details,
  Difference,
  Name,
  Notice,
  navigate,
  Row,
  Stack,
  Text,
  TextArea,
  TextField,
  to,
} from "../../parts";

export const FORMATS: Record<string, string> = { AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "JSON Schema" };

interface RegisterProps {
  /** Without a subject, the dialog asks for its name and format. */
  subject?: string;
  /** The version to start from. Its references are kept. */
  base?: Shown;
  onClose: () => void;
}

export function Register({ subject, base, onClose }: RegisterProps) {
  const [name, setName] = useState(subject ?? "");
  const [format, setFormat] = useState(base?.format ?? "AVRO");
  const [text, setText] = useState(base?.text ?? "");
  const isComplete = name.trim() && text.trim() && text !== base?.text;
  const input: RegisterInput = { subject: subject ?? name.trim(), format, text, references: base?.references ?? [] };
  return (
    <ActionDialog<Check>
      wide
      title={subject ? `A new version of ${subject}` : "New subject"}
      label="Register version"
      path="schemas/register"
      input={isComplete ? input : null}
      verdict={(check) => ({ summary: check.summary, content: <Verdict check={check} /> })}
      details={({ before, after }) =>
        before !== null && (
          <Details summary="Changes from the latest version">
            <Difference label="Changes" before={before} after={after} />
          </Details>
        )
      }
      onDone={() => navigate(to(["schemas", input.subject]))}
      onClose={onClose}
    >
      {(errorOf) => (
        <>
          {!subject && (
            <Row gap={16} align="start">
              <TextField
                mono
                label="Subject"
                placeholder="orders-value"
                value={name}
                onChange={setName}
                error={errorOf("subject")}
              />
              <Choice
                label="Format"
                options={Object.entries(FORMATS).map(([value, label]) => ({ value, label }))}
                value={format}
                onChange={setFormat}
              />
            </Row>
          )}
          <TextArea
            label="Schema"
            hint="The registry checks it as you type."
            rows={12}
            value={text}
            onChange={setText}
          />
        </>
      )}
    </ActionDialog>
  );
}

function Verdict({ check: { isCompatible, summary, objections } }: { check: Check }) {
  return (
    <Notice state={isCompatible ? "note" : "look"}>
      <Stack gap={8}>
        <strong>{summary}</strong>
        {objections.map(({ text, remedy, rule }) => (
          <div key={text}>
            <Text>
              {text} {remedy}
            </Text>
            {rule && (
              <Text soft small>
                <Name>{rule}</Name>
              </Text>
            )}
          </div>
        ))}
      </Stack>
    </Notice>
  );
}
