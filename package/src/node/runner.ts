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

/** Size of the edits and results at which a proposal is closed. The remaining commands come in a later request. */
export const BATCH_BYTES: number = 512 << 10;
/** The largest size of a command, and of its edits and result together. With the rest of its batch, it fits into an entry of the log. */
export const COMMAND_BYTES: number = 15 << 20;
/** Time after which a proposal is closed, so that slow commands do not block the event loop for long. */
const BATCH_MS = 10;
/** Time for which the other runners wait for a guest that has lost a race. It may have failed. */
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
   * The guests whose last proposal was rejected, in that order. All runners see the same rejections and let the first
   * guest go next. Without this a busy leader, which learns of each commit first, would win every race.
   */
  private readonly losers = new Set<string>();
  /** Ends the turn of the first loser. */
  private turn: NodeJS.Timeout | undefined;
  /** The requests that wait until it is their turn, by the names of their instances. */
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
    // This skips the proposals that are applied already, and those that are going to be rejected.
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
    // After an error the caller sends its request again, for as long as it waits.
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
    // The machine may have further proposals to apply first.
    for (const run of this.held.values()) queueMicrotask(run);
    this.held.clear();
  }

  /** Runs the first commands of a request. Each sees the edits of those before it. */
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
    // The large parts are encoded already.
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
  /** The size of both texts. */
  readonly bytes: number;
}

/** A refusal depends on the state like any other result, so it also goes through the log. */
function runCommand(machine: CheckedMachine, root: Root, command: string): Step {
  try {
    const draft = createDraft(root);
    // The view has the properties of its base.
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
