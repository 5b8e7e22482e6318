/**
 * Generates random requests for etcd's KV, Lease and Watch services. Revisions are relative to the start of the test
 * case. Only reads are sent concurrently, because gRPC does not keep concurrent calls in order.
 */

import { on } from "node:events";

import { Etcd3, type IWatchResponse } from "etcd3";

import type { Dice } from "./dice.ts";
import { pipeline, type Protocol } from "./driver.ts";

type Call =
  | "put"
  | "range"
  | "deleteRange"
  | "txn"
  | "compact"
  | "leaseGrant"
  | "leaseRevoke"
  | "leaseTimeToLive"
  | "watch";
type Request = readonly [Call, object];

const KEYS = ["a", "ab", "b", "c"];
const LEASES = [1, 2];
const BYTES = new Set(["key", "range_end", "value"]);
/** Fields that differ between two servers of the same kind. */
const OWN = new Set(["cluster_id", "member_id", "raft_term"]);
const ALL = { key: Buffer.of(0), range_end: Buffer.of(0) };

export const etcd: Protocol<Request> = {
  generate: (dice) => dice.list(10, 30, () => request(dice)),

  async play(endpoint, requests) {
    const client = new Etcd3({ hosts: `http://${endpoint}` });
    try {
      const base = await reset(client);
      const watches: (() => Promise<void>)[] = [];
      const drain = async (): Promise<void> => {
        for (const finish of watches.splice(0)) await finish();
      };
      const answers = await pipeline(
        requests,
        ([a], [b]) => a === "range" && b === "range",
        async ([call, fields]) => {
          const message = encode(fields, base);
          if (call === "watch") return watch(client, message, watches);
          // Drain the watchers first, because a compaction would race with watchers that are still catching up.
          if (call === "compact") await drain();
          const sent =
            call === "leaseGrant" || call === "leaseRevoke" || call === "leaseTimeToLive"
              ? client.leaseClient[call](message)
              : client.kv[call](message);
          return sent.catch((error: Error) => error.message);
        },
      );
      await drain();
      return decode(answers, base);
    } finally {
      client.close();
    }
  },
};

function request(dice: Dice): Request {
  const ID = dice.pick(...LEASES);
  const filters = [dice.pick("Noput", "Nodelete")];
  const options = dice.some(2, { start_revision: 1 + dice.below(3), prev_kv: true, filters });
  const rare = dice.pick<Request[]>(
    ["compact", { revision: revision(dice), physical: true }],
    ["leaseGrant", { ID, TTL: 600 }],
    ["leaseRevoke", { ID }],
    ["leaseTimeToLive", { ID, keys: true }],
    ["watch", { ...span(dice), ...options }],
  );
  return dice.pick<Request[]>(
    rare,
    rare,
    ["put", put(dice)],
    ["put", put(dice)],
    ["put", put(dice)],
    ["range", range(dice)],
    ["range", range(dice)],
    ["deleteRange", deletion(dice)],
    ["txn", transaction(dice, true)],
  );
}

function revision(dice: Dice): number {
  return 1 + dice.below(8);
}

function span(dice: Dice): object {
  return { key: dice.pick(...KEYS), ...dice.some(2, { range_end: dice.pick("\0", "\0", "b", "c") }) };
}

function put(dice: Dice): object {
  return {
    key: dice.pick(...KEYS),
    value: dice.pick("", "x", "y"),
    ...dice.some(4, { prev_kv: true, lease: dice.pick(...LEASES) }),
    ...dice.some(20, { key: "", ignore_value: true, ignore_lease: true }),
  };
}

function deletion(dice: Dice): object {
  return { ...span(dice), ...dice.some(2, { prev_kv: true }) };
}

