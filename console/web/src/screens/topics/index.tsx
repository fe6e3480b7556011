// The screen Topics: the list, or the page of one topic.

import { useAddress } from "../../parts";
import { List } from "./List";
import { Topic } from "./Topic";

export default function Topics() {
  const [name] = useAddress().rest;
  return name ? <Topic key={name} name={name} /> : <List />;
}
