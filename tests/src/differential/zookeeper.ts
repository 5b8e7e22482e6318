/**
 * Random requests of two ZooKeeper sessions, below a new root. Consecutive requests of a session are pipelined. An answer
 * includes the watch events that arrived before it, and names a zxid by the request that first returned it.
 */

import { randomUUID } from "node:crypto";

import * as zk from "@quorate/zookeeper/client";

import type { Dice } from "./dice.ts";
import { pipeline, type Protocol } from "./driver.ts";

/** Names of the operations with their numbers on the wire. */
const OPS = {
  create: 1,
  delete: 2,
  exists: 3,
  getData: 4,
  setData: 5,
  getAcl: 6,
  setAcl: 7,
  getChildren: 8,
  sync: 9,
  getChildren2: 12,
  check: 13,
  multi: 14,
  create2: 15,
  checkWatches: 17,
  removeWatches: 18,
  getEphemerals: 103,
  getAllChildrenNumber: 104,
  addWatch: 106,
};

/** Calls that are not pipelined. */
const ALONE = new Set(["close", "setAcl"]);

/** The fields of the record after its path. `permissions` stands for an access control list. */
type Field = string | number | boolean | { readonly permissions: number };
type Single = readonly [keyof typeof OPS, path: string, ...Field[]];
type Call = Single | readonly ["multi", readonly Single[]] | readonly ["close"];
type Request = readonly [session: number, Call];
type Body = zk.Reply["body"];

export const zookeeper: Protocol<Request> = {
  generate(dice) {
    let session = 0;
    return dice.list(20, 60, () => {
      if (dice.below(5) === 0) session = 1 - session;
      return [session, call(dice)];
    });
  },

  async play(endpoint, requests) {
    const root = `/${randomUUID()}`;
    const sessions = [await open(endpoint), await open(endpoint)];
    const { zxid } = await sessions[0]!.connection.request(zk.create(root));
    const zxids = new Map([[zxid, -1]]);
    const overlaps = ([a, [x]]: Request, [b, [y]]: Request) =>
      a === b && !ALONE.has(x) && !ALONE.has(y);
    const answers = await pipeline(requests, overlaps, async ([session, call], index) => {
      const { connection, events } = sessions[session]!;
      if (call[0] === "close") {
        await connection.endSession();
        sessions[session] = await open(endpoint);
        return "closed";
      }
      const { code, zxid, body } = await connection.request(encode(root, call));
      if (!zxids.has(zxid)) zxids.set(zxid, index);
      return {
        code,
        events: events.splice(0).toSorted(),
        result: code === 0 ? result(OPS[call[0]], body) : undefined,
      };
    });
    for (const { connection } of sessions) await connection.endSession();
    return JSON.parse(JSON.stringify(answers).replaceAll(root, ""), (name, value) => {
      if (name.endsWith("zxid")) return zxids.get(value) ?? "end of a session";
      return /time$|Owner$/.test(name) ? value !== 0 : value;
    });
  },
};

function call(dice: Dice): Call {
  if (dice.below(40) === 0) return ["close"];
  const rare = dice.pick<Call[]>(
    [dice.pick("getAcl", "sync", "getEphemerals", "getAllChildrenNumber"), path(dice)],
    [dice.pick("checkWatches", "removeWatches"), path(dice), 1 + dice.below(5)],
    ["addWatch", path(dice), dice.below(2)],
    ["setAcl", path(dice), { permissions: dice.below(32) }, version(dice)],
  );
  const read: Call = [
    dice.pick("exists", "getData", "getChildren", "getChildren2"),
    path(dice),
    dice.pick(true, false),
  ];
  const part = (): Single =>
    dice.below(4) === 0 ? ["check", path(dice), version(dice)] : write(dice);
  return dice.pick<Call[]>(write(dice), write(dice), write(dice), read, read, rare, [
    "multi",
    dice.list(0, 3, part),
  ]);
}

function write(dice: Dice): Single {
  const data = dice.pick("", "x", "yy");
  const permissions = dice.below(8) === 0 ? dice.below(32) : 31;
  const flags = dice.pick(0, 0, 0, 0, 1, 2, 3);
  const create: Single = [dice.pick("create", "create2"), path(dice), data, { permissions }, flags];
  return dice.pick<Single[]>(
    create,
    create,
    ["setData", path(dice), data, version(dice)],
    ["delete", path(dice), version(dice)],
  );
}

function path(dice: Dice): string {
  if (dice.below(30) === 0) return dice.pick("/a/", "/a//b", "/a/.");
  return dice.pick("/a", "/a", "/a", "/b", "/a/b", "/a/c", "/a/b/c");
}

function version(dice: Dice): number {
  return dice.pick(-1, -1, 0, 1);
}

async function open(endpoint: string) {
  const events: string[] = [];
  const { connection } = await zk.ClientConnection.open(endpoint, {
    sessionMs: 30_000,
    timeoutMs: 30_000,
    lastZxid: 0,
    // Replies arrive through promises, so events take the same queue.
    onEvent: (path, type) => queueMicrotask(() => events.push(`${type} ${path}`)),
    onClose: () => {},
  });
  return { connection, events };
}

function encode(
  root: string,
  [name, path, ...fields]: Exclude<Call, readonly ["close"]>,
): zk.Operation {
  if (typeof path !== "string") return zk.multi(...path.map((part) => encode(root, part)));
  return zk.operation(OPS[name], (out) => {
    for (const field of [root + path, ...fields]) {
      if (typeof field === "string") out.text(field);
      else if (typeof field === "number") out.int(field);
      else if (typeof field === "boolean") out.boolean(field);
      else zk.writeAcl(out, [{ ...field, scheme: "world", id: "anyone" }]);
    }
  });
}

function result(op: number, body: Body): unknown {
  switch (op) {
    case OPS.create:
    case OPS.sync:
      return body.text();
    case OPS.create2:
      return [body.text(), zk.readStat(body)];
    case OPS.exists:
    case OPS.setData:
    case OPS.setAcl:
      return zk.readStat(body);
    case OPS.getData:
      return zk.readNode(body);
    case OPS.getAcl:
      return [body.vector(() => [body.int(), body.text(), body.text()]), zk.readStat(body)];
    case OPS.getChildren:
    case OPS.getEphemerals:
      return zk.readChildren(body).toSorted();
    case OPS.getChildren2:
      return [zk.readChildren(body).toSorted(), zk.readStat(body)];
    case OPS.getAllChildrenNumber:
      return body.int();
    case OPS.multi:
      return [...parts(body)];
    default:
      return "done";
  }
}

function* parts(body: Body): Generator {
  for (;;) {
    const [op, isDone] = [body.int(), body.boolean(), body.int()];
    if (isDone) return;
    yield op === -1 ? body.int() : result(op, body);
  }
}
