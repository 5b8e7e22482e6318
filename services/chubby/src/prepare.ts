/** The lock service on a node: the replicated cell, its calls on the HTTP port, and its names over DNS. */

import { Cell } from "@quorate/chubby-protocol";
import { readTextFile } from "@quorate/net/text-file";
import {
  done,
  heapBudget,
  lockView,
  operation,
  type PreparedService,
  refused,
  type ServiceHost,
} from "@quorate/service";
import { reasonOf, ServerError } from "@quorate/service/settings";
import * as v from "valibot";

import type { Caller } from "./gateway/call-port.ts";
import { heldLocks } from "./gateway/held-locks.ts";
import { Identities } from "./gateway/identities.ts";
import { NameServer } from "./gateway/name-server.ts";
import { CELL_BYTES, ChubbyServer } from "./gateway/server.ts";
import type { ChubbySettings } from "./settings.ts";

export function prepare(host: ServiceHost, settings: ChubbySettings): PreparedService {
  const { node, logger, clock } = host;
  const identities = identitiesOf(settings);
  const cell = new Cell();
  const group = node.replicate({ ...host.group, machine: cell, quotaBytes: CELL_BYTES });
  const onError = (error: unknown): void => logger.error({ err: error }, "a call has failed");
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
      lockView<Caller>(group.name, {
        whenReadable: (then) => server.whenReadable((is) => then(is && group.fault === "")),
        readerOf: ({ socket, headers: { authorization } }) => ({ socket, authorization }),
        // A client that the cell does not admit sees no locks.
        locks: (caller, query) =>
          heldLocks(identities.admits(caller) ? cell : new Cell(), identities.of(caller), query),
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

/** @throws ServerError if the file of tokens cannot be used. */
function identitiesOf({ chubbyTokensFile: file, chubbyAnonymous }: ChubbySettings): Identities {
  const admitsAnonymous = chubbyAnonymous === "" ? file === "" : chubbyAnonymous === "allow";
  try {
    return new Identities(file === "" ? "" : readTextFile(file), admitsAnonymous);
  } catch (error) {
    throw new ServerError({ code: "settings", reason: `--chubby-tokens-file ${file}: ${reasonOf(error)}` }, error);
  }
}

export function machine(): Cell {
  return new Cell();
}
