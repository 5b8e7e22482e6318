/**
 * Tries every route and call of every port in every role, and compares the outcome with the access rules that the node
 * and its services declare.
 */

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import tls from "node:tls";

import { parseAddress } from "@quorate/net";
import { type AccessTable, byStatus, OPERATOR_TOKEN, pathsAt, ROLES, type RouteSet } from "@quorate/testkit/access";
import { Authority } from "@quorate/testkit/authority";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { labRoutes } from "./http/pages.ts";
import { type Addresses, RunningNode } from "./running-node.ts";
import * as services from "./services.ts";
import { nodeSettings } from "./settings/node-settings.ts";

const NODE_RULES = {
  anonymous: `/ /health /status /history /cluster /cluster/history /metrics
    ${labRoutes("/lab/")
      .map(([file]) => file)
      .join(" ")}`,
  operator: `/backup /consensus/move /consensus/refresh /members/add /members/promote /members/resume /members/step-down /members/remove /members/update
    /members/claim /consensus/defrag`,
};
/** An independent node has backups, and tells an operator who tries to change its members why it has none. */
const INDEPENDENT_RULES = {
  anonymous: NODE_RULES.anonymous,
  operator: "/backup /members/add /members/promote /members/step-down /members/remove /members/update /members/claim",
};

function filesOf(t: TestContext): (content: string) => string {
  const directory = temporaryDirectory(t);
  return (content) => {
    const file = path.join(directory, randomUUID());
    fs.writeFileSync(file, content, { mode: 0o600 });
    return file;
  };
}

function start(
  t: TestContext,
  flags: object,
  further: ReadonlyMap<string, object | undefined> = new Map(),
): Promise<Addresses> {
  const place = { name: "n1", dataDir: temporaryDirectory(t), portBase: 0 };
  const settings = nodeSettings({ flags: { ...place, services: "all", chain: "dev", logLevel: "fatal", ...flags } });
  const serviceSettings = new Map(settings.serviceSettings);
  for (const [name, more] of further) serviceSettings.set(name, { ...serviceSettings.get(name), ...more });
  const node = new RunningNode({ settings: { ...settings, serviceSettings }, onFatal: assert.ifError });
  atEnd(t, () => node.stop());
  return node.start();
}

interface Declared {
  readonly service: string;
  /** The export name of the access table in the service's `access.fixture` module. */
  readonly name: string;
  readonly table: AccessTable;
}

/** Loads a service's access tables from its fixture. A service without routes and ports needs no fixture. */
async function tablesOf(service: string): Promise<readonly Declared[]> {
  const file = new URL("access.fixture.js", import.meta.resolve(`@quorate/${service}/service`));
  if (!fs.existsSync(file)) return [];
  const tables = (await import(file.href)) as Record<string, AccessTable>;
  return Object.entries(tables).map(([name, table]) => ({ service, name, table }));
}

/**
 * Finds the routes of a node's HTTP port by requesting an unknown path. The port's routers for plain requests and for
 * WebSockets both list their paths in the error response.
 */
async function ownRoutes(address: string): Promise<readonly RouteSet[]> {
  const headers = { connection: "upgrade", upgrade: "websocket" };
  const [refusal] = await once(http.get(`http://${address}/unknown`, { headers }), "response");
  const upgrades = (await text(refusal as http.IncomingMessage)).match(/(?<= )\/\S*/g) ?? [];
  const admits = byStatus(address);
  const status = (await (await fetch(`http://${address}/status`)).json()) as {
    groups: unknown[];
    independence?: string;
  };
  // A member that runs no replicated service offers no built-in operations.
  const ofMember = status.groups.length > 0 ? NODE_RULES : { anonymous: NODE_RULES.anonymous };
  const rules = status.independence === undefined ? ofMember : INDEPENDENT_RULES;
  return [
    { port: "http", routes: await pathsAt(address), rules, admits },
    { port: "http websocket", routes: upgrades, rules: {}, admits },
  ];
}

function rulesOf({ rules }: RouteSet): readonly (readonly [route: string, lowest: string])[] {
  return Object.entries(rules).flatMap(([lowest, names]) => {
    return names
      .trim()
      .split(/\s+/)
      .map((route) => [route, lowest] as const);
  });
}

