import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";

import { startMember, storageIn } from "./members.fixture.ts";
import type { Endpoint, HostOptions, Transport } from "./options.ts";

/**
 * An in-memory network that routes each message by its receiver's address. Like `webSocketTransport`, it throws for an
 * empty address.
 */
class Network {
  private readonly endpoints = new Map<string, Endpoint>();
  private readonly disks = new Map<string, Map<number, Uint8Array>>();
  readonly warnings: string[] = [];

  start(t: TestContext, name: string, members: HostOptions["members"]) {
    const blocks = this.disks.getOrInsert(name, new Map());
    const keep = (facts: unknown, text?: string): void => void this.warnings.push(text ?? String(facts));
    const logger = { debug() {}, info() {}, warn: keep, error: keep };
    return startMember(t, { name, members, logger, storage: storageIn(blocks), transport: this.transport(name) });
  }

  private transport(name: string): Transport {
    let addresses: ReadonlyMap<string, string> = new Map();
    let own: Endpoint;
    return {
      open: (endpoint) => void (own = endpoint),
      setMembers: (next) => {
        if ([...next].some(([member, address]) => member !== name && address === "")) throw new TypeError("no address");
        addresses = next;
        this.endpoints.set(next.get(name)!, own);
      },
      send: (to, message) => {
        const copy = message.slice();
        setImmediate(() => this.endpoints.get(addresses.get(to)!)?.receive(name, copy));
      },
      close: () => void this.endpoints.delete(addresses.get(name)!),
    };
  }
}

test("an unknown node that reports no usable address stops no member", async (t) => {
  const network = new Network();
  const members = { a: "at-a", b: "at-b" };
  const [a] = await Promise.all([network.start(t, "a", members), network.start(t, "b", members)]);
  await a.write();
  await network.start(t, "x", { a: "at-a", x: "" });
  await until(() => network.warnings.some((text) => text.includes("x cannot be reached")));
  await a.write();
  assert.deepEqual(a.errors, []);
});

test("a cluster that has grown moves to the addresses in its members' options", async (t) => {
  const network = new Network();
  const members = { a: "at-a", b: "at-b" };
  const [a, b] = await Promise.all([network.start(t, "a", members), network.start(t, "b", members)]);
  await a.write();
  // The new member's list may name further ones that nobody has added yet.
  const c = await network.start(t, "c", { ...members, c: "at-c", d: "at-d" });
  await a.group.reconfigure([{ type: "add", node: "c", as: "voter", address: "at-c" }]);
  await until(() => c.group.status().voters.includes("c"));
  await Promise.all([a, b, c].map(({ stop }) => stop()));

  const moved = { a: "now-a", b: "now-b", c: "now-c" };
  const [again] = await Promise.all([network.start(t, "a", moved), network.start(t, "c", moved)]);
  assert.equal(await again.write(), 1);
});
