/**
 * A program that takes the place of one validator of a `bft` consortium, and attacks the others with that validator's
 * key. It runs a real node in order to follow the chain, and reaches into that node to replace what it sends.
 *
 * Its one argument is a {@link Hostility} as JSON. It prints `attacking` once it is connected to all validators, and
 * then a line for each height at which it has attacked.
 */

import { readFileSync } from "node:fs";
import path from "node:path";

import type { EngineVocabulary } from "@quorate/blockchain";
import type { Driver } from "@quorate/host";
import { encode } from "@quorate/kernel";
import { PeerWarnings } from "@quorate/net";
import { ANY_PORT, rethrow, startService } from "@quorate/testkit/service";
import { until } from "@quorate/testkit/wait";

import { crypto, signerOf } from "../consensus/identity.ts";
import { readKeyFile } from "../consensus/keystore.ts";
import { networkChain, NetworkNode } from "../consensus/network-node.ts";
import { type Overlay, PACKET } from "../consensus/overlay.ts";
import { chainPlanOf } from "../genesis/chain-plan.ts";
import { ethereum } from "../service.ts";
import { type EthereumSettings, settings } from "../settings.ts";
import { type Attack, ATTACKS } from "./attacks.fixture.ts";
import { parsePeers } from "./listed-peer.ts";
import { PeerLinks } from "./peer-links.ts";

/** Apart from `attack` and `follower`, the fields have the meaning of the node's settings with the same names. */
export interface Hostility {
  readonly attack: keyof typeof ATTACKS;
  /**
   * The `host:port` of a follower that accepts anybody. The unknown nodes attack it, and also keep dialling the
   * validators.
   */
  readonly follower: string;
  readonly dataDir: string;
  readonly validators: string;
  readonly peers: string;
  readonly genesisFile?: string;
  readonly validatorKeyFile: string;
  readonly validatorPasswordFile?: string;
}

const FLOOD_MS = 10;
/** In each interval, a link gets at most this many packets, and none while it has this many unsent bytes. */
const [FLOOD_PACKETS, UNSENT_BYTES] = [200, 1 << 18];

// The cast is safe because only our tests and benchmarks start this program.
const given = JSON.parse(process.argv[2]!) as Hostility;
const attack: Attack = ATTACKS[given.attack];
const password = given.validatorPasswordFile === undefined ? "" : readFileSync(given.validatorPasswordFile, "utf8");
const key = await readKeyFile(readFileSync(given.validatorKeyFile, "utf8"), password.trimEnd());
const signer = signerOf(key);
const listed = parsePeers(given.peers)!.filter((peer) => peer.key !== signer.address);
const fallbacks = Object.fromEntries(Object.entries(settings).map(([name, { fallback }]) => [name, fallback]));
const chosen = { chain: "bft", validators: given.validators.split(","), genesisFile: given.genesisFile ?? "" };
// The cast is safe because the table has a fallback for each setting.
const plan = chainPlanOf({ ...fallbacks, ...chosen } as unknown as EthereumSettings);

async function startNode(): Promise<NetworkNode> {
  const { chain } = await startService(
    ethereum,
    ({ node, group, dataDir }) => {
      const founding = { dataDir, founders: plan.validators };
      const own = new NetworkNode({
        node,
        ids: [group.id, group.id + 1],
        dataDir: path.join(dataDir, "ethereum"),
        kind: "bft",
        chain: networkChain(plan),
        timing: plan.timing,
        stateHistory: 0,
        validators: plan.validators,
        key,
        peering: { listenAt: ANY_PORT, host: ANY_PORT.host, listed, acceptsFollowers: false, founding },
        isJoining: false,
        origins: [],
        tls: undefined,
        version: "hostile",
        onFatal: rethrow,
      });
      corrupt(own);
      return { chain: own, close: () => own.close() };
    },
    { dataDir: given.dataDir },
  );
  chain.listen(ANY_PORT).catch(rethrow);
  return chain;
}

