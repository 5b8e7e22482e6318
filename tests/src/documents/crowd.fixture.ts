/** Users without browsers who put the example editor under load, and who know what each note must contain. */

import assert from "node:assert/strict";
import type { TestContext } from "node:test";

import { HocuspocusProvider, HocuspocusProviderWebsocket } from "@hocuspocus/provider";
import { until } from "@quorate/testkit/wait";
import { WebSocket } from "ws";

const NOTES = 4;
const TYPISTS = 12;
const TYPING_MS = 100;

interface User {
  readonly note: string;
  /** The root in which only this user types, and what the user has typed there. */
  readonly root: string;
  typed: string;
  readonly provider: HocuspocusProvider;
  readonly close: () => void;
}

export class Crowd {
  private readonly address: string;
  private readonly cookie: string;
  private readonly users: User[] = [];
  private readonly typists: readonly User[];
  private readonly timer: NodeJS.Timeout;

  /** Logs in at `host:port`, and starts typing. */
  static async start(t: TestContext, address: string): Promise<Crowd> {
    const body = JSON.stringify({ name: "ann", password: "ann" });
    const headers = { "content-type": "application/json", connection: "close" };
    const response = await fetch(`http://${address}/login`, { method: "POST", headers, body });
    const crowd = new Crowd(address, response.headers.get("set-cookie")!.split(";")[0]!);
    t.after(() => {
      clearInterval(crowd.timer);
      for (const { close } of crowd.users) close();
    });
    return crowd;
  }

  private constructor(address: string, cookie: string) {
    this.address = address;
    this.cookie = cookie;
    this.typists = Array.from({ length: TYPISTS }, () => this.join());
    this.timer = setInterval(() => this.typists.forEach(type), TYPING_MS);
  }

  /** Lets one more user open a note, type a word, and leave for good as soon as the word is acknowledged. */
  async visit(): Promise<void> {
    const user = this.join();
    await until(() => user.provider.isSynced);
    type(user);
    await leave(user);
  }

  /** Stops the typing. Resolves when all of it is acknowledged, and all users have left. */
  async leave(): Promise<void> {
    clearInterval(this.timer);
    await Promise.all(this.typists.map(leave));
  }

  /**
   * Checks that no note has lost or doubled anything: each holds its initial text once, and all that was typed into it.
   */
  async check(): Promise<void> {
    for (const note of new Set(this.users.map((user) => user.note))) {
      const response = await fetch(`http://${this.address}/documents/${note}?as=json`, {
        headers: { cookie: this.cookie },
      });
      const { default: page, ...roots } = (await response.json()) as { default: { content: unknown[] } };
      const authors = this.users.filter((user) => user.note === note);
      assert.deepEqual(roots, Object.fromEntries(authors.map(({ root, typed }) => [root, typed])));
      assert.equal(page.content.length, 2);
    }
  }

  private join(): User {
    const { cookie, users } = this;
    class WithCookie extends WebSocket {
      constructor(url: string) {
        super(url, { headers: { cookie } });
      }
    }
    const url = `ws://${this.address}/documents`;
    const socket = new HocuspocusProviderWebsocket({ url, WebSocketPolyfill: WithCookie, delay: 100, minDelay: 100 });
    const note = `crowd-${users.length % NOTES}`;
    const provider = new HocuspocusProvider({ websocketProvider: socket, name: note });
    provider.attach();
    const close = (): void => {
      provider.destroy();
      socket.destroy();
    };
    const user = { note, root: `user ${users.length}`, typed: "", provider, close };
    users.push(user);
    return user;
  }
}

function type(user: User): void {
  const word = `${user.typed.length} `;
  user.provider.document.getText(user.root).insert(user.typed.length, word);
  user.typed += word;
}

async function leave({ provider, close }: User): Promise<void> {
  await until(() => provider.isSynced && !provider.hasUnsyncedChanges);
  close();
}
