/**
 * Describes to the simulator how a new node downloads a chain from sources that may lie. One validator has founded the
 * chain and admitted three others, so its key alone can sign a second history from the genesis block.
 */

import {
  type Block,
  blockCodec,
  ChainDownload,
  type DownloadAnswer,
  type DownloadConfig,
  type DownloadStep,
  fakeCrypto,
  fakeSigner,
  hashOf,
  type Proven,
  signVote,
  STAKE_DEFAULTS,
  stakeGenesis,
  StakeRules,
  stateHashOf,
  type Steps,
} from "@quorate/blockchain";
import {
  type Context,
  decode,
  encode,
  type Invariant,
  type NodeId,
  plainText,
  type Process,
  Random,
  type RequestId,
  type VocabularyOf,
} from "@quorate/kernel";
import { Distortion, type Settings, type Subject } from "@quorate/lab";

import { type Planted, planted } from "../log/planted.ts";
import { FIRST } from "./workload.ts";

type Vocabulary = VocabularyOf<{
  Message:
    | { readonly type: "ask"; readonly id: number; readonly from: number; readonly count: number }
    | { readonly type: "answer"; readonly id: number; readonly blocks: readonly Block[] };
  /** `late`: a source has not answered. `again`: the sources are asked once more. */
  Timer: "late" | "again";
  Record: { readonly type: "stored"; readonly blocks: readonly Proven[] };
  Request: { readonly type: "read" };
  Response: "done";
}>;
type Ctx = Context<Vocabulary>;
type Start = ConstructorParameters<typeof ChainDownload>;
type Make = (start: Start) => ChainDownload;

const GENESIS = stakeGenesis(fakeCrypto, [{ address: "a", power: 1 }], FIRST);
const CHAIN = hashOf(fakeCrypto, GENESIS);
const RULES = new StakeRules({ ...STAKE_DEFAULTS, crypto: fakeCrypto, chain: CHAIN, hasStakes: false });
export const CONFIG: DownloadConfig = {
  crypto: fakeCrypto,
  rules: RULES,
  genesis: GENESIS,
  finalityDepth: 0,
  depth: 3,
  batchBlocks: 4,
  batchBytes: 1 << 20,
  trustedHeight: 0,
  faultOf: () => undefined,
};
const TRUE_BLOCKS = 30;
const NEWCOMER = "new";

/** Signs a chain, whose validators vote for each of `candidates` in turn. Its first element is the genesis block. */
function chainOf(length: number, candidates: readonly string[]): readonly Block[] {
  const blocks = [GENESIS];
  let state = RULES.initial(GENESIS);
  for (let height = 1; height <= length; height++) {
    const { validators, admitted } = state;
    const candidate = candidates.find((each) => !admitted.includes(each));
    const vote = candidate === undefined ? undefined : { candidate, authorize: true };
    const header = {
      ...GENESIS,
      parent: hashOf(fakeCrypto, blocks.at(-1)!),
      height,
      timestamp: FIRST.timestamp + height,
      proposer: validators[height % validators.length]!.address,
      stateHash: stateHashOf(fakeCrypto, state),
      seal: { type: "stake", updates: [], evidence: [], absent: [], vote },
    } as const;
    const precommit = { kind: "precommit", height, round: 0, hash: hashOf(fakeCrypto, header) } as const;
    const signatures = validators.map(({ address: signer }) => {
      return { signer, signature: signVote(fakeCrypto, CHAIN, fakeSigner(signer), precommit).signature };
    });
    blocks.push({ ...header, proof: { round: 0, signatures } });
    const next = RULES.next(state, header);
    if (typeof next !== "string") state = next;
  }
  return blocks;
}

/** The ways in which a source can lie. The `lie` parameter is an index into this list. */
const LIES = ["a longer second history", "a shorter one", "a short chain", "mutated blocks", "one block at a time"];
const FORGERIES = 2;

/** A source's lie, which is "" if it is honest, or the settings of the new node. */
type Role =
  | { readonly lie: string }
  | {
      readonly make: Make;
      readonly config: DownloadConfig;
      readonly sources: readonly NodeId[];
      readonly protectedUpTo: number;
    };

/** A source with a fixed chain, or the new node. */
class Node implements Process<Vocabulary> {
  /** The new node's stored blocks by height, or a source's chain. */
  readonly blocks: Block[];
  /** What the new node has concluded. It answers clients only while it is `ready`. */
  outcome: "downloading" | "ready" | "conflict" = "downloading";
  private readonly role: Role;
  private last: Proven | undefined;
  private download: ChainDownload | undefined;
  private steps: Steps<void> | undefined;
  private awaited: { readonly source: NodeId; readonly id: number } | undefined;

  constructor(blocks: readonly Block[], role: Role) {
    this.blocks = [...blocks];
    this.role = role;
  }

  /** The new node's last verified block. */
  get head(): Block {
    return this.download?.tail.at(-1)?.header ?? this.download?.checkpoint.block ?? GENESIS;
  }

