/**
 * Runs the commands of requests on a draft of the state, and proposes their edits to the log.
 *
 * Normally only the leader does this, for all instances, so proposals do not conflict. It does not wait for one to be
 * committed before it runs the next request, but builds on the state that its pending proposals will produce. Safety
 * does not depend on there being one runner: the machine rejects a proposal that was computed from the wrong state, and
 * the runner then runs the request again.
 */

import { messageOf } from "@quorate/kernel";
import { randomBytes } from "node:crypto";

import { detached } from "@quorate/calls";

import { createDraft } from "./json/draft.ts";
import { applyEdits, type Edit } from "./json/edits.ts";
import { watched } from "./json/long-work.ts";
import type { Request } from "./forwarding.ts";
import {
  advance,
  type Answer,
  entryOf,
  type Head,
  type MachineEvent,
  type Proposal,
  type Root,
} from "./edit-machine.ts";
import { type CheckedMachine, resultCopy, stateIn } from "./machine.ts";
import { Migrator, type ProposalLog } from "./migrator.ts";

/**
 * Commands are batched into one log entry until their edits and results reach this size. The remaining commands come in
 * a later request.
 */
export const BATCH_BYTES: number = 512 << 10;
/**
 * The maximum size of a command, and of its edits and result together. It is small enough that a whole batch fits into
 * one log entry.
 */
export const COMMAND_BYTES: number = 15 << 20;
/** Stands in a request for a command whose caller has given up. No JSON text looks like it. */
export const WITHDRAWN = "-";
/** Commands are batched into one log entry for at most this long, so that slow commands do not block the event loop. */
const BATCH_MS = 10;
/**
 * During an upgrade, an instance whose code differs from the leader's proposes its own changes. If a competing proposal
 * gets its proposal rejected, the other instances pause so that it can retry. They pause for at most this long, because
 * it may have crashed.
 */
const TURN_MS = 250;

export class Runner {
  readonly migrator: Migrator;
  private readonly machine: CheckedMachine;
  private readonly log: ProposalLog;
  /** Makes the ids of this runner's proposals differ from all others, also from those before a restart. */
  private readonly idPrefix = randomBytes(12).toString("base64url");
  private proposals = 0;
  /** The proposals that the log has not decided yet, oldest first. */
  private readonly pending = new Set<Proposal>();
  /**
   * The instances that get to propose next, in order. They run different code than the leader, so they propose their
   * own changes, and their last proposal was rejected because another came first. All instances see these rejections,
   * and pause until the first one in this set has retried. Otherwise a busy leader would always come first, because it
   * learns of each commit before the others.
   */
  private readonly starved = new Set<string>();
  /** Limits how long we hold back our proposals for the first instance in `starved`. */
  private turn: NodeJS.Timeout | undefined;
  /**
   * Requests that we hold back during a migration, or while another instance has its turn to propose, by the sender's
   * name.
   */
  private readonly held = new Map<string, () => void>();

  /** @param onMigration - Called when a migration may have ended. */
  constructor(machine: CheckedMachine, log: ProposalLog, onMigration: () => void = () => {}) {
    this.machine = machine;
    this.log = log;
    this.migrator = new Migrator(machine, log, () => {
      if (!this.migrator.holdsCommands) this.resume();
      onMigration();
    });
  }

  /**
   * Runs a request and proposes its changes, unless it has run already. The sender later finds the answers in the
   * replicated state.
   * @param isGuest - Whether this instance runs its own request because the leader has declined it.
   */
  run(request: Request, isGuest: boolean): void {
    const again = (): void => this.run(request, isGuest);
    let head = this.log.head();
    // Start from the state that our pending proposals will produce. Skip a proposal that was computed from a different
    // state, because it is either applied already or going to be rejected.
    for (const each of this.pending) if (each.parent === head.id) head = advance(head, each);
    if ((head.receipts.get(request.from)?.id ?? "") !== request.after) return;
    const [first = request.from] = this.starved;
    if (first !== request.from || this.migrator.holdsCommands) return void this.held.set(request.from, again);
    const { proposal, json } = detached(() => watched(() => this.execute(head, request, isGuest)));
    this.pending.add(proposal);
    const settle = (isRejected: boolean): void => {
      this.pending.delete(proposal);
      if (isRejected) again();
    };
    // An error needs no retry here, because the caller resends its request for as long as it is waiting.
    this.log.propose(json, request.from).then(
      (isAccepted) => settle(!isAccepted),
      () => settle(false),
    );
  }

