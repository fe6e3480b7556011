// The screen Brokers: the list of nodes, or the page of one.

import { useAddress } from "../../parts";
import { Broker } from "./Broker";
import { List } from "./List";

export default function Brokers() {
  const [id] = useAddress().rest;
  return id ? <Broker key={id} id={id} /> : <List />;
}
