/**
 * A simulated lock client. It gets a lease, renews it, acquires the lock, writes with its fencing token, and then
 * releases the lock or falls silent. A lock call that fails or takes long is retried with the same lease.
 */

import type { Random } from "@quorate/kernel";

import { binaryOf, bytesOf } from "../wire/binary.ts";
import { METHODS } from "../wire/methods.ts";
import type { ClientCall } from "./channel.ts";
import { LOCK } from "./history.ts";
import type { ClientParts, KvClient } from "./kv-client.ts";
import { TTL_SECONDS } from "./lease-checker.ts";
import { type Pair, pairsText, select } from "./model.ts";

export class LockClient {
  /**
   * The client's lease, or "" if it has none. The client uses a new lease each time it takes the lock, so that a
   * delayed release cannot free a later acquisition.
   */
  lease = "";
  private readonly parts: ClientParts;
  private readonly kv: KvClient;
  private isGranting = false;
  private waiting: ClientCall<never> | undefined;
  /** The key with which this client holds the lock. Its create revision is the fencing token. */
  private held: Pair | undefined;

  constructor(parts: ClientParts, kv: KvClient) {
    this.parts = parts;
    this.kv = kv;
  }

  operate(op: number, random: Random): void {
    const { channel } = this.parts;
    const { held } = this;
    if (this.lease === "") return this.grant((op + 1).toString(16));
    if (random.chance(1, 60)) return this.forget();
    if (random.chance(1, 5)) return this.renew();
    if (held === undefined) {
      if (this.isWaiting && random.chance(2, 3)) return;
      if (random.chance(1, 2)) {
        // Make two lock calls race on different connections.
        this.acquire();
        channel.disconnect(random.below(300));
      }
      return this.acquire();
    }
    const guard = { key: held.key, field: "createRevision", equals: held.createRevision } as const;
    const put = { type: "put", key: "k/0", value: `fenced${op}`, lease: "" } as const;
    if (random.chance(2, 3)) {
      if (random.chance(1, 2)) channel.call(METHODS.unlock, { key: bytesOf(held.key) });
      else channel.call(METHODS.leaseRevoke, { id: this.lease });
      this.forget();
    }
    // If the lock has been released, this tests a late write by a former holder.
    this.kv.send({ guard, success: [put], failure: [] });
  }

  /** Whether a Lock call is still waiting for its response. */
  get isWaiting(): boolean {
    return this.waiting !== undefined;
  }

  /** Checks, after each revision, that a holder keeps the lock until it releases it or its lease ends. */
  check(): void {
    const { run, history, leases } = this.parts;
    const { held } = this;
    if (held === undefined || leases.hasEnded(held.lease)) return;
    if (this.ownerAt(history.revision)?.createRevision === held.createRevision) return;
    run.violated("locks", `${held.key} has lost the lock by revision ${history.revision}, although its lease lives`);
  }

  private grant(id: string): void {
    const { channel, leases } = this.parts;
    if (this.isGranting) return;
    this.isGranting = true;
    const check = leases.onRenewal(id);
    const onEnd = (): void => void (this.isGranting = false);
    const onGranted = ({ ttl }: { readonly ttl: number }): void => {
      onEnd();
      check(ttl);
      this.lease = id;
    };
    channel.call(METHODS.leaseGrant, { id, ttl: TTL_SECONDS }, onGranted, onEnd);
  }

  private renew(): void {
    const { channel, leases } = this.parts;
    const id = this.lease;
    const check = leases.onRenewal(id);
    const stream = channel.call(METHODS.leaseKeepAlive, { id }, ({ ttl }) => {
      stream.signal("cancel");
      check(ttl);
      if (ttl === 0 && this.lease === id) this.forget();
    });
  }

  private acquire(): void {
    this.waiting?.signal("cancel");
    this.waiting = this.parts.channel.call(
      METHODS.lock,
      { name: bytesOf(LOCK), lease: this.lease },
      (response) => this.onAcquired(response),
      () => (this.waiting = undefined),
    );
  }

  private onAcquired({ header, key }: ReturnType<typeof METHODS.lock.response.decode>): void {
    const { run } = this.parts;
    run.mark("locked");
    this.waiting = undefined;
    this.held = this.ownerAt(header!.revision);
    if (this.held?.key === binaryOf(key) && this.held.lease === this.lease) return this.check();
    run.violated("locks", `lease ${this.lease} gets the lock of ${pairsText(this.held ? [this.held] : [])}`);
  }

  /**
   * Returns the lock's owner at a revision. The oldest key is the owner, so the fencing tokens of successive owners
   * increase.
   */
  private ownerAt(revision: number): Pair | undefined {
    const queue = select(this.parts.history.stateAt(revision), `${LOCK}/`);
    return queue.toSorted((a, b) => a.createRevision - b.createRevision)[0];
  }

  private forget(): void {
    this.waiting?.signal("cancel");
    this.waiting = undefined;
    this.held = undefined;
    this.lease = "";
  }
}
