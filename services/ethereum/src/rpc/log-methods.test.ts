import assert from "node:assert/strict";
import { once } from "node:events";
import { test, type TestContext } from "node:test";

import { Random } from "@quorate/kernel";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";
import { Block, createBlockHeader } from "@ethereumjs/block";
import type { Log } from "@ethereumjs/evm";
import { bytesToHex, hexToBytes } from "@ethereumjs/util";
import { WebSocket } from "ws";

import { type ExecutedBlock, numberOf, parentOf } from "../chain/executed-block.ts";
import { addresses, rules, settings, transfer } from "../execution-client.fixture.ts";
import { ExecutionClient } from "../execution-client.ts";
import { Endpoint } from "../gateway/endpoint.ts";
import { LevelStore } from "../storage/level-store.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import type { Store } from "../storage/store.ts";
import { TrieNodes } from "../storage/trie-nodes.ts";
import { Filters } from "./filters.ts";
import type { RpcLog } from "./format.ts";
import { logsOf, readLogFilter } from "./log-filter.ts";
import { logMethods } from "./log-methods.ts";

const filled = (length: number, value: number) => new Uint8Array(length).fill(value);
const address = (value: number) => bytesToHex(filled(20, value));
const topic = (value: number) => bytesToHex(filled(32, value));
const log = (from: number, ...topics: readonly number[]): Log => {
  return [filled(20, from), topics.map((each) => filled(32, each)), new Uint8Array()];
};
const hex = (number: number) => `0x${number.toString(16)}`;
const heightsOf = (logs: readonly RpcLog[]) => logs.map(({ blockNumber }) => Number(blockNumber));

/**
 * Opens a chain whose blocks have whatever logs the test chooses. Nothing is executed, so that long chains are cheap.
 */
async function open(t: TestContext, store: Store = new MemoryStore()) {
  const client = await ExecutionClient.open(store, settings);
  const { chain } = client;
  const filters = new Filters(client);
  t.after(() => filters.close());
  const node = { client, version: "", send: () => Promise.reject(new Error()), peers: () => 0 };
  const tx = transfer(0, 0, addresses[1]!);
  const add = async (logs: readonly Log[], parent: ExecutedBlock = chain.head): Promise<ExecutedBlock> => {
    const { stateRoot } = parent;
    const fields = { number: numberOf(parent) + 1, parentHash: hexToBytes(parent.hash), timestamp: ++made, stateRoot };
    const header = createBlockHeader(fields, { common: rules });
    const block = new Block(header, [tx], [], [], { common: rules });
    const receipts = [{ succeeded: true, gasUsed: 1n, sender: addresses[0]!, contract: undefined, logs }];
    const executed = { hash: bytesToHex(header.hash()), block, receipts, offenders: [], stateRoot };
    await chain.add(executed);
    await chain.adopt(executed.hash);
    return executed;
  };
  const search = async (filter: object) => {
    return (await logMethods(node, filters)["eth_getLogs"]!([{ fromBlock: "0x0", ...filter }])) as readonly RpcLog[];
  };
  return { node, chain, add, search };
}

/** The number of blocks that have been made. It is each block's timestamp, so that no two have the same hash. */
let made = 0;

test("a search reads only the blocks that it finds, and little of the index", async (t) => {
  const store = new MemoryStore();
  const { chain, add, search } = await open(t, store);
  for (let height = 1; height <= 400; height++) {
    await add(height % 100 === 0 ? [] : [log(1, 1, height === 7 || height === 390 ? 2 : 3)]);
  }
  const [blocks, index] = [t.mock.method(chain, "at"), t.mock.method(store, "keys")];
  assert.deepEqual(heightsOf(await search({ address: address(1), topics: [topic(1), topic(2)] })), [7, 390]);
  assert.ok(index.mock.callCount() <= 5);
  assert.deepEqual(await search({ address: address(2) }), []);
  assert.deepEqual(await search({ topics: [topic(2)] }), [], "a topic counts only at its own position");
  assert.deepEqual(heightsOf(await search({ fromBlock: hex(399) })), [399]);
  assert.equal(blocks.mock.callCount(), 3);
  assert.equal((await search({ address: address(1) })).length, 396);
});

