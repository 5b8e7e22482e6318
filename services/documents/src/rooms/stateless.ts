/** Hocuspocus's stateless messages, which are texts for a document's clients that are neither stored nor resent. */

import { MalformedInput } from "@quorate/kernel";
import * as v from "valibot";

import { contextField } from "../hooks/context.ts";
import type { HookCall, HookCalls } from "../hooks/hook-calls.ts";
import type { StatelessMessage } from "../hooks/hooks.ts";
import { STATELESS_UNITS, statelessMessage } from "../wire/messages.ts";
import type { Rooms } from "./rooms.ts";
import type { Session } from "./session.ts";

const TOO_LONG = `a stateless message must have at most ${STATELESS_UNITS} characters`;
const textSchema = v.pipe(v.string(), v.maxLength(STATELESS_UNITS, TOO_LONG));
const answerSchema = v.nullish(v.strictObject({ toOthers: v.optional(textSchema), toSender: v.optional(textSchema) }));

export interface StatelessOptions {
  readonly stateless?: HookCall<StatelessMessage, unknown> | undefined;
}

export class Stateless {
  private readonly rooms: Rooms;
  private readonly hooks: HookCalls;
  private readonly hook: StatelessOptions["stateless"];

  constructor({ stateless }: StatelessOptions, rooms: Rooms, hooks: HookCalls) {
    this.rooms = rooms;
    this.hooks = hooks;
    this.hook = stateless;
  }

  /**
   * Passes a client's stateless message to the `stateless` hook. Without that hook the message is dropped, as in
   * Hocuspocus, because it may be meant for the server alone, and other clients would take it for the server's.
   * @throws MalformedInput if the message is too long.
   */
  receive(session: Session, payload: string): void {
    if (payload.length > STATELESS_UNITS) throw new MalformedInput(TOO_LONG);
    const { room, permission } = session;
    if (this.hook === undefined) return;
    const reply = (answer: unknown): void => {
      const { toOthers, toSender } = v.parse(answerSchema, answer) ?? {};
      if (toOthers !== undefined) this.rooms.announce(room.name, toOthers, session);
      if (toSender !== undefined && room.sessions.has(session)) session.send([statelessMessage(toSender)]);
    };
    const access = permission.canWrite ? "write" : "read";
    const { user, context } = permission;
    const message = { document: room.name, payload, user, access, ...contextField(context) } as const;
    // A failure is only logged. The call is not retried, because its effect could then happen twice.
    this.hooks.call("stateless", this.hook, message, { context, reply, onFailure: () => {} });
  }

  /**
   * Sends a stateless message from the application to all clients of a document.
   * @throws Error if the payload is not a string, or is too long.
   */
  broadcast(name: string, payload: string): void {
    if (payload.length > STATELESS_UNITS) throw new RangeError(TOO_LONG);
    this.rooms.announce(name, payload);
  }
}

/** Memory limit, per connection, for stateless messages that arrive before the client has sent its token. */
const EARLY_BYTES = 256 << 10;
/** Approximate memory overhead of one buffered message, in addition to its bytes. */
const MESSAGE_BYTES = 200;

/**
 * Buffers stateless messages that arrive before the client's token. This happens because a provider first sends the
 * messages that it queued while offline.
 */
export class EarlyMessages {
  private readonly byAddress = new Map<string, Uint8Array[]>();
  private bytes = 0;

  /**
   * Buffers a message until the document at `address` is opened.
   * @throws MalformedInput if there are too many.
   */
  keep(address: string, message: Uint8Array): void {
    this.bytes += MESSAGE_BYTES + message.length;
    if (this.bytes > EARLY_BYTES) throw new MalformedInput("too many stateless messages without a token");
    // Copy the message, because a view would keep the socket's whole buffer in memory.
    this.byAddress.getOrInsert(address, []).push(new Uint8Array(message));
  }

  take(address: string): readonly Uint8Array[] {
    const messages = this.byAddress.get(address) ?? [];
    this.byAddress.delete(address);
    for (const { length } of messages) this.bytes -= MESSAGE_BYTES + length;
    return messages;
  }
}
