/** The commands of the lab: flags and help. Their implementations are imported when they run. */

import { type Command, InvalidArgumentError } from "commander";

import { collect, examples } from "../cluster/flags.ts";
import type { OnEnd } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";

/** Adds `lab`, `compare`, `simulate`, `replay`, `exam`, `check` and `judge`. */
export function addLab(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  addPage(root, terminal, onEnd);
  addCompare(root, terminal, onEnd);
  addSimulate(root, terminal, onEnd);
  addReplay(root, terminal, onEnd);
  addExam(root, terminal, onEnd);
  addCheck(root, terminal, onEnd);
  addJudge(root, terminal, onEnd);
}

function addPage(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  root
    .command("lab [run]")
    .description("open the lab in a browser: inject faults into a protocol and rewind it, or view a failing run")
    .option("--out <directory>", "write the page as static files for any web server, and exit")
    .option("--port <port>", "port on this machine (default: a free one)", natural)
    .option("--no-open", "print the address without opening a browser")
    .addHelpText(
      "after",
      examples(
        "quorate lab",
        "quorate lab paxos",
        "quorate lab raft@1,nodes=5,seed=7,scenario=manual,until=2000",
        "quorate lab raft@1,bug=acknowledges-before-durable,seed=1,scenario=crash-unsynced",
        "quorate lab ./my-protocol.mjs",
        "quorate lab seed-17.trace.json",
        "quorate lab --out public/lab",
      ),
    )
    .action(async (run: string | undefined, flags) =>
      onEnd(await (await import("./page.ts")).lab(run, flags, terminal)),
    );
}

function addCompare(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  root
    .command("compare [sections...]")
    .description("measure the protocols in simulated clusters: messages, writes, latency, crashes")
    .option("--nodes <sizes>", "cluster sizes for the plots, and for tables that compare sizes", sizes)
    .option("--svg <directory>", "write the plots of messages and latency")
    .addHelpText(
      "after",
      examples(
        "quorate compare",
        "quorate compare regions",
        "quorate compare messages bytes --nodes 3,10,100",
        "quorate compare consensus commit gossip chains --svg plots",
      ),
    )
    .action(async (names, flags) => {
      onEnd((await import("./compare.ts")).compare(names, flags, terminal));
    });
}

function addCheck(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  root
    .command("check [protocol]")
    .description("run the model checker: search all behaviours of a small cluster for violated invariants")
    .option("--model <name>", "one of the protocol's models (default: all)")
    .option("--set <name=number...>", "change a setting of the model: --set crashes=2")
    .option("--max-states <count>", "stop after this many states", natural)
    .option("--no-reduce", "disable symmetry reduction")
    .option("--bug <name>", "plant one of the protocol's known bugs and find it")
    .option("--published", "count the states of models with published counts")
    .option("--json", "print one JSON line per model")
    .addHelpText(
      "after",
      `${examples("quorate check raft", "quorate check ./my-protocol.mjs --set crashes=2", "quorate check raft --model elections --set elections=3 terms=3", "quorate check raft --bug campaigns-before-durable", "quorate check --published --json")}\n\nStatus 0: all invariants hold. 1: one is violated, or a count is wrong. 2: invalid usage.`,
    )
    .action(async (protocol, flags) => onEnd(await (await import("./check.ts")).check(protocol, flags, terminal)));
}

function addJudge(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  root
    .command("judge <file...>")
    .description('check the consistency of recorded histories; "-" is stdin')
    .option(
      "--promise <name>",
      "linearizable, sequential, sessions or isolation (default: isolation of transactions, else linearizable)",
    )
    .option("--budget <count>", "give up a search after this many steps", natural)
    .option("--json", "print one JSON line per file")
    .addHelpText(
      "after",
      examples(
        "quorate judge history.jsonl",
        "quorate judge --promise sequential zookeeper-*.jsonl",
        "quorate simulate raft --seed 7 --history raft.jsonl && quorate judge --json raft.jsonl",
        "",
        "Status 0: all histories are valid. 1: one is not, or cannot be read. 2: invalid usage.",
      ),
    )
    .action(async (files: string[], flags) => onEnd(await (await import("./judge.ts")).judge(files, flags, terminal)));
}

