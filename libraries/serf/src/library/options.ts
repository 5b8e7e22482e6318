/** The options of {@link SerfAgent} and of its calls. This file also loads in a browser. */

import type { CallOptions } from "@quorate/calls";
import type { Tags } from "@quorate/gossip";
import type { Log } from "@quorate/net/log";

export interface SerfAgentOptions extends CallOptions {
  /** This member's name, which must be unique in the cluster, and have at most 256 bytes. */
  readonly name: string;
  /**
   * The `host:port` for gossip, over both UDP and TCP. The default port is 7946, and port 0 chooses a free one, which
   * `address` shows. The default host is 127.0.0.1 if `secret` is left out, and otherwise all IPv4 addresses of the
   * machine.
   */
  readonly listen?: string | undefined;
  /**
   * The `host:port` at which the other members reach this one, if that differs from `listen`, as it does behind NAT. An
   * agent that listens on all addresses advertises the machine's first private one by default.
   */
  readonly advertise?: string | undefined;
  /**
   * The addresses of some members, as `host:port`. The port defaults to this agent's, a DNS name stands for all its
   * addresses, and the list may include this member. The agent keeps looking for the seeds that are not members, so
   * they can restart at any time. Without seeds, it waits for others to join it.
   */
  readonly seeds?: readonly string[] | undefined;
  /**
   * The key that encrypts gossip, as in Serf's `encrypt_key`: 16, 24 or 32 bytes in base64. Of a list, the first key
   * encrypts, and all of them decrypt. An agent that listens or has seeds beyond its own machine needs a key, unless
   * you pass `false` to allow plain gossip.
   */
  readonly secret?: string | readonly string[] | false | undefined;
  /** What the other members see of this one, such as `{ role: "web" }`. Tags have at most 512 bytes when encoded. */
  readonly tags?: Tags | undefined;
  /**
   * Serf's timing profile, which all members should share: `lan` (the default), `wan` across regions, or `local` on one
   * machine.
   */
  readonly profile?: "lan" | "wan" | "local" | undefined;
  /** Where log lines go. By default, warnings and errors are printed to the console. */
  readonly logger?: Log | undefined;
  /**
   * Called if the agent has stopped by itself, with a QuorateError `closed` that gives the reason: the cluster has
   * another member with this name, or the socket has failed. The error also goes to the `logger`. Without `onFatal`, a
   * program that runs out of work and has not closed the agent ends with the status 1.
   */
  readonly onFatal?: ((error: Error) => void) | undefined;
}

export interface SerfQueryOptions extends CallOptions {
  /** Asks only the members with these names. */
  readonly names?: readonly string[] | undefined;
  /** Asks only the members that have all of these tags, with exactly these values. */
  readonly tags?: Tags | undefined;
  /**
   * For how long replies are collected. The default is Serf's, which grows with the cluster: with the `lan` profile,
   * 3.2 s for each digit of the number of members.
   */
  readonly collectMs?: number | undefined;
  /** Resolves as soon as this many members have replied. */
  readonly maxReplies?: number | undefined;
}

/** @throws TypeError unless `tags` is an object of strings. */
export function checkTags(tags: Tags): void {
  if (Object.prototype.toString.call(tags) !== "[object Object]") {
    throw new TypeError('tags must be an object such as { role: "web" }');
  }
  for (const [tag, value] of Object.entries(tags)) {
    if (typeof value !== "string") throw new TypeError(`the tag ${tag} must be a string`);
  }
}

/** @throws TypeError unless `value` is a string with at least one character. */
export function checkText(what: string, value: string): void {
  if (typeof value !== "string" || value === "") throw new TypeError(`${what} must be a string that is not empty`);
}

/** @throws TypeError unless `values` is an array of strings, with at least one of them. */
export function checkTexts(what: string, values: readonly string[]): void {
  if (!Array.isArray(values) || values.length === 0) throw new TypeError(`${what} must be an array that is not empty`);
  for (const value of values as readonly string[]) checkText(`each of ${what}`, value);
}
