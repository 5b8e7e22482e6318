import assert from "node:assert/strict";
import { test } from "node:test";

import { maximum } from "../example/maximum-subject.ts";
import { play } from "../run/play.ts";
import { decodeRun } from "../run/run.ts";
import type { Subject } from "../subject.ts";
import { causesOf } from "./causes.ts";
import { eventText } from "./text.ts";
import { type TraceEvent, Tracer } from "./trace.ts";

const subject: Subject = maximum;

function traced(run: string): readonly TraceEvent[] {
  const tracer = new Tracer(subject.format);
  play(subject, decodeRun(run, subject), { spectator: tracer });
  return tracer.finish();
}

test("a violation is explained without the steps of nodes that have no part in it", () => {
  const run = "maximum@1,nodes=3,bug=answers-before-durable,until=70,do=~message.n1.n2.0.lost~message.n1.n3.0.lost";
  const actions = "~5.ask.n3.1~10.ask.n1.3~12.crash.n1~20.start.n1~write.n1.0.5";
  const texts = causesOf(traced(run + actions)).map(eventText);
  assert.deepEqual(texts, ["n1 starts", "n1: request raise value=3", "n1 crashes", "n1 starts"]);
});

test("a message is explained by the step that sent it", () => {
  const events = traced("maximum@1,nodes=2,until=1000,do=10.ask.n1.3");
  const learned = events.findIndex(({ node, state }) => node === "n2" && state === "value 3");
  const causes = causesOf(events.slice(0, learned + 1));
  const texts = causes.map(eventText);
  assert.ok(texts.includes("n1: request raise value=3"));
  const [sender, last] = causes.slice(-2);
  assert.deepEqual([last?.kind, last?.cause], ["message", sender?.step]);
});
