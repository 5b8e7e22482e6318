/** What a simulated machine exchanges with the lab. */

import type {
  Configuration,
  Entry,
  Index,
  LogRequest,
  LogResponse,
  SnapshotMeta,
  VirtualLogVocabulary,
} from "@quorate/consensus";
import type { AdmissionMessage, AdmissionStatus } from "@quorate/consensus/admission";
import type { NodeId, VocabularyOf } from "@quorate/kernel";

import type { Stored } from "./site.ts";

/** A message on the network. `from` and `run` are the sender's name and run. */
export type Frame = { readonly from: NodeId; readonly run: string } & (
  | { readonly type: "admission"; readonly message: AdmissionMessage }
  | {
      readonly type: "log";
      readonly group: number;
      /** The receiver's run, and the disk ids of the sender and the receiver. */
      readonly toRun: string;
      readonly fromDisk: NodeId;
      readonly toDisk: NodeId;
      /** The groups have no state but their logs, so a snapshot consists of its description. */
      readonly message:
        | VirtualLogVocabulary["Message"]
        | { readonly type: "snapshot"; readonly meta: SnapshotMeta; readonly senderTerm: number };
    }
);

export type MachineRequest =
  /** Kills the node, and starts it as its site says now. */
  | { readonly type: "restart" }
  | { readonly type: "init" | "resume" }
  | { readonly type: "log"; readonly group: number; readonly request: LogRequest };

export type MachineOutput =
  | { readonly type: "status"; readonly status: AdmissionStatus }
  | { readonly type: "started"; readonly group: number; readonly initial: Configuration | undefined }
  | { readonly type: "committed"; readonly group: number; readonly index: Index; readonly entries: readonly Entry[] };

export type MachineVocabulary = VocabularyOf<{
  Message: Frame;
  /** A timer's name begins with the run that has set it. */
  Timer: string;
  /** `count` numbers the records of a run. */
  Record: { readonly run: string; readonly count: number; readonly stored: Stored };
  Request: MachineRequest;
  Response: LogResponse;
  Output: MachineOutput;
}>;