/** Makes the node change its payloads, and keeps its proposals and votes from those who are not to get them. */
function corrupt(chain: NetworkNode): void {
  const overlay: Overlay = chain["overlay"];
  const consensus: Driver<EngineVocabulary> = chain["consensus"];
  const [send, request] = [overlay.send.bind(overlay), consensus.request.bind(consensus)];
  let proposed = 0;
  /**
   * The hashes of this run's payloads. The log may also hold a proposal from before the attack, which must not be sent.
   */
  const built = new Set<string>();
  consensus.request = (asked, onResponse) => {
    if (asked.type !== "built") return request(asked, onResponse);
    const payload = attack.payload?.(asked.payload, plan.rules.chainId) ?? asked.payload;
    built.add(crypto.hash(payload));
    return request({ ...asked, payload }, onResponse);
  };
  overlay.send = (to, packet) => {
    const message = packet.type === "engine" ? packet.message : undefined;
    if (message?.type !== "proposal" && message?.type !== "votes") return send(to, packet);
    if (message.type === "proposal" && !built.has(message.proposal.block.payloadHash)) return true;
    if (message.type === "proposal" && attack.flood === undefined && proposed !== message.proposal.height) {
      proposed = message.proposal.height;
      console.log(`proposed ${proposed}`);
    }
    const isOwnTurn = message.type === "proposal" || message.height === proposed;
    const isTold =
      attack.isSelective === true
        ? isOwnTurn && !to.endsWith(listed[0]!.key!)
        : attack.payload !== undefined && message.type === "proposal";
    return !isTold || send(to, packet);
  };
}

async function startUnknownNode(chain: string): Promise<PeerLinks> {
  const links = new PeerLinks({
    chain,
    signer: undefined,
    tls: undefined,
    warnings: new PeerWarnings(() => {}),
    listed: [...listed, { address: given.follower }].map(({ address }) => ({ address, key: undefined })),
    acceptsFollowers: false,
    onMessage: () => {},
    onUnreachable: () => {},
    onError: rethrow,
  });
  await links.listen(ANY_PORT, ANY_PORT.host);
  return links;
}

function framed(bytes: Uint8Array): Buffer {
  const prefix = Buffer.alloc(4);
  prefix.writeUInt32BE(bytes.length);
  return Buffer.concat([prefix, bytes]);
}

/** Writes to the sockets directly, because the links' own limits would slow the attacker down. */
function flood(chain: NetworkNode, senders: readonly PeerLinks[], packetsOf: NonNullable<Attack["flood"]>): void {
  const targets = senders.flatMap((links) => links.listed.map(({ address }) => ({ links, address, sent: 0 })));
  let [height, frames]: [number, readonly Buffer[]] = [-1, []];
  setInterval(() => {
    const head = chain.engine.tree.head.block;
    if (head.height !== height) {
      const view = { chain: chain["genesis"], chainId: plan.rules.chainId, signer, head };
      [height, frames] = [head.height, packetsOf(view).map((packet) => framed(encode(PACKET, packet)))];
      console.log(`flooded ${height}`);
    }
    for (const target of targets) {
      const socket = target.links["routes"].get(target.address)?.connection.socket;
      if (socket === undefined) target.links["dial"](target.address);
      if (socket?.writable !== true) continue;
      socket.cork();
      for (let i = 0; i < FLOOD_PACKETS && socket.writableLength < UNSENT_BYTES; i++) {
        socket.write(frames[target.sent++ % frames.length]!);
      }
      socket.uncork();
    }
  }, FLOOD_MS);
}

const node = await startNode();
const unknownNodes = await Promise.all(
  Array.from({ length: attack.unknownNodes ?? 0 }, () => startUnknownNode(node["genesis"])),
);
await until("the attacker is connected", () => node.stats()["unlinkedValidators"] === 0, 120_000);
console.log("attacking");
if (attack.flood !== undefined) flood(node, [node["overlay"]["links"], ...unknownNodes], attack.flood);
