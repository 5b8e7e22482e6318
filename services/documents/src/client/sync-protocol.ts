/**
 * The client's side of the Yjs sync protocol. It sends the local replica's edits, and counts those that the cluster has
 * not acknowledged yet.
 */

import { MalformedInput } from "@quorate/kernel";

import { AUTH, authMessage, SYNC, syncMessage } from "../wire/messages.ts";
import type { DocumentReplica } from "./replica.ts";

/** An update longer than this is sent in parts, because a node limits the length of a message. */
const PART_BYTES = 4 << 20;

export class SyncProtocol {
  private readonly doc: DocumentReplica;
  private readonly send: (message: Uint8Array) => void;
  private readonly partBytes: number;
  /** Edits that were sent, or will be, and that the cluster has not acknowledged. */
  private unstored = 0;
  /**
   * Whether the cluster has sent a SyncStep1 on this connection. Our reply to its first SyncStep1 does not increase the
   * count of unacknowledged edits, because `begin` has counted that reply in advance.
   */
  private hasSyncStep1 = false;

  constructor(doc: DocumentReplica, send: (message: Uint8Array) => void, partBytes: number = PART_BYTES) {
    this.doc = doc;
    this.send = send;
    this.partBytes = partBytes;
  }

  /** Whether the cluster has acknowledged or refused every local edit. */
  get isAnswered(): boolean {
    return this.unstored === 0;
  }

  /** Opens the document on a new connection. */
  begin(token: string): void {
    this.hasSyncStep1 = false;
    this.unstored = 1;
    this.send(authMessage(AUTH.token, token));
    this.send(syncMessage(SYNC.step1, this.doc.stateVector()));
  }

  sendEdit(update: Uint8Array): void {
    this.unstored++;
    this.sendUpdate(SYNC.update, update);
  }

  /** Records that there are local edits that cannot be sent now. The next connection sends them in its SyncStep2. */
  deferEdit(): void {
    this.unstored = Math.max(1, this.unstored);
  }

  /**
   * Handles a sync message from the cluster. An update is applied to the replica with this `origin`.
   * @throws MalformedInput, or any error from the replica.
   */
  onSync(type: number, payload: Uint8Array, origin: unknown): void {
    if (type > SYNC.update) throw new MalformedInput(`unknown sync message ${type}`);
    if (type !== SYNC.step1) return this.doc.apply(payload, origin);
    if (this.hasSyncStep1) this.unstored++;
    this.hasSyncStep1 = true;
    this.sendUpdate(SYNC.step2, this.doc.encode(payload));
  }

  /** Records that the cluster has acknowledged or refused one edit. */
  onAnswer(): void {
    this.unstored = Math.max(0, this.unstored - 1);
  }

  private sendUpdate(type: number, update: Uint8Array): void {
    let rest = update;
    for (; rest.length > this.partBytes; rest = rest.subarray(this.partBytes)) {
      this.send(syncMessage(SYNC.part, rest.subarray(0, this.partBytes)));
    }
    this.send(syncMessage(type, rest));
  }
}
