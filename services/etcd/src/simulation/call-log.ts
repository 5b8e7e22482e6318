/** Describes a client's calls on one simulated connection, for the timeline that a failed simulation prints. */

import { Status } from "@quorate/grpc";

import { METHODS } from "../wire/methods.ts";
import type { Frame } from "./frames.ts";

const decoder = new TextDecoder();

export class CallLog {
  private readonly member: string;
  private readonly note: (text: string) => void;
  /** The running calls, each with the description of its latest request. A stream of watches has many requests. */
  private readonly calls = new Map<number, { readonly path: string; readonly request: string }>();

  constructor(member: string, note: (text: string) => void) {
    this.member = member;
    this.note = note;
  }

  onSent(frame: Frame): void {
    if (frame.type === "begin") this.calls.set(frame.call, { path: frame.path, request: frame.path });
    if (frame.type === "cancel") this.calls.delete(frame.call);
    if (frame.type !== "message") return;
    const path = this.calls.get(frame.call)?.path ?? "";
    const request = requestText(path, frame.bytes);
    this.calls.set(frame.call, { path, request });
    // Renewals are so frequent that they would push everything else out of the printed part of the timeline.
    if (path !== METHODS.leaseKeepAlive.path) this.note(`asks ${this.member} to ${request}`);
  }

  onReceived(frame: Frame): void {
    if (frame.type !== "end") return;
    const request = this.calls.get(frame.call)?.request;
    this.calls.delete(frame.call);
    if (request === undefined || frame.code === Status.ok) return;
    this.note(`fails to ${request} on ${this.member}: ${frame.text}`);
  }

  onLost(): void {
    this.note(`has no connection to ${this.member}`);
  }
}

function requestText(path: string, bytes: Uint8Array): string {
  switch (path) {
    case METHODS.range.path:
      return `read ${keysText(METHODS.range.request.decode(bytes))}`;
    case METHODS.txn.path: {
      const operations = METHODS.txn.request.decode(bytes).success.map(({ request }) => {
        if (request === undefined || request.type === "requestTxn") return "run a transaction";
        const verb = { requestPut: "put", requestRange: "read", requestDeleteRange: "delete" };
        return `${verb[request.type]} ${keysText(request.value)}`;
      });
      return operations.join(", ") || "check a condition";
    }
    case METHODS.watch.path: {
      const { requestUnion } = METHODS.watch.request.decode(bytes);
      const isNew = requestUnion?.type === "createRequest";
      return isNew ? `watch ${keysText(requestUnion.value)}` : "change a watch";
    }
    case METHODS.leaseGrant.path:
      return `grant a lease of ${METHODS.leaseGrant.request.decode(bytes).ttl} s`;
    case METHODS.leaseRevoke.path:
      return `revoke the lease ${METHODS.leaseRevoke.request.decode(bytes).id}`;
    case METHODS.leaseKeepAlive.path:
      return `renew the lease ${METHODS.leaseKeepAlive.request.decode(bytes).id}`;
    default:
      return `run ${path.split("/").at(-1)}`;
  }
}

/** The client's ranges are prefixes, so a range is shown as its first key with a star. */
function keysText({ key, rangeEnd }: { key: Uint8Array; rangeEnd?: Uint8Array }): string {
  return decoder.decode(key) + (rangeEnd === undefined || rangeEnd.length === 0 ? "" : "*");
}