async function violationsOf(set: RouteSet): Promise<readonly string[]> {
  const violations: string[] = [];
  for (const [route, lowest] of rulesOf(set)) {
    let isAllowed = false;
    for (const role of ROLES) {
      isAllowed ||= role === lowest;
      const found = await set.admits(route, role).catch(String);
      if (found !== isAllowed) violations.push(`${route} as ${role}: ${found}, not ${isAllowed}`);
    }
  }
  return violations;
}

async function walk(t: TestContext, running: string, declared: readonly Declared[]): Promise<void> {
  // Run Ethereum in the main thread. Its access table finds the RPC methods by spying on the dispatcher, which does not
  // work across threads.
  Object.assign(services.ethereum, { hasThread: false });
  atEnd(t, () => void Object.assign(services.ethereum, { hasThread: true }));
  const file = filesOf(t);
  const tables = declared.map(({ table }) => table(t, file));
  const flags = Object.fromEntries(tables.flatMap((table) => Object.entries(table.flags ?? {})));
  const addresses = await start(
    t,
    { ...flags, services: running, operatorTokenFile: file(OPERATOR_TOKEN) },
    new Map(declared.map(({ service }, at) => [service, tables[at]!.settings])),
  );
  await until(async () => (await fetch(`http://${addresses["http"]}/health`)).ok);
  const opened = await Promise.all(tables.map((table) => table.open(addresses)));
  const sets = [...(await ownRoutes(addresses["http"]!)), ...opened.flat()];

  await t.test("each port and route has a rule, and each rule a route", () => {
    // The peer ports have no routes. They are for other nodes, which authenticate with their own certificates or keys.
    const ports = new Set(["peer", "ethereum-peer", ...sets.map(({ port }) => port.split(" ")[0])]);
    const served = sets.flatMap(({ port, routes = [] }) => Array.from(routes, (route) => `${port} ${route}`));
    const ruled = sets.flatMap((set) => rulesOf(set).map(([route]) => `${set.port} ${route}`));
    const missing = [
      ...Object.keys(addresses).filter((port) => !ports.has(port)),
      ...served.filter((route) => !ruled.includes(route)),
    ];
    assert.equal(missing.length, 0, `no rule in a service's src/access.fixture.ts for:\n${missing.join("\n")}`);
    assert.deepEqual(
      ruled.filter((route) => !served.includes(route)),
      [],
    );
    t.diagnostic(`${served.length} routes`);
  });
  for (const set of sets) {
    await t.test(set.port, async () => assert.equal((await violationsOf(set)).join("\n"), ""));
  }
}

const all = (await Promise.all(Object.values(services).map(({ name }) => tablesOf(name)))).flat();
const common = all.filter(({ name }) => name === "access");

test("each route of each port admits the roles that its rule names, and no others", (t) => walk(t, "all", common));

for (const variant of all.filter((each) => !common.includes(each))) {
  test(`the routes of ${variant.service} follow their rules in the variant ${variant.name}`, (t) =>
    walk(t, variant.service, [variant]));
}

test("with certificates for peers only, a stranger cannot name a member that was added by its address", async (t) => {
  const file = filesOf(t);
  const authority = new Authority("authority");
  const { cert, key } = authority.issue({ names: ["n1", "127.0.0.1"] });
  const files = { peerCertFile: file(cert), peerKeyFile: file(key), peerTrustedCaFile: file(authority.pem) };
  const operatorTokenFile = file(OPERATOR_TOKEN);
  const addresses = await start(t, { ...files, operatorTokenFile, services: "etcd", insecure: true });
  const admits = byStatus(addresses["http"]!);
  assert.equal(await admits("/members/claim", "anonymous"), false);
  assert.equal(await admits("/members/claim", "operator"), true);
});

test("a node that requires certificates serves no client without one, even on its own machine", async (t) => {
  const file = filesOf(t);
  const authority = new Authority("authority");
  const { cert, key } = authority.issue({ names: ["n1", "127.0.0.1"] });
  const files = { certFile: file(cert), keyFile: file(key), trustedCaFile: file(authority.pem) };
  const addresses = await start(t, { ...files, clientCertAuth: true, documentsAnonymous: true });
  for (const [port, address] of Object.entries(addresses)) {
    // DNS has no credentials, and serves only files that every client may read.
    if (port === "peer" || port === "dns") continue;
    const socket = tls.connect({ ...parseAddress(address)!, ca: authority.pem }).resume();
    await assert.rejects(once(socket, "close"), /certificate required/, port);
  }
});
