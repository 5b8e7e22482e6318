/**
 * A Socket.IO adapter that connects the instances of a server through a mesh, in place of Redis.
 * @module quorate/socket.io
 */

export { QuorateError } from "@quorate/calls";
export { createAdapter, type MeshAdapterOptions } from "@quorate/mesh-host/socket.io";
