/** The lock service on a node: the replicated cell, its calls on the HTTP port, and its names over DNS. */

import { readFileSync } from "node:fs";

import { Cell } from "@quorate/chubby-protocol";
import {
  done,
  heapBudget,
  lockView,
  operation,
  type PreparedService,
  refused,
  type ServiceHost,
} from "@quorate/service";
import * as v from "valibot";

import { heldLocks } from "./gateway/held-locks.ts";
import { Identities } from "./gateway/identities.ts";
import { NameServer } from "./gateway/name-server.ts";
import { CELL_BYTES, ChubbyServer } from "./gateway/server.ts";
import type { ChubbySettings } from "./settings.ts";

export function prepare(host: ServiceHost, { chubbyTokensFile }: ChubbySettings): PreparedService {
  const { node, logger, clock } = host;
  const cell = new Cell();
  const group = node.replicate({ ...host.group, machine: cell, quotaBytes: CELL_BYTES });
  const tokens = chubbyTokensFile === "" ? "" : readFileSync(chubbyTokensFile, "utf8");
  const onError = (error: unknown): void => logger.error({ err: error }, "a call has failed");
  const identities = new Identities(tokens);
  const server = new ChubbyServer({ group, cell, identities, clock, onError });
  const names = new NameServer(cell, () => group.readFault !== "");
  const leaveHeap = heapBudget.add(() => cell.memoryBytes);
  return {
    listen: async () => ({ dns: await names.listen(host.listenAt("dns")) }),
    close: async (graceMs) => {
      leaveHeap();
      await server.drain(graceMs);
      server.close();
      await names.close();
    },
    stats: () => server.stats(),
    size: () => server.quota.size(),
    views: [
      lockView<readonly string[]>(group.name, {
        whenReadable: (then) => server.whenReadable((is) => then(is && group.fault === "")),
        readerOf: ({ socket, headers: { authorization } }) => identities.of({ socket, authorization }),
        locks: (principals, query) => heldLocks(cell, principals, query),
      }),
    ],
    routes: server.port.routes,
    upgrades: server.port.upgrades,
    operations: [
      operation("/chubby/break", v.strictObject({ path: v.string() }), async ({ path }) => {
        const answer = await server.breakLock(path);
        if (answer.type === "done") return done({});
        if (answer.type === "refused") return refused(409, answer.code, answer.reason);
        const status = answer.type === "unknown" ? 504 : 503;
        return refused(status, answer.type, "this node is not the master of the cell");
      }),
    ],
  };
}

export function machine(): Cell {
  return new Cell();
}
