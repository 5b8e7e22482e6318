/**
 * Generates and plays random requests from two ZooKeeper sessions, under a fresh root znode. A session's consecutive
 * requests are pipelined. Each response includes the watch events that arrived before it. A zxid is replaced by the
 * request that first returned it, so that servers can be compared.
 */

import { randomUUID } from "node:crypto";

import { within } from "@quorate/testkit/wait";
import * as zk from "@quorate/zookeeper/client";

import { pipeline, type Protocol } from "./driver.ts";
import { type Call, Calls, type Field, LOGIN, OPS, ROOT } from "./zookeeper-calls.ts";

/** Calls that are not pipelined. The last two end the connection. */
const ALONE = new Set(["close", "setAcl", "unknown", "check"]);

type Request = readonly [session: number, Call];
type Body = zk.Reply["body"];

export const zookeeper: Protocol<Request> = {
  generate(dice) {
    const theme = dice.pick("ordinary", "paths", "access", "modes", "watches", "quotas");
    const calls = new Calls(dice, theme);
    let session = 0;
    return [...calls.first(), ...dice.list(20, 60, () => calls.next())].map((call) => {
      // In test cases about quotas, switch sessions after every request, so that nothing is pipelined. ZooKeeper counts
      // only committed writes against a quota, so pipelining would make its answers depend on timing.
      if (theme === "quotas" || dice.below(5) === 0) session = 1 - session;
      return [session, call];
    });
  },

  async play(endpoint, requests) {
    const root = `/${randomUUID()}`;
    const sessions = [await open(endpoint, 0), await open(endpoint, 1)];
    const { zxid } = await sessions[0]!.connection.request(zk.create(root));
    const zxids = new Map([[zxid, -1]]);
    const overlaps = ([a, [x]]: Request, [b, [y]]: Request) => a === b && !ALONE.has(x) && !ALONE.has(y);
    const answers = await pipeline(requests, overlaps, async ([session, call], index) => {
      const { connection, events, key, closed } = sessions[session]!;
      if (call[0] === "close") {
        await connection.endSession();
        sessions[session] = await open(endpoint, session);
        return "closed";
      }
      const { code, zxid, body } = await connection.request(encode(root, call));
      if (!zxids.has(zxid)) zxids.set(zxid, index);
      if (code === zk.Code.unimplemented) {
        await within("the server closes the connection", closed);
        sessions[session] = await open(endpoint, session, key);
      }
      return { code, events: events.splice(0).toSorted(), result: code === 0 ? result(OPS[call[0]], body) : undefined };
    });
    for (const { connection } of sessions) await connection.endSession();
    // ZooKeeper's session ids are bigints, which JSON lacks. Rounding is harmless, because they are only compared with
    // zero.
    const json = JSON.stringify(answers, (_, value: unknown) => (typeof value === "bigint" ? Number(value) : value));
    return JSON.parse(json.replaceAll(root, ROOT), (name, value) => {
      if (name.endsWith("zxid")) return value === 0 ? 0 : (zxids.get(value) ?? "end of a session");
      return /time$|Owner$/.test(name) ? value !== 0 : value;
    });
  },
};

async function open(endpoint: string, number: number, session?: zk.SessionKey) {
  const events: string[] = [];
  const { promise: closed, resolve: onClose } = Promise.withResolvers<void>();
  const { connection, session: key } = await zk.ClientConnection.open(endpoint, {
    session,
    login: number === 1 ? LOGIN : undefined,
    sessionMs: 30_000,
    timeoutMs: 30_000,
    lastZxid: 0,
    // Replies are delivered through promises, so put events on the same microtask queue to keep both in order.
    onEvent: (path, type) => queueMicrotask(() => events.push(`${type} ${path}`)),
    onClose,
  });
  return { connection, events, key, closed };
}

function encode(root: string, call: Exclude<Call, readonly ["close"]>): zk.Operation {
  const [name, ...fields] = call;
  if (call[0] === "multi" || call[0] === "multiRead") {
    return { ...zk.multi(...call[1].map((part) => encode(root, part))), op: OPS[name] };
  }
  const rooted = (text: string): string => text.replace(ROOT, root);
  return zk.operation(OPS[name], (out) => {
    // The cast is safe because only the two calls handled above have fields of other types.
    for (const field of fields as Field[]) {
      if (field === null) out.binary(undefined);
      else if (typeof field === "string") out.text(rooted(field));
      else if (typeof field === "number") out.int(field);
      else if (typeof field === "boolean") out.boolean(field);
      else if ("long" in field) out.long(field.long);
      else if ("paths" in field) out.vector(field.paths, (_, path) => out.text(rooted(path)));
      else zk.writeAcl(out, field.acl.map(aclEntry));
    }
  });
}

function aclEntry(text: string) {
  const [, permissions, scheme, id] = /^(\S+) (\w*):(.*)/.exec(text)!;
  return { permissions: Number(permissions), scheme: scheme!, id: id! };
}

function result(op: number, body: Body): unknown {
  switch (op) {
    case OPS.create:
    case OPS.sync:
      return body.text();
    case OPS.create2:
    case OPS.createContainer:
    case OPS.createTtl:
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
    case OPS.whoAmI:
      return body.vector(() => `${body.text()}:${body.text()}`).toSorted();
    case OPS.multi:
    case OPS.multiRead:
      return [...parts(body)];
    default:
      return "done";
  }
}

function* parts(body: Body): Generator {
  for (;;) {
    const [op, isDone] = [body.int(), body.boolean(), body.int()];
    if (isDone) return;
    yield op === -1 ? body.int() : [op, result(op, body)];
  }
}
