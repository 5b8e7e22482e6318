import assert from "node:assert/strict";
import { test } from "node:test";

import { type Context, invariant, type NodeId, type Process, type RequestId, type VocabularyOf } from "@quorate/kernel";

import type { ScriptAdapter } from "./script-adapter.ts";
import { replay, ScriptError } from "./replay.ts";

type TestVocabulary = VocabularyOf<{
  Message: string;
  Timer: "tick";
  Record: string;
  Request: string;
  Response: string;
  Output: string;
  Note: string;
}>;

/** Produces every kind of effect on request. */
class Repeater implements Process<TestVocabulary> {
  received: string[] = [];
  gathered: string[] = [];

  recover(record: string): void {
    this.received.push(record);
  }

  onStart(ctx: Context<TestVocabulary>): void {
    ctx.setTimer("tick", 100, 50);
  }

  onMessage(ctx: Context<TestVocabulary>, from: NodeId, message: string): void {
    invariant(message !== "poison", "P1: no message is poison");
    this.received.push(message);
    ctx.note(`${from} said ${message}`);
  }

  onTimer(ctx: Context<TestVocabulary>): void {
    ctx.output(`now ${ctx.now}, chose ${ctx.choose(3)}`);
  }

  onRequest(ctx: Context<TestVocabulary>, id: RequestId, request: string): void {
    if (request === "compact") return ctx.checkpoint(["all"]);
    if (request === "gather") return void this.gathered.push(request);
    ctx.sendEagerly("b", `hint of ${request}`);
    ctx.persist(request);
    ctx.send("b", request);
    ctx.send("c", request);
    ctx.reply(id, "done");
    ctx.replyEagerly(id + 100, "soon");
  }

  onDurable(ctx: Context<TestVocabulary>, position: number): void {
    ctx.note(`durable ${position}`);
  }

  onIdle(ctx: Context<TestVocabulary>): void {
    if (this.gathered.length > 0) ctx.outputEagerly(`gathered ${this.gathered.length}`);
    this.gathered = [];
  }

  onUnreachable(ctx: Context<TestVocabulary>, peer: NodeId): void {
    ctx.note(`${peer} is gone`);
  }
}

const itself = (text: string) => text;

const adapter: ScriptAdapter<TestVocabulary, Repeater> = {
  format: {
    message: itself,
    record: itself,
    request: itself,
    response: itself,
    output: itself,
    note: itself,
    state: ({ received }) => `received [${received.join(", ")}]`,
  },
  create: () => new Repeater(),
  parseRequest: (words) => words.join(" "),
  invariants: [
    {
      name: "P2",
      sentence: "no node receives a forgery",
      check: (node, { received }) => (received.includes("forgery") ? `${node} received a forgery` : undefined),
    },
  ],
};

/** The trace of the script's last command. */
function last(...commands: readonly string[]): string {
  const script = ["cluster a b c", ...commands].join("\n");
  const { text } = replay(script, adapter);
  return text.slice(text.lastIndexOf(commands.at(-1)!) + commands.at(-1)!.length + 1);
}

test("if the disk is not held, effects that wait for it are released at the end of the step", () => {
  const trace = [
    "  a: request 1: x",
    "    ~> b: hint of x",
    "    disk x",
    "    reply~ 101: soon",
    "    -> b c: x",
    "    reply 1: done",
    "    note durable 1",
  ];
  assert.equal(last("ask a x"), trace.join("\n"));
});

test("if the disk is held, waiting effects are shown and released on command", () => {
  assert.match(last("hold a", "ask a x"), /waits -> b c: x\n {4}waits reply 1: done/);
  assert.match(last("hold a", "ask a x", "sync a"), /a: disk synced\n {4}-> b c: x\n {4}reply 1: done/);
  assert.match(last("hold a", "ask a x", "release a"), /reply 1: done/);
  assert.match(last("hold a", "ask a x", "ask a y", "sync a 1"), /-> b c: x(?!.*: y)/s);
});

test("a crash loses unsynced records", () => {
  const trace = last("ask a x", "hold a", "ask a y", "crash a");
  assert.match(trace, /loses y\n {4}loses -> b: y\n {4}loses -> c: y/);
  assert.match(last("ask a x", "hold a", "ask a y", "restart a"), /a starts\n {4}recovers x\n(?!.*y)/s);
  assert.doesNotMatch(last("ask a x", "crash a", "wipe a", "start a"), /reads/);
});

