import dns from "node:dns";
import type { TestContext } from "node:test";

import type { MeshMessage } from "@quorate/mesh";
import type { Log } from "@quorate/net/log";
import { atEnd } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import type { Warning } from "./errors.ts";
import { Mesh } from "./mesh.ts";
import type { MeshOptions } from "./options.ts";
import { Transport } from "./transport.ts";

/** A logger that keeps a member's warnings. */
export class Warnings implements Log {
  readonly all: Warning[] = [];
  readonly warn: Log["warn"] = (facts: object | string, message: string = ""): void =>
    void this.all.push({ ...(facts as Warning), message });
  readonly debug: Log["warn"] = this.warn;
  readonly info: Log["warn"] = this.warn;
  readonly error: Log["warn"] = this.warn;

  /** Waits for a warning with this reason, and returns its message. */
  async of(reason: Warning["reason"]): Promise<string> {
    const find = () => this.all.find((each) => each.reason === reason);
    await until(`the warning ${reason}`, () => find() !== undefined);
    return find()!.message;
  }
}

/** Starts a member on a free port, which leaves when the test ends. It detects failures within a few seconds. */
export async function member<Messages = Record<string, unknown>>(
  t: TestContext,
  name: string,
  options: Partial<MeshOptions> = {},
): Promise<Mesh<Messages>> {
  const mesh = await Mesh.join<Messages>({
    name,
    cluster: options.secret === undefined ? "test" : undefined,
    listen: "127.0.0.1:0",
    pruneAfterMs: 5000,
    logger: new Warnings(),
    ...options,
  });
  atEnd(t, () => mesh.close());
  return mesh;
}

/** Lets the network lose the messages that match, until the test ends. */
export function dropMessages(
  t: TestContext,
  matches: (message: MeshMessage, from: string, isUrgent: boolean) => boolean,
): void {
  const send = Reflect.get(Transport.prototype, "send");
  t.mock.method(Transport.prototype, "send", function (this: Transport, ...args: Parameters<typeof send>) {
    // The cast is safe because this transport carries only the mesh's messages.
    if (!matches(args[3] as MeshMessage, this.address, args[4] === true)) send.apply(this, args);
  });
}

/** Mocks DNS so that `name` resolves to whatever `answer` returns. */
export function mockName(t: TestContext, name: string, answer: () => readonly string[]): void {
  const system = dns.lookup;
  t.mock.method(dns, "lookup", (host: string, options: object, done: (...found: unknown[]) => void) => {
    if (host !== name) return system(host, options, done);
    const found = answer().map((address) => ({ address, family: 4 }));
    const error = Object.assign(new Error("not found"), { code: "ENOTFOUND", hostname: name });
    return found.length === 0 ? done(error) : done(null, found);
  });
}
