/**
 * A proxy between many clients and a cell (Burrows 2006, §3.1). It batches the KeepAlives of several clients into one
 * request, which saves the master connections and time. Other calls pass through.
 *
 * A proxy has no state. The master grants the leases, and clients allow for the time that a call is in flight. So a
 * proxy can be replaced at any time, and clients can use several.
 */

import { HttpPort, type HttpResponse, json } from "@quorate/http";
import { longestHoldMs, SESSION_DEFAULTS } from "@quorate/chubby-protocol";
import type { Address } from "@quorate/net";

import { type Caller, CallPort, relayed } from "./call-port.ts";
import { CALL_NAMES, type CallName, readCall, responseTo } from "./calls.ts";
import { ChubbyError } from "../client/errors.ts";
import { ANSWER_MS } from "../client/live-session.ts";
import { MasterClient, type MasterOptions } from "../client/master-client.ts";

interface Waiting {
  readonly call: object;
  readonly resolve: (response: HttpResponse) => void;
}

/** The answers to KeepAlives that were sent together. */
interface Renewals {
  readonly type: "renewals";
  readonly answers: readonly HttpResponse[];
}

/** Maximum number of client connections. At most half of them may come from one address. */
const CONNECTIONS = 24_000;
/** KeepAlives that arrive within this time are sent together. */
const WINDOW_MS = 100;
/**
 * Maximum number of KeepAlives in a batch. It is small because the master answers the whole batch as soon as it has an
 * event or invalidation for one client.
 */
const MAX_BATCH = 20;
/**
 * Timeout of a relayed call. It is longer than a lease, because the master may delay a change until an unreachable
 * client's lease has expired.
 */
const WAIT_MS = SESSION_DEFAULTS.leaseMs + ANSWER_MS;
/**
 * Timeout of a batch of KeepAlives. It is shorter than the clients' own timeout. So if a node hangs, the proxy has
 * already switched to another when the clients retry.
 */
const RENEW_MS = longestHoldMs(SESSION_DEFAULTS) + ANSWER_MS / 2;

export class ChubbyProxy {
  private readonly calls: CallPort;
  private readonly port: HttpPort;
  private readonly master: MasterClient;
  private waiting: Waiting[] = [];
  private timer: NodeJS.Timeout | undefined;

  /**
   * Creates a proxy for a cell.
   * @param options - The same options as for a client, but without a token: each client authenticates with its own.
   */
  constructor(options: Omit<MasterOptions, "token">) {
    this.master = new MasterClient(options);
    const handlers = CALL_NAMES.map((name) => {
      return [name, relayed((...call) => this.answer(name, ...call))] as const;
    });
    this.calls = new CallPort(new Map(handlers));
    this.port = new HttpPort({ ...this.calls.http, limits: { connections: CONNECTIONS } });
  }

  /**
   * Serves clients.
   * @throws ListenError
   */
  listen(address: Address): Promise<Address> {
    return this.port.listen(address);
  }

  async close(): Promise<void> {
    clearTimeout(this.timer);
    this.master.close();
    this.calls.close();
    await this.port.close();
  }

  private async answer(name: CallName, body: unknown, { authorization = "none" }: Caller): Promise<HttpResponse> {
    // Validate the call here, because one malformed KeepAlive would make the master refuse the whole batch.
    const call = readCall(name, body, []);
    if (typeof call === "string") {
      return responseTo({ type: "refused", code: "badRequest", reason: call });
    }
    if (name === "keepAlive") return this.keepAlive(body as object);
    return responseOf(async () => {
      // Always send an authorization, even if it is "none". Without one, the master would give the client the rights of
      // this proxy's certificate.
      const request = { body: body as object, waitMs: WAIT_MS, authorization };
      return json(200, await this.master.call(name, 0, () => request));
    });
  }

  private keepAlive(call: object): Promise<HttpResponse> {
    return new Promise((resolve) => {
      this.waiting.push({ call, resolve });
      if (this.waiting.length >= MAX_BATCH) void this.send();
      else this.timer ??= setTimeout(() => void this.send(), WINDOW_MS);
    });
  }

  private async send(): Promise<void> {
    clearTimeout(this.timer);
    this.timer = undefined;
    const { waiting } = this;
    this.waiting = [];
    const calls = waiting.map(({ call }) => call);
    let answers: readonly HttpResponse[] = [];
    const failure = await responseOf(async () => {
      answers = await this.renew(calls);
      return responseTo({ type: "notMaster" });
    });
    for (const [i, { resolve }] of waiting.entries()) resolve(answers[i] ?? failure);
  }

  /**
   * Sends a batch of KeepAlives, and retries until a master answers. Without the retries, every failover would make all
   * clients reconnect.
   * @throws ChubbyError if no master answers in time.
   */
  private async renew(calls: readonly object[]): Promise<readonly HttpResponse[]> {
    let attempts = 0;
    const { answers } = await this.master.call<Renewals>("keepAlives", RENEW_MS, (waitMs) => {
      // Each KeepAlive says how much of its lease is left, and the master may hold it for most of that time. On a
      // retry, that value is outdated. So send `leftMs: 0`, which makes the master answer at once.
      const sent = attempts++ === 0 ? calls : calls.map((call) => ({ ...call, leftMs: 0 }));
      return { body: { calls: sent }, waitMs };
    });
    return answers;
  }
}

/** Returns the response that `work` produces, or the response for the ChubbyError that it throws. */
async function responseOf(work: () => Promise<HttpResponse>): Promise<HttpResponse> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof ChubbyError)) throw error;
    const { reason: code, summary: reason } = error;
    if (code === "unreachable" || code === "closed") return responseTo({ type: "notMaster" });
    return responseTo({ type: "refused", code, reason });
  }
}
