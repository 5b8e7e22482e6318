import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { TlsOptions } from "node:tls";

import type { ClientTls } from "@quorate/calls";
import { HostError } from "@quorate/host";
import { HttpPort, OPERATOR_HEADER, operatorHeaders } from "@quorate/http";
import { formatAddress, PeerWarnings } from "@quorate/net";
import { done, type Operation, operation, refused } from "@quorate/service";
import { Authority } from "@quorate/testkit/authority";
import * as v from "valibot";

import { operatorRules } from "../operators.ts";
import { callOperation } from "./requests.ts";
import { routes } from "./routes.ts";

const CERTIFICATES = new Authority("authority").credentials("127.0.0.1", "n1", "n2", "n3", "n4");

const table = [
  operation("/greet", v.strictObject({ name: v.string() }), async ({ name }) => {
    if (name === "unknown") return refused(409, "unknown", "that name is unknown");
    if (name === "later") throw new HostError({ code: "timeout", afterMs: 5 });
    if (name === "never") {
      throw new HostError({ code: "rejected", reason: "noLeader", definite: true });
    }
    return done({ greeting: `hello, ${name}` });
  }),
];

/**
 * An operation with two kinds of permitted callers: operators, and the node at 127.0.0.1 that the request body names.
 */
const own: Operation = {
  ...operation("/own", v.strictObject({ name: v.string() }), async ({ name }) => done({ name })),
  ownerIn: (body) => [(body as { readonly name: string }).name, "127.0.0.1"],
};

/** Starts a server on which only the operations in `table` work, and resolves to its address. */
async function serve(
  t: TestContext,
  tls?: TlsOptions & { readonly ca: string },
  log: (from: string, text: string) => void = () => {},
  operators: readonly string[] = ["n1"],
  ofLaterServices: readonly Operation[] = [],
): Promise<string> {
  const unused = (): never => assert.fail("only operations are requested here");
  const handler = routes({
    reporter: {
      phase: "serving",
      reason: "",
      differences: [],
      failures: {},
      confirmedReason: unused,
      alarms: unused,
      report: unused,
    },
    history: { read: unused },
    view: { report: unused, histories: unused },
    registry: { contentType: "text/plain; version=0.0.4; charset=utf-8", metrics: unused },
    outage: () => undefined,
    serviceChanges: () => ofLaterServices.length,
    serviceRoutes: () => [],
    views: () => [],
    areViewsOpen: true,
    operations: () => [...table, own, ...ofLaterServices],
    rules: operatorRules({ clientTls: tls, operators, operatorTokenFile: "" }, assert.fail),
    hostNames: () => [],
  });
  const port = new HttpPort({ handler, tls, warnings: new PeerWarnings(log) });
  const address = await port.listen({ host: "127.0.0.1", port: 0 });
  t.after(() => port.close());
  return formatAddress(address);
}

async function post(
  endpoint: string,
  body: string,
  headers: Readonly<Record<string, string>> = { "Content-Type": "application/json" },
): Promise<{ readonly status: number; readonly body: string }> {
  const response = await fetch(`http://${endpoint}/greet`, {
    method: "POST",
    body,
    headers: { ...operatorHeaders(endpoint), ...headers },
  });
  return { status: response.status, body: await response.text() };
}

test("an operation accepts and returns JSON", async (t) => {
  const endpoint = await serve(t);
  const answer = await post(endpoint, '{"name":"n1"}');
  assert.deepEqual([answer.status, JSON.parse(answer.body)], [200, { greeting: "hello, n1" }]);
});

test("a malformed request is rejected with the reason", async (t) => {
  const endpoint = await serve(t);
  const cases: readonly (readonly [string, string, number, RegExp])[] = [
    ["application/json", "{", 400, /the body is not valid JSON/],
    ["application/json", "{}", 400, /\\"name\\": Invalid key/],
    ["application/json", '{"name":7}', 400, /\\"name\\": Invalid type/],
    ["application/json", '{"name":"x","more":1}', 400, /\\"more\\": Invalid key/],
    ["application/json; charset=utf-8", '{"name":"unknown"}', 409, /that name is unknown/],
    ["text/plain", '{"name":"n1"}', 415, /must be JSON/],
    ["application/json", `"${"x".repeat(70_000)}"`, 413, /longer than 65536 bytes/],
  ];
  for (const [type, body, status, words] of cases) {
    const answer = await post(endpoint, body, { "Content-Type": type });
    assert.equal(answer.status, status);
    assert.match(answer.body, words);
  }
  const read = await fetch(`http://${endpoint}/greet`);
  assert.deepEqual([read.status, read.headers.get("allow")], [405, "POST"]);
});

