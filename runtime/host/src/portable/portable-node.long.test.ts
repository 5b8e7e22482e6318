/** Tests replicated groups on custom transports and storages, and the protection against lost data (K21). */

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import path from "node:path";
import { describe, test, type TestContext } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { HostError } from "../core/errors.ts";
import { createHost } from "./create-host.ts";
import { NAMES, startMember, storageIn, type TestMember } from "./members.fixture.ts";
import { memoryStorage } from "./memory-storage.ts";
import type { HostOptions, Transport } from "./options.ts";
import { broadcastChannelTransport } from "./port-transports.ts";

type Three = [TestMember, TestMember, TestMember];

/** Members on one broadcast channel, whose blocks and links the test controls. */
class Tabs {
  readonly blocks = new Map<string, Map<number, Uint8Array>>();
  /** These members neither send nor receive. */
  readonly isolated = new Set<string>();
  /** Every frame that was sent, in order. */
  readonly sent: { from: string; to: string; frame: Uint8Array; resend: () => void }[] = [];
  private readonly channel = randomUUID();
  private readonly transports = new Map<string, Transport>();
  private readonly t: TestContext;

  constructor(t: TestContext) {
    this.t = t;
  }

  start(name: string, options: Partial<HostOptions> = {}): Promise<TestMember> {
    if (!this.blocks.has(name)) this.blocks.set(name, new Map());
    const inner = broadcastChannelTransport(this.channel);
    this.transports.set(name, inner);
    const send = (to: string, frame: Uint8Array): void => {
      if (this.isolated.has(name) || this.isolated.has(to)) return;
      this.sent.push({ from: name, to, frame, resend: () => this.transports.get(name)!.send(to, frame) });
      inner.send(to, frame);
    };
    const storage = storageIn(this.blocks.get(name)!);
    return startMember(this.t, { name, members: NAMES, transport: { ...inner, send }, storage, ...options });
  }

  /** Resolves when each of three members has executed a command. */
  async found(): Promise<Three> {
    const members = await Promise.all(NAMES.map((name) => this.start(name)));
    for (const member of members) await member.write();
    return members as Three;
  }

  /** Resolves when `from` has sent `count` more frames to `to`, which takes several rounds of reports. */
  async sends(from: string, to: string, count: number): Promise<void> {
    const known = this.sent.length;
    await until(() => this.sent.slice(known).filter((each) => each.from === from && each.to === to).length >= count);
  }
}

async function isRefusedForLostData({ errors }: TestMember, finding: RegExp): Promise<void> {
  const error = await until("the member stops", () => errors[0]);
  assert.ok(error instanceof HostError && error.data.code === "lostData", String(error));
  assert.match(error.message, finding);
}

