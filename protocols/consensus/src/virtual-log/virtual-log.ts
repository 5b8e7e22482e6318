/**
 * One log over several consensus engines: a running group switches from one engine to another while clients use it.
 * This is the virtual log of Delos (Balakrishnan et al., OSDI 2020): each generation is a loglet, sealed by its last
 * entry, and the next loglet continues after the seal. Rules virtual-log-G1–virtual-log-G11 of PROTOCOL.md.
 *
 * The layer above sees a single log: indices continue, terms increase, and the seal between two generations is an
 * entry without effect. Messages and records of an engine carry the number of their generation, except those of the
 * first.
 */

import { invariant, type NodeId, type Position, type RequestId } from "@quorate/kernel";

import { Divergence } from "../log/divergence.ts";
import type { Configuration, Entry, Generation, Index, SnapshotMeta, Term } from "../log/entry.ts";
import type { LogOutput, LogRequest, LogVocabulary, OrderedLog, PeerStatus, Role } from "../log/ordered-log.ts";
import { type ChangeProblem, initialConfiguration, type InitialMembers } from "../membership/changes.ts";
import { members } from "../membership/quorum.ts";
import { type Ctx, FIRST, Loglet, recordOf, timerParts, withoutGeneration } from "./loglet.ts";
import type { VirtualLogConfig, VirtualLogMessage, VirtualLogRecord } from "./messages.ts";
import type { VirtualLogVocabulary } from "./messages.ts";
import { asNoop, readMove } from "./move.ts";
import { type Dropped, RecoveredTail } from "./recovered-tail.ts";

/**
 * After an engine switch, the new log's term starts this far above the old log's. The old log may still hold elections,
 * and the gap keeps its terms below the new ones.
 */
const TERM_GAP = 1000;
/**
 * The timer that drops the logs of earlier engines. Engines' timers are prefixed with generation numbers, which start
 * at 1, so the prefix 0 cannot clash.
 */
const RETIRE = "0:retire";
const RETIRE_MS = 1000;
/**
 * After an engine switch, the old engine's log is kept for lagging members for at most this many ticks of the retire
 * timer.
 */
const MAX_TICKS = 60;
/**
 * A member that has missed an engine switch gets this long to catch up through the old engine's log. After that it is
 * sent a snapshot.
 */
const CATCH_UP_MS = 3000;
/**
 * Maximum number of buffered messages for the next engine, which may arrive before this node has switched to that
 * engine.
 */
const MAX_EARLY = 16;

/** Requests that only inform the log, and get no response. */
const REPORTS: ReadonlySet<LogRequest["type"]> = new Set([
  "snapshotSent",
  "snapshotFailed",
  "health",
  "arriving",
  "waiting",
  "busy",
  "committed",
  "counted",
]);

type Inner = Extract<VirtualLogMessage, { type: "inner" }>;
type At = Extract<VirtualLogMessage, { type: "at" }>;
type Committed = Extract<LogOutput, { type: "committed" }>;

export class VirtualLog implements OrderedLog<VirtualLogVocabulary> {
  /**
   * Whether a leader has contradicted an entry that this node knows to be committed. The node can never follow that
   * leader.
   */
  hasDiverged = false;
  private config: VirtualLogConfig;
  /**
   * The logs of the engines that this node has run, oldest first. Each engine switch adds one, so the last is the
   * current log. The earlier ones are kept for a while so that lagging members can catch up.
   */
  private loglets: Loglet[];
  /** Whether this node knows which engine the cluster runs. A joining node learns that from another node's message. */
  private hasBegun: boolean;
  private isRecovered = false;
  /** The beginning that {@link beginWith} has given the current generation, which the log records when it starts. */
  private beginning: SnapshotMeta | undefined;
  /** The layer above has received all entries up to this one, or a snapshot that covers them. */
  private delivered: Index = 0;
  /**
   * Entries recovered from disk that have not been output yet. They precede an engine switch that is recorded on disk.
   * A switch is recorded only after it is committed, so these entries are committed too.
   */
  private undelivered: Entry[] = [];
  /** For each member, the latest generation that it has durably entered. Each engine switch starts a new generation. */
  private readonly reached: Map<NodeId, number> = new Map();
  /** For each member that has missed an engine switch, the local time at which this node first noticed that. */
  private readonly laggingSince: Map<NodeId, number> = new Map();
  private tail: RecoveredTail = new RecoveredTail(0, []);
  private isSlow = false;
  /**
   * Messages from members that have already switched to the next engine, such as vote requests. They are buffered until
   * this node switches, too.
   */
  private early: { readonly from: NodeId; readonly message: Inner }[] = [];

