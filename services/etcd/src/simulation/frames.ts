/** The messages on a simulated connection: gRPC calls with etcd's protobuf messages, without HTTP/2. */

import type { ServiceRun } from "@quorate/simulation";

import type { EtcdStore } from "../state/store.ts";

export type Frame = { readonly call: number } & (
  | { readonly type: "begin"; readonly path: string }
  | { readonly type: "message"; readonly bytes: Uint8Array }
  /** `pause`: the client reads no more responses of this call, until `resume`. */
  | { readonly type: "cancel" | "pause" | "resume" }
  | { readonly type: "end"; readonly code: number; readonly text: string }
);

export type EtcdRun = ServiceRun<EtcdStore, Frame, Frame>;
