/**
 * An HTTP service as a participant. It implements five requests, which docs/guides/transactions-run.md describes. It
 * must persist prepared work, and a list of its commits for a day.
 */

import { isError, messageOf } from "@quorate/kernel";
import type { Outcome, TxId } from "@quorate/commit";
import { branchId, parseTxId } from "@quorate/commit/ledger";
import * as v from "valibot";

import { checkIdentity } from "./identity.ts";
import { type Branch, type Participant, ParticipantError, type ParticipantOptions } from "./participant.ts";
import { isTemporary } from "./temporary.ts";

/**
 * The version of the requests. It is a part of their paths, so that a service refuses one that it does not implement.
 */
const VERSION = "v1";
const REQUEST_MS = 5000;
/** After this time, a client verifies the service's identity again before it begins a branch. */
const IDENTITY_MS = 1000;

const identitySchema = v.object({ identity: v.pipe(v.string(), v.regex(/^[\w.-]{1,128}$/)) });
const txsSchema = v.object({ txs: v.array(v.string()) });
const refusalSchema = v.object({ error: v.string() });

export class HttpParticipant implements Participant {
  readonly type = "http";
  private readonly options: ParticipantOptions;
  /** When the service's identity was last verified, by `performance.now`. */
  private identifiedMs = -Infinity;

  constructor(options: ParticipantOptions) {
    this.options = options;
  }

  async check(): Promise<string> {
    await this.inDoubt();
    return this.readIdentity();
  }

  async inDoubt(): Promise<readonly TxId[]> {
    await this.identify();
    const txs = await this.list("in-doubt", {});
    this.options.onListed?.(txs.map((tx) => branchId(tx, this.options.name)));
    return txs.filter((tx) => parseTxId(tx) !== undefined);
  }

  async committed(txs: readonly TxId[]): Promise<ReadonlySet<TxId>> {
    const listed = new Set(txs.length === 0 ? [] : await this.list("committed", { txs }));
    return new Set(txs.filter((tx) => listed.has(tx)));
  }

  async settle(tx: TxId, outcome: Outcome): Promise<void> {
    await this.post("settle", { tx, outcome });
  }

  markers(): Promise<readonly TxId[]> {
    return Promise.resolve([]);
  }

  async forget(): Promise<void> {
    // Nothing to do, because the service expires its own list of commits.
  }

  async close(): Promise<void> {
    // Nothing is open between requests.
  }

  async begin(tx: TxId): Promise<HttpBranch> {
    if (performance.now() > this.identifiedMs + IDENTITY_MS) await this.identify();
    return new HttpBranch(tx, (path, body) => this.post(path, body));
  }

  private async identify(): Promise<void> {
    if (this.options.identity === undefined) return;
    checkIdentity(this.options, await this.readIdentity());
    this.identifiedMs = performance.now();
  }

  private async readIdentity(): Promise<string> {
    const answer = v.safeParse(identitySchema, await this.post("identity", {}));
    if (answer.success) return answer.output.identity;
    const form = '{"identity": "..."}: up to 128 letters, digits, dots, - and _';
    throw new ParticipantError(this.options.name, `identity must be answered with ${form}`);
  }

  private async list(path: string, body: object): Promise<readonly TxId[]> {
    const answer = v.safeParse(txsSchema, await this.post(path, body));
    if (answer.success) return answer.output.txs;
    throw new ParticipantError(this.options.name, `${path} must be answered with {"txs": [...]}`);
  }

  private async post(path: string, body: object): Promise<unknown> {
    const { name, url, password, queryMs = REQUEST_MS } = this.options;
    try {
      const response = await fetch(`${url.replace(/\/$/, "")}/${VERSION}/${path}`, {
        method: "POST",
        headers: {
          "Content-Type": "application/json",
          ...(password === undefined ? {} : { Authorization: `Bearer ${password}` }),
        },
        body: JSON.stringify(body),
        // Do not follow redirects, because most would turn the request into a GET without the body.
        redirect: "manual",
        signal: AbortSignal.timeout(queryMs),
      });
      if (response.ok) return await response.json();
      const refusal = v.safeParse(refusalSchema, await response.json().catch(() => undefined));
      throw new Error(refusal.success ? refusal.output.error : `status ${response.status}`);
    } catch (error) {
      const failure = new ParticipantError(name, `${path} failed: ${messageOf(error)}`, error);
      // Mark a timeout while preparing as temporary, because another attempt may succeed in time. Other timeouts are
      // not marked, because a temporary error would make recovery skip the service's remaining branches.
      const isLate = (path === "prepare" || path === "identity") && isError(error) && error.name === "TimeoutError";
      throw isLate ? Object.assign(failure, { code: "ETIMEDOUT" }) : failure;
    }
  }
}

/** Collects the work of a transaction, and sends it with the prepare request. */
export class HttpBranch implements Branch {
  private readonly tx: TxId;
  private readonly post: (path: string, body: object) => Promise<unknown>;
  private readonly work: unknown[] = [];
  /**
   * Whether the prepare request got no answer. If so, the service may still execute it later, even after our rollback.
   */
  private isUnanswered = false;

  constructor(tx: TxId, post: (path: string, body: object) => Promise<unknown>) {
    this.tx = tx;
    this.post = post;
  }

  /** Adds a JSON value that the service applies if the transaction commits. */
  add(work: unknown): void {
    // Copy the value, because the application may change it before the prepare is sent.
    this.work.push(JSON.parse(JSON.stringify(work ?? null)));
  }

  async prepare(): Promise<void> {
    try {
      await this.post("prepare", { tx: this.tx, work: this.work });
    } catch (error) {
      this.isUnanswered = isTemporary(error);
      throw error;
    }
  }

  async settle(outcome: Outcome): Promise<void> {
    await this.post("settle", { tx: this.tx, outcome });
    if (this.isUnanswered) throw new Error("the service may still prepare the transaction");
  }

  abandon(): void {
    // Nothing to do: recovery ends the branch if it is prepared.
  }
}
