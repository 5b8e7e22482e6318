/** Stateless messages of hocuspocus: texts for the clients of a document that are neither stored nor repeated. */

import { MalformedInput } from "@quorate/kernel";
import * as v from "valibot";

import type { HookCall, HookCalls } from "../hooks/hook-calls.ts";
import type { StatelessMessage } from "../hooks/hooks.ts";
import { STATELESS_UNITS, statelessMessage } from "../wire/messages.ts";
import type { Rooms } from "./rooms.ts";
import type { Session } from "./session.ts";

const TOO_LONG = `a stateless message must have at most ${STATELESS_UNITS} characters`;
const textSchema = v.pipe(v.string(), v.maxLength(STATELESS_UNITS, TOO_LONG));
const answerSchema = v.nullish(
  v.strictObject({ toOthers: v.optional(textSchema), toSender: v.optional(textSchema) }),
);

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

  /** Passes the message of a client to the hook; without one, to the other clients. @throws MalformedInput */
  receive(session: Session, payload: string): void {
    if (payload.length > STATELESS_UNITS) throw new MalformedInput(TOO_LONG);
    const { room, permission } = session;
    if (this.hook === undefined) return this.rooms.announce(room.name, payload, session);
    const reply = (answer: unknown): void => {
      const { toOthers, toSender } = v.parse(answerSchema, answer) ?? {};
      if (toOthers !== undefined) this.rooms.announce(room.name, toOthers, session);
      if (toSender !== undefined && room.sessions.has(session))
        session.send([statelessMessage(toSender)]);
    };
    const access = permission.canWrite ? "write" : "read";
    const message = { document: room.name, payload, user: permission.user, access } as const;
    // A failure is logged. The call is not repeated, since its effect could be.
    this.hooks.call("stateless", this.hook, message, { reply, onFailure: () => {} });
  }

  /** Sends a message of the application to all clients. @throws Error if it is no string, or too long. */
  broadcast(name: string, payload: string): void {
    this.rooms.announce(name, v.parse(textSchema, payload));
  }
}

/** Memory of a connection for early messages. */
const EARLY_BYTES = 256 << 10;
/** Of each, besides its content. */
const MESSAGE_BYTES = 200;

/** Messages that wait for the token of their client: a provider first sends those that it has queued while offline. */
export class EarlyMessages {
  private readonly byAddress = new Map<string, Uint8Array[]>();
  private bytes = 0;

  /** @throws MalformedInput if there are too many. */
  keep(address: string, message: Uint8Array): void {
    this.bytes += MESSAGE_BYTES + message.length;
    if (this.bytes > EARLY_BYTES)
      throw new MalformedInput("too many stateless messages without a token");
    const messages = this.byAddress.get(address) ?? [];
    // A copy, since the message would keep a whole buffer of the socket.
    messages.push(new Uint8Array(message));
    this.byAddress.set(address, messages);
  }

  take(address: string): readonly Uint8Array[] {
    const messages = this.byAddress.get(address) ?? [];
    this.byAddress.delete(address);
    for (const { length } of messages) this.bytes -= MESSAGE_BYTES + length;
    return messages;
  }
}
