/**
 * Messages between a node (`quorate serve`) and its parent process, such as `quorate up`, over an IPC channel. The node
 * stops when the channel closes, because that means the parent has exited.
 */

import process from "node:process";

import type { Addresses, Leadership } from "@quorate/server";

export type NodeMessage =
  /** The node accepts connections from other members. Its services' ports are not open yet. */
  | { readonly type: "listening"; readonly addresses: Addresses }
  /**
   * The node's services are running. `isReplicated` is true if it has consensus groups, whose leaders it will report.
   */
  | { readonly type: "serving"; readonly addresses: Addresses; readonly isReplicated: boolean }
  | ({ readonly type: "leader" } & Leadership)
  /** The node is exiting because of an error. `recoverable` is true if a later restart may succeed. */
  | { readonly type: "failed"; readonly reason: string; readonly recoverable: boolean }
  /** The node exits with status 1, since the cluster has removed it. */
  | { readonly type: "removed"; readonly reason: string };

export type ParentMessage =
  /** Requests the node to stop, with up to `graceMs` for leadership transfer. */
  | { readonly type: "stop"; readonly graceMs: number }
  /**
   * Tells the node another member's current addresses, which it cannot know if that member is configured with port 0.
   */
  | { readonly type: "located"; readonly member: string; readonly addresses: Addresses };

/** The node's end of the IPC channel to its parent process. */
export class ParentChannel {
  /** Whether this process has an IPC channel to its parent. */
  readonly isOpen: boolean = process.send !== undefined;

  /** Resolves once the message was sent or the parent has exited. */
  send(message: NodeMessage): Promise<void> {
    return new Promise((resolve) => {
      if (process.connected) process.send?.(message, undefined, {}, () => resolve());
      else resolve();
    });
  }

  onMessage(handle: (message: ParentMessage) => void): void {
    // The cast is safe because only the parent writes to the channel.
    if (this.isOpen) process.on("message", (message) => handle(message as ParentMessage));
  }

  onClose(handle: () => void): void {
    if (!this.isOpen) return;
    process.on("disconnect", handle);
    // The parent may have exited while this process was loading.
    if (!process.connected) handle();
  }

  /** Closes the channel, which would otherwise keep the process running. */
  close(): void {
    process.removeAllListeners("message");
    process.removeAllListeners("disconnect");
    if (process.connected) process.disconnect!();
  }
}
