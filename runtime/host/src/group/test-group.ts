/**
 * A group of one member for unit tests. Group, driver, replica and log are those of production, so commands are
 * batched, ordered and answered as on a node. The disk stores nothing, and the test can decide when a turn ends.
 */

import type { PeerStatus, StateMachine } from "@quorate/consensus";
import { createLogger } from "@quorate/net/logging";

import { ClusterClock } from "../cluster-clock.ts";
import type { Group, GroupStatus } from "./group.ts";
import { hostGroup } from "./hosted-group.ts";
import type { Hosted } from "../hosted-process.ts";
import { NodeMetrics } from "../metrics.ts";

export class TestGroup<Result> {
  readonly group: Group<Result>;
  private readonly hosted: Hosted;
  /** Work for the end of the turn. */
  private readonly due: (() => void)[] = [];
  private records = 0;
  private isHeld = false;

  /**
   * Resolves when the member, `n1`, leads.
   * @param test - The group stops with it.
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
        founders: ["n1"],
        log: {
          append: () => ++this.records,
          flush: () => this.hosted.onDurable(this.records),
          checkpoint: () => {},
        },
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
    hosted.start();
  }

  /** Commands and linearizable reads wait from now on, as without a quorum, until the test ends a turn. */
  hold(): void {
    this.isHeld = true;
  }

  /** Executes all waiting commands as one batch, and ends {@link hold}. */
  release(): void {
    this.isHeld = false;
    this.settle();
  }

  /** Executes the waiting commands, but not those that their responses cause. */
  commit(): void {
    const { appliedIndex } = this.group;
    while (this.due.length > 0 && this.group.appliedIndex === appliedIndex) this.step();
  }

  /** Executes all waiting commands, and those that their responses cause. */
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
      peers: { value: peers ?? group.peers, configurable: true },
    });
  }

  private step(): void {
    for (const work of this.due.splice(0)) work();
  }
}
