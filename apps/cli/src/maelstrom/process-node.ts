/**
 * Runs a process as the node of a workload. Bodies are converted into requests, and responses into
 * bodies.
 */

import {
  type Codec,
  decode,
  encode,
  MalformedInput,
  type Process,
  type RequestId,
  type Vocabulary,
} from "@quorate/kernel";

import { MaelstromDriver } from "./driver.ts";
import { type Body, ERROR, errorBody } from "./messages.ts";
import type { Port, WorkloadNode } from "./workload.ts";

/** Converts between Maelstrom's bodies and the process's messages. */
export interface Translation<V extends Vocabulary> {
  /** Converts a client's body into a request, or into a response if the process is not needed. */
  readonly request: (body: Body) =>
    | {
        readonly request: V["Request"];
        readonly answer: (response: V["Response"]) => Body | "retry";
      }
    | { readonly at: Body };
  readonly messages: Codec<V["Message"]>;
}

/** The type of messages between our nodes. */
const OURS = "quorate";
/** Maximum number of waiting clients. Others get a temporary error. */
const MOST_WAITING = 10_000;
const RETRY_MS = 20;

export function processNode<V extends Vocabulary>(
  port: Port,
  process: Process<V>,
  { request, messages }: Translation<V>,
): WorkloadNode {
  const waiting = new Map<RequestId, (response: V["Response"]) => void>();
  let requests: RequestId = 0;
  const driver = new MaelstromDriver<V>(port.self, process, {
    send(to, message) {
      port.send(to, {
        type: OURS,
        data: Buffer.from(encode(messages, message)).toString("base64"),
      });
    },
    reply(id, response) {
      waiting.get(id)?.(response);
      waiting.delete(id);
    },
  });
  const onRequest: WorkloadNode["onRequest"] = (body, answer) => {
    const translated = request(body);
    if ("at" in translated) return answer(translated.at);
    if (waiting.size >= MOST_WAITING) {
      return answer(errorBody(ERROR.temporarilyUnavailable, "too many requests are waiting"));
    }
    waiting.set(++requests, (response) => {
      const result = translated.answer(response);
      if (result === "retry") setTimeout(onRequest, RETRY_MS, body, answer).unref();
      else answer(result);
    });
    driver.request(requests, translated.request);
  };
  return {
    onRequest,
    onMessage(from, { type, data }) {
      if (type !== OURS || typeof data !== "string") return;
      try {
        driver.deliver(from, decode(messages, Buffer.from(data, "base64")));
      } catch (error) {
        if (!(error instanceof MalformedInput)) throw error;
      }
    },
    stop: () => driver.stop(),
  };
}
