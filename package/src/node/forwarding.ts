/** Carries requests to the leader, over the connections that the nodes have anyway. One process serves all machines of a node. */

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
  /** The name of the instance. */
  readonly from: string;
  /**
   * The id in that instance's receipt when it made the request; empty if it had none. A request is executed only while the
   * receipt is still that one. Its execution replaces the receipt, so it happens at most once, however often it is sent.
   */
  readonly after: string;
  /** Identifies the instance's code. */
  readonly release: string;
  /** The commands as JSON; empty for `undefined`. */
  readonly commands: readonly string[];
}

/** Messages may be lost or repeated. */
export type Message =
  | { readonly type: "run"; readonly machine: string; readonly request: Request }
  /** The leader has other code than the request needs. */
  | { readonly type: "declined"; readonly machine: string; readonly id: string };

export type Send = (to: NodeId, message: Message) => void;

type Words = VocabularyOf<{
  Message: Message;
  Request: { readonly to: NodeId; readonly message: Message };
  Response: "sent";
  Output: Message;
}>;

/** The id of the process on every node. It lies between those of the services and those of the machines. */
const PROCESS_ID = 99;

const messages: Codec<Message> = union<Message>({
  run: [
    1,
    {
      machine: text,
      request: struct<Request>({
        id: text,
        from: text,
        after: text,
        release: text,
        commands: list(text),
      }),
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

class Relay implements Process<Words> {
  onStart(): void {}

  onRequest(ctx: Context<Words>, id: RequestId, { to, message }: Words["Request"]): void {
    ctx.sendEagerly(to, message);
    ctx.replyEagerly(id, "sent");
  }

  onMessage(ctx: Context<Words>, _from: NodeId, message: Message): void {
    ctx.outputEagerly(message);
  }
}

/** Adds the process to a node that has not started. */
export function hostForwarding(
  node: RunningNode,
  onError: (error: unknown) => void,
  onMessage: (message: Message) => void,
): Send {
  const driver = node.host<Words>({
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
