// Requests to the console's server. Every failure becomes a `Failure`, which holds a problem to show.

import { currentCluster, encodePath, type Params, type Path, queryString } from "../address";
import { currentZone } from "../preferences";
import type { Problem } from "./types/shared";

/** A request that failed. The status is 0 if there was no answer. */
export class Failure extends Error {
  readonly problem: Problem;
  readonly status: number;

  constructor(problem: Problem) {
    super(problem.answer);
    this.problem = problem;
    this.status = problem.status;
  }
}

/** Returns the URL of a route of the current cluster. A path that starts with `/api/` is taken as it is. */
export function apiUrl(path: Path, params?: Params): string {
  const isWhole = typeof path === "string" && path.startsWith("/api/");
  const route = isWhole ? path : `/api/clusters/${encodeURIComponent(currentCluster())}/${encodePath(path)}`;
  return route + queryString(params);
}

function unreachable(answer: string, status = 0) {
  const remedy = "Check that the console is running, and that any port forwarding or proxy before it is up.";
  return new Failure({ tried: "Could not reach the console.", answer, remedy, status, errorName: null, field: null });
}

/** Sends a GET, or a POST if there is a body, and returns a successful response. */
async function send(url: string, body: unknown, signal?: AbortSignal): Promise<Response> {
  const headers = { "X-Ottla-Console": "1", "X-Ottla-Zone": currentZone() };
  const request: RequestInit =
    body === undefined
      ? { headers }
      : { method: "POST", headers: { ...headers, "Content-Type": "application/json" }, body: JSON.stringify(body) };
  const response = await fetch(url, { ...request, signal }).catch((error) => {
    throw signal?.aborted ? error : unreachable("Its server does not answer.");
  });
  if (response.ok) return response;
  if (response.status === 401 && location.pathname !== "/login") {
    location.assign(`/login${queryString({ next: location.pathname + location.search })}`);
  }
  const problem = await response.json().catch(() => null);
  if (typeof problem?.remedy === "string") throw new Failure({ ...problem, status: response.status });
  throw unreachable(
    `Something between the browser and the console answered with HTTP ${response.status}.`,
    response.status,
  );
}

/** Fetches the JSON at a URL from `apiUrl`. */
export async function request<T>(url: string, body?: unknown, signal?: AbortSignal): Promise<T> {
  const text = await (await send(url, body, signal)).text();
  return JSON.parse(text || "null");
}

export function get<T>(path: Path, params?: Params, signal?: AbortSignal): Promise<T> {
  return request(apiUrl(path, params), undefined, signal);
}

export function post<T>(path: Path, body: unknown = {}, signal?: AbortSignal): Promise<T> {
  return request(apiUrl(path), body, signal);
}

/** Posts, and yields the answer's JSON lines, as many at a time as have arrived. Aborting closes the request. */
export async function* postLines<T>(path: Path, body: unknown, signal: AbortSignal): AsyncGenerator<T[]> {
  const reader = (await send(apiUrl(path), body, signal)).body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  while (reader) {
    const { done, value } = await reader.read().catch((error) => {
      throw signal.aborted ? error : unreachable("The connection broke before the answer was complete.");
    });
    if (done) return;
    const lines = (rest + value).split("\n");
    rest = lines.pop() ?? "";
    yield lines.filter((line) => line.trim()).map((line) => JSON.parse(line));
  }
}

/** Returns the problem of anything that was thrown. */
export function problemOf(error: unknown): Problem {
  if (error instanceof Failure) return error.problem;
  const remedy = "Load the page again. If this happens again, report it with the copied text.";
  return { tried: "Could not show this page.", answer: String(error), remedy, status: 0, errorName: null, field: null };
}
