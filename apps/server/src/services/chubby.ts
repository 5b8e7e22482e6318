/** The lock service on a node: the replicated cell, its calls on the HTTP port, and its names over DNS. */

import { readFileSync } from "node:fs";

import { ChubbyServer, Identities, NameServer } from "@quorate/chubby";
import { Cell } from "@quorate/locks";
import * as v from "valibot";

import { done, operation, refused } from "../http/operations.ts";
import type { PreparedService, ServiceHost } from "../service.ts";
import type { ChubbySettings } from "./catalogue.ts";

export function prepareChubby(
  host: ServiceHost,
  { chubbyTokensFile }: ChubbySettings,
): PreparedService {
  const { node, logger } = host;
  const cell = new Cell();
  const group = node.replicate({ ...host.group, machine: cell });
  const tokens = chubbyTokensFile === "" ? "" : readFileSync(chubbyTokensFile, "utf8");
  const onError = (error: unknown): void => logger.error({ err: error }, "a call has failed");
  const server = new ChubbyServer({ group, cell, identities: new Identities(tokens), onError });
  const names = new NameServer(cell);
  return {
    listen: async () => ({ dns: await names.listen(host.listenAt("dns")) }),
    close: async () => {
      server.close();
      await names.close();
    },
    stats: () => server.stats(),
    size: () => server.size,
    locks: () => server.locks(),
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
