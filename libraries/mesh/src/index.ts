export type {
  Json,
  MeshCounter,
  MeshPresence,
  MeshRegister,
  MeshSet,
  MeshWriteOptions,
  Tracked,
} from "./data-types.ts";
export { MeshError, type MeshReason } from "./errors.ts";
export { Mesh, type MeshChange, type MeshEvents } from "./mesh.ts";
export type { MeshOptions } from "./options.ts";
export type { Subscriber } from "./topics.ts";
export type { Member, Tags } from "@quorate/mesh";
