// The Groups screen: the list, or the group that the address names.

import { useAddress, useParam } from "../../parts";
import { Group } from "./Group";
import { List } from "./List";

export default function Groups() {
  const [inPath] = useAddress().rest;
  const [inQuery] = useParam("id");
  const id = inPath ?? inQuery;
  return id ? <Group key={id} id={id} /> : <List />;
}
