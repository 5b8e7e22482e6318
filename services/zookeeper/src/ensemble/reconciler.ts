/**
 * Keeps the consensus group's members equal to the list in `/zookeeper/config`. A reconfiguration is a single write to
 * that znode, so it is atomic. The leader then changes the members step by step, and if it fails, the next leader
 * continues.
 */

import type { NodeId } from "@quorate/kernel";
import { type Group, HostError } from "@quorate/host";

import { serversIn } from "./configured-servers.ts";
import type { StoreResult } from "../state/results.ts";
import type { ZooKeeperStore } from "../state/store.ts";
import { missingChanges, nextChanges } from "./member-changes.ts";

const FIRST_RETRY_MS = 50;
/**
 * The longest pause between retries. Only a retry tells us that an unreachable member is back, so we may notice that up
 * to this much later.
 */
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

  /** Makes the next membership changes if possible, and resolves to whether it made any. */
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

  /** Waits before the next attempt. The pause doubles each time, because every attempt costs a round of heartbeats. */
  private pause(): Promise<void> {
    return new Promise((resolve) => {
      this.endPause = resolve;
      setTimeout(resolve, this.retryMs).unref();
      this.retryMs = Math.min(2 * this.retryMs, MAX_RETRY_MS);
    });
  }
}
