// Starts the export of messages. A browser does not show why a download was refused, so the server is asked first.

import { useEffect, useRef, useState } from "react";
import type { Params } from "../address";
import { apiUrl, get } from "../api/client";

const PATH = "messages/export";

/** The server may wait for open transactions before it answers. Closing the component cancels the export until then. */
export function useExport(params: Params, onStarted?: () => void) {
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>(null);
  const checking = useRef<AbortController>(null);
  useEffect(() => () => checking.current?.abort(), []);
  const start = async () => {
    checking.current = new AbortController();
    const { signal } = checking.current;
    setBusy(true);
    setError(null);
    try {
      await get(PATH, { ...params, check: "true" }, signal);
      Object.assign(document.createElement("a"), { href: apiUrl(PATH, params), download: "" }).click();
      onStarted?.();
    } catch (error) {
      setError(error);
    }
    setBusy(false);
  };
  return { start, busy, error };
}