  /** @throws RangeError for an unknown first engine. */
  constructor(config: VirtualLogConfig) {
    const { engine, initial, engines } = config;
    if (engines[engine] === undefined) throw new RangeError(`there is no engine "${engine}"`);
    this.config = Object.freeze(config);
    this.loglets = [this.create({ number: FIRST, engine }, 0)];
    this.hasBegun = initial.voters.length > 0;
  }

  private get current(): Loglet {
    return this.loglets.at(-1)!;
  }

  get generation(): Generation {
    return this.current.generation;
  }

  get role(): Role {
    return this.current.log.role;
  }

  get term(): Term {
    return this.current.log.term;
  }

  get leader(): NodeId | undefined {
    return this.current.log.leader;
  }

  get commitIndex(): Index {
    return this.current.log.commitIndex;
  }

  get lastIndex(): Index {
    return this.current.log.lastIndex;
  }

  get knownIndex(): Index {
    return this.current.log.knownIndex;
  }

  /** The term and the index of the last entry that this node has without a gap. */
  get end(): Pick<SnapshotMeta, "term" | "index"> {
    const { log } = this.current;
    const index = log.knownIndex;
    return { term: (index > log.commitIndex ? log.entries(index, index)[0]! : log.snapshotMeta(index)).term, index };
  }

  get configuration(): Configuration {
    return this.current.log.configuration;
  }

  get configurationIndex(): Index {
    return this.current.log.configurationIndex;
  }

  get peers(): readonly PeerStatus[] {
    return this.current.log.peers;
  }

  get isStalled(): boolean {
    return this.current.log.isStalled === true;
  }

  get damaged(): ReadonlySet<Index> | undefined {
    return this.current.log.damaged;
  }

  get view(): string | undefined {
    const { view } = this.current.log;
    return view && `${this.generation.number}/${view}`;
  }

  get heldIndex(): Index {
    return this.current.log.heldIndex;
  }

  isQuorum(holds: (node: NodeId) => boolean): boolean {
    return this.current.log.isQuorum(holds);
  }

  reachedByQuorum(reached: (node: NodeId) => number): number {
    return this.current.log.reachedByQuorum(reached);
  }

  /** The logs of all generations that this node serves, oldest first. */
  get logs(): readonly { readonly generation: Generation; readonly log: OrderedLog<LogVocabulary> }[] {
    return this.loglets;
  }

  /**
   * Names the first members of a new log, if they were not known when it was created. Call this after recovery and
   * before the start. The log records them, and a log with records ignores the call.
   * @param isResumed - Forces an existing log to continue with these members, without the agreement of its previous
   *   ones. All its entries then count as committed (virtual-log-G11). That is done only once, so the first voter's id
   *   must be new.
   */
  beginWith(initial: InitialMembers, firstCandidate?: NodeId, isResumed: boolean = false): void {
    if (this.isRecovered) return isResumed ? this.resumeWith(initialConfiguration(initial)) : undefined;
    this.config = Object.freeze({ ...this.config, initial, firstCandidate });
    this.loglets = [this.create(this.generation, 0)];
    this.hasBegun = true;
    this.beginning = this.current.log.snapshotMeta(0);
  }

