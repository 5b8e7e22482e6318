/**
 * A simulated client's connection, with any number of concurrent calls. If the connection is lost, the next call opens
 * a new one.
 */

import { Status } from "@quorate/grpc";
import type { NodeId } from "@quorate/kernel";
import type { Link } from "@quorate/simulation";

import type { EtcdMethod } from "../wire/methods.ts";
import type { EtcdRun, Frame } from "./frames.ts";

export interface ClientCall<Request> {
  send(request: Request): void;
  /** Cancels, pauses or resumes the call. After `cancel`, none of the call's callbacks is called. */
  signal(type: "cancel" | "pause" | "resume"): void;
}

/** @param refusal - The text of a definite error; undefined if the outcome is unknown. */
type OnError = (refusal: string | undefined) => void;

export class Channel {
  /** The node to which the channel is connected. */
  node: NodeId;
  /** The node to which the channel connects next time. */
  nextNode: NodeId;
  private readonly run: EtcdRun;
  private readonly calls = new Map<number, { onBytes(bytes: Uint8Array): void; onError: OnError }>();
  private link: Link<Frame> | undefined;
  private count = 0;

  constructor(run: EtcdRun, node: NodeId) {
    this.run = run;
    this.node = node;
    this.nextNode = node;
  }

  /** Begins a call with its first request. */
  call<Request, Response>(
    method: EtcdMethod<Request, Response>,
    request: Partial<Request>,
    onResponse: (response: Response) => void = () => {},
    onError: OnError = () => {},
  ): ClientCall<Request> {
    const link = (this.link ??= this.connect());
    const call = ++this.count;
    this.calls.set(call, { onBytes: (bytes) => onResponse(method.response.decode(bytes)), onError });
    const send = (next: Request): void => {
      link.send({ type: "message", call, bytes: method.request.toBytes(next) });
    };
    link.send({ type: "begin", call, path: method.path });
    send(method.request.create(request));
    return {
      send,
      signal: (type) => {
        if (type === "cancel") this.calls.delete(call);
        link.send({ type, call });
      },
    };
  }

  /**
   * Drops the connection, which ends all calls with an unknown outcome. The node only notices after `delayMs`, as it
   * would behind a proxy.
   */
  disconnect(delayMs: number = 0): void {
    const { link } = this;
    this.run.after(delayMs, () => link?.close());
    this.link = undefined;
    const calls = [...this.calls.values()];
    this.calls.clear();
    for (const { onError } of calls) onError(undefined);
  }

  private connect(): Link<Frame> {
    this.node = this.nextNode;
    const link = this.run.connect(this.node, {
      onMessage: (frame) => {
        const call = this.calls.get(frame.call);
        if (frame.type === "message") call?.onBytes(frame.bytes);
        if (frame.type !== "end") return;
        this.calls.delete(frame.call);
        if (frame.code === Status.ok) return;
        call?.onError(frame.code === Status.unavailable ? undefined : frame.text);
      },
      onClose: () => {
        if (this.link === link) this.disconnect();
      },
    });
    return link;
  }
}
