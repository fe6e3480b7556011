// Everything that a screen is made of. `README.md` has an example.

export * from "../address";
export { apiUrl, Failure, get, post, postLines, problemOf } from "../api/client";
export { type Query, refresh, useApi } from "../api/query";
export { useCluster, useSession } from "../api/session";
export { useWindow, type WindowList } from "../api/window";
export * from "../format";
export { useIsPhone, useZone } from "../preferences";
export * from "./Action";
export { announce } from "./Announcement";
export * from "./Button";
export * from "./Chart";
export * from "./Code";
export { Dialog } from "./Dialog";
export * from "./Door";
export * from "./Export";
export * from "./Field";
export * from "./Icon";
export * from "./Layout";
export * from "./Link";
export * from "./Sentence";
export * from "./Status";
export { type Column, type Selection, Table } from "./Table";
export * from "./Value";
export * from "./WindowTable";
