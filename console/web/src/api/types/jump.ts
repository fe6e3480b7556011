// Generated from the Rust types. Do not edit; run
// OTTLA_WRITE_TYPES=1 cargo test -p ottla-console-screens --test types

/**
 * A thing that has a page.
 */
export type Place = { kind: PlaceKind,
/**
 * Its name, or a broker's id.
 */
name: string, };

export type PlaceKind = "topic" | "group" | "broker";

/**
 * The matches of `jump?q=...`.
 */
export type Places = {
/**
 * The best matches, best first.
 */
places: Array<Place>,
/**
 * The number of all matches.
 */
total: number, };
