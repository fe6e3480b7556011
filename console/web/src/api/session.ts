// The visitor, and the clusters that this console serves.

import { useQuery } from "@tanstack/react-query";
import { useAddress } from "../address";
import { type Failure, post, request } from "./client";

export interface Session {
  /** Null if the console has no login. */
  user: string | null;
  canLogOut: boolean;
  clusters: { name: string; readOnly: boolean; user: string | null }[];
}

/** The tabs of a browser share one cookie, so they tell each other whose session it is. */
const tabs = new BroadcastChannel("ottla-session");
tabs.onmessage = ({ data }) => keepUser(data);

/** The user whose data this tab has loaded. */
let shownUser: Session["user"] | undefined;

/** Loads the page again if its user has left or another has logged in, so that nothing of the previous one stays on it. */
function keepUser(user: Session["user"]) {
  if (shownUser !== undefined && shownUser !== user) location.reload();
}

async function readSession(): Promise<Session> {
  const session = await request<Session>("/api/session");
  keepUser(session.user);
  shownUser = session.user;
  tabs.postMessage(session.user);
  return session;
}

/** Ends the session, and clears the other tabs too. */
export async function logOut() {
  await post("/api/logout");
  tabs.postMessage(null);
  location.assign("/login");
}

/** Clusters come and go with their resources, so the list is read again; sooner while there is nothing to show. */
export function useSession() {
  return useQuery<Session, Failure>({
    queryKey: ["/api/session"],
    queryFn: readSession,
    staleTime: 10_000,
    refetchInterval: ({ state }) => (state.data?.clusters.length ? 60_000 : 3000),
  });
}

/** Returns the cluster in the address. */
export function useCluster(): Session["clusters"][number] {
  const { cluster } = useAddress();
  const known = useSession().data?.clusters.find(({ name }) => name === cluster);
  return known ?? { name: cluster, readOnly: false, user: null };
}
