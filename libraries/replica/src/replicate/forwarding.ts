/**
 * Forwards requests to the leader over the existing connections between nodes. One relay process serves all of a node's
 * state machines.
 */

import {
  type Codec,
  type Context,
  list,
  MalformedInput,
  type NodeId,
  type Process,
  type RequestId,
  struct,
  text,
  union,
  type VocabularyOf,
} from "@quorate/kernel";
import type { RunningNode } from "@quorate/server";

/** Commands of one instance, to be executed in their order. */
export interface Request {
  readonly id: string;
  /** The name of the instance that sent the request. */
  readonly from: string;
  /**
   * The id of the sender's receipt, which is the replicated record of its last executed request. It is empty if there
   * is none. This request is executed only if that receipt is still current, and executing it replaces the receipt. So
   * it runs at most once, however often it is sent.
   */
  readonly after: string;
  /** A hash of the sender's code, so that the leader can tell whether it runs the same `apply`. */
  readonly release: string;
  /** The commands as JSON. An empty string stands for `undefined`, and `WITHDRAWN` for a command that must not run. */
  readonly commands: readonly string[];
}

/** The messages between instances. They may be lost or duplicated. */
export type Message =
  | { readonly type: "run"; readonly machine: string; readonly request: Request }
  /** The leader runs different code than the sender, so the sender must run the request itself. */
  | { readonly type: "declined"; readonly machine: string; readonly id: string };

export type Send = (to: NodeId, message: Message) => void;

type RelayVocabulary = VocabularyOf<{
  Message: Message;
  Request: { readonly to: NodeId; readonly message: Message };
  Response: "sent";
  Output: Message;
}>;

/**
 * The relay process's id on every node. It lies between the ids of services and those of the application's machines.
 */
const PROCESS_ID = 99;

export const messages: Codec<Message> = union<Message>({
  run: [
    1,
    {
      machine: text,
      request: struct<Request>({ id: text, from: text, after: text, release: text, commands: list(text) }),
    },
  ],
  declined: [2, { machine: text, id: text }],
});

const noRecords: Codec<never> = {
  write: () => {},
  read: () => {
    throw new MalformedInput("this process stores nothing, but a record was found for it");
  },
};

class Relay implements Process<RelayVocabulary> {
  onStart(): void {}

  onRequest(ctx: Context<RelayVocabulary>, id: RequestId, { to, message }: RelayVocabulary["Request"]): void {
    ctx.sendEagerly(to, message);
    ctx.replyEagerly(id, "sent");
  }

  onMessage(ctx: Context<RelayVocabulary>, _from: NodeId, message: Message): void {
    ctx.outputEagerly(message);
  }
}

/** Adds the relay process to a node that has not started yet, and returns a function that sends messages through it. */
export function hostForwarding(
  node: RunningNode,
  onError: (error: unknown) => void,
  onMessage: (message: Message) => void,
): Send {
  const driver = node.host<RelayVocabulary>({
    group: PROCESS_ID,
    name: "forwarded commands",
    process: new Relay(),
    messages,
    records: noRecords,
    onOutput: onMessage,
    onNote: () => {},
    onError,
    stopped: "sent",
  });
  return (to, message) => void driver.request({ to, message }, () => {});
}
