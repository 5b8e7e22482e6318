import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { test, type TestContext } from "node:test";

import { HttpPort } from "@quorate/http";
import { formatAddress } from "@quorate/net";

import { operatorRules } from "../operators.ts";
import { routes } from "./routes.ts";

const unused = (): never => assert.fail("only the health is requested here");

/** Serves the routes of a node whose Ethereum chain stalls, and returns their address. */
async function serve(t: TestContext, failures: Readonly<Record<string, string>> = {}): Promise<string> {
  const handler = routes({
    reporter: {
      phase: "serving",
      reason: "",
      differences: [],
      failures,
      confirmedReason: async (excluded?: readonly string[]) =>
        excluded?.includes("ethereum") ? "" : "ethereum stalls",
      alarms: () => new Map(),
      report: unused,
    },
    history: { read: unused },
    view: { report: unused, histories: unused },
    registry: { contentType: "text/plain; version=0.0.4; charset=utf-8", metrics: unused },
    outage: () => undefined,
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
  return address;
}

test("a service that stalls fails the health check, unless the check excludes it or is local", async (t) => {
  const address = await serve(t);
  const queries = ["", "?exclude=etcd", "?exclude=NOSPACE&exclude=ethereum", "?serializable=true"];
  const statuses = queries.map(async (query) => (await fetch(`http://${address}/health${query}`)).status);
  assert.deepEqual(await Promise.all(statuses), [503, 503, 200, 200]);
});

test("the image's health check passes while Ethereum stalls, but not once it has failed", async (t) => {
  const dockerfile = fs.readFileSync(new URL("../../../../deploy/Dockerfile", import.meta.url), "utf8");
  const [, script = ""] = /CMD \["node", "-e", "(.*)"\]/.exec(dockerfile) ?? assert.fail("no health check");
  const statusAt = async (address: string): Promise<unknown> => {
    const check = spawn(process.execPath, ["-e", script.replace("127.0.0.1:7500", address)]);
    return (await once(check, "exit"))[0];
  };
  const addresses = [await serve(t), await serve(t, { ethereum: "its thread has ended" })];
  assert.deepEqual(await Promise.all(addresses.map(statusAt)), [0, 1]);
});
