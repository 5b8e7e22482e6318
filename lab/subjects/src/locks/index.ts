export { FILES, LOCK } from "./checker.ts";
export { ClientNode } from "./client-node.ts";
export { FileServer } from "./file-server.ts";
export { ServerNode } from "./server-node.ts";
export { chubby } from "./subject.ts";
export type { CellVocabulary, Operation, WriteNote } from "./vocabulary.ts";
export type { CellNode } from "./workload.ts";
