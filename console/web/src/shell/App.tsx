// Chooses what an address shows: the login, or a screen of a cluster inside the shell.

import { Component, type ReactNode, useEffect } from "react";
import { navigate, useAddress } from "../address";
import { problemOf } from "../api/client";
import { useSession } from "../api/session";
import { Button } from "../parts/Button";
import { Door } from "../parts/Door";
import { Page, Row } from "../parts/Layout";
import { Sentence } from "../parts/Sentence";
import { Loaded, Problem } from "../parts/Status";
import { useScreen } from "./load";
import { Shell } from "./Shell";
import { SCREENS } from "./screens";

export function App() {
  const { cluster, screen, rest } = useAddress();
  if (!cluster) return <Boundary>{screen === "login" ? <Screen id={screen} /> : <Entrance />}</Boundary>;
  const id = screen || "today";
  return (
    <Shell>
      <Boundary key={`${cluster}/${id}`} resetBy={rest.join("/")}>
        {SCREENS.some((known) => known.id === id) ? <Screen id={id} /> : <Unknown />}
      </Boundary>
    </Shell>
  );
}

function Screen({ id }: { id: string }) {
  const Content = useScreen(id);
  return Content && <Content />;
}

/** Leads to the first cluster. */
function Entrance() {
  const session = useSession();
  const first = session.data?.clusters[0]?.name;
  useEffect(() => {
    if (first !== undefined) navigate(`/c/${encodeURIComponent(first)}/today`, { replace: true });
  }, [first]);
  if (first !== undefined || !session.isFetched || session.error?.status === 401) return null;
  return (
    <Door wide title="No cluster">
      <Loaded query={session}>
        {() => (
          <Sentence detail="Apply a `Kafka` resource in a namespace that the console watches, or list a cluster under `clusters` in its configuration. This page opens the cluster as soon as it appears.">
            There is no cluster yet.
          </Sentence>
        )}
      </Loaded>
    </Door>
  );
}

function Unknown() {
  const { cluster } = useAddress();
  return (
    <Page title="Not found">
      <Sentence detail="Check the address, or choose a screen.">There is no such page.</Sentence>
      <Row>
        <Button to={`/c/${encodeURIComponent(cluster)}/today`}>Go to Today</Button>
      </Row>
    </Page>
  );
}

/** Keeps the navigation when a screen throws. After an upgrade the old chunks are gone, and loading again helps. */
class Boundary extends Component<{ resetBy?: string; children: ReactNode }, { error?: unknown }> {
  override state: { error?: unknown } = {};

  static getDerivedStateFromError(error: unknown) {
    return { error };
  }

  override componentDidUpdate({ resetBy }: { resetBy?: string }) {
    if (resetBy !== this.props.resetBy && this.state.error) this.setState({ error: undefined });
  }

  override render() {
    if (!this.state.error) return this.props.children;
    return (
      <Page title="Error">
        <Problem problem={problemOf(this.state.error)} onRetry={() => location.reload()} />
      </Page>
    );
  }
}