  /** Ends the current generation after its last entry, and begins the next one on the same engine. */
  private resumeWith(configuration: Configuration): void {
    const { term, generation } = this;
    if ([...members(this.configuration), ...this.configuration.removed].includes(configuration.voters[0]!)) return;
    const index = this.delivered + this.survivingEntries().length + 1;
    this.beginning = { index, term, configuration, configurationIndex: index, sealed: false };
    this.recover({ type: "begin", generation: { ...generation, number: generation.number + 1 }, seal: this.beginning });
  }

  // Recovery.

  recover(record: VirtualLogRecord): void {
    switch (record.type) {
      case "inner":
        // After an engine switch, a checkpoint leaves out the old engine's log, but that log may still write records
        // afterwards. Such records are skipped here (virtual-log-G7).
        this.recovered(record.generation)?.log.recover?.(record.record);
        break;
      case "begin":
        if (record.generation.number === FIRST) {
          this.config = Object.freeze({ ...this.config, initial: record.seal.configuration });
          this.recovered(record.generation);
          break;
        }
        this.recoverSealed(record.seal);
        this.append(record.generation, record.seal);
        break;
      case "snapshot": {
        const loglet = this.recovered(record.meta.generation ?? this.generation);
        invariant(loglet !== undefined, "a snapshot is of the present generation");
        loglet.log.recover?.({ type: "snapshot", meta: withoutGeneration(record.meta) });
        this.delivered = record.meta.index;
        this.undelivered = [];
      }
    }
    this.isRecovered = true;
    this.hasBegun = true;
  }

  /**
   * Returns the engine's log that a recovered record belongs to. The first record on disk determines which engine the
   * node starts with.
   */
  private recovered(generation: Generation): Loglet | undefined {
    if (!this.isRecovered || generation.number > this.generation.number) {
      this.loglets = [this.create(generation, 0)];
    }
    return this.logletOf(generation.number);
  }

  /**
   * Queues the recovered entries up to an engine switch for output. The switch was recorded on disk, so
   * they are committed, even if no member is left to confirm that (virtual-log-G4).
   */
  private recoverSealed({ index, term }: SnapshotMeta): void {
    const first = this.delivered + this.undelivered.length + 1;
    if (first > index) return;
    const entries = first < index ? this.current.log.entries(first, index - 1) : [];
    this.undelivered = [...this.undelivered, ...entries.map(withoutMove), asNoop({ term })];
  }

  recoverCommitted(index: Index): Entry | undefined {
    // The entries before an engine switch are output at the start, and later ones must not overtake them.
    const entry = this.undelivered.length > 0 ? undefined : this.current.log.recoverCommitted?.(index);
    if (entry !== undefined) this.delivered = index;
    return entry;
  }

  private create(generation: Generation, start: Index): Loglet {
    const { initial, engines } = this.config;
    const engine = engines[generation.engine];
    invariant(engine !== undefined, `this release supports the engine "${generation.engine}"`);
    const founding = generation.number === FIRST ? initial : { voters: [] };
    return new Loglet(generation, engine.create(founding), start);
  }

  /** Switches engines: ends the current log at the entry that `seal` describes, and creates the next engine's log. */
  private append(generation: Generation, seal: SnapshotMeta): Loglet {
    this.current.end = seal.index;
    const loglet = this.create(generation, seal.index);
    const meta = { ...seal, term: seal.term + TERM_GAP, sealed: false };
    loglet.log.recover?.({ type: "snapshot", meta });
    this.loglets.push(loglet);
    return loglet;
  }

  // Handlers.

