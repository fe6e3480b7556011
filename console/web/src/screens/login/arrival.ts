// Reads the address with which a browser arrives at the login screen, and where it goes afterwards.

import { navigate } from "../../address";
import { Failure, post } from "../../api/client";

/** Keeps the page to return to while the browser is at the identity provider. */
const STORED_NEXT = "ottla-login-next";

/** Returns the page that the visitor asked for. Only pages of clusters count, so a link cannot lead to another site. */
export function nextPage(): string {
  const next = new URLSearchParams(location.search).get("next") ?? "";
  // The browser resolves segments such as "..", which could lead to a route of the API.
  return next.startsWith("/c/") && new URL(next, location.origin).pathname.startsWith("/c/") ? next : "/";
}

/** Returns the cluster of that page. */
export function nextCluster(clusters: string[]): string | undefined {
  return clusters.find((name) => nextPage().split(/[/?]/)[2] === encodeURIComponent(name));
}

/** Logs in, and loads the page anew, so that nothing of an earlier visitor stays in memory. */
export async function logIn(method: "password" | "mtls" | "oidc" | "key", form: object = {}, cluster?: string) {
  await post(`/api/login/${method}`, form);
  // A password opens only its own cluster.
  const isElsewhere = cluster !== undefined && nextCluster([cluster]) === undefined;
  location.replace(isElsewhere ? `/c/${encodeURIComponent(cluster)}/today` : nextPage());
}

export async function goToProvider() {
  const { url } = await post<{ url: string }>("/api/login/oidc/begin");
  sessionStorage.setItem(STORED_NEXT, nextPage());
  location.assign(url);
}

/** Finishes a login whose key or code is in the address, if there is one. The secret leaves the history first. */
export function finishArrival(): Promise<void> | undefined {
  const { code, state, error } = Object.fromEntries(new URLSearchParams(location.search));
  const key = new URLSearchParams(location.hash.slice(1)).get("key");
  if (!key && !state) return undefined;
  const next = key ? nextPage() : (sessionStorage.getItem(STORED_NEXT) ?? "/");
  navigate(`/login?${new URLSearchParams({ next })}`, { replace: true });
  if (key) return logIn("key", { key });
  if (code) return logIn("oidc", { code, state });
  // Anybody can write this address, so only an error's code is shown and not its description.
  const errorName = error?.match(/^[a-z_]{1,40}$/)?.[0] ?? null;
  const answer = "The identity provider has not logged you in.";
  const remedy = "Try again. If it refuses you, ask an administrator for access to this application.";
  return Promise.reject(
    new Failure({ status: 403, tried: "Could not log you in.", answer, remedy, errorName, field: null }),
  );
}
