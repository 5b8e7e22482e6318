/**
 * Keeps the members of the log equal to those of `/zookeeper/config`. A reconfiguration is a single write of that node,
 * so it is atomic. The leader then changes the members in steps; after its failure the next leader continues.
 */

import type { NodeId } from "@quorate/kernel";
import { type Group, HostError } from "@quorate/host";

import { serversIn } from "./configured-servers.ts";
import type { StoreResult } from "../state/results.ts";
import type { ZooKeeperStore } from "../state/store.ts";
import { missingChanges, nextChanges } from "./member-changes.ts";

const FIRST_RETRY_MS = 50;
/** The longest delay after a member answers again, which the group does not report. */
const MAX_RETRY_MS = 1000;

export class Reconciler {
  private readonly self: NodeId;
  private readonly group: Group<StoreResult>;
  private readonly store: ZooKeeperStore;
  private isRunning = false;
  private isClosed = false;
  /** The length of the next pause. */
  private retryMs = FIRST_RETRY_MS;
  private endPause: () => void = () => {};

  constructor(self: NodeId, group: Group<StoreResult>, store: ZooKeeperStore) {
    this.self = self;
    this.group = group;
    this.store = store;
  }

  /** Call it when the leader, the members of the log or `/zookeeper/config` have changed. */
  async run(): Promise<void> {
    this.retryMs = FIRST_RETRY_MS;
    this.endPause();
    if (this.isRunning) return;
    this.isRunning = true;
    try {
      while (this.hasWork) {
        if (!(await this.step())) await this.pause();
      }
    } finally {
      this.isRunning = false;
    }
  }

  close(): void {
    this.isClosed = true;
  }

  private get hasWork(): boolean {
    const { group, store } = this;
    if (this.isClosed || !group.isLeader || !store.isConfigured) return false;
    return missingChanges(serversIn(store.configuration), group.log.configuration).length > 0;
  }

  /** Resolves to whether the members have changed. */
  private async step(): Promise<boolean> {
    const { self, group, store } = this;
    try {
      // A new leader may not have applied the latest `/zookeeper/config` yet.
      await group.read("linearizable");
      const { configuration, configurationIndex: basedOn, peers } = group.log;
      const active = [self, ...peers.filter((peer) => peer.active).map(({ node }) => node)];
      const changes = nextChanges(serversIn(store.configuration), configuration, active);
      if (changes.length === 0 || !group.isLeader) return false;
      await group.reconfigure(changes, { basedOn });
      return true;
    } catch (error) {
      if (error instanceof HostError) return false;
      throw error;
    }
  }

  /** Each pause is twice as long as the one before, since each step costs a round of heartbeats. */
  private pause(): Promise<void> {
    return new Promise((resolve) => {
      this.endPause = resolve;
      setTimeout(resolve, this.retryMs).unref();
      this.retryMs = Math.min(2 * this.retryMs, MAX_RETRY_MS);
    });
  }
}