function addSimulate(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  root
    .command("simulate <protocol>")
    .description("simulate a protocol, or your own module, in virtual time under faults")
    .option("--seed <seed>", "run this seed; with --seeds, the first one", natural)
    .option("--seeds <count>", "number of seeds to run in parallel, starting at --seed or 1 (default: 100)", natural)
    .option("--shard <i/n>", "run only the i-th of n parts of the seeds")
    .option("--jobs <count>", "number of cores (default: all)", natural)
    .option("--scenario <name>", "kind of faults (default: different for each seed)")
    .option("--minutes <count>", "duration of the faults in virtual time (default: a few seconds)", natural)
    .option(
      "--nodes <count>",
      "number of nodes (default: different for each seed); in an experiment, sizes: 10,100",
      sizes,
    )
    .option(
      "--experiment <name>",
      "run an experiment instead; gossip: scale, lifeguard, detectors, detection, delivery or storm; " +
        "proof-of-work: double-spend, selfish-mining or reorganisations; proof-of-stake: one-third",
    )
    .option(
      "--svg <file>",
      'with --seed: draw the last steps that led to the result; gossip: chart of the experiment "scale"',
    )
    .option("--set <name=value>", "set a parameter; may be repeated", collect)
    .option("--bug <name>", "plant one of the protocol's known bugs")
    .option("--history <file>", "with --seed: write the clients' history of raft, paxos or zab, for quorate judge")
    .option("--trace <file>", 'with --seed: write the trace as JSON lines; "-" prints it as text')
    .option("--list", "list the protocol's parameters, scenarios, invariants and bugs")
    .option("--json", "print JSON lines")
    .addHelpText(
      "after",
      examples(
        "quorate simulate raft --seeds 1000",
        "quorate simulate ./my-protocol.mjs",
        "quorate simulate raft --seeds 100000 --shard 2/8 --json",
        "quorate simulate raft --seed 5001 --seeds 1000",
        "quorate simulate raft --seed 7 --nodes 5 --scenario partitions --trace -",
        "quorate simulate raft --seed 7 --minutes 60",
        "quorate simulate raft --seed 1 --scenario crash-unsynced --svg run.svg",
        "quorate simulate raft --bug leader-counts-itself-first",
        "quorate simulate raft --list",
        "quorate simulate gossip --nodes 10,100,1000 --svg scale.svg",
        "quorate simulate gossip --experiment lifeguard",
        "quorate simulate proof-of-work --experiment double-spend",
        "",
        "Status 0: all invariants hold. 1: one was violated. 2: invalid usage.",
      ),
    )
    .action(async (protocol: string, flags) =>
      onEnd(await (await import("./simulate.ts")).simulate(protocol, flags, terminal)),
    );
}

function addReplay(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  root
    .command("replay <run>")
    .description("replay a run exactly, and print its trace")
    .option("--shrink", "shrink a failing run first")
    .option("--causes", "print only the steps that led to the violation, or to the last step")
    .option("--svg <file>", "draw these steps as a space-time diagram")
    .option("--brief", "omit notes and outputs")
    .option("--quiet", "print only the result")
    .option("--json", "print the trace as JSON lines")
    .addHelpText(
      "after",
      examples(
        "quorate replay raft@1,nodes=5,seed=7,scenario=swarm",
        "quorate replay 'http://127.0.0.1:7500/lab/#raft@1,seed=7,scenario=manual,until=900'",
        "quorate replay --shrink ./my-protocol.mjs@1,seed=3,scenario=swarm",
        "quorate replay seed-17.trace.json",
        "quorate replay --shrink raft@1,bug=acknowledges-before-durable,seed=1,scenario=crash-unsynced",
        "",
        "Status 0: all invariants hold. 1: one was violated. 2: invalid usage.",
      ),
    )
    .action(async (run: string, flags) => onEnd(await (await import("./replay.ts")).replay(run, flags, terminal)));
}

function addExam(root: Command, terminal: Terminal, onEnd: OnEnd): void {
  root
    .command("exam <protocol>")
    .description("mutation testing: plant each known bug, and check that the lab finds it")
    .option("--bug <name>", "only this bug")
    .option("--budget <events>", "maximum number of events for one bug", natural)
    .option("--no-shrink", "do not shrink failing runs")
    .option("--jobs <count>", "number of cores (default: all)", natural)
    .option("--json", "print JSON lines")
    .addHelpText(
      "after",
      examples(
        "quorate exam raft",
        "quorate exam raft --bug campaigns-before-durable",
        "quorate exam raft --json --no-shrink",
        "",
        "Status 0: every bug was found. 1: one was missed. 2: invalid usage.",
      ),
    )
    .action(async (protocol: string, flags) =>
      onEnd(await (await import("./exam.ts")).exam(protocol, flags, terminal)),
    );
}

function natural(text: string): number {
  if (/^\d{1,15}$/.test(text) && Number(text) > 0) return Number(text);
  throw new InvalidArgumentError("It must be a whole number above 0.");
}

/** Parses one cluster size, or a comma-separated list of sizes. */
function sizes(text: string): number | readonly number[] {
  return text.includes(",") ? text.split(",").map(natural) : natural(text);
}
