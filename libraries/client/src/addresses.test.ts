import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";

import { GrpcConnection } from "@quorate/grpc/client";
import { serversAt, withLogin } from "@quorate/postgres";
import pg from "pg";

import { connect, readAddresses } from "./index.ts";

test("without a cluster at the default addresses, the error says how to start one", async (t) => {
  const error = Object.assign(new Error("no route"), { code: "EHOSTUNREACH" });
  t.mock.method(GrpcConnection, "open", () => Promise.reject(error));
  for (const [addresses, message] of [
    [
      "127.0.0.1:7502,127.0.0.1:7522,127.0.0.1:7542",
      /start them with `npx quorate up`, or .* postgres:\S+ \(no route to the host\)$/,
    ],
    ["127.0.0.1:7502", /^no node answers at 127\.0\.0\.1:7502 \(no route to the host\)$/],
  ] as const) {
    await using q = connect(addresses, { timeoutMs: 1 });
    await assert.rejects(q.get("a"), { code: "unavailable", outcome: "never", message });
  }
});

test("addresses of ZooKeeper can omit their ports, and have one chroot", () => {
  for (const given of ["zookeeper://a,b:2182/app/eu/", ["zookeeper://a/app/eu", "b:2182/app/eu"]]) {
    const { endpoints, chroot } = readAddresses(given);
    assert.deepEqual([endpoints, chroot], [["a:2181", "b:2182"], "/app/eu"]);
  }
  assert.equal(readAddresses("zookeeper://a:1/").chroot, "");
  assert.throws(() => readAddresses("zookeeper://a:1/x,b:1/y"), /give one chroot/);
  assert.throws(() => readAddresses("zookeeper://a:1/x//y"), /is not a path/);
  assert.throws(() => readAddresses("http://a:1/x"), /is not a node address/);
});

test("without an address and without a local cluster, every call fails at its first try, and names the three choices", async (t) => {
  const error = Object.assign(new Error("refused"), { code: "ECONNREFUSED" });
  const open = t.mock.method(GrpcConnection, "open", () => Promise.reject(error));
  await using q = connect();
  const expected = { code: "unavailable", outcome: "never", message: /postgres:\/\/.*memory:\/\/.*npx quorate up/ };
  for (const call of [
    () => q.put("a", ""),
    () => q.lock("a", () => {}),
    () => q.watch("a"),
    () => q.live("a"),
    () => q.register("a", "b"),
  ]) {
    open.mock.resetCalls();
    await assert.rejects(call, expected);
    assert.equal(open.mock.callCount(), 3);
  }
  await assert.rejects(
    q.lead("a", () => {}),
    expected,
  );
  await assert.rejects(
    q.every("a", 1000, () => {}),
    expected,
  );
});

test("a PostgreSQL address can name several servers", () => {
  for (const given of [
    "postgresql://app:a,b@c@db1,[::1]:5433/shop?options=a,b@c",
    "postgres://app@db1/shop, postgres://app@[::1]:5433/shop",
    ["db1", "postgres://app@[::1]:5433/shop"],
  ]) {
    const { endpoints, servers = [] } = readAddresses(given);
    assert.deepEqual(endpoints, ["db1:5432", "[::1]:5433"]);
    for (const server of servers) assert.match(server.settings().connectionString!, /\/\/app\b.*\/shop/);
  }
  assert.match(readAddresses("postgres://app@/shop?host=/run/postgresql").endpoints[0]!, /\/run\/postgresql/);
});

/** Returns what the driver makes of these settings. */
function readByPg(settings: object): Record<string, unknown> {
  const { user, password, host, port, database, ssl, options, sslnegotiation } = Reflect.get(
    new pg.Client(settings),
    "connectionParameters",
  );
  return { user, password, host, port, database, ssl, options, sslnegotiation };
}

test("a PostgreSQL address means what it means to pg, also beside the options for a login", () => {
  const texts = ["a%z=b", "a b", "50%", "a%40b", "a%3Db c", "a%40 b", "ä%z", "a;b[c]^|", "a@b", "a+b&c"];
  const rests = ["/shop", "/my shop", "?user=me@server", "/shop?options=-c jit=off", "/shop?options=-c%20jit%3Doff"];
  for (const connectionString of texts.flatMap((text) => rests.map((rest) => `postgres://app:${text}@db:1${rest}`))) {
    const [server] = serversAt(connectionString);
    const expected = readByPg({ connectionString });
    assert.deepEqual(readByPg(server!.settings()), expected, connectionString);
    const login = { user: "me=%", password: "x%z= &+" };
    // Without a database in the address, `pg` takes the user's name.
    const database = connectionString.includes("shop") ? expected["database"] : login.user;
    const found = readByPg(withLogin(server!, login).settings());
    assert.deepEqual(found, { ...expected, ...login, database }, connectionString);
  }
});

test("the tls option applies to an address that demands TLS", () => {
  const tls = { ca: "authority" };
  for (const query of ["sslnegotiation=direct", "sslmode=require&sslnegotiation=direct", "ssl=true", "ssl=1"]) {
    const { ssl, sslnegotiation } = readByPg(
      withLogin(serversAt(`postgres://db/shop?${query}`)[0]!, { tls }).settings(),
    );
    assert.deepEqual([ssl, sslnegotiation === "direct"], [tls, query.includes("direct")], query);
  }
});

test("a mistake in a database's address is reported without its password", () => {
  for (const given of [
    ...["hunter2/x", "12/hunter2", "x@hunter2#", "x@hunter2?"].map((password) => `postgres://app:${password}@db/shop`),
    ...["postgres:/", "jdbc:postgresql://", '"postgres://', "mysql://", ""].map(
      (start) => `${start}app:hunter2@db/shop`,
    ),
    "host=db password=hunter2",
  ]) {
    assert.throws(
      () => connect(given),
      (error) => error instanceof TypeError && !inspect(error).includes("hunter2"),
      given,
    );
  }
  assert.throws(() => connect("memory://"), /one name/);
  assert.throws(() => connect("postgres://db?use_timeline=no"), /true or false/);
  assert.throws(() => connect("postgres://db?sslmode=disable", { tls: {} }), /either the tls option or sslmode/);
});

test("an address from a variable that is not set does not fall back to QUORATE_ENDPOINTS", async (t) => {
  t.after(() => void delete process.env["QUORATE_ENDPOINTS"]);
  process.env["QUORATE_ENDPOINTS"] = "memory://from-the-environment";
  const unset = process.env["NO_SUCH_DATABASE_URL"];
  assert.throws(() => connect(unset), /TypeError: the address is undefined: check the variable/);
  assert.throws(() => connect(unset, { timeoutMs: 5000 }), /the address is undefined/);
  await using q = connect({ timeoutMs: 5000 });
  assert.equal((await q.members())[0]?.name, "from-the-environment");
});

test("a schema in PostgreSQL's address is refused, because the client would ignore it", () => {
  const connectionString = "postgres://db/shop?sslmode=disable&schema=staging";
  for (const address of [connectionString, { options: { connectionString }, totalCount: 0 }]) {
    assert.throws(() => connect(address), /schema=staging.*a database of its own/);
  }
  for (const name of ["search_path", "currentSchema"]) {
    assert.throws(() => connect(`postgres://db/shop?${name}=staging`), /=staging.*a database of its own/);
    assert.equal(readAddresses(`postgres://db/shop?${name}=public,extensions`).protocol, "postgres");
  }
  assert.equal(readAddresses("postgres://db/shop?schema=public").protocol, "postgres");
});
