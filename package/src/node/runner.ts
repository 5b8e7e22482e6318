/**
 * Runs the commands of requests on a draft of the state, and proposes their edits to the log.
 *
 * Normally only the leader does this, for all instances, so proposals do not conflict. It does not wait for one to be
 * committed before it runs the next request, but builds on the state that its pending proposals will produce. Safety does
 * not depend on there being one runner: the machine rejects a proposal that was computed from the wrong state, and the
 * runner then runs the request again.
 */

import { randomBytes } from "node:crypto";

import { createDraft } from "../json/draft.ts";
import { applyEdits, type Edit } from "../json/edits.ts";
import type { Request } from "./forwarding.ts";
import {
  advance,
  type Answer,
  type Head,
  type MachineEvent,
  type Proposal,
  type Root,
} from "./json-machine.ts";
import { type CheckedMachine, messageOf, resultCopy, upgraded } from "./machine.ts";

/**
 * A proposal takes no more commands once its edits and results reach this size. The remaining commands come in a later
 * request.
 */
export const BATCH_BYTES: number = 512 << 10;
/**
 * The maximum size of a command, and of its edits and result together. It is small enough that a whole batch fits into
 * one log entry.
 */
export const COMMAND_BYTES: number = 15 << 20;
/** A proposal takes no more commands after this time, so that slow commands do not block the event loop for long. */
const BATCH_MS = 10;
/**
 * How long other runners wait for a guest (an instance that runs its own requests) whose proposal was rejected. The
 * wait is limited because the guest may have crashed.
 */
const TURN_MS = 250;

/** The part of a replica that a runner needs. */
export interface ProposalLog {
  /** The committed state on this instance. */
  readonly head: () => Head;
  /** Resolves to whether the machine has accepted the proposal. Rejects if that is unknown. */
  readonly propose: (json: string) => Promise<boolean>;
}

export class Runner {
  private readonly machine: CheckedMachine;
  private readonly log: ProposalLog;
  /** Makes the ids of this runner's proposals differ from all others, also from those before a restart. */
  private readonly idPrefix = randomBytes(12).toString("base64url");
  private proposals = 0;
  /** The proposals that the log has not decided yet, oldest first. */
  private readonly pending = new Set<Proposal>();
  /**
   * The guests (instances that run their own requests) whose last proposal was rejected, in the order of rejection. All
   * runners see the same rejections, and let the first of these guests go next. Otherwise a busy leader, which learns
   * of each commit first, would win every race.
   */
  private readonly losers = new Set<string>();
  /** Timer that ends the priority of the first guest in `losers`. */
  private turn: NodeJS.Timeout | undefined;
  /** Requests that are held back while a guest has priority, by instance name. */
  private readonly held = new Map<string, () => void>();

  constructor(machine: CheckedMachine, log: ProposalLog) {
    this.machine = machine;
    this.log = log;
  }

  /**
   * Runs a request, unless it has run already. The caller finds the outcome in its receipt.
   * @param isGuest - Whether this instance runs its own request because the leader has declined it.
   */
  run(request: Request, isGuest: boolean): void {
    const again = (): void => this.run(request, isGuest);
    let head = this.log.head();
    // Build on our pending proposals. The parent check skips those that are already applied or are going to be
    // rejected.
    for (const each of this.pending) if (each.parent === head.id) head = advance(head, each);
    if ((head.receipts.get(request.from)?.id ?? "") !== request.after) return;
    const [first = request.from] = this.losers;
    if (first !== request.from) return void this.held.set(request.from, again);
    const { proposal, json } = this.execute(head, request, isGuest);
    this.pending.add(proposal);
    const settle = (isRejected: boolean): void => {
      this.pending.delete(proposal);
      if (isRejected) again();
    };
    // An error needs no retry here, because the caller resends its request for as long as it is waiting.
    this.log.propose(json).then(
      (isAccepted) => settle(!isAccepted),
      () => settle(false),
    );
  }

  onEvent(event: MachineEvent): void {
    if (event.type === "restored") return;
    const { from, isGuest } = event.proposal;
    const [first] = this.losers;
    if (event.type === "accepted") this.losers.delete(from);
    else if (isGuest) this.losers.add(from);
    const [next] = this.losers;
    if (next !== first) this.beginTurn();
  }

  private beginTurn(): void {
    clearTimeout(this.turn);
    const [first] = this.losers;
    if (first !== undefined) {
      this.turn = setTimeout(() => {
        this.losers.delete(first);
        this.beginTurn();
      }, TURN_MS).unref();
    }
    // Resume in a microtask, because the machine may have further proposals to apply first.
    for (const run of this.held.values()) queueMicrotask(run);
    this.held.clear();
  }

  /** Runs as many of a request's commands as fit into one proposal. Each command sees the edits of the earlier ones. */
  private execute(
    head: Head,
    request: Request,
    isGuest: boolean,
  ): { proposal: Proposal; json: string } {
    const steps: Step[] = [];
    const endMs = performance.now() + BATCH_MS;
    let { root } = head;
    let bytes = 0;
    for (const command of request.commands) {
      root = applyEdits(root, steps.at(-1)?.edits ?? []);
      const step = runCommand(this.machine, root, command);
      steps.push(step);
      bytes += step.bytes;
      if (bytes >= BATCH_BYTES || performance.now() >= endMs) break;
    }
    const id = `${this.idPrefix}${++this.proposals}`;
    const fields = { id, parent: head.id, from: request.from, request: request.id, isGuest };
    const proposal = {
      ...fields,
      answers: steps.map((each) => each.answer),
      edits: steps.map((each) => each.edits),
    };
    // Assemble the JSON by hand, because the answers and edits, which are the large parts, are already encoded.
    const answers = steps.map((each) => each.answerJson).join();
    const edits = steps.map((each) => each.editsJson).join();
    return {
      proposal,
      json: `${JSON.stringify(fields).slice(0, -1)},"answers":[${answers}],"edits":[${edits}]}`,
    };
  }
}

/** A command that has run on a draft. */
interface Step {
  readonly answer: Answer;
  readonly edits: readonly Edit[];
  readonly answerJson: string;
  readonly editsJson: string;
  /** The size of `answerJson` and `editsJson` together, in bytes. */
  readonly bytes: number;
}

/**
 * Runs one command on a draft. An error becomes the command's answer and goes through the log too, because it depends
 * on the state like any other result.
 */
function runCommand(machine: CheckedMachine, root: Root, command: string): Step {
  try {
    const draft = createDraft(root);
    // The cast is safe because the proxy has the same properties as `root`.
    const state = upgraded(draft.view as Root, machine);
    const result = resultCopy(
      machine.apply(state, command === "" ? undefined : JSON.parse(command)),
    );
    const step = stepOf({ result }, draft.edits());
    if (step.bytes <= COMMAND_BYTES) return step;
    throw new RangeError(`a command may change and return at most ${COMMAND_BYTES >> 20} MiB`);
  } catch (error) {
    return stepOf({ error: messageOf(error).slice(0, BATCH_BYTES) }, []);
  }
}

function stepOf(answer: Answer, edits: readonly Edit[]): Step {
  const [answerJson, editsJson] = [JSON.stringify(answer), JSON.stringify(edits)];
  const bytes = Buffer.byteLength(answerJson) + Buffer.byteLength(editsJson);
  return { answer, edits, answerJson, editsJson, bytes };
}
