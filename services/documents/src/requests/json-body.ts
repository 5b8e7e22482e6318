/**
 * Admits the JSON of a write by the memory that it needs. Comparing JSON with a document takes hundreds of bytes for
 * each value and each word, so a body far below the limit on bytes could exhaust the heap.
 */

import { contentOf, type Doc, type Json, JSON_VALUE_BYTES, writeContent, writeMemoryOf } from "@quorate/crdt/document";
import { MalformedInput } from "@quorate/kernel";
import { hasMoreValues } from "@quorate/net";

/**
 * The new content and the old one may each need this share of the memory for open documents. That is a fifth of the
 * heap.
 */
const SHARE = 3 / 5;
/** Parsing takes this many bytes of memory for each byte: two for the text, and two for the strings in it. */
const PARSED_RATIO = 4;
const REMEDY = "send Yjs updates instead, split the document, or give the server more memory";

/** The JSON is valid, as far as we know, but writing it would need too much memory. */
export class JsonTooLarge extends Error {}

export class JsonBodies {
  /** Maximum length of a body. */
  private readonly maxBytes: number;
  private readonly roomBytes: number;

  /** @param openBytes - The memory for all open documents. */
  constructor(openBytes: number) {
    this.roomBytes = openBytes * SHARE;
    this.maxBytes = Math.floor(this.roomBytes / PARSED_RATIO);
  }

  /**
   * Parses a body. The caller must be done with the result before it waits for anything, so that the heap holds only
   * one parsed body at a time.
   * @throws JsonTooLarge, or MalformedInput if the body is not JSON.
   */
  parse(body: Uint8Array): Json {
    if (body.length > this.maxBytes)
      throw new JsonTooLarge(`the JSON is longer than ${this.maxBytes} bytes: ${REMEDY}`);
    const text = new TextDecoder().decode(body);
    const values = Math.floor(this.roomBytes / JSON_VALUE_BYTES);
    if (hasMoreValues(text, values)) throw new JsonTooLarge(`the JSON has more than ${values} values: ${REMEDY}`);
    try {
      return JSON.parse(text) as Json;
    } catch (error) {
      throw new MalformedInput(`the body is not JSON: ${(error as Error).message}`);
    }
  }

  /**
   * Edits a document so that it has this content.
   * @throws JsonTooLarge, or DocumentError if the content does not have the form of a document.
   */
  write(doc: Doc, content: Json): void {
    if (writeMemoryOf(content) > this.roomBytes) {
      throw new JsonTooLarge(`the JSON has too many values and words to be compared with the document: ${REMEDY}`);
    }
    if (writeMemoryOf(contentOf(doc)) > this.roomBytes) {
      throw new JsonTooLarge(`the document has too many values and words to be compared with JSON: ${REMEDY}`);
    }
    writeContent(doc, content);
  }
}
