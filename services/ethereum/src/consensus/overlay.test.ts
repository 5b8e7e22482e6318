import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { test, type TestContext } from "node:test";

import type { EngineRequest, EngineVocabulary, GossipVocabulary, Signer } from "@quorate/blockchain";
import { formatAddress, PeerWarnings } from "@quorate/net";
import { createLogger } from "@quorate/net/logging";
import { ANY_PORT } from "@quorate/testkit/service";
import { until } from "@quorate/testkit/wait";

import { A, B, C, CHAIN, OUTSIDER } from "../peers/links.fixture.ts";
import type { ListedPeer } from "../peers/listed-peer.ts";
import { validatorName } from "../peers/peer-links.ts";
import { evmVersion } from "./evm-version.ts";
import { Overlay, type OverlayOptions } from "./overlay.ts";

const CLAIM = "0".repeat(16);

/**
 * Starts the overlay of a consortium in which A and B are validators, and C is jailed. It records what its engine gets.
 */
async function start(
  t: TestContext,
  signer: Signer,
  listed: readonly ListedPeer[],
  digest = CLAIM,
  evm = evmVersion(),
) {
  const received: string[] = [];
  /** What the gossip process and the downloads have received. */
  const others: unknown[] = [];
  const requests: EngineRequest[] = [];
  const gossip: GossipVocabulary["Request"][] = [];
  const idle = {
    request: (request: GossipVocabulary["Request"]) => gossip.push(request),
    receive: (from: string, message: unknown) => others.push({ from, message }),
    unreachable: () => {},
  };
  const node = { host: () => idle, warnings: new PeerWarnings(() => {}), logger: createLogger("n", "silent") };
  const engine = {
    request: (request: EngineRequest) => requests.push(request),
    receive: (from: string, { type }: EngineVocabulary["Message"]) => received.push(`${type} ${from}`),
  };
  const validators = [A, B].map(({ address }) => ({ address, power: 1, priority: 0, missed: 0 }));
  const state = { height: 1, validators, admitted: [A, B, C].map(({ address }) => address) };
  const founding = { dataDir: `${tmpdir()}/quorate-no-such-directory`, founders: [] };
  const overlay = new Overlay({
    // The cast is safe because an overlay uses no other part of its node and its engine.
    ...({ node, engine } as unknown as Pick<OverlayOptions, "node" | "engine">),
    id: 0,
    genesis: CHAIN,
    flags: "",
    tls: undefined,
    peering: { listenAt: ANY_PORT, host: "127.0.0.1", listed, acceptsFollowers: true, founding },
    signer,
    state: () => state,
    earlyBlocks: 0,
    digest,
    evm,
    onFounded: () => {},
    onTransactions: () => {},
    onDownload: (from, message) => others.push({ from, message }),
    onError: (error) => assert.fail(String(error)),
  });
  t.after(() => overlay.close());
  const address = formatAddress(await overlay.listen());
  return { overlay, address, key: signer.address, received, others, requests, gossip, state };
}

test("only a current validator's votes reach the engine, and the peers follow the head", async (t) => {
  const a = await start(t, A, []);
  assert.deepEqual(Object.keys(a.overlay.linkProblems), [B.address, C.address]);
  for (const signer of [OUTSIDER, C, B]) {
    const { overlay, address } = await start(t, signer, [a]);
    await until("it is linked", () => overlay.peers.get(validatorName(A.address)) ?? true);
    const to = signer === OUTSIDER ? a.address : validatorName(A.address);
    a.received.length = 0;
    overlay.send(to, { type: "engine", message: { type: "votes", height: 2, votes: [] } });
    overlay.send(to, { type: "engine", message: { type: "fetch", from: 1 } });
    const name = signer === OUTSIDER ? address : validatorName(signer.address);
    await until("the request arrives", () => a.received.includes(`fetch ${name}`));
    assert.deepEqual(a.received.slice(0, -1), signer === B ? [`votes ${name}`] : []);
  }
  assert.deepEqual(a.overlay.linkProblems, {});
  a.state.admitted = [A.address, OUTSIDER.address];
  a.overlay.updatePeers();
  assert.deepEqual(a.requests.at(-1), { type: "peers", peers: [validatorName(OUTSIDER.address)] });
});

test("a listed validator keeps its name as a source when it has proved its key", async (t) => {
  const a = await start(t, A, []);
  const b = await start(t, B, [a]);
  assert.deepEqual(b.overlay.sources, [a.address]);
  await until("they are linked", () => b.overlay.peers.get(validatorName(A.address)));
  const message = { type: "unready", id: 1 } as const;
  b.overlay.send(a.address, { type: "download", message });
  assert.deepEqual(await until("it arrives", () => a.others[0]), { from: validatorName(B.address), message });
  a.overlay.send(validatorName(B.address), { type: "download", message });
  assert.deepEqual(await until("the answer arrives", () => b.others[0]), { from: a.address, message });
});

