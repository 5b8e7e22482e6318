/** People typing into shared documents, each with a connection of its own. */

import { bytes, encode, Reader, text, uint, Writer } from "@quorate/kernel";
import * as Y from "yjs";

import { GENERATED, readTrace } from "../crdt/crdt-traces.ts";
import { WebSocketClient } from "./websocket.ts";

/** The type codes with which y-protocols messages begin. */
const SYNC = 0;
const AWARENESS = 1;
const AUTH = 2;
const STEP_1 = 0;
const STEP_2 = 1;
const UPDATE = 2;
/** Connections that are opened at the same time. */
const AT_ONCE = 50;
const WRITERS = 10;
/**
 * How often the load generator sends the edits that are due. With a longer step, they would reach the server in bursts
 * and queue behind each other, which real people's edits do not.
 */
const STEP_MS = 1;
/** Upper bound on a client's number of edits. An edit is identified by the key `client * CLOCKS + clock`. */
const CLOCKS = 2 ** 21;
/** The info byte of a Yjs struct that holds text and has both a left and a right neighbour. */
const LETTER = 0xc4;
const NO_DELETIONS = 0;

export interface LoadSettings {
  readonly documents: number;
  readonly peoplePerDocument: number;
  /** Number of letters that each person types per second. */
  readonly lettersPerSecond: number;
  readonly content: Content;
  /** The protocol of the connections. */
  readonly provider: "y-websocket" | "hocuspocus";
  /** Whether each letter is followed by an update of the typist's cursor position. */
  readonly hasCursors?: boolean;
  /** How long a server needs after the typing has stopped to store the documents. */
  readonly storeMs?: number;
}

/**
 * A cursor position, given as the Yjs clock values of the letters to its left and right. One client wrote both letters.
 */
type Cursor = readonly [left: number, right: number];

/** The content of each document before people start typing. */
export interface Content {
  /** The id of the Yjs client that wrote the initial content. */
  readonly client: number;
  readonly update: Uint8Array;
  /** The positions in the text at which people type. */
  readonly places: readonly Cursor[];
}

class Person {
  readonly socket: WebSocketClient;
  /** Resolves when the document has been received. */
  readonly opened: Promise<void>;
  /** Number of messages that have arrived. */
  received = 0;
  private readonly client: number;
  /** The prefix that addresses the document in every Hocuspocus message. */
  private readonly address: Uint8Array;
  private clock = 0;

  constructor(
    url: string,
    document: number,
    client: number,
    { provider }: LoadSettings,
    onUpdate: (key: number) => void,
  ) {
    const name = `bench-${document}`;
    const isHocuspocus = provider === "hocuspocus";
    this.client = client;
    this.address = isHocuspocus ? encode(text, name) : new Uint8Array();
    const { promise: received, resolve: onDocument } = Promise.withResolvers<void>();
    this.socket = new WebSocketClient(isHocuspocus ? url : `${url}/${name}`, (whole) => {
      this.received++;
      const message = whole.subarray(this.address.length);
      if (message[0] !== SYNC) return;
      if (message[1] === STEP_1) this.send([SYNC, STEP_2], Buffer.of(0, 0));
      else if (message[1] === STEP_2) onDocument();
      else for (const key of keysOf(bytes.read(new Reader(message.subarray(2))))) onUpdate(key);
    });
    this.opened = this.socket.opened.then(() => {
      // Authenticate with an empty token.
      if (isHocuspocus) this.send([AUTH, 0], Buffer.of());
      this.send([SYNC, STEP_1], Buffer.of(0));
      return received;
    });
  }

  send(types: readonly number[], payload: Uint8Array): void {
    this.socket.send(Buffer.concat([this.address, Buffer.from(types), encode(bytes, payload)]));
  }

  /** Sends an awareness update that puts the cursor after the last typed letter, as Tiptap does. */
  moveCursor(): void {
    const { client, clock } = this;
    const place = { type: null, tname: "text", item: { client, clock: clock - 1 }, assoc: -1 };
    const state = { user: { name: `User ${client}`, color: "#30bced" }, cursor: { anchor: place, head: place } };
    const writer = new Writer();
    for (const number of [1, client, clock]) uint.write(writer, number);
    text.write(writer, JSON.stringify(state));
    this.send([AWARENESS], writer.finish());
  }

  /** Sends one typed letter as a Yjs editor would. Returns the numeric key that identifies the update. */
  type({ client: author }: Content, [left, right]: Cursor): number {
    const { client } = this;
    const clock = this.clock++;
    const origin = clock === 0 ? [author, left] : [client, clock - 1];
    const writer = new Writer();
    for (const number of [1, 1, client, clock]) uint.write(writer, number);
    writer.byte(LETTER);
    for (const number of [...origin, author, right]) uint.write(writer, number);
    text.write(writer, "x");
    writer.byte(NO_DELETIONS);
    this.send([SYNC, UPDATE], writer.finish());
    return client * CLOCKS + clock;
  }
}

let decoded: { readonly update: Uint8Array; readonly keys: readonly number[] } = { update: new Uint8Array(), keys: [] };

/**
 * Returns the key (client and clock) of each letter in an update. There may be several, because servers merge
 * updates that arrive together.
 */
