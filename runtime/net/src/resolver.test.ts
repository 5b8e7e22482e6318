import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { test, type TestContext } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { NEEDS_OWN_ADDRESS } from "@quorate/testkit/platform";
import { until } from "@quorate/testkit/wait";

import { connectFault } from "./connect-faults.ts";
import { type Attempt, Resolver, SLOW_LOOKUP } from "./resolver.ts";

/** Creates a resolver whose look-ups finish only when the test answers them. */
function controlled() {
  const pending: ((answer: readonly string[] | Promise<never>) => void)[] = [];
  return { pending, resolver: new Resolver(() => new Promise((end) => pending.push(end))) };
}

/** Listens on one port at several addresses. */
async function listenAt(t: TestContext, ...hosts: readonly string[]): Promise<number> {
  let port = 0;
  for (const host of hosts) {
    const server = net.createServer((socket) => socket.destroy()).listen(port, host);
    t.after(() => server.close());
    await once(server, "listening");
    ({ port } = server.address() as net.AddressInfo);
  }
  return port;
}

/** Resolves to the address that has accepted the connection. */
async function reach(attempt: Attempt, port: number): Promise<string | undefined> {
  const socket = net.connect({ host: "a.test", port, ...attempt.options });
  await once(socket, "connect");
  const { remoteAddress } = socket;
  socket.destroy();
  return remoteAddress;
}

test("all callers share one look-up of a name", async () => {
  const { resolver, pending } = controlled();
  const answers = Promise.all([1, 2, 3].map(() => resolver.addressesOf("a.test")));
  assert.equal(pending.length, 1);
  pending[0]!(["10.0.0.1"]);
  assert.deepEqual(await answers, [["10.0.0.1"], ["10.0.0.1"], ["10.0.0.1"]]);
});

test("the last answer is used while a look-up hangs or fails, until there is a new one", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const { resolver, pending } = controlled();
  const ask = (): Promise<readonly string[]> => {
    now += 60_000;
    return resolver.addressesOf("a.test");
  };
  const first = ask();
  pending[0]!(["10.0.0.1"]);
  await first;
  assert.deepEqual(await ask(), ["10.0.0.1"]);
  const failing = ask();
  pending[1]!(Promise.reject(new Error("no server")));
  assert.deepEqual(await failing, ["10.0.0.1"]);
  assert.match(resolver.staleness("a.test")!, /a\.test no longer resolves \(no server\)/);
  const moved = ask();
  pending[2]!(["10.0.0.2"]);
  assert.deepEqual(await moved, ["10.0.0.2"]);
  assert.equal(resolver.staleness("a.test"), undefined);
});

test("a look-up takes no time from the handshake, and a slow one is named as the cause", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { resolver, pending } = controlled();
  const causes: unknown[] = [];
  const limit = (): unknown =>
    resolver.attempt({ host: "a.test", port: 1 }).limit(100, (slowLookup?: NodeJS.ErrnoException) => {
      causes.push(slowLookup?.code ?? "handshake");
    });
  limit();
  t.mock.timers.tick(100);
  assert.deepEqual(causes, [SLOW_LOOKUP]);
  limit();
  t.mock.timers.tick(99);
  pending[0]!(["10.0.0.1"]);
  await new Promise(setImmediate);
  t.mock.timers.tick(99);
  assert.deepEqual(causes, [SLOW_LOOKUP]);
  t.mock.timers.tick(1);
  assert.deepEqual(causes, [SLOW_LOOKUP, "handshake"]);
});

test(
  "attempts pass a dead address and a stranger, and keep the good address after the name has changed",
  NEEDS_OWN_ADDRESS,
  async (t) => {
    const [dead, stranger, good] = [ownAddress(), ownAddress(), ownAddress()];
    const port = await listenAt(t, stranger, good);
    let answer = [dead, stranger, good];
    const resolver = new Resolver(async () => answer);
    const reachGood = async (): Promise<number> => {
      for (let count = 1; ; count++) {
        assert.ok(count <= 3, "every address has had its turn");
        const attempt = resolver.attempt({ host: "a.test", port });
        if ((await reach(attempt, port)) === good) {
          attempt.confirm(good);
          return count;
        }
        attempt.fail();
      }
    };
    assert.ok((await reachGood()) > 1);
    assert.equal(await reachGood(), 1);
    answer = [stranger];
    await until(async () => (await resolver.addressesOf("a.test")).length === 1);
    assert.equal(await reachGood(), 2);
  },
);

test("the error of a name with several addresses gives the cause for each", NEEDS_OWN_ADDRESS, async () => {
  const [a, b] = [ownAddress(), ownAddress()];
  const attempt = new Resolver(async () => [a, b]).attempt({ host: "a.test", port: 1 });
  const fault = await reach(attempt, 1).catch(connectFault);
  assert.equal(fault, `connection refused at ${a}, connection refused at ${b}`);
});