test("a vote for something that is neither a block's hash nor nil ends the link, and never reaches the engine", async (t) => {
  const a = await start(t, A, []);
  const { overlay } = await start(t, B, [a]);
  const to = validatorName(A.address);
  await until("it is linked", () => overlay.peers.get(to));
  for (const hash of ["", `0x${"a".repeat(64)}`, `0x${"a".repeat(65)}`]) {
    const vote = { kind: "prevote", height: 2, round: 0, hash, voter: B.address, signature: "" } as const;
    overlay.send(to, { type: "engine", message: { type: "votes", height: 2, votes: [vote] } });
  }
  await until("the link has ended", () => overlay.peers.get(to) === false);
  assert.equal(a.received.length, 2);
});

test("a validator does not relay another validator's flood of messages", async (t) => {
  const a = await start(t, A, []);
  const { overlay } = await start(t, B, [a]);
  await until("it is linked", () => overlay.peers.get(validatorName(A.address)));
  for (let i = 0; i < 2000; i++) overlay.send(a.address, { type: "gossip", message: { type: "join" } });
  overlay.send(validatorName(A.address), { type: "engine", message: { type: "fetch", from: 1 } });
  await until("all have arrived", () => a.received.length > 0);
  assert.ok(a.others.length > 0 && a.others.length < 1000, `${a.others.length} were taken`);
});

test("a node learns the schedules of validators and listed peers, but keeps no unknown node's and no oversized one", async (t) => {
  const other = "1".repeat(16);
  const a = await start(t, A, [], other);
  const oversized = "1".repeat(1000);
  for (const [signer, digest] of [
    [OUTSIDER, CLAIM],
    [C, oversized],
    [B, CLAIM],
  ] as const) {
    const { overlay } = await start(t, signer, [a], digest);
    await until("it has the answer", () => (overlay.compareSchedules(), overlay.digests.size > 0));
    assert.deepEqual([...overlay.digests], [[A.address, other]]);
  }
  assert.deepEqual([...a.overlay.digests], [[B.address, CLAIM]]);
  a.state.admitted = [A.address];
  await a.overlay.close();
  await until("the digest ends with the link", () => a.overlay.digests.size === 0);
});

test("however much gossip a validator has to relay, only a little of it is queued ahead of its next vote", async (t) => {
  const a = await start(t, A, []);
  const { overlay } = await start(t, B, [a]);
  const to = validatorName(A.address);
  await until("it is linked", () => overlay.peers.get(to));
  const now = performance.now();
  const clock = t.mock.method(performance, "now", () => now);
  for (const message of [{ type: "disconnect" }, { type: "announce", hashes: [] }] as const) {
    for (let i = 0; i < 3000; i++) overlay.send(to, { type: "gossip", message });
  }
  clock.mock.restore();
  overlay.send(to, { type: "engine", message: { type: "votes", height: 2, votes: [] } });
  await until("the vote arrives", () => a.received.length > 0);
  assert.ok(a.others.length > 2000 && a.others.length < 2200, `${a.others.length} were sent`);
});

test("a validator and its follower are neighbours while they are linked, and search for no others through each other", async (t) => {
  const [follower, b] = [await start(t, OUTSIDER, []), await start(t, B, [])];
  const { overlay, gossip } = await start(t, A, [follower, b]);
  const pinned = () => gossip.findLast((request) => request.type === "peers")?.pinned;
  await until("both are linked", () => overlay.peers.get(validatorName(B.address)) && pinned()?.length);
  assert.deepEqual(pinned(), [follower.address]);
  assert.deepEqual(gossip.find((request) => request.type === "contacts")?.contacts, []);
  await follower.overlay.close();
  await until("the follower is no neighbour", () => pinned()?.length === 0);
});

test("validators learn that their EVM libraries differ, and stay connected", async (t) => {
  assert.match(evmVersion(), /^@ethereumjs\/evm \d+\.\d+\.\d+ and @ethereumjs\/vm \d+\.\d+\.\d+$/);
  const a = await start(t, A, []);
  const same = await start(t, C, [a]);
  const other = await start(t, B, [a], CLAIM, "@ethereumjs/evm 10.99.0 and @ethereumjs/vm 10.99.0");
  const all = [a, same, other].map(({ overlay }) => overlay);
  await until("they have compared", () => {
    for (const overlay of all) overlay.compareSchedules();
    return a.overlay.digests.size === 2 && a.overlay.otherEvms.length > 0 && other.overlay.otherEvms.length > 0;
  });
  assert.deepEqual(
    all.map(({ otherEvms }) => otherEvms),
    [[B.address], [], [A.address]],
  );
  assert.deepEqual([...a.overlay.digests.values()], [CLAIM, CLAIM]);
  assert.equal(a.overlay.peers.get(validatorName(B.address)), true);
});
