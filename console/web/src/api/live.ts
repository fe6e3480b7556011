// The one live stream of a tab. Each event says how the cluster stands, and makes live answers be read again.
//
// HTTP/1.1 gives a browser six connections to a host, so the stream is closed while the tab is hidden.

import { useEffect, useSyncExternalStore } from "react";
import { apiUrl } from "./client";
import { refresh, refreshDue } from "./query";
import type { Pulse } from "./types/live";

export interface Live {
  pulse: Pulse | null;
  /** The stream broke and has not come back yet. */
  isLost: boolean;
}

const RECONNECT_MS = 1000;

const listeners = new Set<() => void>();
let live: Live = { pulse: null, isLost: false };

function publish(next: Live) {
  live = next;
  for (const listener of listeners) listener();
}

function subscribe(listener: () => void) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export function useLive(): Live {
  return useSyncExternalStore(subscribe, () => live);
}

/** Keeps the stream of a cluster open while the tab is visible. */
export function useLiveStream(cluster: string) {
  useEffect(() => {
    if (!cluster) return;
    let source: EventSource | undefined;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const close = () => {
      source?.close();
      clearTimeout(timer);
    };
    const open = (failures: number) => {
      close();
      if (document.hidden) return;
      source = new EventSource(apiUrl("live"));
      source.onmessage = ({ data }) => {
        void (live.isLost ? refresh() : refreshDue());
        failures = 0;
        publish({ pulse: JSON.parse(data), isLost: false });
      };
      // The browser itself would give up for good after an HTTP error, such as a proxy's 502.
      source.onerror = () => {
        close();
        // The server ends each stream after some minutes, so only a failed reconnect counts.
        if (failures === 1) {
          publish({ ...live, isLost: true });
          void refresh();
        }
        timer = setTimeout(open, failures === 0 ? RECONNECT_MS / 4 : RECONNECT_MS, failures + 1);
      };
    };
    const restart = () => open(0);
    restart();
    document.addEventListener("visibilitychange", restart);
    return () => {
      close();
      document.removeEventListener("visibilitychange", restart);
      publish({ pulse: null, isLost: false });
    };
  }, [cluster]);
}
