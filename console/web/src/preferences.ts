// The visitor's theme, time zone and density. They stay in the browser, and all its tabs share them.

import { useSyncExternalStore } from "react";

export interface Preferences {
  theme: "system" | "light" | "dark";
  zone: "utc" | "local";
  density: "regular" | "compact";
}

const KEY = "ottla.preferences";
const DEFAULTS: Preferences = { theme: "system", zone: "utc", density: "regular" };
const listeners = new Set<() => void>();
let current = DEFAULTS;

function load(): Preferences {
  try {
    return { ...DEFAULTS, ...JSON.parse(localStorage.getItem(KEY) ?? "{}") };
  } catch {
    return DEFAULTS;
  }
}

function show(preferences: Preferences) {
  current = preferences;
  document.documentElement.dataset.theme = preferences.theme;
  document.documentElement.dataset.density = preferences.density;
  for (const listener of listeners) listener();
}

show(load());
addEventListener("storage", (event) => event.key === KEY && show(load()));

function subscribe(listener: () => void) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export function usePreferences(): Preferences {
  return useSyncExternalStore(subscribe, () => current);
}

export function setPreferences(changes: Partial<Preferences>) {
  show({ ...current, ...changes });
  try {
    localStorage.setItem(KEY, JSON.stringify(current));
  } catch {
    // Storage is blocked. The choice then lasts as long as the tab.
  }
}

/** The IANA name of the browser's time zone. */
export const LOCAL_ZONE = new Intl.DateTimeFormat().resolvedOptions().timeZone;

/** Returns the IANA name of the zone in which times are shown and typed. */
export function currentZone(): string {
  return current.zone === "utc" ? "UTC" : LOCAL_ZONE;
}

/** Returns the zone, and renders again when the visitor switches it. */
export function useZone(): string {
  return useSyncExternalStore(subscribe, currentZone);
}

const phone = matchMedia("(max-width: 720px)");

function subscribeToWidth(listener: () => void) {
  phone.addEventListener("change", listener);
  return () => phone.removeEventListener("change", listener);
}

/** Returns true in the one-column layout. Stylesheets use the same width. */
export function useIsPhone(): boolean {
  return useSyncExternalStore(subscribeToWidth, () => phone.matches);
}
