// One subject. The address names the version that is shown, and the one that it is compared with.

import { useState } from "react";
import type { LevelInput, SubjectPage } from "../../api/types/schemas";
import {
  ActionDialog,
  Code,
  Difference,
  Figures,
  Link,
  Loaded,
  Name,
  Opener,
  Page,
  Row,
  Section,
  Select,
  Sentence,
  setParams,
  to,
  useApi,
  useParams,
} from "../../parts";
import { FORMATS, Register } from "./Register";

const LEVELS = ["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"];

export function Subject({ name }: { name: string }) {
  const { version, against } = useParams();
  const query = useApi<SubjectPage>(["schemas", name], { version, against }, { keep: true });
  return (
    <Page title={name} parent={{ label: "Schemas", to: to("schemas") }}>
      <Loaded query={query}>
        {(subject) => (
          <>
            <Opening name={name} subject={subject} />
            <About subject={subject} />
            <Versions subject={subject} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Opening({ name, subject }: { name: string; subject: SubjectPage }) {
  const actions = (
    <>
      {/* Checking changes nothing, so this opens for everyone, and its preview names a missing right. */}
      <Opener dialog={(close) => <Register subject={name} base={subject.shown} onClose={close} />}>
        Check a new version
      </Opener>
      <Opener
        forbidden={subject.refusal}
        dialog={(close) => <SetLevel name={name} subject={subject} onClose={close} />}
      >
        Set the level
      </Opener>
    </>
  );
  return (
    <Sentence detail={subject.promise} actions={actions}>
      {subject.summary}
    </Sentence>
  );
}

function Links({ screen, names }: { screen: string; names: string[] }) {
  return (
    <Row gap={12} align="baseline">
      {names.map((name) => (
        <Link key={name} to={to([screen, name])}>
          <Name>{name}</Name>
        </Link>
      ))}
    </Row>
  );
}

function About({ subject: { shown, level, hasOwnLevel, topics, usedBy, resource } }: { subject: SubjectPage }) {
  const referred = [...new Set(shown.references.map((reference) => reference.subject))];
  return (
    <Figures
      facts={[
        ["Format", FORMATS[shown.format] ?? shown.format],
        ["Compatibility", level, !hasOwnLevel && "the registry's default"],
        ["Topics", 0 < topics.length ? <Links key="" screen="topics" names={topics} /> : null],
        0 < referred.length && ["Refers to", <Links key="" screen="schemas" names={referred} />],
        0 < usedBy.length && ["Also used by", <Links key="" screen="schemas" names={usedBy} />],
        resource !== null && ["Schema resource", <Name key="">{resource}</Name>],
      ]}
    />
  );
}

function Versions({ subject: { versions, shown, against, againstText } }: { subject: SubjectPage }) {
  const newestFirst = versions.toReversed();
  const others = newestFirst.filter((one) => one !== shown.version);
  const pickers = 1 < versions.length && (
    <>
      <Select
        hideLabel
        width="content"
        label="Version"
        value={String(shown.version)}
        options={newestFirst.map((one) => ({ value: String(one), label: `Version ${one}` }))}
        onChange={(version) => setParams({ version, against: null })}
      />
      <Select
        hideLabel
        width="content"
        label="Compared with"
        value={String(against ?? 0)}
        options={[
          ...others.map((one) => ({ value: String(one), label: `compared with version ${one}` })),
          { value: "0", label: "not compared" },
        ]}
        onChange={(other) => setParams({ against: other })}
      />
    </>
  );
  return (
    <Section title={`Version ${shown.version}`} note={`schema id ${shown.id}`} actions={pickers}>
      {againstText !== null && (
        <Difference label={`Changes from version ${against}`} before={againstText} after={shown.text} />
      )}
      <Code label="The whole schema" language={shown.format === "PROTOBUF" ? undefined : "json"}>
        {shown.text}
      </Code>
    </Section>
  );
}

function SetLevel({ name, subject, onClose }: { name: string; subject: SubjectPage; onClose: () => void }) {
  const present = subject.hasOwnLevel ? subject.level : "";
  const [level, setLevel] = useState(present);
  const input: LevelInput | null = level === present ? null : { subject: name, level: level || null };
  return (
    <ActionDialog
      title="Set the compatibility level"
      label="Set level"
      path="schemas/level"
      input={input}
      onClose={onClose}
    >
      <Select
        label="Level"
        value={level}
        options={[{ value: "", label: "The registry's default" }, ...LEVELS]}
        onChange={setLevel}
      />
    </ActionDialog>
  );
}
