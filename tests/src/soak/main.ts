/** The soak test's command line: `npm run soak -- [--minutes 60] [--faults kill,wrong-clock]`. See tests/README.md. */

import { spawnSync } from "node:child_process";
import { parseArgs } from "node:util";

import { defaultTokenFile } from "@quorate/http";
import { Hosts, inOwnNamespaces } from "@quorate/testkit/hosts";
import { FAULTS, isUnavailability, soak } from "./soak.ts";

const EXIT = { violation: 1, usage: 2, unavailable: 3 } as const;

const known = Object.keys(FAULTS);
const { values } = parseArgs({
  options: {
    minutes: { type: "string", default: "60" },
    faults: { type: "string", default: known.join(",") },
    // Set by this program when it starts itself again in new namespaces.
    "in-namespaces": { type: "boolean", default: false },
  },
});
const faults = values.faults.split(",");
const durationMs = Number(values.minutes) * 60_000;
if (!(durationMs >= 0) || faults.some((name) => !known.includes(name))) {
  console.error(`--minutes takes a number, and --faults some of ${known.join(",")}`);
  process.exit(EXIT.usage);
}

// On a signal, finish the current fault first. Exiting in the middle of one could leave a disk mounted and frozen.
const stopping = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stopping.abort());

const hasHosts = values["in-namespaces"];
if (hasHosts) {
  // Name the token file explicitly, because only then do commands send the operator token to other hosts.
  process.env["QUORATE_OPERATOR_TOKEN_FILE"] ??= defaultTokenFile();
} else {
  const [program, ...args] = inOwnNamespaces([...process.argv, "--in-namespaces"]) ?? [];
  if (program !== undefined) {
    process.exit(spawnSync(program, args, { stdio: "inherit" }).status ?? EXIT.violation);
  }
  console.log(
    "Network namespaces are not available: they need Linux, root and the `ip` command. " +
      "The nodes share one address, and the faults of names, addresses and packets are skipped.",
  );
}

try {
  const summary = await soak({
    durationMs,
    faults,
    scale: 1,
    hosts: hasHosts ? new Hosts() : undefined,
    print: console.log,
    signal: stopping.signal,
  });
  console.log(`PASSED: ${summary}`);
} catch (error) {
  const isSafe = isUnavailability(error);
  console.error(isSafe ? "UNAVAILABLE, but no guarantee was violated:" : "VIOLATION:", error);
  process.exitCode = isSafe ? EXIT.unavailable : EXIT.violation;
}
// Exit explicitly, because the clients of a failed round may still be retrying.
process.exit();