describe("a portable node", { concurrency: 3 }, () => {
  test("keeps its state across checkpoints and a restart of all members, and frees old blocks", async (t) => {
    const tabs = new Tabs(t);
    const members = await tabs.found();
    for (let i = 0; i < 200; i++) await members[i % 3]!.write("x".repeat(100));
    await until(() => !tabs.blocks.get("a")!.has(1));
    await Promise.all(members.map((member) => member.stop()));
    const [a] = await Promise.all(["a", "b"].map((name) => tabs.start(name)));
    assert.equal(await a!.write(), 203);
  });

  test("each member in turn rejoins with an empty storage", async (t) => {
    const tabs = new Tabs(t);
    const members = await tabs.found();
    const lost = tabs.blocks.get("a")!;
    for (const [i, at] of [0, 1, 2, 0].entries()) {
      const name = NAMES[at]!;
      await members[at]!.stop();
      tabs.blocks.delete(name);
      members[at] = await tabs.start(name);
      assert.equal(await members[at].write(), 3 + i);
      await until("it votes again", () =>
        members.every(
          ({ group }) =>
            group.status().voters.length === 3 &&
            group.log.configuration.outgoing.length === 0 &&
            group.log.configurationIndex <= group.log.commitIndex,
        ),
      );
    }
    await members[0].stop();
    tabs.blocks.set("a", lost);
    await isRefusedForLostData(await tabs.start("a"), /replaced it by another disk/);
  });

  test("an empty member does not vote for one that lacks an acknowledged command", async (t) => {
    const tabs = new Tabs(t);
    const [a, b] = await tabs.found();
    tabs.isolated.add("c");
    assert.equal(await a.write(), 3);
    await Promise.all([a.stop(), b.stop()]);
    tabs.isolated.clear();
    tabs.blocks.delete("b");
    const empty = await tabs.start("b");
    await assert.rejects(empty.group.read("linearizable", 2000), /no answer/);
    await tabs.start("a");
    assert.equal(await empty.write(), 4);
  });

  test("a cluster is founded only when all founders are present", async (t) => {
    const tabs = new Tabs(t);
    const [a] = await Promise.all(["a", "b"].map((name) => tabs.start(name)));
    await assert.rejects(a!.group.read("linearizable", 2000), /no answer/);
    assert.equal(await (await tabs.start("c")).write(), 0);
  });

  test("refuses a rolled-back storage, however often it restarts in between", async (t) => {
    const tabs = new Tabs(t);
    const [, , c] = await tabs.found();
    const copy = new Map(tabs.blocks.get("c"));
    await c.write();
    await tabs.sends("c", "a", 30);
    await c.stop();
    tabs.blocks.set("c", copy);
    tabs.isolated.add("c");
    for (let i = 0; i < 8; i++) await (await tabs.start("c")).stop();
    tabs.isolated.clear();
    const refused = await tabs.start("c");
    await isRefusedForLostData(refused, /older copy.*on a new, empty storage/);
    await refused.stop();
    // The rejection is permanent: the storage stays refused even when no other member is reachable to repeat it.
    tabs.isolated.add("c");
    await isRefusedForLostData(await tabs.start("c"), /older copy/);
  });

  test("two members that have both lost their storage do not form a majority", async (t) => {
    const tabs = new Tabs(t);
    const [a, b] = await tabs.found();
    tabs.isolated.add("c");
    await Promise.all([a.stop(), b.stop()]);
    for (const name of ["a", "b"]) tabs.blocks.delete(name);
    const empty = await Promise.all(["a", "b"].map((name) => tabs.start(name)));
    await assert.rejects(empty[0]!.group.execute(Uint8Array.of(1), { timeoutMs: 2000 }), /no answer/);
    tabs.isolated.clear();
    await assert.rejects(empty[1]!.group.read("linearizable", 2000), /no answer/);
  });

  test("a founder may begin again with an empty storage until the cluster is founded", async (t) => {
    const tabs = new Tabs(t);
    const [a, b] = await Promise.all(["a", "b"].map((name) => tabs.start(name)));
    await b!.stop();
    tabs.blocks.delete("b");
    await Promise.all(["b", "c"].map((name) => tabs.start(name)));
    assert.equal(await a!.write(), 0);
  });

  test("frames of an earlier start, repeated in reverse order, neither stop nor confuse a member", async (t) => {
    const tabs = new Tabs(t);
    const members = await tabs.found();
    await members[2].stop();
    members[2] = await tabs.start("c");
    await members[2].write();
    for (const { resend } of tabs.sent.toReversed()) resend();
    for (const [i, member] of members.entries()) assert.equal(await member.write(), 4 + i);
    assert.deepEqual(
      members.flatMap(({ errors }) => errors),
      [],
    );
  });

  test("a member joins, a founder that was down follows it, and a removed one stops", async (t) => {
    const tabs = new Tabs(t);
    const [a, b, c] = await tabs.found();
    await c.stop();
    const d = await tabs.start("d", { members: [...NAMES, "d"] });
    await a.write();
    await until("d votes", async () => {
      // Ignore errors. An attempt that seemed to fail may have added the member, in which case the retry is refused.
      await a.group.reconfigure([{ type: "add", node: "d", as: "voter" }]).catch(() => {});
      return a.group.status().voters.includes("d");
    });
    await until(async () => (await a.group.transfer("d")) === "d");
    assert.equal(await (await tabs.start("c")).write(), 4);
    const error = await until("b stops", async () => {
      await d.group.reconfigure([{ type: "remove", node: "b" }]).catch(() => {});
      return b.errors[0];
    });
    assert.match(String(error), /b was removed/);
  });

  test("a storage of another member is rejected at the start", async (t) => {
    const tabs = new Tabs(t);
    await (await tabs.start("a")).stop();
    tabs.blocks.set("b", tabs.blocks.get("a")!);
    assert.match(String((await tabs.start("b")).errors), /this storage belongs to a/);
  });

  test("a failed write stops the member, and reaches the application once", async (t) => {
    const inner = memoryStorage();
    let isFull = false;
    const write: typeof inner.write = (index, block) => {
      if (isFull) throw new Error("quota exceeded");
      return inner.write(index, block);
    };
    const a = await new Tabs(t).start("a", { members: ["a"], storage: { ...inner, write } });
    await a.write();
    isFull = true;
    await assert.rejects(a.write(), /unknown/);
    assert.deepEqual(a.errors.map(String), ["Error: quota exceeded"]);
  });

  test("a transport whose send throws or rejects only loses messages", async (t) => {
    const channel = randomUUID();
    let calls = 0;
    const members = await Promise.all(
      NAMES.map((name) => {
        const inner = broadcastChannelTransport(channel);
        const send = (to: string, frame: Uint8Array): unknown => {
          if (++calls === 5) throw new Error("thrown");
          return calls === 10 ? Promise.reject(new Error("rejected")) : inner.send(to, frame);
        };
        return startMember(t, { name, members: NAMES, transport: { ...inner, send }, storage: memoryStorage() });
      }),
    );
    for (const [i, member] of members.entries()) assert.equal(await member.write(), i);
  });

  const secret = "a secret of the members";
  const variants: Record<string, (t: TestContext) => (name: string) => Partial<HostOptions>> = {
    "TCP with a secret and the write-ahead log": (t) => {
      const directory = temporaryDirectory(t);
      return (name) => ({ secret, dataDir: path.join(directory, name) });
    },
    "TCP with a secret and another storage": () => {
      const storages = new Map(NAMES.map((name) => [name, memoryStorage()]));
      return (name) => ({ secret, storage: storages.get(name) });
    },
    "another transport and the write-ahead log": (t) => {
      const directory = temporaryDirectory(t);
      return (name) => ({ transport: broadcastChannelTransport(directory), dataDir: path.join(directory, name) });
    },
  };
  for (const [title, variant] of Object.entries(variants)) {
    test(`members restart on ${title}`, async (t) => {
      const [host, optionsOf] = [ownAddress(), variant(t)];
      const members = Object.fromEntries(NAMES.map((name, i) => [name, `${host}:${7001 + i}`]));
      for (const expected of [0, 3]) {
        const all = await Promise.all(NAMES.map((name) => startMember(t, { name, members, ...optionsOf(name) })));
        assert.deepEqual(
          all.flatMap(({ errors }) => errors),
          [],
        );
        for (const [i, member] of all.entries()) assert.equal(await member.write("x".repeat(3000)), expected + i);
        await Promise.all(all.map((member) => member.stop()));
      }
    });
  }

  test("a wrong option is named", async () => {
    const [storage, members] = [memoryStorage(), { a: "127.0.0.1:7001" }];
    const transport = broadcastChannelTransport("unused");
    const cases: readonly (readonly [Partial<HostOptions>, RegExp])[] = [
      [{}, /either `dataDir` or `storage`/],
      [{ storage, dataDir: "data" }, /either `dataDir` or `storage`/],
      [{ storage, name: "z" }, /z is not among the `members` a/],
      [{ storage, members: ["a"] }, /the address of a must have the form host:port/],
      [{ storage, members: { a: "10.0.0.1:7001" } }, /Pass the same `secret`/],
      [{ storage, secret: "short" }, /at least 16 characters/],
      [{ storage, transport, secret }, /`secret` is an option of TCP/],
      [{ storage: memoryStorage as never }, /`storage` must be an object with the methods read/],
    ];
    for (const [options, message] of cases) {
      await assert.rejects(
        createHost({ name: "a", members, ...options }, () => {}),
        message,
      );
    }
  });
});
