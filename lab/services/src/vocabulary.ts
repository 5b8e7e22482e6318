/** The types that a simulated node exchanges with the simulator: its replica's, plus its clients' network traffic. */

import type { ReplicaVocabulary, VirtualLogVocabulary } from "@quorate/consensus";

export type GroupVocabulary = ReplicaVocabulary<VirtualLogVocabulary, unknown>;

/** An event on a client's connection. */
export type Packet =
  | { readonly type: "open" | "close"; readonly connection: number }
  | { readonly type: "data"; readonly connection: number; readonly messages: readonly unknown[] };

export interface NodeVocabulary extends Pick<GroupVocabulary, "Message" | "Record" | "Note"> {
  Timer: string;
  Request: Packet;
  Response: never;
  Output: Packet;
}
