// The page's address as state: the cluster, the screen, the segments after it, and the query.
//
// Group names and principals may contain any character, so each segment is encoded and decoded exactly once.

import { useSyncExternalStore } from "react";

/** Query parameters. Those that are null, undefined, false or empty are left out. */
export type Params = Record<string, string | number | boolean | null | undefined>;

const listeners = new Set<() => void>();
const notify = () => {
  for (const listener of listeners) listener();
};
addEventListener("popstate", notify);

function subscribe(listener: () => void) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** Goes to an address of this console without loading the page again. */
export function navigate(to: string, { replace = false } = {}) {
  const isSame = to === location.pathname + location.search;
  history[replace || isSame ? "replaceState" : "pushState"](null, "", to);
  notify();
}

// A browser resolves the segments `.` and `..` however they are escaped. An `@` hides them, and is escaped in any other name.
function encode(segment: string | number) {
  return segment === "." || segment === ".." ? `@${segment}` : encodeURIComponent(segment);
}

function decode(segment: string) {
  if (segment === "@." || segment === "@..") return segment.slice(1);
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}

function parse(pathname: string) {
  const [first, cluster = "", screen = "", ...rest] = pathname.split("/").filter(Boolean).map(decode);
  return first === "c" ? { cluster, screen, rest } : { cluster: "", screen: first ?? "", rest: [] };
}

/** Returns the parts of `/c/<cluster>/<screen>/<rest...>`, decoded. */
export function useAddress(): { cluster: string; screen: string; rest: string[] } {
  return parse(useSyncExternalStore(subscribe, () => location.pathname));
}

/** Returns the name of the cluster in the address. */
export function currentCluster(): string {
  return parse(location.pathname).cluster;
}

/** Returns `?a=1&b=2`, or nothing. */
export function queryString(params: Params = {}): string {
  const given = Object.entries(params).filter(([, value]) => value != null && value !== "" && value !== false);
  const text = new URLSearchParams(given.map(([name, value]) => [name, String(value)])).toString();
  return text && `?${text}`;
}

/** A path below a cluster: a fixed text such as `"topics"`, or segments that are encoded, as `["groups", name]`. */
export type Path = string | readonly (string | number)[];

/** Returns a path as it appears in a URL. */
export function encodePath(path: Path): string {
  return typeof path === "string" ? path.replace(/^\//, "") : path.map(encode).join("/");
}

/** Returns the address of a page of the current cluster: `to(["topics", name], { tab: "settings" })`. */
export function to(path: Path, params?: Params): string {
  return `/c/${encodeURIComponent(currentCluster())}/${encodePath(path)}${queryString(params)}`;
}

/** Returns the current address with some query parameters changed. */
export function withParams(changes: Params): string {
  return location.pathname + queryString({ ...Object.fromEntries(new URLSearchParams(location.search)), ...changes });
}

/** Changes query parameters. Back undoes the change, unless `replace` is set. */
export function setParams(changes: Params, options?: { replace?: boolean }) {
  navigate(withParams(changes), options);
}

/** Returns all query parameters. */
export function useParams(): Record<string, string | undefined> {
  return Object.fromEntries(new URLSearchParams(useSyncExternalStore(subscribe, () => location.search)));
}

/** Like `useState`, for one query parameter. The fallback value is left out of the address. */
export function useParam(name: string, fallback = "") {
  const value = useSyncExternalStore(subscribe, () => new URLSearchParams(location.search).get(name));
  const set = (next: string | null, options?: { replace?: boolean }) =>
    setParams({ [name]: next === fallback ? null : next }, options);
  return [value ?? fallback, set] as const;
}
