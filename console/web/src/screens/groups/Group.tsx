// One group: why it is behind, in the words of `ottla why`, and what can be done about it here.

import { type ReactNode, useState } from "react";
import type { GroupPage, GroupRights, MessagePlace, Offer } from "../../api/types/groups";
import {
  ActionDialog,
  Button,
  Chart,
  Command,
  Count,
  Figures,
  Findings,
  formatDuration,
  formatRate,
  Loaded,
  Name,
  Notice,
  navigate,
  Opener,
  Page,
  Section,
  Sentence,
  Text,
  Time,
  to,
  useApi,
  useParam,
  useSettled,
} from "../../parts";
import { MessageAt } from "../messages/MessageView";
import { ChangeSetting } from "../topics/ChangeSetting";
import { Move, StepPast } from "./Move";
import { Members, Partitions } from "./Tables";

/** Opens a dialog that outlives the finding that offered it. Stopping a group's members changes its findings. */
type Open = (dialog: (close: () => void) => ReactNode) => void;

export function Group({ id }: { id: string }) {
  const filter = useSettled(useParam("filter")[0], 80);
  const query = useApi<GroupPage>("groups/group", { id, filter }, { every: 2, keep: true });
  const rights = useApi<GroupRights>("groups/rights", { id }).data;
  const [dialog, setDialog] = useState<ReactNode>();
  const open: Open = (render) => setDialog(render(() => setDialog(undefined)));
  return (
    <Page title={id} parent={{ label: "Groups", to: to("groups") }}>
      <Loaded query={query}>
        {(group) => {
          const { advice, nextMessage } = group;
          const offered = ({ kind }: { kind: string }) => {
            const offer = group.offers.find((one) => one.kind === kind);
            return offer && <Remedy offer={offer} open={open} />;
          };
          return (
            <>
              <Sentence actions={<Actions id={id} topics={group.topics} rights={rights} />}>{advice.summary}</Sentence>
              <Findings findings={advice.findings} sentence={advice.summary} actions={offered} />
              {group.isStillWatching && (
                <Notice state="working">Watching how the group moves. Some causes take ten seconds to show.</Notice>
              )}
              {nextMessage && (
                <Waiting
                  id={id}
                  place={nextMessage}
                  isStuck={advice.findings.some(({ kind }) => kind === "partition-stuck")}
                  rights={rights}
                  open={open}
                />
              )}
              <Standing group={group} />
              <Partitions page={group.partitions} />
              <Members group={group} />
              <Command>{group.command}</Command>
            </>
          );
        }}
      </Loaded>
      {dialog}
    </Page>
  );
}

function Actions({ id, topics, rights }: { id: string; topics: string[]; rights?: GroupRights }) {
  const leave = () => navigate(to("groups"), { replace: true });
  return (
    <>
      <Opener forbidden={rights?.moveRefusal} dialog={(close) => <Move group={id} topics={topics} onClose={close} />}>
        Move offsets
      </Opener>
      <Opener
        forbidden={rights?.deleteRefusal}
        dialog={(close) => (
          <ActionDialog danger label="Delete group" path="groups/delete" input={id} onDone={leave} onClose={close} />
        )}
      >
        Delete group
      </Opener>
    </>
  );
}

function Remedy({ offer, open }: { offer: Offer; open: Open }) {
  if (offer.kind === "quota")
    return <Button to={to("access", { tab: "quotas", filter: offer.name })}>Open the quota</Button>;
  const label = offer.kind === "deleted-unread" ? "Keep messages longer" : "Abort the transaction";
  const dialog = (close: () => void) =>
    offer.kind === "deleted-unread" ? (
      <ChangeSetting topic={offer.topic} name={offer.key} value={offer.value} onClose={close} />
    ) : (
      <ActionDialog danger label={label} path="groups/abort" input={offer.place} onClose={close} />
    );
  return (
    <Button aria-haspopup="dialog" onClick={() => open(dialog)}>
      {label}
    </Button>
  );
}

interface WaitingProps {
  id: string;
  place: MessagePlace;
  isStuck: boolean;
  rights?: GroupRights;
  open: Open;
}

function Waiting({ id, place, isStuck, rights, open }: WaitingProps) {
  const step = () => open((close) => <StepPast group={id} place={place} onClose={close} />);
  return (
    <Section
      title={isStuck ? "The message it stands at" : "The oldest unread message"}
      note={<Name>{place.topic}</Name>}
      actions={
        <Button
          kind={isStuck ? "primary" : "plain"}
          forbidden={rights?.moveRefusal}
          aria-haspopup="dialog"
          onClick={step}
        >
          Step past it
        </Button>
      }
    >
      <MessageAt {...place} />
    </Section>
  );
}

function Standing({ group }: { group: GroupPage }) {
  const { history, secondsBehind, lag, readPerSecond, writtenPerSecond, hadMembersAt, lastRebalance } = group;
  const left = hadMembersAt && (
    <>
      since <Time at={hadMembersAt} precision="minute" />
    </>
  );
  return (
    <>
      <Figures
        facts={[
          ["Behind", secondsBehind === null ? null : formatDuration(Math.round(secondsBehind) * 1000)],
          ["Unread messages", <Count key="lag" value={lag} />],
          ["Arriving", writtenPerSecond === null ? null : formatRate(writtenPerSecond)],
          ["Being read", readPerSecond === null ? null : formatRate(readPerSecond)],
          ["State", group.state, left || (group.kind && `${group.kind} group`)],
        ]}
      />
      {lastRebalance && (
        <Section title="Last rebalance" note={<Time at={lastRebalance[0]} />}>
          <Text>
            It began because <bdi>{lastRebalance[1]}</bdi>.
          </Text>
        </Section>
      )}
      {history?.values.some((seconds) => seconds) && (
        <Section title="Time behind" note="pick a moment to see what changed">
          <Chart
            label="Time behind in the last hour"
            start={history.start}
            stepMs={history.stepSeconds * 1000}
            lines={[{ label: "about", values: history.values.map((seconds) => seconds && seconds * 1000) }]}
            scale="duration"
            format={formatDuration}
            height={144}
            onPick={(at) => navigate(to("changes", { at: Math.round(at) }))}
          />
        </Section>
      )}
    </>
  );
}
