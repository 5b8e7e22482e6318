import type { TestContext } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";

import { Mesh } from "./mesh.ts";
import type { MeshOptions } from "./options.ts";

/** Starts a member on a free port, which leaves when the test ends. It detects failures within a few seconds. */
export async function member(
  t: TestContext,
  name: string,
  options: Partial<MeshOptions> = {},
): Promise<Mesh> {
  const mesh = await Mesh.join({ name, port: 0, pruneAfterMs: 5000, ...options });
  atEnd(t, () => mesh.leave());
  return mesh;
}