test("a checkpoint replaces the records before it, unless it is lost", () => {
  assert.match(last("ask a x", "ask a compact", "restart a"), /recovers all\n(?!.*recovers)/s);
  assert.match(last("ask a x", "checkpoints a lost", "ask a compact", "restart a"), /recovers x/);
});

test("messages are selected by sender, receiver, kind and number", () => {
  const sent = ["ask a x", "ask a y"];
  assert.match(last(...sent, "deliver a>c", "show c"), /received \[x, y\]/);
  assert.match(last(...sent, "deliver a>b hint last", "show b"), /received \[hint of y\]/);
  assert.match(last(...sent, "deliver a>b 2", "show b"), /received \[x\]/);
  assert.match(last(...sent, "drop a>b hint", "settle", "show b"), /received \[x, y\]/);
  assert.match(last(...sent, "duplicate a>c x", "settle", "show c"), /received \[x, y, x\]/);
  const late = ["delay a>c x", "settle", "deliver late a>c", "show c"];
  assert.match(last(...sent, ...late), /received \[y, x\]/);
});

test("messages on a cut link are lost until the link is repaired", () => {
  assert.match(last("cut a c", "ask a x"), /-> c: x \(lost\)/);
  assert.match(last("cut a c", "ask a x", "heal", "ask a y", "settle", "show c"), /received \[y\]/);
  assert.match(last("ask a x", "crash c", "deliver a>c"), /lost a>c x: c is down/);
});

test("a timer advances its node's clock to its time, never back", () => {
  assert.match(last("fire a tick"), /a at 100: timer tick\n {4}choose 0 of 3\n {4}output now 100/);
  assert.match(last("advance * 300", "choose a 2", "fire a tick"), /output now 300, chose 2/);
});

test("after `busy`, a node's inputs form one batch until `idle`", () => {
  const trace = last("busy a", "ask a gather", "ask a gather", "idle a");
  assert.equal(trace, "  a: idle\n    output~ gathered 2");
});

test("a node with a violated invariant stops, and the script must expect that", () => {
  const poison = ["cluster a b c", "ask a poison"];
  const unasked = replay([...poison, "deliver a>b poison"].join("\n"), adapter);
  assert.deepEqual(unasked.alarms, ["b stops: P1: no message is poison"]);
  const asked = replay([...poison, "fatally deliver a>b poison", "show b"].join("\n"), adapter);
  assert.deepEqual(asked.alarms, []);
  assert.match(asked.text, /b: down/);
  assert.throws(() => replay("cluster a\nfatally show a", adapter), /line 2: no node has stopped/);
});

test("a violation is reported even if the output is omitted", () => {
  const forgery = "cluster a b c\nask a forgery\nquietly deliver a>c forgery";
  const { text, alarms } = replay(forgery, adapter);
  assert.deepEqual(alarms, ["P2: c received a forgery"]);
  assert.match(text, /!! P2: c received a forgery/);
});

test("a replay keeps prose and commands and writes a new trace", () => {
  const script = "# Prose.\n\ncluster a\n  stale\n# More.\nquietly fire a tick\nunreachable a b\n";
  const { text } = replay(script, adapter);
  const trace = "  a starts\n    timer tick in 100..150";
  const effects = "  a: b is unreachable\n    note b is gone";
  const rest = `# More.\nquietly fire a tick\nunreachable a b\n${effects}\n`;
  assert.equal(text, `# Prose.\n\ncluster a\n${trace}\n${rest}`);
  assert.equal(replay(text, adapter).text, text);
});

test("the error for an invalid line contains its number", () => {
  const wrong = [
    ["dance a", /there is no command dance/],
    ["start a", /a is already running/],
    ["fire a tock", /a has timers tick, but not tock/],
    ["deliver a>b", /no message matches a>b/],
    ["sync a", /a has no pending writes/],
    ["advance a soon", /soon is not a number/],
    ["show z", /there is no node z/],
  ] as const;
  for (const [line, why] of wrong) {
    assert.throws(
      () => replay(`cluster a b\n\n${line}`, adapter),
      (error) => error instanceof ScriptError && error.line === 3 && why.test(error.message),
    );
  }
});
