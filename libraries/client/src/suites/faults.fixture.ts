/** Tests of the client while servers fail. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import { type Change, connect, type Quorate, QuorateError } from "../index.ts";
import type { FaultyCluster } from "./servers.fixture.ts";

interface Setting {
  readonly cluster: FaultyCluster;
  /** Creates a client that connects to the given nodes, or to all nodes by default. */
  readonly client: (...nodes: readonly string[]) => Quorate;
}

export async function begin(t: TestContext, start: () => Promise<FaultyCluster>): Promise<Setting> {
  const cluster = await start();
  const clients: Quorate[] = [];
  t.after(async () => {
    await Promise.all(clients.map((each) => each.close()));
    await cluster.stop();
  });
  const client = (...nodes: readonly string[]): Quorate => {
    const all = nodes.length === 0 ? cluster.nodes : nodes;
    const made = connect(all.map((name) => cluster.endpoints[cluster.nodes.indexOf(name)]!));
    clients.push(made);
    return made;
  };
  return { cluster, client };
}

/**
 * @param server - The server's name, used in the test titles.
 * @param missing - Calls that this backend does not support.
 */
export function testFaults(
  server: string,
  start: () => Promise<FaultyCluster>,
  missing: readonly "watch"[] = [],
): void {
  if (!missing.includes("watch")) testWatch(server, start);

  test(`${server}: every call survives the loss of the leader, or says that its outcome is unknown`, async (t) => {
    const { cluster, client } = await begin(t, start);
    const q = client();
    await q.put("a", "0");
    const calls: Readonly<Record<string, () => Promise<unknown>>> = {
      get: () => q.get("a"),
      list: () => q.list({ prefix: "" }),
      put: () => q.put("a", "1"),
      delete: () => q.delete("b"),
      txn: () => q.txn(async (tx) => tx.put("a", `${await tx.get("a")}+`)),
      ...(!missing.includes("watch") && { watch: () => q.watch("a") }),
      live: () => q.live("a"),
      lease: async () => (await q.lease({ ttlMs: 30_000 })).close(),
      lock: () => q.lock("l", () => "held", { ttlMs: 30_000 }),
      lead: () => q.lead("e", () => "led", { ttlMs: 30_000 }),
      members: () => q.members(),
    };
    // The calls arrive shortly before and after the crash.
    for (const delayMs of [0, 3, 10]) {
      const leader = await cluster.leader();
      const crashed = pause(delayMs).then(() => cluster.crash(leader));
      const running = Object.entries(calls).map(async ([name, call]) => {
        for (let repeated = 0; repeated < 3; repeated++) {
          await call().catch((error: unknown) => {
            assert.ok(["put", "delete", "txn"].includes(name), `${name}: ${String(error)}`);
            expectUnknown(error);
          });
        }
      });
      await Promise.all([crashed, ...running]);
      await cluster.restart(leader);
    }
  });

  test(`${server}: a holder that was blocked past its lease writes nothing while another holds the lock`, async (t) => {
    const { cluster, client } = await begin(t, start);
    const q = client();
    const directory = await mkdtemp(path.join(os.tmpdir(), "quorate-holders-"));
    t.after(() => rm(directory, { recursive: true }));
    const file = path.join(directory, "second-holds");
    const first = hold(cluster, "first", file);
    while ((await q.get("owner")) !== "first") await pause(20);
    const second = hold(cluster, "second", file);
    assert.deepEqual(await Promise.all([first, second]), ["lost never\n", "wrote\n"]);
    assert.equal(await q.get("owner"), "second");
  });

  test(`${server}: a leader that is cut off knows it before another one is elected`, async (t) => {
    const { cluster, client } = await begin(t, start);
    // Wait for a first write, because the very first Paxos leader may be replaced right away.
    await client().put("ready", "yes");
    const node = await cluster.leader();
    const [first, second] = [client(node), client(...cluster.nodes.filter((each) => each !== node))];
    const events: string[] = [];
    const { promise: elected, resolve: onElected } = Promise.withResolvers<void>();
    const stopped = new AbortController();
    const leading = first.lead(
      "job",
      async ({ signal }) => {
        events.push("first leads");
        onElected();
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
        events.push("first stops");
        stopped.abort();
        signal.throwIfAborted();
      },
      { ttlMs: 2000, signal: stopped.signal },
    );
    await elected;
    const next = second.lead("job", () => events.push("second leads"));
    await cluster.cut(node);
    await next;
    assert.deepEqual(events, ["first leads", "first stops", "second leads"]);
    assert.equal(await leading, undefined);
  });
}

function testWatch(server: string, start: () => Promise<FaultyCluster>): void {
  test(`${server}: a watch and a live map miss and repeat nothing while all servers restart`, async (t) => {
    const { cluster, client } = await begin(t, start);
    const [writer, reader] = [client(), client()];
    const first = await writer.put("n/last", "0");
    const live = await reader.live("n/");
    const seen: Change[] = [];
    const watching = collect(await reader.watch({ prefix: "n/" }), seen);
    const over = new AbortController();
    // Slow servers complete few writes during the restarts, so keep writing afterwards until there are 20.
    const isOver = (completed: number): boolean => over.signal.aborted && completed >= 20;
    const writing = (async () => {
      for (let n = 1, completed = 0; !isOver(completed); n++) {
        const write = writer.txn((tx) => {
          tx.put(`n/${n % 5}`, String(n));
          if (n % 3 === 0) tx.delete(`n/${(n + 1) % 5}`);
        });
        await write.then(() => completed++, expectUnknown);
      }
    })();
    for (const name of cluster.nodes) await cluster.restart(name);
    over.abort();
    await writing;
    const last = await writer.put("n/last", "end");
    await watching;
    const history: Change[] = [];
    await collect(await writer.watch({ prefix: "n/" }, { after: first }), history);
    assert.equal(history.at(-1)!.revision, last);
    assert.ok(history.length > 20);
    assert.deepEqual(seen, history);
    while (live.get("last") !== "end") await pause(5);
    const keys = await writer.list({ prefix: "n/" });
    assert.deepEqual(new Map(live), new Map(keys.map(({ key, value }) => [key.slice(2), value])));
  });
}

/** Collects changes until the key `n/last` is set to `end`. */
async function collect(changes: AsyncIterable<Change>, into: Change[]): Promise<void> {
  for await (const change of changes) {
    into.push(change);
    if (change.value === "end") return;
  }
}

function expectUnknown(error: unknown): void {
  assert.ok(error instanceof QuorateError, String(error));
  assert.equal(error.outcome, "unknown", error.message);
}

/** Runs a lock holder in a separate process, and returns its output. */
async function hold(cluster: FaultyCluster, name: string, file: string): Promise<string> {
  const program = fileURLToPath(new URL("holder.fixture.js", import.meta.url));
  const args = [program, cluster.endpoints.join(","), name, file];
  const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
  return text(child.stdout);
}
