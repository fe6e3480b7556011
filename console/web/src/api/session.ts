// The visitor, and the clusters that this console serves.

import { useQuery } from "@tanstack/react-query";
import { useAddress } from "../address";
import { type Failure, request } from "./client";

export interface Session {
  /** Null if the console has no login. */
  user: string | null;
  canLogOut: boolean;
  clusters: { name: string; readOnly: boolean; user: string | null }[];
}

/** Clusters come and go with their resources, so the list is read again; sooner while there is nothing to show. */
export function useSession() {
  return useQuery<Session, Failure>({
    queryKey: ["/api/session"],
    queryFn: () => request("/api/session"),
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