for (const [seed, isOnDisk] of [
  [1, false],
  [2, false],
  [3, true],
] as const) {
  test(`the index finds what a scan finds, on a random chain with reorganisations (seed ${seed})`, async (t) => {
    const random = new Random(seed);
    const directory = temporaryDirectory(t);
    let store = isOnDisk ? await LevelStore.open(directory) : new MemoryStore();
    atEnd(t, () => store.close());
    let { chain, add, search } = await open(t, store);
    // Small values are common and large ones rare, so that searches combine long lists with short ones.
    const value = () => random.below(1 + random.below(6));
    const some = <T>(most: number, make: () => T) => Array.from({ length: random.below(most + 1) }, make);
    const tips: ExecutedBlock[] = [];
    let found = 0;
    for (let step = 0; step < 200; step++) {
      const parent = random.chance(1, 12)
        ? await chain.at(Math.max(0, numberOf(chain.head) - random.below(6)))
        : undefined;
      if (parent !== undefined) tips.push(chain.head);
      if (tips.length > 0 && random.chance(1, 30)) await chain.adopt(tips.at(-1)!.hash);
      else
        await add(
          some(3, () => log(value(), ...some(4, value))),
          parent,
        );
      if (isOnDisk && step % 50 === 49) {
        await store.close();
        store = await LevelStore.open(directory);
        ({ chain, add, search } = await open(t, store));
      }
      const filter = { address: some(2, () => address(value())), topics: some(3, () => some(2, () => topic(value()))) };
      const last = numberOf(chain.head) - random.below(Math.min(3, numberOf(chain.head) + 1));
      const first = random.chance(1, 2) ? 0 : random.below(last + 1);
      // The scan follows the parents' hashes, so it depends on no index.
      const scanned: RpcLog[] = [];
      for (let block = chain.head; numberOf(block) >= Math.max(1, first); block = (await chain.get(parentOf(block)))!) {
        if (numberOf(block) <= last) scanned.unshift(...logsOf(block, readLogFilter(filter)));
      }
      assert.deepEqual(await search({ ...filter, fromBlock: hex(first), toBlock: hex(last) }), scanned);
      found += scanned.length;
    }
    assert.ok(found > 500);
    await chain.adopt(chain.genesis.hash);
    assert.deepEqual(await store.keys({ gte: "l", lt: "m", limit: 1 }), [], "replaced blocks leave nothing behind");
  });
}

test("a search that overlaps a reorganisation returns the logs of one branch", async (t) => {
  const { chain, add, search } = await open(t);
  for (const logs of [[log(1)], [], [log(1)]]) await add(logs);
  const at = chain.at.bind(chain);
  t.mock.method(chain, "at").mock.mockImplementationOnce(async (height) => {
    const block = await at(height);
    await add([], await add([log(1)], await add([], chain.genesis)));
    return block;
  });
  assert.deepEqual(heightsOf(await search({})), [2]);
});

test("a search begins again also if only the last block of its range is replaced", async (t) => {
  const { chain, add, search } = await open(t);
  const first = await add([log(1)]);
  await add([]);
  const at = chain.at.bind(chain);
  t.mock.method(chain, "at").mock.mockImplementationOnce(async (height) => {
    await add([log(1)], first);
    return at(height);
  });
  assert.deepEqual(heightsOf(await search({})), [1, 2]);
});

test("a search is refused while its range has skipped blocks, and finds their logs once they are executed", async (t) => {
  const source = await open(t);
  const blocks = [await source.add([log(1)]), await source.add([log(1)])];
  const store = new MemoryStore();
  const { chain, add, search } = await open(t, store);
  await chain.startAt(blocks[1]!);
  await add([log(1)]);
  for (const block of blocks) {
    await assert.rejects(search({}), new RegExp(`has not executed blocks ${numberOf(block)} to 2`));
    await chain.addSkipped(block, new TrieNodes(store));
  }
  assert.deepEqual(heightsOf(await search({ address: address(1) })), [1, 2, 3]);
});

test("a search has at most 50,000 results, unless they are in a single block", async (t) => {
  const { add, search } = await open(t);
  await add(Array.from({ length: 50_001 }, () => log(1)));
  await assert.rejects(search({}), /more than 50000 results/);
  assert.equal((await search({ fromBlock: "0x1" })).length, 50_001);
});

for (const transport of ["HTTP", "WebSocket"]) {
  test(`a search stops when its client has closed the ${transport} connection`, async (t) => {
    const { node, chain, add } = await open(t);
    for (let i = 0; i < 3; i++) await add([log(1)]);
    const onBug = t.mock.fn();
    const endpoint = new Endpoint({ node, origins: [], onBug });
    t.after(() => endpoint.close());
    const { port } = await endpoint.listen({ host: "127.0.0.1", port: 0 });
    const searches = t.mock.method(chain, "withLogs");
    const leaving = new AbortController();
    let hasRead = false;
    // The client leaves while the search reads its first block.
    const blocks = t.mock.method(chain, "at", async () => {
      leaving.abort();
      await until("the node notices", () => searches.mock.calls[0]!.arguments[2]!.aborted);
      hasRead = true;
      return undefined;
    });
    const body = JSON.stringify({ id: 1, method: "eth_getLogs", params: [{ fromBlock: "0x0" }] });
    if (transport === "HTTP") {
      await assert.rejects(fetch(`http://127.0.0.1:${port}`, { method: "POST", body, signal: leaving.signal }));
    } else {
      const socket = new WebSocket(`ws://127.0.0.1:${port}`);
      leaving.signal.addEventListener("abort", () => socket.terminate());
      await once(socket, "open");
      socket.send(body);
    }
    await until("the search has read that block", () => hasRead);
    assert.deepEqual([blocks.mock.callCount(), onBug.mock.callCount()], [1, 0]);
  });
}
