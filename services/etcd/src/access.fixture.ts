/**
 * Checks who may do what at the ports of etcd while authentication is enabled, over both gRPC and
 * JSON.
 */

import assert from "node:assert/strict";
import http2 from "node:http2";
import type { TestContext } from "node:test";

import { GrpcServer } from "@quorate/grpc";
import {
  type AccessTable,
  byStatus,
  type Headers,
  headersOf,
  post,
  type Role,
  type RouteSet,
  type Rules,
  SECRET,
} from "@quorate/testkit/access";
import { atEnd } from "@quorate/testkit/cleanup";

import { PAGES } from "./gateway/http.ts";
import { JSON_METHODS } from "./gateway/json/json-methods.ts";

const RULES: Rules = {
  anonymous: "Authenticate AuthStatus MemberList Status",
  user: `Range RangeStream Put DeleteRange Txn Watch LeaseGrant LeaseRevoke LeaseKeepAlive LeaseTimeToLive LeaseLeases
    Lock Unlock Campaign Proclaim Leader Observe Resign`,
  admin: `Compact Alarm Defragment Hash HashKV Snapshot MoveLeader Downgrade AuthEnable AuthDisable
    UserAdd UserGet UserList UserDelete UserChangePassword UserGrantRole UserRevokeRole
    RoleAdd RoleGet RoleList RoleDelete RoleGrantPermission RoleRevokePermission`,
  operator: "MemberAdd MemberRemove MemberUpdate MemberPromote",
};
/** gRPC's own methods (health and reflection), which the JSON gateway does not serve. */
const OF_GRPC = `/grpc.health.v1.Health/Check /grpc.health.v1.Health/Watch
  /grpc.reflection.v1.ServerReflection/ServerReflectionInfo /grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo`;
const PAGE_RULES: Rules = { anonymous: "/health /livez /readyz /metrics /version" };

/**
 * A request as a list of fields, each with its number, its JSON name and its value. Strings stand for bytes. Numbers
 * and lengths must be below 128.
 */
type Message = readonly (readonly [number, string, string | number | Message])[];

const LEASE = 7;
/** The etcd key of the owner of the lock named `SECRET`. The same key is the leader of the election with that name. */
const KEY = `${SECRET}/${LEASE}`;
const OF_KEY: Message = [[1, "key", KEY]];
const OF_LEASE: Message = [[1, "ID", LEASE]];
const OF_NAME: Message = [[1, "name", SECRET]];
const CANDIDATE: Message = [...OF_NAME, [2, "lease", LEASE]];
const LEADER: Message = [[1, "leader", [...OF_NAME, [2, "key", KEY], [3, "rev", 2], [4, "lease", LEASE]]]];

/** The request to send to each method. Methods that are not listed get an empty request. */
const REQUESTS: Readonly<Record<string, Message>> = {
  Range: OF_KEY,
  RangeStream: OF_KEY,
  Put: OF_KEY,
  DeleteRange: OF_KEY,
  Txn: [[2, "success", [[1, "request_range", OF_KEY]]]],
  Watch: [[1, "create_request", OF_KEY]],
  LeaseRevoke: OF_LEASE,
  LeaseKeepAlive: OF_LEASE,
  LeaseTimeToLive: [...OF_LEASE, [2, "keys", 1]],
  Lock: CANDIDATE,
  Unlock: OF_KEY,
  Campaign: CANDIDATE,
  Proclaim: LEADER,
  Leader: OF_NAME,
  Observe: OF_NAME,
  Resign: LEADER,
  // This request disarms the NOSPACE alarm.
  Alarm: [
    [1, "action", 2],
    [3, "alarm", 1],
  ],
};

export const access: AccessTable = (t) => {
  const spies = [t.mock.method(GrpcServer.prototype, "unary"), t.mock.method(GrpcServer.prototype, "stream")];
  return {
    flags: { etcdMetricsUrls: "http://127.0.0.1:0" },
    open: async (addresses) => {
      const paths = new Set(spies.flatMap(({ mock }) => mock.calls.map((call) => call.arguments[0])));
      const ports = Object.keys(addresses).filter((port) => port === "etcd");
      const stores = await Promise.all(ports.map((port) => routesOf(t, port, addresses, [...paths])));
      const routes = PAGES.map((page) => `/${page}`);
      const pages = [...ports, "etcd-metrics"].map((port) => {
        return { port, routes, rules: PAGE_RULES, admits: byStatus(addresses[port]!) };
      });
      return [...pages, ...stores.flat()];
    },
  };
};