test("an operation is served as soon as its service has started", async (t) => {
  const started: Operation[] = [];
  const endpoint = await serve(t, undefined, undefined, undefined, started);
  const ask = async (): Promise<number> => {
    const request = {
      method: "POST",
      headers: { "Content-Type": "application/json", ...operatorHeaders(endpoint) },
      body: "{}",
    };
    return (await fetch(`http://${endpoint}/late`, request)).status;
  };
  assert.equal(await ask(), 404);
  started.push(operation("/late", v.strictObject({}), async () => done({})));
  assert.equal(await ask(), 200);
});

test("requests from pages of other sites are rejected", async (t) => {
  const endpoint = await serve(t);
  const json = { "Content-Type": "application/json" };
  const foreign = await post(endpoint, '{"name":"x"}', { ...json, Origin: "http://evil.example" });
  assert.equal(foreign.status, 403);
  const asked = await fetch(`http://${endpoint}/greet`, { method: "OPTIONS" });
  assert.equal(asked.status, 405);
  assert.equal(asked.headers.get("access-control-allow-origin"), null);
});

test("the status of a failed operation shows whether it may have had an effect", async (t) => {
  const endpoint = await serve(t);
  const options = { timeoutMs: 60_000 };
  const never = await callOperation(endpoint, "/greet", { name: "never" }, options);
  assert.deepEqual(never.type === "refused" && [never.status, never.code], [503, "noLeader"]);
  const later = await callOperation(endpoint, "/greet", { name: "later" }, options);
  assert.deepEqual(later.type === "refused" && [later.status, later.code], [504, "timeout"]);
});

test("with client certificates, operations require one, but reading does not", async (t) => {
  const tls = { ...CERTIFICATES, requestCert: true, rejectUnauthorized: false };
  const endpoint = await serve(t, tls);
  const ask = (shown: ClientTls) => {
    return callOperation(endpoint, "/greet", { name: "n1" }, { timeoutMs: 60_000, tls: shown });
  };
  const { ca } = CERTIFICATES;
  const stranger = await ask({ ca });
  assert.deepEqual(stranger.type === "refused" && stranger.status, 403);
  assert.equal((await ask(CERTIFICATES)).type, "done");
});

test("a node's own certificate permits only the operations that concern that node", async (t) => {
  const tls = { ...CERTIFICATES, requestCert: true, rejectUnauthorized: false };
  const endpoint = await serve(t, tls, undefined, ["operator"]);
  const ask = async (path: string, name: string): Promise<unknown> => {
    const options = { timeoutMs: 60_000, tls: CERTIFICATES };
    const result = await callOperation(endpoint, path, { name }, options);
    return result.type === "refused" ? result.reason : result.type;
  };
  const denial = "only with a certificate for DNS:operator, signed by --trusted-ca-file";
  assert.equal(await ask("/greet", "n2"), denial);
  assert.equal(await ask("/own", "n2"), "done");
  assert.equal(await ask("/own", "n9"), denial);
});

test("without certificates an operation needs the token, also from the node's own machine", async (t) => {
  const endpoint = await serve(t);
  const statusWith = async (token: object): Promise<number> => {
    const headers = { "Content-Type": "application/json", ...token };
    const request = { method: "POST", headers, body: '{"name":"n1"}' };
    return (await fetch(`http://${endpoint}/greet`, request)).status;
  };
  assert.equal(await statusWith({}), 403);
  assert.equal(await statusWith({ [OPERATOR_HEADER]: "0".repeat(64) }), 403);
  assert.equal(await statusWith(operatorHeaders(endpoint)), 200);
});

test("both ends report why a TLS handshake failed", async (t) => {
  const said: string[] = [];
  const say = (from: string, what: string): void => {
    assert.match(from, /^127\.0\.0\.1:\d+$/);
    said.push(what);
  };
  const secure = await serve(t, { ...CERTIFICATES, requestCert: true, rejectUnauthorized: true }, say);
  const plain = await serve(t, undefined, say);
  const { ca } = CERTIFICATES;
  const cases = [
    [secure, undefined, /as a port that requires TLS does/, "it does not use TLS"],
    [secure, { ca }, /requires a certificate/, "it must present a certificate, but has none"],
    [secure, {}, /not signed by a CA that is trusted here/, "it closed the connection during the TLS handshake"],
    [plain, { ca }, /it does not use TLS/, "it uses TLS, which is not configured here"],
  ] as const;
  for (const [endpoint, tls, words, logged] of cases) {
    const told = await callOperation(endpoint, "/greet", { name: "n1" }, { timeoutMs: 60_000, tls });
    assert.ok(told.type === "noAnswer");
    assert.match(told.reason, words);
    assert.equal(told.absent, false);
    // A request that was never sent had no effect.
    assert.equal(told.sent, tls === undefined);
    while (!said.some((what) => what.includes(logged))) await new Promise(setImmediate);
  }
});
