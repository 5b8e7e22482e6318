/** Functions for writing cases: a cluster, and queries about its effects. */

import type { NodeId, Process, RequestId } from "../process.ts";
import { type Case, ConformanceViolation, type Driver, type Cluster } from "./driver.ts";
import { Nested } from "./nested.ts";
import {
  type Effect,
  type ScriptRecord,
  output,
  outputEagerly,
  reply,
  type ScriptVocabulary,
  send,
  setTimer,
  type Report,
  type TimedReport,
} from "./script.ts";
import { Scripted } from "./scripted.ts";

/**
 * The definition of a conformance test. Its scripted processes run directly on the driver ("plain"), or inside an outer
 * process ("nested"), or once in each way.
 */
export interface Scenario {
  readonly rule: string;
  readonly title: string;
  readonly needs?: Case["needs"];
  /** Restricts the test to one kind of process. By default it runs with both. */
  readonly only?: "plain" | "nested";
  /** Gives one node a custom process in place of the scripted one. */
  readonly custom?: { readonly node: NodeId; readonly create: () => Process<ScriptVocabulary> };
  play(cluster: TestCluster): Promise<void>;
}

type ReportOf<T extends Report["type"]> = Extract<Report, { type: T }> & Pick<TimedReport, "step" | "now">;

const NODES: readonly NodeId[] = ["a", "b"];
/** How long a test waits to see that an unwanted event does not happen. */
const WAIT_MS = 60;
/** Interval between attempts to deliver a message. */
const AGAIN_MS = 15;
const ATTEMPTS = 200;

/**
 * Turns a scenario into its cases: one with plain scripted processes, and one in which each is embedded in an outer
 * process.
 */
export function casesOf(scenario: Scenario): readonly Case[] {
  const { rule, title, needs = "nothing", only } = scenario;
  const plain = { rule, title, needs, run: (driver: Driver) => playOn(scenario, driver, false) };
  const embedded = `${title} (embedded)`;
  const nested = { ...plain, title: embedded, run: (d: Driver) => playOn(scenario, d, true) };
  if (only === "plain") return [plain];
  return only === "nested" ? [{ ...nested, title }] : [plain, nested];
}

async function playOn(scenario: Scenario, driver: Driver, nested: boolean): Promise<void> {
  const parts = new Map<NodeId, Scripted>();
  const create = (node: NodeId): Process<ScriptVocabulary> => {
    if (scenario.custom?.node === node) return scenario.custom.create();
    const whole = nested ? new Nested() : new Scripted();
    parts.set(node, whole instanceof Nested ? whole.part : whole);
    return whole;
  };
  const nodes = await driver.open(NODES, create);
  try {
    const cluster = new TestCluster(scenario.rule, nodes, parts, nested);
    await scenario.play(cluster);
    const overlaps = NODES.flatMap((node) => cluster.reports(node, "overlapped"));
    cluster.check(overlaps.length === 0, "K1: one step ends before the next begins");
  } finally {
    await nodes.close();
  }
}

export class TestCluster {
  readonly nodes: Cluster;
  /** Whether each node's scripted process runs inside an outer process, instead of directly on the driver. */
  readonly nested: boolean;
  private readonly rule: string;
  private readonly parts: ReadonlyMap<NodeId, Scripted>;
  private tokens = 0;

  constructor(rule: string, nodes: Cluster, parts: ReadonlyMap<NodeId, Scripted>, nested: boolean) {
    this.rule = rule;
    this.nodes = nodes;
    this.parts = parts;
    this.nested = nested;
  }

  /** Makes a node perform `effects` in one step. */
  perform(node: NodeId, ...effects: readonly Effect[]): RequestId {
    return this.nodes.request(node, effects);
  }

  /** Returns the scripted process that the node created at its last start. */
  part(node: NodeId): Scripted {
    return this.parts.get(node)!;
  }

  /** Runs until `holds` returns true. @throws ConformanceViolation after a timeout. */
  async until(claim: string, holds: () => boolean): Promise<void> {
    if (!(await this.nodes.until(holds))) this.fail(`this never happened: ${claim}`);
  }

  check(condition: boolean, claim: string): void {
    if (!condition) this.fail(`this does not hold: ${claim}`);
  }

  private fail(why: string): never {
    const tail = (node: NodeId) =>
      this.nodes
        .seen(node)
        .filter((seen) => seen.type !== "note" || seen.note.type !== "idle")
        .slice(-12)
        .map((seen) => `\n  ${node}: ${JSON.stringify(seen).slice(0, 200)}`)
        .join("");
    throw new ConformanceViolation(`${this.rule}: ${why}${tail("a")}${tail("b")}`);
  }

  // Queries.

  outputs(node: NodeId): readonly string[] {
    return this.nodes.seen(node).flatMap((s) => (s.type === "output" ? [s.output.text] : []));
  }

