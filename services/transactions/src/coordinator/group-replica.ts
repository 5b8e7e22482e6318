/**
 * Adapts the ledger's consensus group to the interface that the coordinator uses, both in production and in the
 * simulator.
 */

import {
  encodeCommand,
  type Executed,
  Future,
  type Ledger,
  type LedgerCommand,
  type LedgerReplica,
  type LedgerResult,
  type Reply,
} from "@quorate/commit/ledger";
import type { Group } from "@quorate/host";
import { GroupCalls, type GroupCallsOptions } from "@quorate/service";

export class GroupReplica implements LedgerReplica {
  readonly ledger: Ledger;
  private readonly group: Group<LedgerResult>;
  private readonly calls: GroupCalls<LedgerResult>;

  constructor(group: Group<LedgerResult>, ledger: Ledger, options: GroupCallsOptions) {
    this.ledger = ledger;
    this.group = group;
    this.calls = new GroupCalls(group, options);
  }

  get isLeader(): boolean {
    return this.group.isLeader;
  }

  get nowMs(): number {
    return this.group.nowMs;
  }

  execute(command: LedgerCommand): Reply<Executed> {
    const future = new Future<Executed>();
    this.calls.execute(encodeCommand(command), (outcome) => {
      if (outcome.type === "done") return future.resolve(outcome.result);
      const reason = outcome.type === "timeout" ? outcome.type : outcome.reason;
      future.resolve({ type: "unanswered", reason });
    });
    return future;
  }

  refresh(): Reply<boolean> {
    const future = new Future<boolean>();
    this.calls.read("linearizable", ({ type }) => future.resolve(type === "done"));
    return future;
  }

  close(): void {
    this.calls.close();
  }
}
