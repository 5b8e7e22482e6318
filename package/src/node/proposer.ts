/** Runs the commands of one node on a draft of the state, and proposes their changes: one batch at a time, in their order. */

import { jsonCopy } from "@quorate/kernel";

import { type CallOutcome, QuorateError } from "@quorate/client";
import { type Group, HostError } from "@quorate/host";

import { Draft } from "./draft.ts";
import { type JsonMachine, type Root, TURN_MS } from "./json-machine.ts";
import { applyChanges, type Change } from "./json.ts";
import { type Machine, resultCopy, upgraded } from "./machine.ts";

/** Size of changes at which a batch is closed. */
const BATCH_BYTES = 512 << 10;
/** Bounds the time for which a batch blocks the node. */
const BATCH_CALLS = 1000;
/** Maximum size of the changes of one command. With those of its batch, they fit into an entry of the log. */
const CHANGE_BYTES = 15 << 20;
/** Time after which a command is not proposed any more. */
const QUEUED_MS = 10_000;

interface Call<Command, Result> {
  readonly command: Command;
  readonly deadlineMs: number;
  readonly resolve: (result: Result) => void;
  readonly reject: (error: unknown) => void;
}

/** A command that has run on a draft. */
interface Tentative {
  readonly changes: readonly Change[];
  readonly json: string;
  /** Answers the caller. Also a refusal depends on the state, so it counts only if the batch is accepted. */
  readonly settle: () => void;
}

export class Proposer<State, Command, Result> {
  private readonly node: string;
  private readonly group: Group<boolean>;
  private readonly replica: JsonMachine;
  private readonly machine: Required<Machine<State, Command, Result>>;
  /** Calls without an answer, oldest first. */
  private readonly calls: Call<Command, Result>[] = [];
  private isProposing = false;

  constructor(
    node: string,
    group: Group<boolean>,
    replica: JsonMachine,
    machine: Required<Machine<State, Command, Result>>,
  ) {
    this.node = node;
    this.group = group;
    this.replica = replica;
    this.machine = machine;
  }

  execute(given: Command): Promise<Result> {
    return new Promise((resolve, reject) => {
      const command = jsonCopy(given, ["command"]);
      this.calls.push({ command, deadlineMs: performance.now() + QUEUED_MS, resolve, reject });
      if (this.isProposing) return;
      this.isProposing = true;
      queueMicrotask(() => void this.proposeAll());
    });
  }

  async read<Part>(select?: (state: State) => Part): Promise<State | Part> {
    await outcomeOf(this.group.read("linearizable"));
    const { root } = this.replica.stored;
    try {
      // Only functions of the application need a draft, which is slower to copy.
      const isPlain = select === undefined && root.version === this.machine.version;
      const state = upgraded(isPlain ? root : new Draft(root).view, this.machine);
      return resultCopy(select === undefined ? state : select(state));
    } catch (error) {
      throw refusalOf(error);
    }
  }

  private async proposeAll(): Promise<void> {
    const { calls } = this;
    while (calls.length > 0) {
      if (calls[0]!.deadlineMs > performance.now()) await this.propose();
      else
        calls
          .shift()!
          .reject(new QuorateError("unavailable", `not stored within ${QUEUED_MS} ms`, "never"));
    }
    this.isProposing = false;
  }

  private async propose(): Promise<void> {
    const { root, revision } = this.replica.stored;
    const batch = this.runBatch(new Draft(root).view);
    // A `Proposal`, from parts that are encoded already.
    const proposal = `[${JSON.stringify(this.node)},${revision},[${batch.map(({ json }) => json).join(",")}]]`;
    try {
      const isAccepted = await outcomeOf(this.group.execute(Buffer.from(proposal)));
      if (!isAccepted) return await this.nextTurn();
      this.calls.splice(0, batch.length);
      for (const { settle } of batch) settle();
    } catch (error) {
      for (const { reject } of this.calls.splice(0, batch.length)) reject(error);
    }
  }

  /** Runs the first calls. Each sees the changes of those before it. */
  private runBatch(root: Root): readonly Tentative[] {
    const batch: Tentative[] = [];
    let bytes = 0;
    for (const call of this.calls) {
      applyChanges(root, batch.at(-1)?.changes ?? []);
      const tentative = this.run(new Draft(root), call);
      bytes += Buffer.byteLength(tentative.json);
      if (batch.push(tentative) === BATCH_CALLS || bytes >= BATCH_BYTES) break;
    }
    return batch;
  }

  private run(draft: Draft<Root>, { command, resolve, reject }: Call<Command, Result>): Tentative {
    try {
      const state = upgraded(draft.view, this.machine);
      const result = resultCopy(this.machine.apply(state, jsonCopy(command, ["command"])));
      const changes = draft.changes();
      const json = JSON.stringify(changes);
      if (Buffer.byteLength(json) > CHANGE_BYTES) {
        throw new RangeError(`a command may change at most ${CHANGE_BYTES >> 20} MiB`);
      }
      return { changes, json, settle: () => resolve(result) };
    } catch (error) {
      return { changes: [], json: "[]", settle: () => reject(refusalOf(error)) };
    }
  }

  /** Resolves when no other node is ahead of this one, or the first may have lost its turn. */
  private nextTurn(): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        stop();
        resolve();
      };
      const check = (): void => {
        if (this.replica.stored.waiting.indexOf(this.node) <= 0) end();
      };
      const timer = setTimeout(end, TURN_MS / 4);
      const stop = this.group.listen(check);
      check();
    });
  }
}

function refusalOf(error: unknown): QuorateError {
  return new QuorateError("refused", error instanceof Error ? error.message : String(error));
}

/** @throws QuorateError instead of a HostError */
export async function outcomeOf<T>(call: Promise<T>): Promise<T> {
  try {
    return await call;
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    const { data } = error;
    const isDefinite = data.code === "overloaded" || (data.code === "rejected" && data.definite);
    const outcome: CallOutcome = isDefinite ? "never" : "unknown";
    // The new error adds this sentence again.
    const reason = error.message.replace(/; whether .* is unknown$/, "");
    throw new QuorateError("unavailable", reason, outcome);
  }
}
