import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";

import { judge } from "@quorate/lab/judge";

import { main } from "../main.ts";
import { painter, type Terminal } from "../terminal/terminal.ts";
import { viewOf } from "./page.ts";

/** Runs a command within this process. */
async function ask(...argv: string[]): Promise<{ status: number; out: string; err: string }> {
  let out = "";
  let err = "";
  const terminal: Terminal = {
    write: (text) => (out += typeof text === "string" ? text : Buffer.from(text).toString()),
    warn: (line) => (err += `${line}\n`),
    paint: painter(false),
    interactive: false,
  };
  const status = await main(argv, terminal);
  return { status, out, err };
}

const BUG = "leader-counts-itself-first";

test("every command of the lab has help with examples", async () => {
  for (const command of ["simulate", "replay", "exam"]) {
    const { status, out } = await ask(command, "--help");
    assert.equal(status, 0);
    assert.match(out, /Examples:\n {2}quorate/);
    assert.match(out, /Status 0: /);
  }
});

test("many seeds run on several threads, and their results are added", async () => {
  const { status, out } = await ask("simulate", "raft", "--nodes", "1", "--seeds", "3", "--jobs", "2", "--json");
  const summary = JSON.parse(out) as { event: string; runs: number; failed: number; jobs: number };
  assert.equal(status, 0);
  assert.deepEqual([summary.event, summary.runs, summary.failed, summary.jobs], ["summary", 3, 0, 2]);
});

test("all shards together run each seed once", async () => {
  const seedsOf = async (...shard: string[]): Promise<readonly number[]> => {
    const seeds = ["--seed", "11", "--seeds", "3"];
    // Every run with this bug fails in its first steps, and so is printed with its seed.
    const bug = ["--bug", "votes-before-durable", "--scenario", "crash-unsynced"];
    const { out } = await ask("simulate", "two-phase", ...seeds, ...bug, "--json", ...shard);
    const lines = out
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as { seed?: number });
    return lines.flatMap(({ seed }) => seed ?? []).toSorted((a, b) => a - b);
  };
  const shards = [await seedsOf("--shard", "1/2"), await seedsOf("--shard", "2/2")];
  const together = shards.flat().toSorted((a, b) => a - b);
  assert.deepEqual(together, [11, 12, 13]);
});

test("a failing seed gives status 1, and its run can be replayed and shrunk", async () => {
  const failed = await ask("simulate", "raft", "--seed", "1", "--bug", BUG);
  assert.equal(failed.status, 1);
  assert.match(failed.out, /^raft-R16 broke at \d+ ms/);
  const run = /^Replay: {2}quorate replay (\S+)$/m.exec(failed.out)?.[1];
  assert.ok(run !== undefined);
  assert.ok(failed.out.includes(`See:     quorate lab ${run}\n`));
  assert.equal((await viewOf(run)).address, `run/${run}`);
  const again = await ask("replay", `http://127.0.0.1:7500/#run/${run}`, "--quiet");
  assert.equal(again.status, 1);
  assert.match(again.out, /raft-R16 broke/);
  const small = await ask("replay", run, "--shrink", "--brief");
  assert.equal(small.status, 1);
  assert.match(small.out, /^Shrunk from \d+ decisions to \d+ in \d+ replays/);
  assert.match(small.out, /= leader t1/);
  const written = /quorate replay (\S+)/.exec(small.out)?.[1];
  const last = (await ask("replay", written!, "--json")).out.trim().split("\n").at(-1)!;
  assert.equal((JSON.parse(last) as { finding: { invariant: string } }).finding.invariant, "raft-R16");
});

