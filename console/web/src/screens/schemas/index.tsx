// Schemas: the subjects of the cluster's registry.

import type { SubjectRow, Subjects } from "../../api/types/schemas";
import {
  Code,
  type Column,
  Columns,
  Empty,
  Filter,
  Link,
  Loaded,
  Name,
  None,
  Opener,
  Page,
  Section,
  Sentence,
  to,
  useAddress,
  useWindow,
  WindowTable,
} from "../../parts";
import { FORMATS, Register } from "./Register";
import { Subject } from "./Subject";

const columns: Column<SubjectRow>[] = [
  { id: "name", header: "Subject", sort: "ascending", cell: (row) => <Name>{row.name}</Name> },
  {
    id: "topic",
    header: "Topic",
    cell: ({ topic }) =>
      topic ? (
        <Link to={to(["topics", topic])}>
          <Name>{topic}</Name>
        </Link>
      ) : (
        <None />
      ),
  },
  { id: "format", header: "Format", width: 140, cell: (row) => FORMATS[row.format ?? ""] ?? row.format ?? <None /> },
  {
    id: "version",
    header: "Latest version",
    align: "end",
    width: 130,
    phone: true,
    cell: (row) => row.version ?? "unknown",
  },
  { id: "id", header: "Schema id", align: "end", width: 120, cell: (row) => row.id ?? <None /> },
];

export default function Schemas() {
  const [subject] = useAddress().rest;
  return subject ? <Subject key={subject} name={subject} /> : <List />;
}

function List() {
  const list = useWindow("schemas", { page: (answer: Subjects) => answer, sort: "name", every: 30 });
  const create = <Opener dialog={(close) => <Register onClose={close} />}>New subject</Opener>;
  return (
    <Page title="Schemas">
      <Loaded query={list.query}>
        {({ summary, url }) => {
          if (!url) return <NoRegistry summary={summary} />;
          const isEmpty = list.total === 0 && !list.filter && !list.isLoading;
          const detail = isEmpty
            ? `A producer with \`schema.registry.url=${url}\` registers its schema when it first sends.`
            : `Clients reach it at \`${url}\`.`;
          return (
            <>
              <Sentence detail={detail} actions={create}>
                {summary}
              </Sentence>
              {!isEmpty && (
                <Section title="Subjects" actions={<Filter label="Filter subjects" />}>
                  <WindowTable
                    list={list}
                    label="Subjects"
                    columns={columns}
                    rowKey={(row) => row.name}
                    rowTo={(row) => to(["schemas", row.name])}
                    empty={<Empty title="No subject has this name." />}
                  />
                </Section>
              )}
            </>
          );
        }}
      </Loaded>
    </Page>
  );
}

function NoRegistry({ summary }: { summary: string }) {
  const { cluster } = useAddress();
  // The console puts the namespace before the name if it watches several.
  const manifest = `apiVersion: ottla.io/v1alpha1
kind: SchemaRegistry
metadata:
  name: schemas
  labels:
    strimzi.io/cluster: ${cluster.split("_").at(-1)}
spec:
  replicas: 2`;
  return (
    <>
      <Sentence detail="With one, Messages decodes Avro, Protobuf and JSON Schema, and new versions are checked here before they break a consumer.">
        {summary}
      </Sentence>
      <Columns>
        <Section title="Start one">
          <Code label="Apply this beside the Kafka resource" language="yaml">
            {manifest}
          </Code>
        </Section>
        <Section title="Or use one that you have">
          <Code label="In the console's configuration">{`cluster.${cluster}.registry.url=http://registry:8081`}</Code>
          <Code label="On your own machine">ottla console --registry http://registry:8081</Code>
        </Section>
      </Columns>
    </>
  );
}