  /** How many blocks of the true chain blockchain-N1 promises to this node. */
  get protectedUpTo(): number {
    return "protectedUpTo" in this.role ? this.role.protectedUpTo : 0;
  }

  recover({ blocks }: Vocabulary["Record"]): void {
    for (const { header } of blocks) this.blocks[header.height] = header;
    this.last = blocks.at(-1);
  }

  onStart(ctx: Ctx): void {
    if ("lie" in this.role) return;
    const { make, config } = this.role;
    const { header: block, state } = this.last ?? { header: GENESIS, state: RULES.initial(GENESIS) };
    this.download = make([config, { block, state }]);
    this.onTimer(ctx, "again");
  }

  onRequest(ctx: Ctx, id: RequestId): void {
    ctx.reply(id, "done");
  }

  onTimer(ctx: Ctx, timer: Vocabulary["Timer"]): void {
    if (timer === "again" && "sources" in this.role) this.steps = this.attempt(this.download!, this.role.sources);
    this.resume(ctx, undefined);
  }

  onMessage(ctx: Ctx, from: NodeId, message: Vocabulary["Message"]): void {
    if (message.type === "ask") {
      const blocks = this.blocks.slice(message.from, message.from + message.count);
      return ctx.send(from, { type: "answer", id: message.id, blocks: this.falsified(ctx, blocks) });
    }
    if (from === this.awaited?.source && message.id === this.awaited.id) this.resume(ctx, message.blocks);
  }

  private falsified(ctx: Ctx, blocks: readonly Block[]): readonly Block[] {
    const lie = "lie" in this.role ? this.role.lie : "";
    if (lie === "one block at a time") return blocks.slice(0, 1 + ctx.choose(2));
    if (lie !== "mutated blocks" || blocks.length === 0) return blocks;
    const distortion = new Distortion(new Random(ctx.choose(2 ** 30)));
    distortion.observe({ blocks });
    try {
      // The cast is safe because the codec refuses whatever is not a block.
      const mutated = distortion.next() as { blocks: readonly Block[] };
      return mutated.blocks.map((block) => decode(blockCodec, encode(blockCodec, block)));
    } catch {
      return [];
    }
  }

  /** Downloads the chain, or compares it with every source once the download is done. */
  private *attempt(download: ChainDownload, sources: readonly NodeId[]): Steps<void> {
    if (this.outcome === "downloading") {
      const outcome = yield* download.download(sources, Infinity);
      if (outcome !== "again") this.outcome = outcome === "done" ? "ready" : "conflict";
      return;
    }
    for (const source of sources) {
      if (typeof (yield* download.witness(source, download.height)) === "object") this.outcome = "conflict";
    }
  }

  private resume(ctx: Ctx, answer: DownloadAnswer): void {
    this.awaited = undefined;
    ctx.cancelTimer("late");
    for (
      let next = this.steps!.next(answer);
      next.done !== true;
      next = this.steps!.next(this.local(ctx, next.value))
    ) {
      const step = next.value;
      if (step.type !== "blocks" && step.type !== "headers") continue;
      this.awaited = { source: step.source, id: ctx.choose(2 ** 30) };
      ctx.send(step.source, { type: "ask", id: this.awaited.id, from: step.from, count: step.count });
      return ctx.setTimer("late", 500);
    }
    if (this.outcome !== "conflict") ctx.setTimer("again", 1_000);
  }

  private local(ctx: Ctx, step: DownloadStep): DownloadAnswer {
    if (step.type === "read") return this.blocks.slice(step.from, step.from + step.count);
    if (step.type !== "store") return undefined;
    const record = { type: "stored", blocks: step.blocks } as const;
    ctx.persist(record);
    this.recover(record);
    return undefined;
  }
}

/** Planted bug: is content with whoever has answered. */
class BelievesFirstSource extends ChainDownload {
  protected override isReliable(): boolean {
    return true;
  }
}

/** Planted bug: keeps its own chain, whatever a source proves. */
class IgnoresOtherHistories extends ChainDownload {
  protected override *prove(): Steps<undefined> {
    yield* [];
  }
}

const BUGS: readonly Planted<Start, ChainDownload>[] = [
  planted(
    "believes-first-source",
    "a new node waits for its trusted block, or for more than a third of its sources (blockchain-N1)",
    ["blockchain-N1"],
    ["partitions", "swarm"],
    (start) => new BelievesFirstSource(...start),
    { liars: 1, lie: 0, trusted: 0 },
  ),
  planted(
    "ignores-trusted-block",
    "a new node takes only the history that has its trusted block (blockchain-N1)",
    ["blockchain-N1"],
    ["calm", "swarm"],
    ([config, stored]) => new ChainDownload({ ...config, faultOf: () => undefined }, stored),
    { liars: 3, lie: 0, trusted: 20 },
  ),
  planted(
    "ignores-other-histories",
    "a new node reports a conflict if a source proves another final block (blockchain-N2)",
    ["liveness"],
    ["calm", "swarm"],
    (start) => new IgnoresOtherHistories(...start),
    { liars: 2, lie: 0, trusted: 0 },
  ),
];

