/**
 * Reads what the container image does from its Dockerfile, so that tests can do the same without a container engine.
 */

import assert from "node:assert/strict";

import { readDeployment } from "../node/deployment.ts";

/** The last stage of the Dockerfile. */
export const IMAGE: Image = snapshotOf(readDeployment("Dockerfile"));

interface Image {
  readonly entrypoint: readonly string[];
  readonly command: readonly string[];
  readonly healthCheck: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly volume: string;
  /** The shell commands of the RUN instructions. */
  readonly steps: readonly string[];
}

function snapshotOf(file: string): Image {
  const text = file
    .replaceAll("\\\n", "")
    .split(/^FROM /m)
    .at(-1)!;
  const argumentsOf = (instruction: string): readonly string[] => {
    const [, list] = new RegExp(`^${instruction} .*?(\\[.*\\])$`, "m").exec(text) ?? [];
    return JSON.parse(list ?? assert.fail(instruction)) as readonly string[];
  };
  const variables = text.matchAll(/^ENV (\w+)=(\S+)$/gm);
  return {
    entrypoint: argumentsOf("ENTRYPOINT"),
    command: argumentsOf("CMD"),
    healthCheck: argumentsOf("HEALTHCHECK"),
    environment: Object.fromEntries(Array.from(variables, ([, name, value]) => [name, value])),
    steps: Array.from(text.matchAll(/^RUN (.*)$/gm), ([, step = ""]) => step),
    volume: /^VOLUME (\S+)$/m.exec(text)?.[1] ?? assert.fail("no volume"),
  };
}
