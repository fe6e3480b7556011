// Loads screens. Each is a chunk of its own, which is fetched when it is first needed.

import { type ComponentType, useEffect, useState } from "react";
import { Failure } from "../api/client";

const modules = import.meta.glob<{ default: ComponentType }>("../screens/*/index.tsx");
const loaded = new Map<string, ComponentType>();

/** Loads the chunk of a folder in `screens`. */
export async function load(id: string) {
  const module = await modules[`../screens/${id}/index.tsx`]?.().catch(() => {
    const [tried, answer] = ["Could not load this screen.", "The console does not answer, or it has been upgraded."];
    const remedy = "Try again, which loads the page anew.";
    throw new Failure({ tried, answer, remedy, status: 0, errorName: null, field: null });
  });
  if (module) loaded.set(id, module.default);
}

/** Returns a screen once it is loaded. React's `lazy` is not used, because it holds a screen back for 300 ms. */
export function useScreen(id: string): ComponentType | undefined {
  const [, setLoaded] = useState<string>();
  useEffect(() => {
    // An error thrown by an updater reaches the error boundary.
    const fail = (error: unknown) =>
      setLoaded(() => {
        throw error;
      });
    load(id).then(() => setLoaded(id), fail);
  }, [id]);
  return loaded.get(id);
}
