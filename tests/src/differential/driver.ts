/**
 * Differential testing (McKeeman 1998): sends the same random requests to Quorate and to the original, compares the
 * answers field by field, and shrinks a case in which they differ. With several originals, only fields on which they
 * agree count.
 */

import { isDeepStrictEqual } from "node:util";

import { Dice } from "./dice.ts";

export interface Protocol<Request> {
  /** Generates a test case. Any subsequence of its requests must also be playable, because shrinking drops requests. */
  generate(dice: Dice): readonly Request[];
  /**
   * Sends the requests to a server, starting from a clean state. Returns each response, without server-specific times
   * and ids.
   */
  play(endpoint: string, requests: readonly Request[]): Promise<readonly unknown[]>;
}

export interface Comparison<Request> {
  readonly protocol: Protocol<Request>;
  readonly ours: string;
  readonly originals: readonly string[];
  /** Patterns for the mismatches that are known. */
  readonly known: readonly RegExp[];
}

/**
 * Generates a test case from the seed and plays it against all servers. If their answers differ in a way that is not
 * yet known, it shrinks the case to a minimal list of requests and returns a report.
 */
export async function compareSeed<Request>(comparison: Comparison<Request>, seed: number): Promise<string | undefined> {
  let requests = comparison.protocol.generate(new Dice(seed));
  let mismatch = await firstMismatch(comparison, requests);
  if (mismatch === undefined) return undefined;
  for (let size = requests.length >> 1; size > 0;) {
    const before = requests.length;
    for (let at = requests.length - size; at >= 0; at -= size) {
      const fewer = requests.toSpliced(at, size);
      const found = await firstMismatch(comparison, fewer);
      if (found !== undefined) [requests, mismatch] = [fewer, found];
    }
    if (size > 1 || requests.length === before) size >>= 1;
  }
  return [`seed ${seed}: ${mismatch}`, ...requests.map((each) => JSON.stringify(each))].join("\n  ");
}

async function firstMismatch<Request>(
  { protocol, ours, originals, known }: Comparison<Request>,
  requests: readonly Request[],
): Promise<string | undefined> {
  const [own, ...theirs] = await Promise.all([ours, ...originals].map((endpoint) => protocol.play(endpoint, requests)));
  return requests
    .flatMap((request, i) =>
      mismatches(
        `${JSON.stringify(request)} `,
        own![i],
        theirs.map((answers) => answers[i]),
      ),
    )
    .find((text) => !known.some((pattern) => pattern.test(text)));
}

/**
 * Compares Quorate's response (`own`) with the originals' (`theirs`). Returns a line for each field on which the
 * originals agree and Quorate differs.
 */
export function mismatches(path: string, own: unknown, theirs: readonly unknown[]): readonly string[] {
  if (isObject(own) && theirs.every(isObject)) {
    const keys = new Set([own, ...theirs].flatMap(Object.keys));
    return [...keys].flatMap((key) =>
      mismatches(
        `${path}.${key}`,
        own[key],
        theirs.map((each) => each[key]),
      ),
    );
  }
  const [first] = theirs;
  const agree = theirs.every(isObject) || theirs.every((each) => isDeepStrictEqual(each, first));
  if (!agree || isDeepStrictEqual(own, first)) return [];
  return [`${path}: Quorate ${JSON.stringify(own)}, original ${JSON.stringify(first)}`];
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null;
}

/**
 * Sends requests in order. @param overlaps - Whether a request is sent without waiting for the answer to the previous
 * one.
 */
export async function pipeline<Request>(
  requests: readonly Request[],
  overlaps: (request: Request, previous: Request) => boolean,
  send: (request: Request, index: number) => Promise<unknown>,
): Promise<unknown[]> {
  const answers: Promise<unknown>[] = [];
  for (const [i, request] of requests.entries()) {
    if (i > 0 && !overlaps(request, requests[i - 1]!)) await Promise.all(answers);
    answers.push(send(request, i));
  }
  return Promise.all(answers);
}
