/** Serf's internal queries: key operations on all members, and conflicts of names. */

import type { Address, Name } from "../swim/member.ts";
import type { Wire } from "../wire.ts";
import type { KeyAnswer, KeyOperation } from "./messages.ts";
import type { KeyOutcome, QueryRequest } from "./vocabulary.ts";

/** The name prefix of internal queries. Users cannot send such queries, except for `_serf_ping`. */
export const INTERNAL = "_serf_";

export function internalQuery(name: string, payload: Uint8Array): QueryRequest {
  return {
    type: "query",
    name: `${INTERNAL}${name}`,
    payload,
    filters: [],
    ack: false,
    relayFactor: 0,
    timeoutMs: undefined,
  };
}

const KEY_OPERATIONS = ["install", "use", "remove", "list"] as const;

/** Returns the name of the internal query for a keyring operation, without the `_serf_` prefix. */
export function keyQueryName(operation: KeyOperation): string {
  return operation === "list" ? "list-keys" : `${operation}-key`;
}

export function keyOperationOf(queryName: string): KeyOperation | undefined {
  return KEY_OPERATIONS.find((operation) => keyQueryName(operation) === queryName);
}

/**
 * Sums up the members' responses to a key operation.
 * @param nodes - Number of members that could respond.
 */
export function keyOutcome(wire: Wire, nodes: number, payloads: ReadonlyMap<Name, Uint8Array>): KeyOutcome {
  const messages: [Name, string][] = [];
  const keys = new Map<string, number>();
  const primaryKeys = new Map<string, number>();
  let errors = 0;
  for (const [node, payload] of payloads) {
    const answer = wire.unpackKeyAnswer(payload);
    if (answer?.result !== true) errors++;
    if (answer === undefined) messages.push([node, "the response cannot be read"]);
    else if (answer.message !== "") messages.push([node, answer.message]);
    for (const key of answer?.keys ?? []) keys.set(key, (keys.get(key) ?? 0) + 1);
    const primary = answer?.primaryKey ?? "";
    if (primary !== "") primaryKeys.set(primary, (primaryKeys.get(primary) ?? 0) + 1);
  }
  return { nodes, responses: payloads.size, errors, messages, keys: [...keys], primaryKeys: [...primaryKeys] };
}

/** Encodes a response to a key query, with as many keys as fit into `maxBytes`. */
export function packKeyAnswer(wire: Wire, answer: KeyAnswer, maxBytes: number): Uint8Array {
  const total = answer.keys.length;
  let { keys, message } = answer;
  for (;;) {
    const payload = wire.packKeyAnswer({ ...answer, keys, message });
    if (payload.length <= maxBytes || keys.length === 0) return payload;
    keys = keys.slice(0, -1);
    message = `truncated key list response, showing first ${keys.length} of ${total} keys`;
  }
}

/**
 * Counts the members' answers about which address owns a name that two nodes claim (gossip-G55). Returns `undefined` if
 * the majority names this node, whose address is `self`, or if nobody has answered. Otherwise this node has lost, and
 * the result is the rival's address.
 */
export function nameOwner(wire: Wire, self: Address, payloads: Iterable<Uint8Array>): Address | undefined {
  const addresses: Address[] = [];
  for (const payload of payloads) {
    const member = wire.unpackConflict(payload);
    if (member !== undefined) addresses.push(member.address);
  }
  const own = addresses.filter((address) => address === self).length;
  if (own > addresses.length / 2) return undefined;
  return addresses.find((address) => address !== self);
}
