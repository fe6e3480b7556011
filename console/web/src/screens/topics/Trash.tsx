// The deleted topics that the brokers still keep, with the ways to restore and to purge them.

import { useState } from "react";
import type { DeletedRow, PurgeInput, TrashList } from "../../api/types/trash";
import {
  ActionDialog,
  Button,
  type Column,
  Count,
  Empty,
  Filter,
  formatBytes,
  formatCount,
  Loaded,
  Name,
  None,
  Notice,
  Page,
  Row,
  Section,
  Sentence,
  Table,
  Time,
  to,
  useApi,
  useParams,
  useSettled,
} from "../../parts";
import { Restore, Restores } from "./Restore";

const facts: Column<DeletedRow>[] = [
  { id: "name", header: "Topic", cell: (row) => <Name>{row.name}</Name> },
  { id: "partitions", header: "Partitions", align: "end", width: 100, cell: (row) => <Count value={row.partitions} /> },
  {
    id: "size",
    header: "Size",
    align: "end",
    width: 104,
    cell: ({ bytes }) => (bytes === null ? <None label="not known" /> : formatBytes(bytes)),
  },
  { id: "deleted", header: "Deleted", width: 200, cell: (row) => <Time at={row.deletedAt} /> },
  { id: "expires", header: "Kept until", width: 184, cell: (row) => <Time at={row.expiresAt} precision="minute" /> },
];

const DETAIL =
  "Ottla's brokers keep a deleted topic for `ottla.trash.retention.ms`, or until their disks need the room.";

export function Trash() {
  const { filter = "" } = useParams();
  const query = useApi<TrashList>("trash", { filter: useSettled(filter) }, { every: 5, keep: true });
  const [open, setOpen] = useState<{ verb: "Restore" | "Purge"; row: DeletedRow }>();
  const close = () => setOpen(undefined);
  const actions: Column<DeletedRow> = {
    id: "actions",
    header: "Actions",
    hideHeader: true,
    width: 184,
    cell: (row) => (
      <Row gap={8}>
        {(["Restore", "Purge"] as const).map((verb) => (
          <Button
            small
            key={verb}
            aria-label={`${verb} ${row.name}`}
            aria-haspopup="dialog"
            forbidden={query.data?.refusal}
            onClick={() => setOpen({ verb, row })}
          >
            {verb}
          </Button>
        ))}
      </Row>
    ),
  };
  return (
    <Page title="Trash" parent={{ label: "Topics", to: to("topics") }}>
      <Loaded query={query}>
        {({ sentence, warning, page: { rows, total } }) => (
          <>
            <Sentence detail={DETAIL}>{sentence}</Sentence>
            {warning && <Notice state="look">{warning}</Notice>}
            <Restores />
            <Section
              title="Deleted topics"
              note={rows.length < total ? `the latest ${rows.length} of ${formatCount(total)}` : undefined}
              actions={<Filter label="Filter deleted topics" />}
            >
              <Table
                label="Deleted topics"
                columns={[...facts, actions]}
                rows={rows}
                rowKey={(row) => row.id}
                empty={
                  <Empty
                    title={filter ? "No deleted topic has this in its name." : "Nothing to restore."}
                    text="A topic that is not kept can only come back from a backup."
                  />
                }
              />
            </Section>
          </>
        )}
      </Loaded>
      {open?.verb === "Restore" && <Restore topic={open.row} onClose={close} />}
      {open?.verb === "Purge" && (
        <ActionDialog
          danger
          label="Purge topic"
          path="trash/purge"
          input={{ id: open.row.id } satisfies PurgeInput}
          onClose={close}
        />
      )}
    </Page>
  );
}
