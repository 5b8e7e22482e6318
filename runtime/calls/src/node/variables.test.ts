import assert from "node:assert/strict";
import { test } from "node:test";

import { warnOfUnknownVariables } from "./variables.ts";

function warningsFor(variables: Readonly<Record<string, string>>): readonly string[] {
  const warnings: string[] = [];
  Object.assign(process.env, variables);
  warnOfUnknownVariables({ warn: (text) => void warnings.push(text) });
  for (const name of Object.keys(variables)) delete process.env[name];
  return warnings;
}

test("a misspelled variable gets one warning with the nearest name", () => {
  const variables = { QUORATE_ENDPOINT: "a:1", QUORATE_HTP_PORT: "1", QUORATE_XYZZY: "1" };
  assert.deepEqual(warningsFor(variables), [
    "the environment variable QUORATE_ENDPOINT is unknown, and has no effect (did you mean QUORATE_ENDPOINTS?)",
    "the environment variable QUORATE_HTP_PORT is unknown, and has no effect (did you mean QUORATE_HTTP_PORT?)",
    "the environment variable QUORATE_XYZZY is unknown, and has no effect",
  ]);
  assert.deepEqual(warningsFor(variables), []);
});

test("settings, and the variables of quorate lock, of Kubernetes and of our tests, get no warning", () => {
  const names =
    `DATA_DIR PORT_BASE CONFIG SEQUENCER SEEDS TEST_ENGINE BENCH_MS SERVICE_HOST SERVICE_PORT SERVICE_PORT_HTTP
    PORT_7500_TCP_ADDR CLIENT_SERVICE_HOST CLIENT_PORT_7502_TCP_PROTO`.split(/\s+/);
  const variables = Object.fromEntries(names.map((name) => [`QUORATE_${name}`, "1"]));
  const url = "tcp://10.0.0.1:7500";
  assert.deepEqual(warningsFor({ ...variables, QUORATE_PORT: url, QUORATE_CLIENT_PORT: url }), []);
});