test("a trace and a history can be written to files", async () => {
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-lab-"));
  const [trace, history] = [path.join(directory, "trace"), path.join(directory, "history")];
  const seed = ["--seed", "2", "--scenario", "calm", "--nodes", "3"];
  const { status, out } = await ask("simulate", "raft", ...seed, "--trace", trace, "--history", history);
  assert.equal(status, 0);
  assert.match(out, /Every invariant held/);
  const [first] = readFileSync(trace, "utf8").split("\n");
  const { node, kind, state } = JSON.parse(first!) as { node: string; kind: string; state: string };
  assert.deepEqual([node, kind, state], ["n1", "start", "follower t0 leader unknown; log [] commit 0"]);
  assert.equal(judge(readFileSync(history, "utf8")).verdict, "linearizable");
  rmSync(directory, { recursive: true });
});

test("--history refuses a protocol that records none, and standard output", async () => {
  const file = path.join(tmpdir(), "quorate-lab-no-such-folder", "history");
  const gossip = await ask("simulate", "gossip", "--seed", "1", "--scenario", "calm", "--history", file);
  assert.equal(gossip.status, 2);
  assert.match(gossip.err, /--history is for raft, paxos and zab/);
  assert.match((await ask("simulate", "raft", "--seed", "1", "--history", "-")).err, /needs the name of a file/);
});

test("an experiment refuses the flags that it would ignore", async () => {
  for (const flag of ["--history=h.jsonl", "--set=nodes=3", "--json"]) {
    const { status, err } = await ask("simulate", "gossip", "--experiment", "lifeguard", flag);
    assert.equal(status, 2);
    assert.ok(err.includes(`an experiment takes no ${flag.split("=")[0]}`), err);
  }
});

test("the text counts the operations that have succeeded", async () => {
  for (const seeds of ["--seed=7", "--seeds=1"]) {
    const json = (await ask("simulate", "raft", seeds, "--json")).out;
    const { asked, served } = JSON.parse(json) as { asked: number; served: number };
    assert.notEqual(asked, served);
    const text = (await ask("simulate", "raft", seeds)).out.replaceAll(",", "");
    assert.match(text, new RegExp(`\\b${served} operations completed`));
  }
});

test("exam prints how each bug was found, with the smallest run", async () => {
  const { status, out } = await ask("exam", "raft", "--bug", BUG);
  assert.equal(status, 0);
  assert.match(out, /leader-counts-itself-first {2}\S+ +\d+ +\d+ {2}raft-R16/);
  assert.match(out, /quorate replay raft@\d+,\S*scenario=list/);
  assert.match(out, /write quorate lab instead/);
  assert.match(out, /1 of 1 bugs found/);
  const missed = await ask("exam", "raft", "--bug", BUG, "--budget", "1", "--no-shrink", "--json");
  assert.equal((JSON.parse(missed.out) as { found: boolean }).found, true, "one run is always made");
});

test("exam uses the model checker for bugs that no seed finds within the budget", async () => {
  const argv = ["exam", "raft", "--bug", "commits-earlier-terms", "--budget", "1"];
  const { status, out } = await ask(...argv);
  assert.equal(status, 0);
  assert.match(out, /commits-earlier-terms {2}checker: figure-8 .* raft-I8 +\d+ states/);
  assert.match(out, /quorate check raft --bug commits-earlier-terms/);
  const grade = JSON.parse((await ask(...argv, "--json")).out) as { by: string };
  assert.equal(grade.by, "checker");
});

test("the page is written as files, and a URL from it can be replayed", async (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-lab-"));
  t.after(() => rmSync(directory, { recursive: true }));
  assert.equal((await ask("lab", "--out", directory)).status, 0);
  assert.match(readFileSync(path.join(directory, "index.html"), "utf8"), /src="main.js"/);
  const run = "raft@1,nodes=5,seed=7,scenario=manual,until=900,do=300.crash.n2";
  const { status, out } = await ask("replay", "--brief", `http://127.0.0.1:7500/lab/#${run}`);
  assert.equal(status, 0);
  assert.match(out, /crash n2/);
});

