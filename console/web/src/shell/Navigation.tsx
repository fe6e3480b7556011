// The navigation: a column of words beside the page, or two bars on a phone. It also holds the visitor's switches.

import { useState } from "react";
import { navigate, to, useAddress } from "../address";
import { useLive } from "../api/live";
import { logOut, useCluster, useSession } from "../api/session";
import { timeFields } from "../format";
import { announce } from "../parts/Announcement";
import { Button } from "../parts/Button";
import { Dialog } from "../parts/Dialog";
import { Wordmark } from "../parts/Door";
import { Choice, Select } from "../parts/Field";
import { Icon } from "../parts/Icon";
import { Link } from "../parts/Link";
import { Problem } from "../parts/Status";
import { LOCAL_ZONE, setPreferences, useIsPhone, usePreferences } from "../preferences";
import { load } from "./load";
import { SCREENS } from "./screens";

const IN_BOTTOM_BAR: readonly string[] = ["today", "messages", "groups"];

export function Side({ onJump }: { onJump: () => void }) {
  const [isOpen, setIsOpen] = useState(false);
  usePreferences();
  return (
    <header className="side">
      <Wordmark />
      <ClusterSwitch />
      <nav aria-label="Screens">
        {SCREENS.map((screen) => (
          <Entry key={screen.id} {...screen} />
        ))}
      </nav>
      <div className="side-foot">
        <button type="button" className="entry" aria-keyshortcuts="Control+K Meta+K" onClick={onJump}>
          Go to <kbd>{/Mac|iP/.test(navigator.platform) ? "⌘ K" : "Ctrl K"}</kbd>
        </button>
        <button type="button" className="entry" aria-haspopup="dialog" onClick={() => setIsOpen(true)}>
          Display <span className="small">{timeFields(Date.now())?.zone}</span>
        </button>
        <Visitor />
      </div>
      {isOpen && (
        <Dialog title="Display" onClose={() => setIsOpen(false)}>
          <Switches />
        </Dialog>
      )}
    </header>
  );
}

export function TopBar({ onJump }: { onJump: () => void }) {
  return (
    <header className="top-bar">
      <Wordmark />
      <div>{useCluster().name}</div>
      <button type="button" aria-label="Go to" onClick={onJump}>
        <Icon name="search" />
      </button>
    </header>
  );
}

export function BottomBar() {
  const { screen } = useAddress();
  const [isOpen, setIsOpen] = useState(false);
  const close = () => setIsOpen(false);
  const others = SCREENS.filter(({ id }) => !IN_BOTTOM_BAR.includes(id));
  return (
    <nav className="bottom-bar" aria-label="Screens">
      {SCREENS.filter(({ id }) => IN_BOTTOM_BAR.includes(id)).map((one) => (
        <Entry key={one.id} {...one} />
      ))}
      <button
        type="button"
        className="entry"
        aria-haspopup="dialog"
        aria-current={others.some(({ id }) => id === screen) || undefined}
        onClick={() => setIsOpen(true)}
      >
        More
      </button>
      {isOpen && (
        <Dialog title="More" onClose={close}>
          <div className="more">
            {others.map((one) => (
              <Entry key={one.id} {...one} onClick={close} />
            ))}
          </div>
          <ClusterSwitch />
          <Switches />
          <Visitor />
        </Dialog>
      )}
    </nav>
  );
}

/** Today's entry carries the cluster's state, so that trouble shows on every screen. */
function Entry({ id, label, onClick }: { id: string; label: string; onClick?: () => void }) {
  const { screen } = useAddress();
  const { pulse } = useLive();
  const state = id === "today" && pulse?.severity !== "note" ? pulse?.severity : undefined;
  // A failure shows when the screen is opened.
  const prepare = () => load(id).catch(() => {});
  return (
    <Link
      className="entry"
      to={to(id)}
      aria-current={id === (screen || "today") ? "page" : undefined}
      title={(state && pulse?.summary) || undefined}
      onPointerEnter={prepare}
      onFocus={prepare}
      onClick={onClick}
    >
      {label}
      {state && (
        <span data-state={state}>
          <Icon name={state} />
        </span>
      )}
    </Link>
  );
}

function ClusterSwitch() {
  const { name, readOnly } = useCluster();
  const { screen } = useAddress();
  const isPhone = useIsPhone();
  const names = [...new Set([...(useSession().data?.clusters.map((one) => one.name) ?? []), name])];
  const change = (next: string) => navigate(`/c/${encodeURIComponent(next)}/${encodeURIComponent(screen)}`);
  return (
    <div className="cluster">
      {1 < names.length ? (
        <Select hideLabel={!isPhone} label="Cluster" value={name} options={names} onChange={change} />
      ) : (
        !isPhone && (
          <span className="cluster-name" title={name}>
            {name}
          </span>
        )
      )}
      {readOnly && (
        <p className="cluster-note">
          <Icon name="lock" /> Read-only
        </p>
      )}
    </div>
  );
}

function Switches() {
  const { theme, zone, density } = usePreferences();
  const isPhone = useIsPhone();
  return (
    <>
      <Choice
        label="Time zone"
        value={zone}
        options={[
          { value: "utc", label: "UTC" },
          { value: "local", label: `Here (${LOCAL_ZONE})` },
        ]}
        onChange={(zone) => setPreferences({ zone })}
      />
      <Choice
        label="Theme"
        value={theme}
        options={[
          { value: "system", label: "System" },
          { value: "light", label: "Light" },
          { value: "dark", label: "Dark" },
        ]}
        onChange={(theme) => setPreferences({ theme })}
      />
      {!isPhone && (
        <Choice
          label="Rows"
          value={density}
          options={[
            { value: "regular", label: "Regular" },
            { value: "compact", label: "Compact" },
          ]}
          onChange={(density) => setPreferences({ density })}
        />
      )}
    </>
  );
}

function Visitor() {
  const session = useSession().data;
  const user = useCluster().user ?? session?.user;
  const leave = () => logOut().catch((error) => announce(<Problem error={error} />));
  if (!session?.user) return null;
  return (
    <div className="visitor row spread gap-8 small">
      <bdi>{user}</bdi>
      {session.canLogOut && (
        <Button kind="quiet" small onClick={leave}>
          Log out
        </Button>
      )}
    </div>
  );
}
