/** The messages on a simulated connection: gRPC calls with etcd's protobuf messages, without HTTP/2. */

import type { ServiceRun } from "@quorate/simulation";

import type { EtcdStore } from "../state/store.ts";

export type Metadata = Readonly<Record<string, string>>;

export type Frame = { readonly call: number } & (
  | { readonly type: "begin"; readonly path: string; readonly metadata?: Metadata }
  | { readonly type: "message"; readonly bytes: Uint8Array }
  /** `pause`: the client reads no more responses of this call, until `resume`. */
  | { readonly type: "cancel" | "pause" | "resume" }
  /** The client sends no more messages in this call. */
  | { readonly type: "sent" }
  /** The server sends a `ping` back at once. As in HTTP/2, it belongs to no call, so `call` is 0. */
  | { readonly type: "ping" }
  | { readonly type: "end"; readonly code: number; readonly text: string }
);

export type EtcdRun = ServiceRun<EtcdStore, Frame, Frame>;
