// The screen Topics: the list, the trash, or the page of one topic.

import { useAddress, useParams } from "../../parts";
import { List } from "./List";
import { Topic } from "./Topic";
import { Trash } from "./Trash";

export default function Topics() {
  const [name] = useAddress().rest;
  const { show } = useParams();
  if (name) return <Topic key={name} name={name} />;
  return show === "trash" ? <Trash /> : <List />;
}
