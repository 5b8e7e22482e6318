/**
 * Documents that several people edit at the same time. This is the client of the `documents` service, for browsers and
 * Node.
 * @module quorate/documents
 */

export {
  type ApplyOptions,
  DocumentClient,
  type DocumentClientOptions,
  type DocumentContent,
  type DocumentStatus,
  type DocumentVersion,
  EditorStates,
  indexedDbStorage,
  type Replica,
  SharedDocument,
  type SharedDocumentOptions,
  type Socket,
  type SocketClass,
  type StatesChange,
  type StatesListener,
  type Storage,
  type StoredCopy,
  type TextOptions,
  type VersionOptions,
  yjsReplica,
} from "@quorate/documents/client";