  /** Texts of responses in order. */
  replies(node: NodeId): readonly string[] {
    return this.nodes.seen(node).flatMap((s) => (s.type === "reply" ? [s.response.text] : []));
  }

  repliesTo(node: NodeId, request: RequestId): readonly string[] {
    return this.nodes.seen(node).flatMap((s) => (s.type === "reply" && s.request === request ? [s.response.text] : []));
  }

  /** Texts of received messages. */
  messages(node: NodeId): readonly string[] {
    return this.reports(node, "message").map(({ text }) => text);
  }

  /** Returns all events of one type that a node has reported, including those before its restarts. */
  reports<T extends Report["type"]>(node: NodeId, type: T): readonly ReportOf<T>[] {
    return this.notes(node).filter((note): note is ReportOf<T> => note.type === type);
  }

  /** Returns the events of one type that a node has reported since its last start. */
  latestReports<T extends Report["type"]>(node: NodeId, type: T): readonly ReportOf<T>[] {
    return this.latestRun(node).filter((note): note is ReportOf<T> => note.type === type);
  }

  /** Returns all events that a node has reported since its last start. The first is `started`. */
  latestRun(node: NodeId): readonly TimedReport[] {
    const notes = this.notes(node);
    return notes.slice(notes.findLastIndex(({ type }) => type === "started"));
  }

  notes(node: NodeId): readonly TimedReport[] {
    return this.nodes.seen(node).flatMap((s) => (s.type === "note" ? [s.note] : []));
  }

  timersFired(node: NodeId, name: string): readonly ReportOf<"timer">[] {
    return this.reports(node, "timer").filter((timer) => timer.name === name);
  }

  /** The last position that was reported durable since the last start. */
  durable(node: NodeId): number {
    return this.latestReports(node, "durable").at(-1)?.position ?? 0;
  }

  /** The texts of all records persisted since the last start. */
  persisted(node: NodeId): readonly ReportOf<"persisted">[] {
    return this.latestReports(node, "persisted");
  }

  /**
   * Returns the texts that a node recovered at its last start. Also checks that the checkpoint's records came first.
   */
  recovered(node: NodeId): readonly string[] {
    const { records } = this.latestReports(node, "started")[0]!;
    this.check(isImageThenTexts(records), "a checkpoint is recovered first, completely, and once");
    return records.flatMap((record) => (record.type === "text" ? [record.text] : textsOf(record)));
  }

  // Common actions.

  token(what: string): string {
    return `${what}#${++this.tokens}`;
  }

  /** Waits until all records of a node are on disk, and the driver has told the process so. */
  async settle(node: NodeId): Promise<void> {
    const token = this.token("settled");
    this.perform(node, output(token));
    await this.until("held effects are released in the end", () => this.outputs(node).includes(token));
    const last = this.persisted(node).at(-1)?.position ?? 0;
    await this.until("every record is reported durable", () => this.durable(node) >= last);
  }

  /** Lets a node run for a while, so that an unwanted event could happen. */
  async while(node: NodeId): Promise<void> {
    const token = this.token("while");
    this.perform(node, setTimer(token, WAIT_MS, [outputEagerly(token)]));
    await this.until("a timer fires", () => this.outputs(node).includes(token));
  }

  /** Sends messages from one node to another until one arrives. */
  async connect(from: NodeId, to: NodeId): Promise<void> {
    const token = this.token("hello");
    this.perform(from, setTimer(token, AGAIN_MS, [send(to, token)], ATTEMPTS));
    await this.until("a message arrives", () => this.messages(to).includes(token));
    this.perform(from, { type: "cancelTimer", name: token });
  }

  /** Waits until a node has answered all requests so far. */
  async answered(node: NodeId): Promise<void> {
    const token = this.token("answered");
    this.perform(node, reply(token));
    await this.until("a request is answered", () => this.replies(node).includes(token));
  }

  async restart(node: NodeId): Promise<void> {
    await this.nodes.crash(node);
    await this.nodes.start(node);
  }
}

function textsOf(record: ScriptRecord): readonly string[] {
  return record.type === "image" ? record.texts : [];
}

function isImageThenTexts(records: readonly ScriptRecord[]): boolean {
  const images = records.findLastIndex(({ type }) => type === "image") + 1;
  return records.every((record, i) => {
    if (record.type === "image") return i < images && record.first === (i === 0);
    return record.type === "text" && i >= images;
  });
}

/** Whether `part` is a prefix of `whole`. */
export function isPrefix(part: readonly string[], whole: readonly string[]): boolean {
  return part.length <= whole.length && part.every((text, i) => text === whole[i]);
}

/** Whether `texts` contains each text of `order` exactly once, in that order. */
export function inOrderOnce(order: readonly string[], texts: readonly string[]): boolean {
  const found = texts.filter((text) => order.includes(text));
  return found.length === order.length && found.every((text, i) => text === order[i]);
}
