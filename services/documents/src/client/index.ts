export { type StatesChange, type StatesListener, type EditorStates } from "./editor-states.ts";
export { type Socket, type SocketClass } from "./node-link.ts";
export { type DocumentReplica, yjsReplica } from "./replica.ts";
export { type DocumentStatus, SharedDocument, type SharedDocumentOptions } from "./shared-document.ts";
export { indexedDbDocumentStorage, type DocumentStorage, type StoredCopy } from "./storage.ts";
export {
  type ApplyOptions,
  DocumentContent,
  type DocumentVersion,
  type TextOptions,
  type VersionOptions,
} from "./content.ts";
export { DocumentClient, type DocumentClientOptions } from "./document-client.ts";
export { DELETED } from "../wire/messages.ts";
