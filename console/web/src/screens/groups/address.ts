// The address of a group's page.

import { to } from "../../parts";

/** Browsers remove the segments `.` and `..` from a path, however they are encoded, so these ids go in the query. */
export function toGroup(id: string): string {
  return /^\.\.?$/.test(id) ? to("groups", { id }) : to(["groups", id]);
}