async function routesOf(
  t: TestContext,
  port: string,
  addresses: Readonly<Record<string, string>>,
  paths: readonly string[],
): Promise<readonly RouteSet[]> {
  const address = addresses[port]!;
  const store = new ProtectedStore(address);
  await store.create();
  const session = http2.connect(`http://${address}`);
  atEnd(t, () => session.destroy());
  const grpc = new Map(paths.map((path) => [nameOf(path), path]));
  const json = new Map(Array.from(JSON_METHODS, ([url, { path }]) => [nameOf(path), url]));
  const by =
    (send: (method: string, request: Message, headers: Headers) => Promise<string>): RouteSet["admits"] =>
    async (method, role) => {
      const answer = await send(method, REQUESTS[method] ?? [], store.headersOf(role));
      assert.doesNotMatch(answer, /invalid auth token|unmarshal/);
      // "user name is empty" counts as a refusal only for anonymous callers, because root also gets this error for a
      // request that names no user.
      const isAdmitted = !(role === "anonymous" ? /permission denied|user name is empty/ : /permission denied/).test(
        answer,
      );
      if (isAdmitted && method === "AuthDisable") await store.enable();
      if (isAdmitted && method in REQUESTS) await store.fill();
      return isAdmitted;
    };
  return [
    {
      port: `${port} grpc`,
      routes: grpc.keys(),
      rules: { ...RULES, anonymous: `${RULES.anonymous} ${OF_GRPC}` },
      admits: by((method, request, headers) => overGrpc(session, grpc.get(method)!, request, headers)),
    },
    {
      port: `${port} json`,
      routes: json.keys(),
      rules: RULES,
      admits: by(async (method, request, headers) => {
        const { body } = await post(`${address}/v3/${json.get(method)}`, asJson(request), headers);
        for await (const first of body!) return Buffer.from(first as Uint8Array).toString();
        return assert.fail("no response");
      }),
    },
    viewsOf(addresses["http"]!, port, store),
  ];
}

/**
 * Returns the routes through which the status page browses a store. Each replicated group has the same name as its
 * port.
 */
function viewsOf(http: string, group: string, store: ProtectedStore): RouteSet {
  const bodies: Readonly<Record<string, object>> = { locks: {}, login: { user: "ann", password: "ann" } };
  const paths = (names: string): string => names.replaceAll(/\w+/g, `/views/${group}/$&`);
  return {
    port: "http",
    rules: { anonymous: paths("login"), user: paths("list details value watch locks") },
    admits: async (path, role) => {
      const name = path.split("/").at(-1)!;
      const response = await post(http + path, bodies[name] ?? { path: KEY }, store.headersOf(role));
      await response.body!.cancel();
      assert.ok(response.ok || response.status === 401, `status ${response.status}`);
      return response.ok;
    },
  };
}

/** A store with root, and with a user that may read and write the keys below `SECRET`. */
class ProtectedStore {
  private readonly address: string;
  private tokens: Partial<Record<Role, string>> = {};

  constructor(address: string) {
    this.address = address;
  }

  headersOf(role: Role): Headers {
    return headersOf(role, this.tokens[role]);
  }

  async create(): Promise<void> {
    for (const name of ["root", "ann"]) {
      await this.call("auth/user/add", { name, password: name });
      await this.call("auth/role/add", { name });
      await this.call("auth/user/grant", { user: name, role: name });
    }
    const perm = { permType: "READWRITE", key: btoa(SECRET), range_end: btoa(`${SECRET}~`) };
    await this.call("auth/role/grant", { name: "ann", perm });
    await this.enable();
    await this.fill();
  }

  async enable(): Promise<void> {
    this.tokens = {};
    await this.call("auth/enable", {});
    const logIn = (name: string) => this.call("auth/authenticate", { name, password: name });
    const [{ token: user }, { token: admin }] = await Promise.all([logIn("ann"), logIn("root")]);
    this.tokens = { user, admin, operator: admin };
  }

  async fill(): Promise<void> {
    await this.call("lease/grant", { ID: LEASE, TTL: 3600 });
    await this.call("kv/put", { key: btoa(KEY), value: btoa(SECRET), lease: LEASE });
  }

  private async call(path: string, body: object): Promise<{ token: string }> {
    const response = await post(`${this.address}/v3/${path}`, body, this.headersOf("admin"));
    const text = await response.text();
    assert.ok(response.ok || text.includes("lease already exists"), `${path}: ${text}`);
    return JSON.parse(text) as { token: string };
  }
}

function nameOf(path: string): string {
  return path.startsWith("/grpc.") ? path : path.split("/").at(-1)!;
}

/** Makes a gRPC call. Resolves to the first response, or to the status message if there is no response. */
function overGrpc(
  session: http2.ClientHttp2Session,
  path: string,
  request: Message,
  headers: Headers,
): Promise<string> {
  const stream = session.request({
    ":method": "POST",
    ":path": path,
    "content-type": "application/grpc",
    te: "trailers",
    ...headers,
  });
  const bytes = asProtobuf(request);
  stream.end(Uint8Array.of(0, 0, 0, 0, bytes.length, ...bytes));
  return new Promise<string>((resolve, reject) => {
    const onStatus = (fields: http2.IncomingHttpHeaders): void => {
      if ("grpc-status" in fields) resolve(decodeURIComponent(String(fields["grpc-message"])));
    };
    stream.on("response", onStatus).on("trailers", onStatus).on("error", reject);
    stream.on("data", (data) => resolve(String(data)));
  }).finally(() => stream.close(http2.constants.NGHTTP2_CANCEL));
}

function asProtobuf(message: Message): number[] {
  return message.flatMap(([field, , value]) => {
    if (typeof value === "number") return [field << 3, value];
    const bytes = typeof value === "string" ? [...Buffer.from(value)] : asProtobuf(value);
    return [(field << 3) | 2, bytes.length].concat(bytes);
  });
}

function asJson(message: Message): object {
  const fields = message.map(([, name, value]): [string, unknown] => {
    if (typeof value === "number") return [name, name === "keys" || value];
    if (typeof value === "string") return [name, btoa(value)];
    return [name, name === "success" ? [asJson(value)] : asJson(value)];
  });
  return Object.fromEntries(fields);
}
