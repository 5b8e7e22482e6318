/**
 * Shows an operator what the other validators of a Byzantine chain do: their open votes, the rounds that they miss,
 * their double votes, and whether they have scheduled the same changes. The command, the metrics and JSON-RPC all read
 * it here.
 */

import { type Block, type Equivocation, type ProofOfStake, StakeRules } from "@quorate/blockchain";
import type { ServiceNode } from "@quorate/host";
import { invariant } from "@quorate/kernel";
import { SampledMetrics } from "@quorate/net/metrics";

import { numberOf } from "../chain/executed-block.ts";
import type { OpenExecution } from "./consensus-adapter.ts";
import type { Schedule } from "./schedule.ts";
import { type ProposerStats, ValidatorHistory } from "./validator-history.ts";

export interface MonitorOptions extends OpenExecution {
  readonly node: Pick<ServiceNode, "logger" | "metrics">;
  readonly engine: Pick<ProofOfStake, "equivocations" | "rules" | "state">;
  readonly genesis: Block;
  readonly schedule: Schedule;
  /** Returns the digests of the connected peers' schedules, by their validator keys or else their addresses. */
  readonly digests: () => ReadonlyMap<string, string>;
  readonly onFatal: (error: unknown) => void;
}

/** A change of the validators that some of them have voted for, but not yet a majority. */
export interface OpenVote {
  readonly candidate: string;
  readonly authorize: boolean;
  readonly voters: readonly string[];
}

/** Two votes that contradict each other. `chain` is the chain's name, which their signatures also cover. */
export interface DoubleVote extends Equivocation {
  readonly chain: string;
}

export interface ValidatorReport {
  readonly turns: Readonly<Record<string, ProposerStats>>;
  readonly openVotes: readonly OpenVote[];
  readonly doubleVotes: readonly DoubleVote[];
  /** The connected peers whose genesis files schedule other changes than this node's. */
  readonly differing: readonly string[];
}

const DOUBLE_VOTES = "mdouble-votes";
const ADDRESS = /^0x[0-9a-f]{40}$/;

export class ValidatorMonitor {
  readonly history: ValidatorHistory;
  private readonly options: MonitorOptions;
  private readonly rules: StakeRules;
  private readonly metrics: SampledMetrics;
  /** The first double vote that this node has seen of each validator. One is proof enough, and bounds the list. */
  private doubleVotes: readonly DoubleVote[];
  private saving: Promise<void> = Promise.resolve();
  private readonly release: () => void;

  private constructor(
    options: MonitorOptions,
    rules: StakeRules,
    history: ValidatorHistory,
    doubleVotes: readonly DoubleVote[],
  ) {
    const { chain } = options.client;
    this.options = options;
    this.rules = rules;
    this.history = history;
    this.doubleVotes = doubleVotes;
    this.metrics = new SampledMetrics(options.node.metrics.registry);
    this.observe();
    const extend = (): void => void history.extend(numberOf(chain.finalized)).catch(options.onFatal);
    this.release = chain.onHead(extend);
    extend();
  }

  static async open(options: MonitorOptions): Promise<ValidatorMonitor> {
    const { store, engine, genesis } = options;
    const { rules } = engine;
    invariant(rules instanceof StakeRules, "Byzantine consensus follows the rules of stakes");
    const history = await ValidatorHistory.open(store, rules, rules.initial(genesis));
    const stored = await store.get(DOUBLE_VOTES);
    // The cast is safe because `onDoubleVote` wrote these bytes.
    return new ValidatorMonitor(
      options,
      rules,
      history,
      stored ? (JSON.parse(Buffer.from(stored).toString()) as DoubleVote[]) : [],
    );
  }

  /** The validators that decide on the next block. */
  get validators(): readonly string[] {
    return this.options.engine.state.validators.map(({ address }) => address);
  }

  /**
   * A hostile validator can vote for any text. Only addresses are shown, because no other text can ever sign a block.
   */
  get openVotes(): readonly OpenVote[] {
    const votes = new Map<string, OpenVote>();
    for (const { candidate, authorize, voter } of this.options.engine.state.ballots) {
      const voters = [...(votes.get(candidate)?.voters ?? []), voter];
      if (ADDRESS.test(candidate)) votes.set(candidate, { candidate, authorize, voters });
    }
    return [...votes.values()];
  }

  get differing(): readonly string[] {
    const { digests, schedule } = this.options;
    return [...digests()].flatMap(([peer, digest]) => (digest === schedule.digest ? [] : [peer]));
  }

  get report(): ValidatorReport {
    const { openVotes, doubleVotes, differing } = this;
    const { admitted, expelled } = this.options.engine.state;
    const turns = Object.fromEntries([...admitted, ...expelled].map((key) => [key, this.history.statsOf(key)]));
    return { turns, openVotes, doubleVotes, differing };
  }

  /** Stores the engine's new evidence, which the engine itself keeps only in memory and only for a while. */
  onDoubleVote(): void {
    const { engine, node, store, onFatal } = this.options;
    for (const evidence of engine.equivocations) {
      const { voter, height } = evidence.first;
      if (this.doubleVotes.some(({ first }) => first.voter === voter)) continue;
      this.doubleVotes = [...this.doubleVotes, { ...evidence, chain: this.rules.chainNameAt(height) }];
      node.logger.warn(`${voter} has voted twice on block ${height}: quorate chain validators --json has the proof`);
      const bytes = Buffer.from(JSON.stringify(this.doubleVotes));
      this.saving = this.saving.then(() => store.write([[DOUBLE_VOTES, bytes]])).catch(onFatal);
    }
  }

  /** Resolves once the store is no longer in use. */
  async close(): Promise<void> {
    this.release();
    this.metrics.close();
    await this.history.close();
    await this.saving;
  }

  private observe(): void {
    const { metrics, history } = this;
    metrics.counter(
      "quorate_ethereum_missed_rounds_total",
      "Rounds that ended without a block, by the validator whose turn it was to propose",
      (report) =>
        this.validators.forEach((validator) => report(history.statsOf(validator).missedRounds, { validator })),
      ["validator"],
    );
    metrics.gauge(
      "quorate_ethereum_double_voted",
      "1 for a validator of which this node has proof of a double vote, and 0 for the others",
      (report) => {
        // Under proof of stake an offender is expelled within a block, which no scrape would catch. So it stays listed.
        const { expelled } = this.options.engine.state;
        const offenders = new Set([...expelled, ...this.doubleVotes.map(({ first }) => first.voter)]);
        for (const validator of new Set([...this.validators, ...expelled]))
          report(Number(offenders.has(validator)), { validator });
      },
      ["validator"],
    );
    // An account that is to be added is no label, because a hostile validator could name a new one in every block.
    metrics.gauge(
      "quorate_ethereum_open_votes",
      "Votes without a majority so far: those to remove each validator, and all those to add an account",
      (report) => {
        let adding = 0;
        for (const { candidate, authorize, voters } of this.openVotes) {
          if (authorize) adding += voters.length;
          else report(voters.length, { change: "remove", validator: candidate });
        }
        report(adding, { change: "add", validator: "" });
      },
      ["change", "validator"],
    );
    const help = "Connected peers whose genesis files have other transitions or another osakaTime than this node's";
    metrics.gauge("quorate_ethereum_differing_peers", help, () => this.differing.length);
  }
}
