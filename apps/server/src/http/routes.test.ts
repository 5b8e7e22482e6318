import assert from "node:assert/strict";
import { test } from "node:test";

import { HttpPort } from "@quorate/http";
import { formatAddress } from "@quorate/net";

import { operatorRules } from "../operators.ts";
import { routes } from "./routes.ts";

const unused = (): never => assert.fail("only the health is requested here");

test("a service that stalls fails the health check, unless the check excludes it or is local", async (t) => {
  const handler = routes({
    reporter: {
      phase: "serving",
      reason: "",
      differences: [],
      failures: {},
      confirmedReason: async (excluded?: readonly string[]) =>
        excluded?.includes("ethereum") ? "" : "ethereum stalls",
      alarms: () => new Map(),
      report: unused,
    },
    history: { read: unused },
    view: { report: unused, histories: unused },
    registry: { contentType: "text/plain; version=0.0.4; charset=utf-8", metrics: unused },
    serviceChanges: () => 0,
    serviceRoutes: () => [],
    views: () => [],
    areViewsOpen: true,
    operations: () => [],
    rules: operatorRules({ clientTls: undefined, operators: [], operatorTokenFile: "" }, assert.fail),
    hostNames: () => [],
  });
  const port = new HttpPort({ handler });
  const address = formatAddress(await port.listen({ host: "127.0.0.1", port: 0 }));
  t.after(() => port.close());
  const queries = ["", "?exclude=etcd", "?exclude=NOSPACE&exclude=ethereum", "?serializable=true"];
  const statuses = queries.map(async (query) => (await fetch(`http://${address}/health${query}`)).status);
  assert.deepEqual(await Promise.all(statuses), [503, 503, 200, 200]);
});