  onStart(ctx: Ctx): void {
    const { engine } = this.config;
    if (this.generation.engine !== engine) {
      ctx.note({ type: "otherEngine", set: engine, found: this.generation.engine });
    }
    if (!this.hasBegun) return;
    if (this.beginning !== undefined) {
      const { generation, configuration, configurationIndex: index } = this;
      ctx.persist({ type: "begin", generation, seal: this.beginning });
      ctx.outputEagerly({ type: "configuration", index, configuration, committed: true });
    }
    if (this.undelivered.length > 0) {
      const entries = this.undelivered;
      const index = this.delivered + 1;
      this.undelivered = [];
      this.delivered += entries.length;
      ctx.outputEagerly({ type: "committed", index, entries });
    }
    this.tail = new RecoveredTail(this.delivered + 1, this.survivingEntries());
    const campaigns = !this.isRecovered && ctx.self === this.config.firstCandidate;
    for (const loglet of this.loglets) loglet.run(ctx, campaigns);
    if (this.loglets.length > 1) ctx.setTimer(RETIRE, RETIRE_MS);
    this.passOutputs(ctx);
  }

  onMessage(ctx: Ctx, from: NodeId, message: VirtualLogMessage): void {
    if (message.type === "at") return this.onAt(ctx, from, message);
    const loglet = this.logletOf(message.generation.number);
    if (loglet === undefined || !this.hasBegun) return this.onOtherGeneration(ctx, from, message);
    if (loglet.generation.engine !== message.generation.engine) {
      return ctx.note({ type: "engineDiffers", peer: from, generation: message.generation });
    }
    loglet.log.noteMessage?.(ctx, from);
    try {
      loglet.log.onMessage(loglet.context(ctx), from, message.message);
    } catch (error) {
      this.hasDiverged ||= error instanceof Divergence;
      throw error;
    }
    this.passOutputs(ctx);
  }

  onTimer(ctx: Ctx, name: string): void {
    if (name === RETIRE) return this.onRetireTimer(ctx);
    const [number, timer] = timerParts(name);
    const loglet = this.logletOf(number);
    loglet?.log.onTimer?.(loglet.context(ctx), timer);
    this.passOutputs(ctx);
  }

  onDurable(ctx: Ctx, position: Position): void {
    if (!this.hasBegun) return;
    for (const loglet of this.loglets) loglet.log.onDurable?.(loglet.context(ctx), position);
    this.passOutputs(ctx);
  }

  onIdle(ctx: Ctx): void {
    if (!this.hasBegun) return;
    const { early } = this;
    if ((early[0]?.message.generation.number ?? Infinity) <= this.generation.number) {
      this.early = [];
      for (const { from, message } of early) this.onMessage(ctx, from, message);
    }
    for (const loglet of this.loglets) loglet.log.onIdle?.(loglet.context(ctx));
    this.passOutputs(ctx);
  }

  onUnreachable(ctx: Ctx, peer: NodeId): void {
    if (!this.hasBegun) return;
    for (const loglet of this.loglets) loglet.log.onUnreachable?.(loglet.context(ctx), peer);
    this.passOutputs(ctx);
  }

  onRequest(ctx: Ctx, id: RequestId, request: LogRequest): void {
    const { type } = request;
    if (type === "install") return this.install(ctx, id, request.meta, request.senderTerm);
    const isReport = REPORTS.has(type);
    if (type === "health") this.isSlow = request.slow;
    if (!this.hasBegun) return isReport ? undefined : this.reject(ctx, id, "notLeader");
    if (type === "snapshotSent") this.onSnapshotSent(ctx, id, request);
    // Pass a commit index only to the current engine's log. An earlier engine's log may have entries at the same
    // indices, which it appended after the switch. Those must not count as committed.
    else if (type === "committed" || type === "counted") this.current.request(ctx, id, request);
    else if (isReport) for (const loglet of this.loglets) loglet.request(ctx, id, request);
    else {
      const problem = type === "seal" ? this.problemOf(request.data) : undefined;
      if (problem !== undefined) {
        return ctx.reply(id, { type: "changeRefused", problem, node: undefined });
      }
      this.current.request(ctx, id, request);
    }
    this.passOutputs(ctx);
  }

