/**
 * Publish and subscribe, and replicated counters, sets, registers and presence in the processes of an application,
 * without a leader or a server.
 * @module quorate/mesh
 */

export { type CallOptions, type CloseOptions, QuorateError } from "@quorate/calls";
export type { Log as Logger } from "@quorate/net/log";
export {
  type Json,
  type Member,
  Mesh,
  type MeshChange,
  type MeshCounter,
  MeshError,
  type MeshEvents,
  type MeshOptions,
  type MeshPresence,
  type MeshReason,
  type MeshRegister,
  type MeshSet,
  type MeshWriteOptions,
  type Subscriber,
  type Tags,
  type Tracked,
} from "@quorate/mesh-host";