function keysOf(update: Uint8Array): readonly number[] {
  // Most updates have one client, one struct and one letter.
  if (update[0] === 1 && update[1] === 1 && update.at(-3) === 1) {
    const reader = new Reader(update.subarray(2));
    return [uint.read(reader) * CLOCKS + uint.read(reader)];
  }
  // Decoding is slow, and all people in a document get the same bytes, so remember the last result.
  if (Buffer.compare(update, decoded.update) !== 0) {
    const keys = Y.decodeUpdate(update).structs.flatMap(({ id, length }) =>
      Array.from({ length }, (_, at) => id.client * CLOCKS + id.clock + at),
    );
    decoded = { update: new Uint8Array(update), keys };
  }
  return decoded.keys;
}

/**
 * Generates a text as one author would write it, with corrections, and picks a cursor position in it for each person.
 */
export function writtenText(people: number, edits: number): Content {
  const doc = new Y.Doc();
  const client = 0;
  doc.clientID = client;
  const text = doc.getText("text");
  const { txns } = readTrace("", GENERATED);
  for (let edit = 0; edit < edits; edit++) {
    // A long text repeats the trace.
    const { patches } = txns[edit % txns.length]!;
    for (const [at, deleted, inserted] of patches) {
      if (deleted > 0) text.delete(at, deleted);
      if (inserted !== "") text.insert(at, inserted);
    }
  }
  const clockAt = (index: number): number => {
    return Y.createRelativePositionFromTypeIndex(text, index).item!.clock;
  };
  const places = Array.from({ length: people }, (_, person): Cursor => {
    const at = Math.floor(((person + 0.5) * text.length) / people);
    return [clockAt(at - 1), clockAt(at)];
  });
  return { client, update: Y.encodeStateAsUpdate(doc), places };
}

/** Gives each document its first content. */
export async function fill(urls: readonly string[], settings: LoadSettings): Promise<void> {
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < settings.documents) {
      let onStored = (): void => {};
      const person = new Person(urls[next % urls.length]!, next++, 0, settings, () => onStored());
      await person.opened;
      person.send([SYNC, UPDATE], settings.content.update);
      await new Promise<void>((resolve) => (onStored = resolve));
      person.socket.close();
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}

/** Opens a document. Returns the milliseconds from connecting until its content has arrived. */
export async function timeToOpen(url: string, document: number, settings: LoadSettings): Promise<number> {
  const began = performance.now();
  const person = new Person(url, document, 0, settings, () => {});
  await person.opened;
  person.socket.close();
  return performance.now() - began;
}

export class DocumentLoad {
  private readonly settings: LoadSettings;
  private readonly people: readonly Person[];
  /** Updates that were sent but have not yet reached everyone who has the document open. */
  private readonly pending = new Map<number, { readonly sentMs: number; left: number }>();
  private readonly delays: number[] = [];
  /** Number of letters typed so far. It decides who types next, round-robin. */
  private typed = 0;

  /** @param urls - The URLs of the document servers. The people are spread over them. */
  static async open(urls: readonly string[], settings: LoadSettings): Promise<DocumentLoad> {
    const people: Person[] = [];
    const load = new DocumentLoad(settings, people);
    const { documents, peoplePerDocument } = settings;
    for (let index = 0; index < documents * peoplePerDocument; index++) {
      // Connect the people who edit the same document to different servers.
      const url = urls[index % urls.length]!;
      const person = new Person(url, index % documents, index + 1, settings, (key) => load.onUpdate(key));
      if (people.push(person) % AT_ONCE === 0) await person.opened;
    }
    await Promise.all(people.map(({ opened }) => opened));
    return load;
  }

  private constructor(settings: LoadSettings, people: readonly Person[]) {
    this.settings = settings;
    this.people = people;
  }

  /**
   * Lets everyone type for `ms`. Returns the number of letters typed, and how long each letter took to reach all other
   * editors.
   */
  async type(ms: number): Promise<{ readonly letters: number; readonly delays: Float64Array }> {
    const perMs = (this.people.length * this.settings.lettersPerSecond) / 1000;
    this.delays.length = 0;
    const began = performance.now();
    let letters = 0;
    for (let now = began; now - began < ms; now = performance.now()) {
      const due = Math.floor((now - began) * perMs);
      for (; letters < due; letters++) this.typeOne(this.typed++ % this.people.length);
      await new Promise((resolve) => setTimeout(resolve, STEP_MS));
    }
    await this.settled();
    return { letters, delays: Float64Array.from(this.delays) };
  }

  /** Types one letter, and waits until all editors have it. */
  async typeLetter(): Promise<void> {
    this.typeOne(this.typed++ % this.people.length);
    await this.settled();
  }

  /** The mean number of messages that a person has received so far. */
  get messages(): number {
    return this.people.reduce((sum, { received }) => sum + received, 0) / this.people.length;
  }

  close(): void {
    for (const { socket } of this.people) socket.close();
  }

  private async settled(): Promise<void> {
    while (this.pending.size > 0) await new Promise((resolve) => setTimeout(resolve, STEP_MS));
  }

  private typeOne(index: number): void {
    const { documents, peoplePerDocument, content } = this.settings;
    const sentMs = performance.now();
    const place = content.places[Math.floor(index / documents)]!;
    const key = this.people[index]!.type(content, place);
    if (this.settings.hasCursors === true) this.people[index]!.moveCursor();
    this.pending.set(key, { sentMs, left: peoplePerDocument });
  }

  /**
   * Counts one delivery of an update to an editor. The author counts too, because every server that we measure echoes
   * an update back to its author.
   */
  private onUpdate(key: number): void {
    const pending = this.pending.get(key);
    if (pending === undefined || --pending.left > 0) return;
    this.pending.delete(key);
    this.delays.push(performance.now() - pending.sentMs);
  }
}
