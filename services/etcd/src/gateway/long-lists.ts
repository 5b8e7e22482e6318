/**
 * Responses to requests for many keys. They are built one after the other, in steps, and only when the client has read
 * most of its earlier responses. So a client that lists much delays neither others nor its own short calls.
 */

import { type ServerCall, Status } from "@quorate/grpc";

import { type EtcdStore } from "../state/store.ts";
import { type RangeRequest } from "../wire/kv.ts";
import { ResponseTooLarge, ResponseWriter, writeRangeInSteps } from "../wire/kv-responses.ts";
import { fail, TOO_LARGE } from "./calls.ts";
import { type Headers } from "./headers.ts";
import { inSteps } from "./steps.ts";

export interface List {
  readonly call: ServerCall;
  readonly request: RangeRequest;
  /** Ends the call if its user must not read the range any more, and returns false. */
  readonly mayRead: () => boolean;
  /** Begins anew, once no prepared transaction writes the keys. */
  readonly retry: () => void;
}

export class LongLists {
  private readonly store: EtcdStore;
  private readonly headers: Headers;
  private readonly responseBytes: number;
  private readonly waiting: List[] = [];
  private isBuilding = false;

  /** @param responseBytes - Maximum length of a response in bytes. */
  constructor(store: EtcdStore, headers: Headers, responseBytes: number) {
    this.store = store;
    this.headers = headers;
    this.responseBytes = responseBytes;
  }

  /** Responds with the state of the store at the time when it is the turn of this call. */
  add(list: List): void {
    list.call.whenRoom(() => {
      this.waiting.push(list);
      if (!this.isBuilding) void this.build();
    });
  }

  private async build(): Promise<void> {
    this.isBuilding = true;
    for (let next = this.waiting.shift(); next !== undefined; next = this.waiting.shift()) {
      try {
        // oxlint-disable-next-line no-await-in-loop -- one at a time, which bounds the memory
        await this.answer(next);
      } catch (error) {
        if (error instanceof ResponseTooLarge) next.call.finish(...TOO_LARGE);
        else next.call.finish(Status.internal, "internal error");
      }
    }
    this.isBuilding = false;
  }

  private async answer(list: List): Promise<void> {
    const { call, request } = list;
    // Earlier lists of the client may have filled its connection meanwhile.
    if (call.isBackedUp) return this.add(list);
    const isWanted = (): boolean => !call.done;
    if (!isWanted() || !list.mayRead()) return;
    if (!request.serializable && this.store.isLocked(request)) return list.retry();
    const result = await inSteps(this.store.rangeInSteps(request), isWanted);
    if (result === undefined) return;
    if (result.type === "error") return fail(call, result);
    const writer = new ResponseWriter(this.responseBytes);
    const header = this.headers.encodedAt(result.revision);
    await inSteps(writeRangeInSteps(writer, header, result), isWanted);
    call.respond(writer.bytes, 0, writer.length);
  }
}
