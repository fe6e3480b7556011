// Reading from the server with a cache. The last answer stays on the page when a later request fails.

import { QueryClient, type UseQueryResult, useQuery } from "@tanstack/react-query";
import { type Params, type Path, useAddress } from "../address";
import { useZone } from "../preferences";
import { apiUrl, type Failure, request } from "./client";

export const queryClient = new QueryClient({
  // A console on loopback works while the browser thinks that it is offline. A failure is shown at once.
  defaultOptions: { queries: { networkMode: "always", retry: false, gcTime: 60_000 } },
});

export type Query<T> = UseQueryResult<T, Failure>;

export interface ApiOptions {
  /** Keeps the answer live: asks again when the server has news, at most once in so many seconds. */
  every?: number;
  /** Keeps the previous answer while the one for new parameters loads. */
  keep?: boolean;
  /** Asks with a POST of this body. Only for routes that change nothing. */
  body?: unknown;
  /** Drops the answer from the cache as soon as it is not shown. */
  transient?: boolean;
}

/** A failed request is tried again after this time, unless the request itself was wrong. */
const RETRY_MS = 3000;

/** Live answers are read again after this time even without news, as when a proxy holds the stream back. */
const FALLBACK_MS = 10_000;

/** Reads a route of the current cluster: `useApi<Topic>(["topics", name], {}, { every: 5 })`. A null path waits. */
export function useApi<T>(path: Path | null, params?: Params, options: ApiOptions = {}): Query<T> {
  const { every, keep, body, transient } = options;
  useAddress();
  const route = path === null ? "" : apiUrl(path);
  const url = path === null ? "" : apiUrl(path, params);
  return useQuery<T, Failure>({
    queryKey: [route, url, useZone(), body],
    queryFn: ({ signal }) => request<T>(url, body, signal),
    enabled: path !== null,
    meta: { every },
    ...(transient && { gcTime: 0 }),
    placeholderData: (previous, query) => (keep && query?.queryKey[0] === route ? previous : undefined),
    refetchInterval: ({ state: { error } }) => {
      if (error && (error.status === 0 || 500 <= error.status)) return RETRY_MS;
      return every === undefined ? false : Math.max(every * 1000, FALLBACK_MS);
    },
  });
}

/** Reads everything on the page again. `ActionDialog` does so by itself. */
export function refresh(): Promise<void> {
  return queryClient.invalidateQueries({ predicate: ({ meta }) => !meta?.isPreview });
}

/** Reads again those live answers whose time has come. */
export function refreshDue() {
  // News arrive about a second apart, so one that is a little early counts as on time.
  const isDue = (every: unknown, at: number) => typeof every === "number" && at + every * 1000 - 900 <= Date.now();
  return queryClient.refetchQueries(
    {
      type: "active",
      predicate: ({ meta, state }) => isDue(meta?.every, Math.max(state.dataUpdatedAt, state.errorUpdatedAt)),
    },
    { cancelRefetch: false },
  );
}