/** Checks blockchain-N1. Without a trusted block, it holds only while at most a third of the sources lie. */
class ServesTrueChain implements Invariant<Node> {
  readonly name = "blockchain-N1";
  readonly sentence = "a new node serves only the true chain, if it has a trusted block or few of its sources lie";

  check(node: NodeId, { outcome, head, protectedUpTo }: Node): string | undefined {
    if (outcome !== "ready" || protectedUpTo === 0) return undefined;
    if (!isTrue(head)) return `${node} serves a forged block ${head.height}`;
    return head.height < protectedUpTo ? `${node} serves only ${head.height} of ${protectedUpTo} blocks` : undefined;
  }
}

let trueChain: readonly Block[] | undefined;

export function theTrueChain(): readonly Block[] {
  return (trueChain ??= chainOf(TRUE_BLOCKS, ["b", "c", "d"]));
}

function isTrue(block: Block): boolean {
  const known = theTrueChain()[block.height];
  return known !== undefined && hashOf(fakeCrypto, known) === hashOf(fakeCrypto, block);
}

function create(node: NodeId, sources: readonly NodeId[], settings: Settings, bug: string | undefined): Node {
  const { liars = 0, lie = 0, first = 0, trusted: trustedHeight = 0 } = settings;
  if (node === NEWCOMER) {
    const faultOf = (block: Block) => (block.height !== trustedHeight || isTrue(block) ? undefined : "is not trusted");
    const config = { ...CONFIG, trustedHeight, faultOf };
    const make = BUGS.find((each) => each.bug.name === bug)?.make ?? ((start: Start) => new ChainDownload(...start));
    const order = [...sources.slice(first), ...sources.slice(0, first)];
    const protectedUpTo = trustedHeight === 0 && liars <= 1 ? TRUE_BLOCKS : trustedHeight;
    return new Node([GENESIS], { make, config, sources: order, protectedUpTo });
  }
  if (sources.indexOf(node) >= liars) return new Node(theTrueChain(), { lie: "" });
  const chains = [() => chainOf(2 * TRUE_BLOCKS, []), () => chainOf(10, []), () => theTrueChain().slice(0, 2)];
  return new Node((chains[lie] ?? theTrueChain)(), { lie: LIES[lie]! });
}

export const chainDownload: Subject<Vocabulary, Node> = {
  name: "chain-download",
  version: 1,
  summary: "a new node downloads a blockchain from sources that may lie",
  parameters: {
    liars: { summary: "number of the four sources that lie", fallback: 1, min: 0, max: 3, swarm: [0, 1, 1, 2, 3] },
    lie: {
      summary: `what the liars offer: ${LIES.map((each, i) => `${i} ${each}`).join(", ")}`,
      fallback: 0,
      min: 0,
      max: LIES.length - 1,
      swarm: [0, 0, 1, 2, 3, 4],
    },
    first: {
      summary: "the source that is asked first; the liars are the lowest",
      fallback: 0,
      min: 0,
      max: 3,
      swarm: [0, 0, 1, 3],
    },
    trusted: {
      summary: "height of the trusted block, or 0",
      fallback: 0,
      min: 0,
      max: TRUE_BLOCKS,
      swarm: [0, 0, 20, TRUE_BLOCKS],
    },
  },
  invariants: () => [new ServesTrueChain()],
  marks: [],
  bugs: BUGS.map(({ bug }) => bug),
  format: {
    message: (message) => (message.type === "ask" ? plainText(message) : `answer with ${message.blocks.length} blocks`),
    record: ({ blocks }) => `stored up to block ${blocks.at(-1)!.header.height}`,
    request: plainText,
    response: plainText,
    output: plainText,
    note: plainText,
    state: ({ outcome, head }) => `${outcome} at ${head.height}`,
  },
  open(settings, bug) {
    const sources = ["n1", "n2", "n3", "n4"];
    const { liars = 0, lie = 0, trusted = 0 } = settings;
    const expected = liars > 0 && lie < FORGERIES && trusted === 0 ? "conflict" : "ready";
    // A source that mutates its answers proves nothing, and so does not count as one that has answered.
    const mayWait = liars === 3 && trusted === 0 && LIES[lie] === "mutated blocks";
    return {
      nodes: [...sources, NEWCOMER],
      tolerates: { lost: 0, driftPermille: 100, clockSteps: true, wipe: false },
      releases: 1,
      recoveryMs: 60_000,
      create: (node) => create(node, sources, settings, bug),
      workload: (world) => ({
        stepped: () => undefined,
        ask: () => ({ type: "read" }),
        answered: () => ({ type: "served" }),
        missing() {
          const outcome = world.process(NEWCOMER)?.outcome;
          return outcome === expected || mayWait ? undefined : `the new node is ${outcome}, and not ${expected}`;
        },
      }),
    };
  },
};
