/**
 * Runs one example for each of the ten protocols. Each example breaks something that its protocol is built to survive,
 * and prints what happens. Its last comment says what it must print, and the tour fails if it prints anything else.
 *
 *     npm run tour [-- STEP ...]
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

/** Each step has the name of its page in docs/protocols. `part` selects one protocol of an example that has several. */
const STEPS = {
  raft: {
    title: "Raft: three instances share a cron job",
    example: "scheduled-job.ts",
    broke: "We killed the leader of three servers, in the middle of a run.",
    held: "The other two elected a new leader, and no report was sent twice.",
  },
  paxos: {
    title: "Paxos: three replicas sell seats",
    example: "seat-map.ts",
    part: "paxos",
    broke: "We killed the leader right after it had sold a seat.",
    held: "The seat was not sold again. Unlike in Raft, any replica may take over, and first asks a majority what it lacks.",
  },
  gossip: {
    title: "Gossip: three agents watch each other",
    example: "failure-alerts.ts",
    broke: "We killed one of three agents, which could tell nobody.",
    held: "The survivors probe each other, so the monitor learned of the failure without any central server.",
  },
  "two-phase-commit": {
    title: "Two-phase commit: three banks move money",
    example: "three-banks.ts",
    part: "two-phase commit",
    broke: "We killed the coordinator after two banks had locked their accounts.",
    held: "No money was lost. But the accounts stayed locked until it was back, which is this protocol's price.",
  },
  "three-phase-commit": {
    title: "Three-phase commit: the same three banks",
    example: "three-banks.ts",
    part: "three-phase commit",
    broke: "We killed the coordinator at the same moment.",
    held: "The other two banks aborted the transfer by themselves, and unlocked their accounts.",
  },
  "vector-clocks": {
    title: "Vector clocks: two devices synchronize a file",
    example: "file-conflicts.ts",
    broke: "We edited the file on both devices at once, and then sent an old version again.",
    held: "The clocks told a conflict from an update and from an old copy, so no edit was overwritten.",
  },
  chubby: {
    title: "Chubby: a lock decides which server is the primary",
    example: "fenced-primary.ts",
    broke: "We killed the master of three servers. Later we let a former primary write too late.",
    held: "The lock outlived the master, and its sequencer exposed the late write.",
  },
  zookeeper: {
    title: "ZooKeeper: a load balancer discovers its servers",
    example: "service-discovery.ts",
    broke: "We killed the leader of three ZooKeeper servers.",
    held: "The sessions and their registrations survived, and the balancer saw each later change.",
  },
  crdts: {
    title: "CRDTs: three processes share a list without a server",
    example: "shared-list.ts",
    broke: "We killed Bob's process, added eggs meanwhile, and restarted it without any data.",
    held: "Nobody had to wait for Bob, and all three ended with the same list.",
  },
  blockchains: {
    title: "Blockchains: four organisations track a crate of coffee",
    example: "supply-chain.ts",
    broke: "We killed one of four validators, and tried to sell the crate a second time.",
    held: "The other three kept adding blocks, the sale was refused, and the history is complete.",
  },
};
/** A step usually takes about five seconds. One that takes this long has hung. */
const STEP_MS = 120_000;
const ROOT = fileURLToPath(new URL("..", import.meta.url));

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(STEPS);
const unknown = names.find((name) => !Object.hasOwn(STEPS, name));
if (unknown !== undefined) {
  console.error(
    `The tour has no step ${unknown}. Run npm run tour -- STEP, with one of: ${Object.keys(STEPS).join(", ")}.`,
  );
  process.exit(2);
}

/** The examples and their nodes keep all their files here. */
const folder = fs.mkdtempSync(path.join(os.tmpdir(), "tour-"));
/** The process of the running example. */
let running;
process.on("exit", () => {
  killExample();
  fs.rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
});
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"])
  process.on(signal, () => process.exit(128 + os.constants.signals[signal]));

const failed = [];
for (const [i, name] of names.entries()) {
  const step = STEPS[name];
  const beganMs = performance.now();
  console.log(`\n[${i + 1}/${names.length}] ${step.title}`);
  const problem = await run(step);
  if (problem === undefined) console.log(`  ${step.broke}\n  ${step.held}`);
  else console.log(`  FAILED: ${problem}`);
  if (problem !== undefined) failed.push(name);
  console.log(`  Read docs/protocols/${name}.md and examples/${step.example} (${secondsSince(beganMs)} s)`);
}
console.log(
  failed.length > 0
    ? `\nFailed: ${failed.join(", ")}`
    : `\nEvery check has passed, in ${secondsSince(0)} s. docs/reference/comparison.md compares the protocols.`,
);
process.exitCode = failed.length > 0 ? 1 : 0;

/** Runs a step's example and shows its output. Resolves to what is wrong with that, if anything is. */
async function run({ example, part }) {
  const file = path.join(ROOT, "examples", example);
  const places = { TMPDIR: folder, TEMP: folder, TMP: folder, HOME: folder, USERPROFILE: folder };
  const variables = Object.entries(process.env).filter(([name]) => !name.startsWith("QUORATE_"));
  running = spawn(process.execPath, [file, ...(part ? [part] : [])], {
    cwd: folder,
    env: { ...Object.fromEntries(variables), ...places },
    stdio: ["ignore", "pipe", "pipe"],
    // In a process group of its own, the example can be killed together with all the processes that it starts.
    detached: process.platform !== "win32",
  });
  let [printed, log, isLate] = ["", "", false];
  running.stderr.on("data", (chunk) => (log += chunk));
  createInterface(running.stdout).on("line", (line) => {
    printed += `${line}\n`;
    if (line !== part) console.log(`  | ${line.trim()}`);
  });
  const timer = setTimeout(() => ((isLate = true), killExample()), STEP_MS);
  const [[status]] = await Promise.all([once(running, "close"), once(running, "exit").then(killExample)]);
  clearTimeout(timer);
  const expected = expectedOutput(file, part);
  if (status === 0 && printed === expected) return undefined;
  const ending = isLate ? `was stopped after ${STEP_MS / 1000} s` : `ended with status ${status}`;
  return `the example ${ending}. It should have printed:\n${expected}${log}`;
}

/** Returns what an example's last comment says that it prints. A part is a line with the indented lines below it. */
function expectedOutput(file, part) {
  const [, comment] = fs.readFileSync(file, "utf8").replaceAll("\r", "").split("\n// Prints:\n");
  const all = comment.replaceAll(/^\/\/ ?/gm, "");
  return part === undefined ? all : all.split(/^(?=\S)/m).find((each) => each.startsWith(`${part}\n`));
}

function killExample() {
  if (running === undefined) return;
  try {
    if (process.platform === "win32") spawnSync("taskkill", ["/pid", `${running.pid}`, "/t", "/f"]);
    else process.kill(-running.pid, "SIGKILL");
  } catch {
    // All of its processes have ended already.
  }
  running = undefined;
}

function secondsSince(ms) {
  return Math.round((performance.now() - ms) / 1000);
}
