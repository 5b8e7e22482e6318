import dns from "node:dns";
import type { TestContext } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";

import { Mesh } from "./mesh.ts";
import type { MeshOptions } from "./options.ts";

/** Starts a member on a free port, which leaves when the test ends. It detects failures within a few seconds. */
export async function member(t: TestContext, name: string, options: Partial<MeshOptions> = {}): Promise<Mesh> {
  const mesh = await Mesh.join({ name, port: 0, pruneAfterMs: 5000, ...options });
  atEnd(t, () => mesh.leave());
  return mesh;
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
