/**
 * Documents that several people edit at the same time. This is the client of the `documents` service, for browsers and
 * Node.
 * @module quorate/documents
 */

export { type CallOptions, type CloseOptions, QuorateError } from "@quorate/calls";
export type { Log as Logger } from "@quorate/net/log";
export {
  type ApplyOptions,
  DocumentClient,
  type DocumentClientOptions,
  type DocumentContent,
  type DocumentStatus,
  type DocumentVersion,
  type EditorStates,
  indexedDbDocumentStorage,
  type DocumentReplica,
  SharedDocument,
  type SharedDocumentOptions,
  type Socket,
  type SocketClass,
  type StatesChange,
  type StatesListener,
  type DocumentStorage,
  type StoredCopy,
  type TextOptions,
  type VersionOptions,
  yjsReplica,
} from "@quorate/documents/client";
