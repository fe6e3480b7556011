// A member of a classic group that holds its partitions and never commits, like a consumer that fails on one message.
//
// `ottla consume` cannot stand in: it either reads on, or is killed and stays a member until its session ends.

import { once } from "node:events";
import { connect } from "node:net";
import type { Cluster } from "./cluster";

const [JOIN_GROUP, LEAVE_GROUP, SYNC_GROUP] = [11, 13, 14];

/** Longer than any journey, so that the member needs no heartbeats. */
const SESSION_MS = 600_000;

function number(bytes: number, value: number) {
  const buffer = Buffer.alloc(bytes);
  buffer.writeIntBE(value, 0, bytes);
  return buffer;
}

const text = (value: string) => Buffer.concat([number(2, Buffer.byteLength(value)), Buffer.from(value)]);
const sized = (...parts: Buffer[]) => Buffer.concat([number(4, Buffer.concat(parts).length), ...parts]);

/** Joins a group that has offsets and no members, in a cluster of one node. Returns the function that leaves it. */
export async function holdPartition(cluster: Cluster, group: string, topic: string, clientId: string) {
  const [host, port] = cluster.bootstrap.split(":");
  const call = async (key: number, ...fields: Buffer[]) => {
    const socket = connect(Number(port), host);
    socket.write(sized(number(2, key), number(2, 0), number(4, 1), text(clientId), text(group), ...fields));
    let answer = Buffer.alloc(0);
    while (answer.length < 4 || answer.length < 4 + answer.readInt32BE()) {
      answer = Buffer.concat([answer, ...(await once(socket, "data"))]);
    }
    socket.destroy();
    if (answer.readInt16BE(8)) throw new Error(`request ${key} failed with error ${answer.readInt16BE(8)}`);
    return answer.subarray(10);
  };
  const [version, one, none] = [number(2, 0), number(4, 1), number(4, -1)];
  const subscription = sized(version, one, text(topic), none);
  const joined = await call(
    JOIN_GROUP,
    number(4, SESSION_MS),
    text(""),
    text("consumer"),
    one,
    text("range"),
    subscription,
  );
  // The generation and the protocol are followed by the leader's id, which is this member's.
  const rest = joined.subarray(4 + text("range").length);
  const id = rest.subarray(0, 2 + rest.readInt16BE());
  await call(SYNC_GROUP, joined.subarray(0, 4), id, one, id, sized(version, one, text(topic), one, number(4, 0), none));
  return () => call(LEAVE_GROUP, id);
}
