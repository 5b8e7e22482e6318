/** People typing into shared documents, all connected with the protocol of y-websocket. */

import { bytes, encode, Reader, text, uint, Writer } from "@quorate/kernel";

import { WebSocketClient } from "./websocket.ts";

/** The beginnings of messages of y-protocols. */
const SYNC = 0;
const STEP_1 = 0;
const UPDATE = 2;
/** Connections that are opened at the same time. */
const AT_ONCE = 50;
const STEP_MS = 10;
/** Edits of a client, for keys. */
const CLOCKS = 2 ** 21;
/** A struct with text that has neighbours on both sides. */
const LETTER = 0xc4;
const NO_DELETIONS = 0;

export interface LoadSettings {
  readonly documents: number;
  readonly peoplePerDocument: number;
  /** Letters of each person in a second. */
  readonly lettersPerSecond: number;
  readonly content: Content;
}

/** The ids of the letters on both sides of a cursor, all by one client. */
export type Place = readonly [left: number, right: number];

/** What each document contains before. */
export interface Content {
  /** The client that has written it. */
  readonly client: number;
  readonly update: Uint8Array;
  /** Where people type. */
  readonly places: readonly Place[];
}

class Person {
  readonly socket: WebSocketClient;
  /** Resolves when the document has been received. */
  readonly opened: Promise<void>;
  private readonly client: number;
  private clock = 0;

  constructor(url: string, client: number, onUpdate: (key: number) => void) {
    this.client = client;
    let onDocument = (): void => {};
    this.socket = new WebSocketClient(url, (message) => {
      if (message[0] !== SYNC || message[1] === STEP_1) return;
      if (message[1] === UPDATE) onUpdate(keyOf(message));
      else onDocument();
    });
    const received = new Promise<void>((resolve) => (onDocument = resolve));
    this.opened = this.socket.opened.then(() => {
      this.socket.send(Buffer.of(SYNC, STEP_1, 1, 0));
      return received;
    });
  }

  send(update: Uint8Array): void {
    this.socket.send(Buffer.concat([Buffer.of(SYNC, UPDATE), encode(bytes, update)]));
  }

  /** Types a letter, as an editor for Yjs sends it. Returns the key of the update. */
  type({ client: author }: Content, [left, right]: Place): number {
    const { client } = this;
    const clock = this.clock++;
    const origin = clock === 0 ? [author, left] : [client, clock - 1];
    const writer = new Writer();
    for (const number of [1, 1, client, clock]) uint.write(writer, number);
    writer.byte(LETTER);
    for (const number of [...origin, author, right]) uint.write(writer, number);
    text.write(writer, "x");
    writer.byte(NO_DELETIONS);
    this.send(writer.finish());
    return client * CLOCKS + clock;
  }
}

/** The client and the clock of the first struct in an update. */
function keyOf(message: Uint8Array): number {
  const reader = new Reader(message.subarray(2));
  // The length, and the numbers of clients and of structs.
  for (let i = 0; i < 3; i++) uint.read(reader);
  return uint.read(reader) * CLOCKS + uint.read(reader);
}

export class DocumentLoad {
  private readonly settings: LoadSettings;
  private readonly people: readonly Person[];
  /** Updates that were sent, and have not reached all others. */
  private readonly pending = new Map<number, { readonly sentMs: number; left: number }>();
  private readonly delays: number[] = [];

  /** @param urls - Of the documents' servers, which the people are spread over. */
  static async open(urls: readonly string[], settings: LoadSettings): Promise<DocumentLoad> {
    const people: Person[] = [];
    const load = new DocumentLoad(settings, people);
    const { documents, peoplePerDocument, content } = settings;
    for (let index = 0; index < documents * peoplePerDocument; index++) {
      const url = `${urls[index % urls.length]!}/bench-${index % documents}`;
      const person = new Person(url, index + 1, (key) => load.onUpdate(key));
      people.push(person);
      const isFirst = index < documents;
      if (isFirst || people.length % AT_ONCE === 0) await person.opened;
      if (!isFirst) continue;
      load.pending.set(content.client * CLOCKS, { sentMs: performance.now(), left: 1 });
      person.send(content.update);
      await load.settled();
    }
    await Promise.all(people.map(({ opened }) => opened));
    return load;
  }

  private constructor(settings: LoadSettings, people: readonly Person[]) {
    this.settings = settings;
    this.people = people;
  }

  /** Lets all type for a while. Returns the number of letters, and the delays until all others had them. */
  async type(ms: number): Promise<{ readonly letters: number; readonly delays: Float64Array }> {
    const perMs = (this.people.length * this.settings.lettersPerSecond) / 1000;
    this.delays.length = 0;
    const began = performance.now();
    let letters = 0;
    for (let now = began; now - began < ms; now = performance.now()) {
      const due = Math.floor((now - began) * perMs);
      for (; letters < due; letters++) this.typeOne(letters % this.people.length);
      await new Promise((resolve) => setTimeout(resolve, STEP_MS));
    }
    await this.settled();
    return { letters, delays: Float64Array.from(this.delays) };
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
    this.pending.set(key, { sentMs, left: peoplePerDocument });
  }

  /** Both servers send an update to its writer, too. */
  private onUpdate(key: number): void {
    const pending = this.pending.get(key);
    if (pending === undefined || --pending.left > 0) return;
    this.pending.delete(key);
    this.delays.push(performance.now() - pending.sentMs);
  }
}