  urgent(outer: VirtualLogMessage): VirtualLogMessage | undefined {
    if (outer.type === "at") return outer;
    const message = this.config.engines[outer.generation.engine]?.urgent?.(outer.message);
    if (message === undefined) return undefined;
    return message === outer.message ? outer : { ...outer, message };
  }

  private reject(ctx: Ctx, id: RequestId, reason: "notLeader" | "stale"): void {
    ctx.reply(id, { type: "rejected", reason, leader: this.leader, definite: true });
  }

  /**
   * Reports a finished snapshot transfer to the logs of the current and earlier engines. Each log gets the snapshot's
   * index, capped at its own last entry. Logs that start after the snapshot are not told.
   */
  private onSnapshotSent(ctx: Ctx, id: RequestId, request: Extract<LogRequest, { type: "snapshotSent" }>): void {
    for (const loglet of this.loglets) {
      const index = Math.min(request.index, loglet.end ?? Infinity);
      if (index >= loglet.start) loglet.request(ctx, id, { ...request, index });
    }
  }

  /**
   * Returns the reason to reject a request to seal the current log, if there is one. A seal must name a valid next
   * engine (virtual-log-G1).
   */
  private problemOf(seal: Uint8Array): ChangeProblem | undefined {
    if (this.role !== "leader") return undefined;
    const move = readMove(seal);
    if (move === undefined || this.config.engines[move.to] === undefined) return "unknownEngine";
    if (move.from !== this.generation.number) return "outdated";
    return move.to === this.generation.engine ? "sameEngine" : undefined;
  }

  // Outputs of the loglets.

  /**
   * Passes the outputs of the engines' logs to the layer above. An output may trigger an engine switch, and the switch
   * must be persisted after all records that the old log writes in this step. So this runs at the end of the step
   * (virtual-log-G4).
   */
  private passOutputs(ctx: Ctx): void {
    // An output may cause an engine switch, which appends to `loglets`. This loop then visits the new log, too.
    for (const loglet of this.loglets) {
      for (const output of loglet.takeOutputs()) this.onOutput(ctx, loglet, output);
    }
  }

  protected onOutput(ctx: Ctx, loglet: Loglet, value: LogOutput): void {
    // Even an earlier engine's log may ask for a snapshot for a lagging member. The member then gets the current state.
    if (value.type === "snapshotWanted") return ctx.outputEagerly(value);
    // Ignore all other outputs of an earlier engine's log, because entries after its end have no effect (log-L8).
    if (loglet !== this.current) return;
    if (value.type === "committed") return this.onCommitted(ctx, value);
    if (value.type !== "installed") return ctx.outputEagerly(value);
    this.delivered = value.meta.index;
    noteDropped(ctx, this.tail.onInstalled(value.meta));
    ctx.output({ type: "installed", meta: { ...value.meta, generation: loglet.generation } });
  }

  private onCommitted(ctx: Ctx, { index, entries }: Committed): void {
    const at = entries.findIndex(({ kind }) => kind === "seal");
    const move = at < 0 ? undefined : readMove(entries[at]!.data);
    const passed = move === undefined ? entries : [...entries.slice(0, at), asNoop(entries[at]!)];
    this.delivered += passed.length;
    noteDropped(ctx, this.tail.onCommitted(index, passed));
    ctx.outputEagerly({ type: "committed", index, entries: passed });
    if (move !== undefined) this.moveTo(ctx, index + at, move.to);
  }

  /** Switches to `engine`, because the entry at `index` that orders the switch is committed (virtual-log-G2). */
  private moveTo(ctx: Ctx, index: Index, engine: string): void {
    const { current } = this;
    // Flush the old log first, because an engine may output entries before it persists them in `onIdle`.
    current.log.onIdle?.(current.context(ctx));
    const seal = current.log.snapshotMeta(index);
    const generation = { number: current.generation.number + 1, engine };
    const loglet = this.append(generation, seal);
    ctx.persist({ type: "begin", generation, seal });
    ctx.note({ type: "moved", generation, index });
    ctx.setTimer(RETIRE, RETIRE_MS);
    this.begin(ctx, loglet, current.log.role === "leader");
  }