test("the page opens protocols by name, and draws the trace of those without a picture", async () => {
  assert.deepEqual(await viewOf("paxos"), { address: "paxos" });
  for (const given of ["paxos-commit", "paxos-commit@1,seed=1,scenario=swarm"]) {
    const { address, trace } = await viewOf(given);
    assert.deepEqual([address, trace?.title], ["trace", "paxos-commit, seed 1"]);
  }
});

test("the steps that led to a violation are printed and drawn", async (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-causes-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const file = path.join(directory, "run.svg");
  const run = `raft@1,inflightMessages=1,uncommittedBytes=200,leaseReads=0,bug=acknowledges-before-durable,seed=1,scenario=crash-unsynced`;
  const { status, out } = await ask("replay", "--causes", "--svg", file, run);
  assert.equal(status, 1);
  assert.match(out, /n1 receives from n2: appended t1 up to 1/);
  assert.doesNotMatch(out, /n3 receives/);
  const drawn = readFileSync(file, "utf8");
  assert.match(drawn, /^<svg .*>appended t1</s);
  rmSync(file);
  const seed = ["--seed", "1", "--nodes", "3", "--scenario", "crash-unsynced"];
  await ask("simulate", "raft", ...seed, "--bug", "acknowledges-before-durable", "--svg", file);
  assert.equal(readFileSync(file, "utf8"), drawn);
});

test("invalid usage gives status 2 and one line", async () => {
  const wrong = async (...argv: string[]): Promise<string> => {
    const { status, out, err } = await ask(...argv);
    assert.deepEqual([status, out], [2, ""]);
    return err;
  };
  assert.match(await wrong("simulate", "rft"), /no protocol rft \(did you mean raft\?\)/);
  assert.match(await wrong("simulate", "raft", "--set", "nodez=3"), /no parameter nodez/);
  assert.match(await wrong("simulate", "raft", "--nodes", "99"), /a whole number from 1 to 9/);
  assert.match(await wrong("simulate", "raft", "--scenario", "swrm"), /did you mean swarm\?/);
  assert.match(await wrong("simulate", "raft", "--shard", "3/2"), /it must be i\/n/);
  assert.match(await wrong("simulate", "raft", "--bug", "torn-log"), /has no bug torn-log/);
  assert.match(await wrong("simulate", "raft", "--trace", "-"), /need one --seed/);
  assert.match(await wrong("replay", "raft@99,seed=1"), /a replay would give a different result/);
  assert.match(await wrong("replay", "raft@1,seed=1,scenario=storm"), /no scenario storm/);
  assert.match(await wrong("replay", "raft@1,do=1.crash.n8"), /no node n8/);
  assert.match(await wrong("exam", "raft", "--bug", "none"), /has no bug none/);
});

test("the list of a protocol names parameters, scenarios, invariants and bugs", async () => {
  const { out } = await ask("simulate", "raft", "--list");
  for (const word of ["appendBytes", "cut-new-leaders", "raft-R16", "campaigns-before-durable"]) {
    assert.ok(out.includes(word), word);
  }
});

test("the commands in docs/guides/lab.md work", async () => {
  const page = readFileSync(new URL("../../../../docs/guides/lab.md", import.meta.url), "utf8");
  const blocks = [...page.matchAll(/```sh\n([^`]*)```/g)].map(([, block]) => block!.trim());
  assert.ok(blocks.length >= 4);
  for (const block of blocks) {
    const [program, ...argv] = block.split(/\s+/);
    assert.equal(program, "quorate");
    // Slow commands such as `--seeds` and `exam` have their own tests, so here we only check that their flags parse.
    const long = argv.includes("--seeds") || argv[0] === "exam" || argv[0] === "lab";
    const { status, err } = await ask(...argv, ...(long ? ["--help"] : []));
    assert.equal(err, "");
    const holds = argv.some((argument) => argument.includes("scenario=manual"));
    assert.equal(status, long || holds ? 0 : 1, block);
  }
});