function range(dice: Dice): object {
  const bound = `${dice.pick("min", "max")}_${dice.pick("mod", "create")}_revision`;
  return {
    ...span(dice),
    ...dice.some(3, { limit: dice.below(3), sort_order: dice.below(3), sort_target: dice.below(5) }),
    ...dice.some(6, {
      revision: revision(dice),
      [bound]: revision(dice),
      keys_only: true,
      count_only: true,
      serializable: true,
    }),
  };
}

function transaction(dice: Dice, mayNest: boolean): object {
  const compare = (): object => ({
    ...span(dice),
    result: dice.below(4),
    ...dice.pick(
      { target: 0, version: dice.below(3) },
      { target: 1, create_revision: dice.below(6) },
      { target: 2, mod_revision: dice.below(6) },
      { target: 3, value: dice.pick("", "x") },
      { target: 4, lease: dice.below(3) },
    ),
  });
  const operation = (): object => {
    if (mayNest && dice.below(6) === 0) return { request_txn: transaction(dice, false) };
    return dice.pick(
      { request_put: put(dice) },
      { request_range: range(dice) },
      { request_delete_range: deletion(dice) },
    );
  };
  return {
    compare: dice.list(0, 2, compare),
    success: dice.list(0, 3, operation),
    failure: dice.list(0, 2, operation),
  };
}

/** Resets the server to no keys and one lease. Returns the current revision. */
async function reset({ kv, leaseClient }: Etcd3): Promise<number> {
  for (const { ID } of (await leaseClient.leaseLeases()).leases) await leaseClient.leaseRevoke({ ID });
  await leaseClient.leaseGrant({ ID: 1, TTL: 600 });
  return Number((await kv.deleteRange(ALL)).header.revision);
}

/**
 * Starts a watch and returns a list for its events. It adds a function to `watches` that, when called, fills the list
 * with all events so far.
 */
async function watch(
  { kv, watchClient }: Etcd3,
  create: { readonly key: Buffer },
  watches: (() => Promise<void>)[],
): Promise<unknown> {
  const stream = await watchClient.watch();
  const responses = on(stream as never, "data");
  const next = async (): Promise<IWatchResponse> => (await responses.next()).value![0];
  stream.on("error", () => {}).write({ create_request: create });
  const created = await next();
  if (created.canceled) {
    stream.cancel();
    return created.cancel_reason;
  }
  const events: unknown[] = [];
  watches.push(async () => {
    // Write a put and a delete as end markers, so that we know when all events have arrived. Whatever the watch's
    // filter, one of the two gets through. Both come after any start revision that a test case can choose.
    const { key } = create;
    for (let i = 0; i < 2; i++) await kv.put({ key });
    const end = Number((await kv.put({ key })).header.revision);
    await kv.deleteRange({ key });
    for (let isDone = false; !isDone;) {
      const { events: all, canceled, compact_revision } = await next();
      const earlier = all.filter((event) => Number(event.kv.mod_revision) < end);
      events.push(...(canceled ? [{ compact_revision }] : earlier));
      isDone = canceled || earlier.length < all.length;
    }
    stream.cancel();
  });
  return events;
}

/**
 * Converts generated fields into a request message for any call: byte fields become buffers, and revisions are offset
 * by `base`.
 */
function encode(fields: object, base: number): never {
  return JSON.parse(JSON.stringify(fields), (name, value) => {
    if (BYTES.has(name)) return Buffer.from(value);
    return name.endsWith("revision") && value > 0 ? value + base : value;
  }) as never;
}

function decode(answers: readonly unknown[], base: number): readonly unknown[] {
  return JSON.parse(JSON.stringify(answers), (name, value) => {
    if (value?.type === "Buffer") return Buffer.from(value.data).toString();
    if (name.endsWith("revision")) return Number(value) === 0 ? "none" : value - base;
    if (name === "TTL") return Math.sign(value);
    // Sort a lease's keys, because servers return them in no particular order.
    if (name === "keys") return (value as string[]).toSorted();
    return OWN.has(name) ? undefined : value;
  });
}
