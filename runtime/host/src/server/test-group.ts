/**
 * A single-member group for unit tests. It uses the production `Group`, driver, replica and log, so commands are
 * batched, ordered and answered as on a real node. Its disk stores nothing, and the test can decide when a turn of the
 * event loop ends.
 */

import { initialConfiguration, type PeerStatus, type StateMachine } from "@quorate/consensus";
import { createLogger } from "@quorate/net/logging";

import { ClusterClock } from "./cluster-clock.ts";
import type { Group, GroupStatus } from "../core/group/group.ts";
import { hostGroup } from "../core/group/hosted-group.ts";
import type { Hosted } from "../core/hosted-process.ts";
import { NodeMetrics } from "./metrics.ts";

export class TestGroup<Result> {
  readonly group: Group<Result>;
  private readonly hosted: Hosted;
  /** Callbacks that run when the test ends the simulated event-loop iteration. */
  private readonly due: (() => void)[] = [];
  private records = 0;
  private isHeld = false;

  /**
   * Starts a group, and resolves when its only member, `n1`, is the leader.
   * @param test - The test's context. The group is stopped when the test ends.
   */
  static async start<Result>(
    test: { after(stop: () => void): void },
    machine: StateMachine<Result>,
  ): Promise<TestGroup<Result>> {
    const started = new TestGroup(machine);
    test.after(() => started.hosted.stop());
    await started.group.read("linearizable");
    return started;
  }

  private constructor(machine: StateMachine<Result>) {
    const defer = (work: () => void): void => {
      if (this.due.push(work) === 1) setImmediate(() => this.isHeld || this.step());
    };
    const { group, hosted } = hostGroup(
      { id: 1, name: "test", machine },
      {
        self: "n1",
        log: { append: () => ++this.records, flush: () => this.hosted.onDurable(this.records), checkpoint: () => {} },
        transport: { send: () => {} },
        turn: { whenDrained: defer, atEnd: defer },
        clock: new ClusterClock("n1"),
        metrics: new NodeMetrics(),
        logger: createLogger("n1", "error"),
        onEvent: () => {},
        onMembers: () => {},
        onFatal: (error) => {
          throw error;
        },
      },
    );
    this.group = group;
    this.hosted = hosted;
    hosted.start("n1", { group: group.id, initial: initialConfiguration({ voters: ["n1"] }), isResumed: false });
  }

  /** Makes commands and linearizable reads wait, as if there were no quorum, until the test lets them proceed. */
  hold(): void {
    this.isHeld = true;
  }

  /** Executes all waiting commands as one batch, and ends {@link hold}. */
  release(): void {
    this.isHeld = false;
    this.settle();
  }

  /** Executes the waiting commands, but not the new ones that their callbacks submit. */
  commit(): void {
    const { appliedIndex } = this.group;
    while (this.due.length > 0 && this.group.appliedIndex === appliedIndex) this.step();
  }

  /** Executes all waiting commands, including the new ones that their callbacks submit. */
  settle(): void {
    while (this.due.length > 0) this.step();
  }

  /** Changes what the group reports about its members. Commands are executed as before. */
  report({ peers, ...changes }: Partial<GroupStatus> & { peers?: readonly PeerStatus[] }): void {
    const { group } = this;
    const status = group.status.bind(group);
    group.status = () => ({ ...status(), ...changes });
    Object.defineProperties(group, {
      isLeader: { value: group.status().role === "leader", configurable: true },
      isCutOff: { value: group.status().leader === undefined, configurable: true },
      peers: { value: peers ?? group.peers, configurable: true },
    });
  }

  private step(): void {
    for (const work of this.due.splice(0)) work();
  }
}
