// Keeps a user's edits in the browser until the server has confirmed them. The provider has them only in memory, so
// edits that were made offline would be lost when the user opens another note, or has to log in again.

import * as Y from "yjs";

export class Drafts {
  /** Each edit has a key `drafts/USER/NOTE/ID` of its own, so that tabs never overwrite each other's. */
  private readonly prefix: string;
  /** The start of this page's ids. */
  private readonly page = `${Math.random().toString(36).slice(2)}.`;
  private edits = 0;

  constructor(user: string) {
    this.prefix = `drafts/${encodeURIComponent(user)}/`;
  }

  /** Whether edits from an earlier page or another tab are still waiting. */
  get hasOthers(): boolean {
    return this.keys().some((key) => !key.includes(`/${this.page}`));
  }

  /** Stores an edit at once, which IndexedDB could not: the page may be left in the next moment. */
  add(note: string, update: Uint8Array) {
    localStorage.setItem(`${this.prefix}${encodeURIComponent(note)}/${this.page}${this.edits++}`, update.toBase64());
  }

  /** Sends the edits of all notes, and forgets those that are stored. An edit that arrives twice does no harm. */
  async send() {
    const byNote = Map.groupBy(this.keys(), (key) => key.split("/")[2] ?? "");
    await Promise.allSettled(Array.from(byNote, ([note, keys]) => sendEdits(note, keys)));
  }

  private keys(): string[] {
    return Object.keys(localStorage).filter((key) => key.startsWith(this.prefix));
  }
}

async function sendEdits(note: string, keys: string[]) {
  const edits = keys.flatMap((key) => localStorage.getItem(key) ?? []).map((text) => Uint8Array.fromBase64(text));
  const body = new Uint8Array(Y.mergeUpdates(edits));
  const signal = AbortSignal.timeout(10_000);
  const { ok, status } = await fetch(`/documents/${note}`, { method: "PATCH", body, signal });
  // A note that was deleted answers 409, and its edits are discarded.
  if (ok || status === 409) for (const key of keys) localStorage.removeItem(key);
}
