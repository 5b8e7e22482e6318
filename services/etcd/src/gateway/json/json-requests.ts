/** Reads the requests in the body of a JSON call. */

import type { Readable } from "node:stream";

import type { SharedBudget } from "@quorate/net";

/** Timeout for the rest of a request that has begun to arrive. */
export const REQUEST_MS = 60_000;
/**
 * The timeout for an incomplete request starts only once more than this many bytes are buffered. Fewer bytes may be
 * just whitespace between two requests.
 */
const SHORT_BYTES = 1024;

const [QUOTE, BACKSLASH, OPEN, CLOSE] = Buffer.from('"\\{}');

/**
 * Yields the text of each request as soon as it has arrived. The texts are not validated.
 * @param isStream - Whether each top-level JSON object is a request of its own. Otherwise the whole body is one
 *   request.
 * @param memory - The budget for incomplete requests, which all calls share.
 * @throws SyntaxError if a request is longer than `limit` bytes, or than the budget allows.
 */
export async function* requestsIn(
  body: Readable,
  isStream: boolean,
  limit: number,
  memory: SharedBudget,
): AsyncGenerator<string> {
  const objects = new ObjectEnds();
  const parts: Buffer[] = [];
  let length = 0;
  let isFirst = true;
  let deadline: NodeJS.Timeout | undefined;
  const add = (part: Buffer): void => {
    if (length + part.length > limit || !memory.take(part.length, length)) {
      throw new SyntaxError("etcdserver: request is too large");
    }
    length += part.length;
    parts.push(part);
    if (length > SHORT_BYTES) deadline ??= setTimeout(() => body.destroy(), REQUEST_MS);
  };
  const take = (): string => {
    clearTimeout(deadline);
    memory.give(length);
    [deadline, length] = [undefined, 0];
    return Buffer.concat(parts.splice(0)).toString();
  };
  try {
    // Do not destroy the body when the loop exits early, so that the response can still be sent.
    for await (const chunk of body.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      let start = 0;
      for (const end of isStream ? objects.in(chunk) : []) {
        add(chunk.subarray(start, end));
        [start, isFirst] = [end, false];
        yield take();
      }
      add(chunk.subarray(start));
    }
    const rest = take().trim();
    if (rest !== "" || isFirst) yield rest || "{}";
  } finally {
    take();
  }
}

/** Finds the ends of the outermost JSON objects in a sequence of chunks. */
class ObjectEnds {
  private depth = 0;
  private isInString = false;
  private isEscaped = false;

  *in(chunk: Buffer): Generator<number> {
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at];
      if (this.isEscaped) this.isEscaped = false;
      else if (byte === QUOTE) this.isInString = !this.isInString;
      else if (this.isInString) this.isEscaped = byte === BACKSLASH;
      else if (byte === OPEN) this.depth++;
      else if (byte === CLOSE && --this.depth === 0) yield at + 1;
    }
  }
}