  /**
   * Starts the new engine's log after a switch. If this node was the leader before the switch, it campaigns at once.
   */
  private begin(ctx: Ctx, loglet: Loglet, wasLeader: boolean): void {
    const { log } = loglet;
    loglet.run(ctx, wasLeader);
    // This node may vote at once. All leases from before the engine switch have expired by the time the switch is known
    // to be committed (virtual-log-G9).
    log.markNew?.();
    if (this.isSlow) loglet.request(ctx, 0, { type: "health", slow: true }); // The request has no response.
    const { configuration, configurationIndex: index, role, term, leader } = log;
    ctx.outputEagerly({ type: "configuration", index, configuration, committed: true });
    ctx.outputEagerly({ type: "role", role, term, leader });
    for (const peer of members(configuration)) this.sendGeneration(ctx, peer, false);
  }

  // Generations of other nodes.

  private onOtherGeneration(ctx: Ctx, from: NodeId, message: Inner): void {
    if (this.hasBegun || message.generation.number !== FIRST) {
      const { number, engine } = message.generation;
      const isNext = number === this.generation.number + 1;
      if (isNext && this.config.engines[engine]?.repeatsVotes !== true) {
        this.early = [...this.early.slice(1 - MAX_EARLY), { from, message }];
      }
      return this.sendGeneration(ctx, from, false);
    }
    // A joining node learns the cluster's first engine from the other nodes.
    this.hasBegun = true;
    this.loglets = [this.create({ ...message.generation }, 0)];
    this.current.log.onStart(this.current.context(ctx));
    this.onMessage(ctx, from, message);
  }

  /**
   * Tells a member which generation of the log this node is in. The message is held until this node's last engine
   * switch is on disk (virtual-log-G5).
   */
  private sendGeneration(ctx: Ctx, to: NodeId, asks: boolean): void {
    if (to === ctx.self) return;
    const generation = this.hasBegun ? this.generation.number : 0;
    ctx.send(to, { type: "at", generation, asks });
  }

  private onAt(ctx: Ctx, from: NodeId, { generation, asks }: At): void {
    const known = this.reached.get(from) ?? 0;
    if (generation > known) {
      this.reached.set(from, generation);
      this.laggingSince.delete(from);
    }
    const own = this.hasBegun ? this.generation.number : 0;
    if (asks || generation > own) this.sendGeneration(ctx, from, false);
    if (generation < own && generation >= known) this.onLagging(ctx, from, generation);
  }

  /**
   * Handles a member that has missed an engine switch. It catches up through the old engine's log, or else through a
   * snapshot (virtual-log-G6).
   */
  private onLagging(ctx: Ctx, node: NodeId, generation: number): void {
    if (this.role !== "leader" || !members(this.configuration).includes(node)) return;
    const since = this.laggingSince.get(node) ?? ctx.now;
    this.laggingSince.set(node, since);
    const leader = this.logletOf(generation)?.log.leader;
    if (leader !== undefined && ctx.now - since < CATCH_UP_MS) return;
    const sources = [ctx.self];
    ctx.outputEagerly({ type: "snapshotWanted", to: node, atLeast: this.delivered, sources });
  }