  onEvent(event: MachineEvent): void {
    this.migrator.update();
    if (!("proposal" in event)) return;
    const { from, isGuest } = event.proposal;
    const [first] = this.starved;
    if (event.type === "accepted") this.starved.delete(from);
    else if (isGuest) this.starved.add(from);
    const [next] = this.starved;
    if (next !== first) this.beginTurn();
  }

  private beginTurn(): void {
    clearTimeout(this.turn);
    const [first] = this.starved;
    if (first !== undefined) {
      this.turn = setTimeout(() => {
        this.starved.delete(first);
        this.beginTurn();
      }, TURN_MS).unref();
    }
    this.resume();
  }

  private resume(): void {
    // Resume in a microtask, because the machine may have further proposals to apply first.
    for (const run of this.held.values()) queueMicrotask(run);
    this.held.clear();
  }

  /** Runs as many of a request's commands as fit into one proposal. Each command sees the edits of the earlier ones. */
  private execute(head: Head, request: Request, isGuest: boolean): { proposal: Proposal; json: string } {
    const steps: CommandOutcome[] = [];
    const endMs = performance.now() + BATCH_MS;
    let { root } = head;
    let bytes = 0;
    for (const command of request.commands) {
      root = applyEdits(root, steps.at(-1)?.edits ?? []);
      const step = runCommand(this.machine, root, command, this.migrator.failure);
      steps.push(step);
      bytes += step.bytes;
      if (bytes >= BATCH_BYTES || performance.now() >= endMs) break;
    }
    const id = `${this.idPrefix}${++this.proposals}`;
    const fields = { id, parent: head.id, from: request.from, request: request.id, isGuest };
    const proposal = { ...fields, answers: steps.map((each) => each.answer), edits: steps.map((each) => each.edits) };
    // Assemble the JSON by hand, because the answers and edits, which are the large parts, are already encoded.
    const answers = steps.map((each) => each.answerJson).join();
    const edits = steps.map((each) => each.editsJson).join();
    return { proposal, json: `${entryOf(fields).slice(0, -1)},"answers":[${answers}],"edits":[${edits}]}` };
  }
}

/** The outcome of running one command, before it is committed: its answer, and its edits to the state. */
interface CommandOutcome {
  readonly answer: Answer;
  readonly edits: readonly Edit[];
  readonly answerJson: string;
  readonly editsJson: string;
  /** The size of `answerJson` and `editsJson` together, in bytes. */
  readonly bytes: number;
}

/**
 * Runs one command on a proxy that records its changes to the state. If the command throws, the error becomes its
 * answer. That goes through the log too, because it depends on the state like any other result.
 * @param failure - Why this instance could not migrate the state.
 */
function runCommand(machine: CheckedMachine, root: Root, command: string, failure: string | undefined): CommandOutcome {
  if (command === WITHDRAWN) return outcomeOf({ error: "the command was withdrawn" }, []);
  try {
    const draft = createDraft(root);
    // The cast is safe because the proxy has the same properties as `root`.
    const state = stateIn(draft.view as Root, machine, failure);
    const result = resultCopy(machine.apply(state, command === "" ? undefined : JSON.parse(command)));
    const step = outcomeOf({ result }, draft.edits());
    if (step.bytes <= COMMAND_BYTES) return step;
    throw new RangeError(`a command may change and return at most ${COMMAND_BYTES >> 20} MiB`);
  } catch (error) {
    return outcomeOf({ error: messageOf(error).slice(0, BATCH_BYTES) }, []);
  }
}

function outcomeOf(answer: Answer, edits: readonly Edit[]): CommandOutcome {
  const [answerJson, editsJson] = [JSON.stringify(answer), JSON.stringify(edits)];
  const bytes = Buffer.byteLength(answerJson) + Buffer.byteLength(editsJson);
  return { answer, edits, answerJson, editsJson, bytes };
}
