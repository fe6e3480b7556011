// The dialog behind Ctrl-K. It finds screens, clusters, topics, groups and brokers by a part of their name.

import { useEffect, useState } from "react";
import { navigate, to } from "../address";
import { useApi } from "../api/query";
import { useSession } from "../api/session";
import type { Places } from "../api/types/jump";
import { formatCount } from "../format";
import { useModal } from "../parts/Dialog";
import { useListbox } from "../parts/Field";
import { Icon } from "../parts/Icon";
import { SCREENS } from "./screens";

interface Destination {
  kind: string;
  name: string;
  address: string;
  isName?: boolean;
}

function useDestinations(typed: string) {
  const query = useApi<Places>(typed ? "jump" : null, { q: typed }, { keep: true, transient: true });
  const clusters = useSession().data?.clusters ?? [];
  const fixed: Destination[] = [
    ...SCREENS.map(({ id, label }) => ({ kind: "Screen", name: label, address: to(id) })),
    ...(1 < clusters.length ? clusters : []).map(({ name }) => ({
      kind: "Cluster",
      name,
      address: `/c/${encodeURIComponent(name)}/today`,
    })),
  ];
  const places = (query.data?.places ?? []).map(({ kind, name }) =>
    kind === "broker"
      ? { kind: "Broker", name: `Broker ${name}`, address: to("brokers") }
      : { kind: kind === "topic" ? "Topic" : "Group", name, address: to([`${kind}s`, name]), isName: true },
  );
  const matching = fixed.filter(({ name }) => name.toLowerCase().startsWith(typed.toLowerCase()));
  const more = (query.data?.total ?? 0) - places.length;
  const isSettled = !typed || !(query.isPending || query.isPlaceholderData);
  return { destinations: [...matching, ...places] as Destination[], more, isSettled, problem: query.error?.problem };
}

export function Jump({ onClose }: { onClose: () => void }) {
  const [typed, setTyped] = useState("");
  const { destinations, more, isSettled, problem } = useDestinations(typed.trim());
  const go = ({ address }: Destination) => {
    onClose();
    navigate(address);
  };
  const list = useListbox(destinations, go, 0);
  // Enter may come before the answer, and must not open a match of fewer letters.
  const [isWaiting, setIsWaiting] = useState(false);
  useEffect(() => {
    if (!isWaiting || !isSettled) return;
    setIsWaiting(false);
    if (destinations[0]) go(destinations[0]);
  });
  const modal = useModal(onClose);
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: a click on the backdrop does what Escape does
    <dialog
      {...modal}
      className="dialog jump"
      aria-label="Go to"
      onClick={({ target, currentTarget }) => target === currentTarget && onClose()}
    >
      <div className="control" data-search="large">
        <Icon name="search" />
        <input
          {...list.input}
          className="input"
          aria-label="Go to"
          placeholder="A topic, a group or a screen"
          autoCapitalize="off"
          autoComplete="off"
          spellCheck={false}
          value={typed}
          onChange={({ target }) => {
            setTyped(target.value);
            list.reset();
          }}
          onKeyDown={(event) => (event.key === "Enter" && !isSettled ? setIsWaiting(true) : list.onKeyDown(event))}
        />
      </div>
      {0 < destinations.length && (
        <div className="options" role="listbox" id={list.id} aria-label="Matches">
          {destinations.map((one, index) => (
            <div key={`${one.kind} ${one.name}`} {...list.option(one, index)}>
              <bdi className={one.isName ? "name" : undefined}>{one.name}</bdi>
              <span className="soft small">{one.kind}</span>
            </div>
          ))}
        </div>
      )}
      {problem && <p className="soft">{`${problem.tried} ${problem.answer}`}</p>}
      {!problem && isSettled && destinations.length === 0 && (
        <p className="soft">Nothing that you may see has this name.</p>
      )}
      {0 < more && <p className="soft small">{formatCount(more)} more match. Keep typing.</p>}
    </dialog>
  );
}