  private install(ctx: Ctx, id: RequestId, meta: SnapshotMeta, senderTerm: Term = 0): void {
    const { generation = this.generation, index } = meta;
    const own = this.hasBegun ? this.generation.number : 0;
    if (generation.number === own) {
      this.current.request(ctx, id, { type: "install", meta: withoutGeneration(meta), senderTerm });
      return this.passOutputs(ctx);
    }
    const isKnown = this.config.engines[generation.engine] !== undefined;
    if (generation.number < own || !isKnown || index <= this.delivered) {
      return this.reject(ctx, id, "stale");
    }
    for (const loglet of this.loglets) this.retire(ctx, loglet);
    noteDropped(ctx, this.tail.onInstalled(meta));
    ctx.persist({ type: "snapshot", meta });
    this.recover({ type: "snapshot", meta });
    ctx.note({ type: "moved", generation, index });
    ctx.output({ type: "installed", meta });
    ctx.reply(id, { type: "installed" });
    this.begin(ctx, this.current, false);
    this.current.log.adoptTerm?.(this.current.context(ctx), senderTerm);
    this.passOutputs(ctx);
  }

  /**
   * Drops the logs of earlier engines once all members have switched away from them. Asks the lagging members how far
   * they have come.
   */
  private onRetireTimer(ctx: Ctx): void {
    const lagging = members(this.configuration).filter(
      (node) => node !== ctx.self && (this.reached.get(node) ?? 0) < this.generation.number,
    );
    const oldest = Math.min(...lagging.map((node) => this.reached.get(node) ?? 0));
    const retired = this.loglets.filter((loglet) => {
      if (loglet === this.current) return false;
      return loglet.generation.number < oldest || ++loglet.ticks > MAX_TICKS;
    });
    for (const loglet of retired) this.retire(ctx, loglet);
    this.loglets = this.loglets.filter((loglet) => !retired.includes(loglet));
    if (this.loglets.length === 1) return;
    for (const node of lagging) this.sendGeneration(ctx, node, true);
    ctx.setTimer(RETIRE, RETIRE_MS);
  }

  private retire(ctx: Ctx, loglet: Loglet): void {
    loglet.abandonRequests(ctx, this.leader);
    ctx.note({ type: "retired", generation: loglet.generation });
  }

  // Snapshots.

  entries(first: Index, last: Index): readonly Entry[] {
    return this.current.log.entries(first, last);
  }

  limitPromotions(nodes: readonly NodeId[]): void {
    this.current.log.limitPromotions?.(nodes);
  }

  get start(): Index {
    return this.current.start;
  }

  snapshotMeta(index: Index): SnapshotMeta {
    return { ...this.current.log.snapshotMeta(index), generation: this.generation };
  }

  compact(meta: SnapshotMeta, keepBytes: number, keepAfter: Index): void {
    const { log, start } = this.current;
    log.compact(withoutGeneration(meta), keepBytes, Math.max(keepAfter, start));
  }

  image(meta: SnapshotMeta): readonly VirtualLogRecord[] {
    const records = this.current.log.image(withoutGeneration(meta));
    return records.map((record) => recordOf(this.generation, record));
  }

  /**
   * Returns the entries on this disk after the last snapshot, committed or not. This serves to recover a cluster that
   * has lost its quorum. Call it after recovery, without starting the log.
   */
  survivingEntries(): readonly Entry[] {
    const { log } = this.current;
    const first = this.delivered + this.undelivered.length + 1;
    const rest = log.knownIndex < first ? [] : log.entries(first, log.knownIndex);
    // Entries after a seal have no effect (log-L8).
    const at = rest.findIndex(({ kind, data }) => kind === "seal" && readMove(data) !== undefined);
    const passed = at < 0 ? rest : [...rest.slice(0, at), asNoop(rest[at]!)];
    return [...this.undelivered, ...passed];
  }

  private logletOf(number: number): Loglet | undefined {
    if (number === this.generation.number) return this.current;
    return this.loglets.find(({ generation }) => generation.number === number);
  }
}

function noteDropped(ctx: Ctx, dropped: Dropped | undefined): void {
  if (dropped !== undefined) ctx.note(dropped);
}

/** A resumed log may end with a seal that has never taken effect. */
function withoutMove(entry: Entry): Entry {
  return entry.kind === "seal" ? asNoop(entry) : entry;
}
