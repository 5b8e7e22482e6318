/** Checks who may access a file that has an ACL, over HTTP, WebSocket and DNS. */

import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";

import { type AccessTable, byStatus, type Headers, headersOf, post, type Role, SECRET } from "@quorate/testkit/access";
import { until } from "@quorate/testkit/wait";
import { WebSocket } from "ws";

import { CALL_NAMES } from "./gateway/calls.ts";

const CALLS = {
  // Anonymous clients may manage their own session. They may also look at a lock's state, since that does not reveal
  // the file's contents.
  anonymous: "begin keepAlive keepAlives end close release lock check",
  user: "open openAndAcquire get list set setAcl delete acquire setSequencer",
};
const [ANN, OPERATOR] = ["a".repeat(16), "o".repeat(16)];
const TOKENS: Partial<Record<Role, string>> = {
  user: `Bearer ${ANN}`,
  admin: `Bearer ${OPERATOR}`,
  operator: `Bearer ${OPERATOR}`,
};
const acl = { read: "team", write: "team", change: "team" };

type Answer = readonly [status: number, body: { readonly session?: string }];
type Send = (name: string, body: object, headers: Headers) => Promise<Answer>;

export const access: AccessTable = (_t, file) => ({
  flags: { chubbyTokensFile: file(`ann ${ANN}\noperator ${OPERATOR}\n`), chubbyAnonymous: "allow" },
  open: async ({ http = "", dns = "" }) => {
    const overHttp: Send = async (name, body, headers) => {
      const response = await post(`${http}/chubby/v1/${name}`, body, headers);
      return [response.status, (await response.json()) as Answer[1]];
    };
    const overSocket: Send = async (name, body, headers) => {
      const socket = new WebSocket(`ws://${http}/chubby/v1`, { headers });
      await once(socket, "open");
      socket.send(JSON.stringify([1, name, body]));
      const [data] = await once(socket, "message").finally(() => socket.terminate());
      const [, ...answer] = JSON.parse(String(data)) as [number, ...Answer];
      return answer;
    };
    await create(overHttp, "/acl/team", { contents: btoa("ann"), acl: { ...acl, read: "" } });
    await create(overHttp, "/dns/open", { contents: btoa("text") });
    await create(overHttp, "/dns/protected", { contents: btoa(SECRET), acl });
    const resolver = new Resolver();
    resolver.setServers([dns]);
    const paths = (names: string): string => names.replaceAll(/\w+/g, "/chubby/v1/$&");
    return [
      {
        port: "http",
        rules: { user: "/views/chubby/locks" },
        admits: async (path, role) => {
          const handle = await create(overHttp, `/${SECRET}${files++}`, { acl, rights: ["write"] });
          await overHttp("acquire", { ...handle, sequence: 1 }, headersOf("admin", TOKENS.admin));
          const response = await post(http + path, {}, headersOf(role, TOKENS[role]));
          return (await response.text()).includes(SECRET);
        },
      },
      { port: "http", rules: { operator: "/chubby/break" }, admits: byStatus(http, TOKENS) },
      {
        port: "http",
        rules: { anonymous: paths(CALLS.anonymous), user: paths(CALLS.user) },
        admits: (path, role) => admits(overHttp, path.split("/")[3]!, role),
      },
      {
        port: "http websocket",
        rules: { anonymous: "/chubby/v1" },
        admits: (_path, role) => admits(overSocket, "begin", role),
      },
      {
        port: "http chubby",
        routes: [...CALL_NAMES, "keepAlives"],
        rules: CALLS,
        admits: (name, role) => admits(overSocket, name, role),
      },
      {
        port: "dns",
        routes: ["open", "protected"],
        rules: { anonymous: "open", none: "protected" },
        admits: async (name) => (await resolver.resolveTxt(name).catch(() => [])).length > 0,
      },
    ];
  },
});

/** Creates a file as the administrator, and resolves to its handle. */
async function create(send: Send, path: string, more: object): Promise<object> {
  const headers = headersOf("admin", TOKENS.admin);
  const session = await until(async () => (await send("begin", {}, headers))[1].session);
  const [status, body] = await send("open", { session, handle: 1, path, create: "may", ...more }, headers);
  assert.equal(status, 200, JSON.stringify(body));
  return { session, handle: 1 };
}

let files = 0;

/**
 * Creates a file with an ACL, makes one call on it in the given role, and returns whether the call was allowed. If the
 * role may not even open the file, the call uses a handle that has no rights.
 */
async function admits(send: Send, name: string, role: Role): Promise<boolean> {
  const path = `/${SECRET}${files++}`;
  await create(send, path, { acl, isDirectory: name === "list" });
  const headers = headersOf(role, TOKENS[role]);
  const [, { session }] = await send("begin", {}, headers);
  const handle = { session, handle: 1 };
  const [opened] = await send("open", { ...handle, path, rights: ["read", "write", "change"] }, headers);
  if (opened !== 200) await send("open", { ...handle, path, rights: [] }, headers);
  const change = { ...handle, sequence: 1 };
  const sequencer = `${path}:1:1:exclusive`;
  const bodies: Readonly<Record<string, object>> = {
    begin: {},
    keepAlive: { session, epoch: 0, seen: 0, leftMs: 0 },
    keepAlives: { calls: [] },
    end: { session },
    open: { session, handle: 2, path },
    openAndAcquire: { session, handle: 2, path },
    close: handle,
    set: { ...change, contents: "" },
    setAcl: { ...change, acl },
    setSequencer: { ...change, sequencer },
    get: { path },
    list: { path },
    lock: { path },
    check: { sequencer },
  };
  const [status, body] = await send(name, bodies[name] ?? change, headers);
  assert.ok([200, 403, 409].includes(status), JSON.stringify(body));
  return status !== 403;
}
