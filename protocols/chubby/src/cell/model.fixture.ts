/**
 * A simple reference model of a cell with one directory. For each file it keeps the text, the lock's holders and its
 * queue. It draws random commands, and predicts each result's type or refusal code.
 */

import { type Random, utf8 } from "@quorate/kernel";

import type { CellOp, OpenOp } from "./commands.ts";
import type { LockMode } from "./records.ts";

interface ModelHandle {
  readonly name: string;
  readonly path: string;
  isValid: boolean;
  readonly hasDelay: boolean;
  mode: LockMode;
  /** Whether the handle has not been used since it was opened. */
  isFresh: boolean;
}

interface ModelFile {
  text: string;
  readonly isEphemeral: boolean;
  isDelayed: boolean;
  generation: number;
  holders: ModelHandle[];
  waiting: ModelHandle[];
}

const SESSIONS = ["a", "b", "c"];
const PATHS = ["/x", "/y"];

export class ModelCell {
  private readonly files = new Map<string, ModelFile>();
  private readonly sessions = new Set<string>();
  private handles: ModelHandle[] = [];
  private revision = 1;

  state(): object {
    const names = (handles: readonly ModelHandle[]) => handles.map(({ name }) => name);
    return [...this.files]
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([path, { text, isDelayed, holders, waiting }]) => {
        return { path, text, isDelayed, holders: names(holders).toSorted(), waiting: names(waiting) };
      });
  }

  draw(random: Random, sequence: number): CellOp {
    const pick = <T>(among: readonly T[]): T => among[random.below(among.length)]!;
    const session = pick(SESSIONS);
    const handle = 1 + random.below(3);
    const on = { session, handle, sequence: sequence + 1 };
    const path = pick(PATHS);
    switch (random.below(14)) {
      case 0:
        return this.sessions.has(session)
          ? { type: "end", sessions: [session], isAbnormal: random.chance(1, 2) }
          : { type: "begin", session };
      case 1:
      case 2:
      case 3:
        return this.drawOpen(random, { session, handle, path });
      case 4:
        return { type: "close", session, handle };
      case 5:
        return { type: "set", ...on, contents: utf8(`${sequence}`), generation: undefined };
      case 6:
        return { type: "delete", ...on };
      case 7:
        return { type: "break", path };
      case 8:
        return { type: "elapse", path, generation: this.files.get(path)?.generation ?? 0 };
      case 9:
      case 10:
        return { type: "release", ...on };
      default: {
        const mode = pick(["shared", "exclusive"] as const);
        return { type: "acquire", ...on, mode, isPatient: random.chance(2, 3) };
      }
    }
  }

  private drawOpen(random: Random, on: Pick<OpenOp, "session" | "handle" | "path">): OpenOp {
    return {
      type: "open",
      ...on,
      rights: ["write"],
      interests: [],
      lockDelayMs: random.chance(1, 2) ? 100 : 0,
      create: random.chance(3, 4) ? "may" : "never",
      isDirectory: false,
      isEphemeral: random.chance(1, 3),
      contents: new Uint8Array(0),
      acl: undefined,
      principals: [],
    };
  }

  /** The expected type of the result, or the code of the refusal. */
  apply(op: CellOp): string {
    this.revision++;
    switch (op.type) {
      case "begin":
        this.sessions.add(op.session);
        return "done";
      case "end":
        this.end(op.sessions[0]!, op.isAbnormal);
        this.sessions.delete(op.sessions[0]!);
        this.reap();
        return "done";
      case "open":
        return this.open(op);
      case "close": {
        const handle = this.find(op);
        if (handle !== undefined) this.drop(handle, false);
        this.reap();
        return "done";
      }
      case "break": {
        const file = this.files.get(op.path);
        if (file === undefined || file.holders.length === 0) return "notFound";
        file.isDelayed ||= file.holders.some(({ hasDelay }) => hasDelay);
        file.holders = [];
        this.grant();
        return "done";
      }
      case "elapse": {
        const file = this.files.get(op.path);
        if (file !== undefined) file.isDelayed = false;
        this.grant();
        this.reap();
        return "done";
      }
      default: {
        if (!("sequence" in op)) throw new Error(`the model knows no ${op.type}`);
        if (!this.sessions.has(op.session)) return "expired";
        const handle = this.find(op);
        if (handle !== undefined) handle.isFresh = false;
        if (!handle?.isValid) return "invalidHandle";
        return this.change(handle, op);
      }
    }
  }

  private end(session: string, isAbnormal: boolean): void {
    const own = this.handles.filter(({ name }) => name.startsWith(session));
    for (const file of this.files.values()) {
      file.waiting = file.waiting.filter((each) => !own.includes(each));
    }
    for (const handle of own) this.drop(handle, isAbnormal);
  }

  private open({ session, handle, path, create, isEphemeral, lockDelayMs }: OpenOp): string {
    if (!this.sessions.has(session)) return "expired";
    const same = this.find({ session, handle });
    if (same !== undefined) return same.isFresh && same.path === path ? "opened" : "badRequest";
    if (!this.files.has(path)) {
      if (create === "never") return "notFound";
      const lock = { isDelayed: false, generation: 0, holders: [], waiting: [] };
      this.files.set(path, { text: "", isEphemeral, ...lock });
    }
    const name = `${session}${handle}`;
    const hasDelay = lockDelayMs > 0;
    this.handles.push({ name, path, isValid: true, hasDelay, mode: "shared", isFresh: true });
    return "opened";
  }

  private change(handle: ModelHandle, op: CellOp): string {
    const file = this.files.get(handle.path)!;
    switch (op.type) {
      case "set":
        file.text = new TextDecoder().decode(op.contents);
        return "written";
      case "delete":
        if (file.holders.length > 0 || file.isDelayed) return "busy";
        for (const each of this.handles) if (each.path === handle.path) each.isValid = false;
        this.files.delete(handle.path);
        return "done";
      case "release":
        this.unlist(handle);
        this.grant();
        return "done";
      case "acquire":
        if (file.holders.includes(handle)) return handle.mode === op.mode ? "held" : "badRequest";
        if (file.waiting.includes(handle)) return "badRequest";
        file.waiting.push(handle);
        handle.mode = op.mode;
        this.grant();
        if (file.holders.includes(handle)) return "held";
        if (op.isPatient) return "waiting";
        file.waiting.pop();
        return "busy";
      default:
        throw new Error(`the model knows no ${op.type}`);
    }
  }

  private find({ session, handle }: { session: string; handle: number }): ModelHandle | undefined {
    return this.handles.find(({ name }) => name === `${session}${handle}`);
  }

  private drop(handle: ModelHandle, isLost: boolean): void {
    const file = handle.isValid ? this.files.get(handle.path) : undefined;
    if (isLost && handle.hasDelay && file?.holders.includes(handle) === true) file.isDelayed = true;
    this.unlist(handle);
    this.handles = this.handles.filter((each) => each !== handle);
    this.grant();
  }

  private unlist(handle: ModelHandle): void {
    for (const file of this.files.values()) {
      file.holders = file.holders.filter((each) => each !== handle);
      file.waiting = file.waiting.filter((each) => each !== handle);
    }
  }

  private grant(): void {
    for (const file of this.files.values()) {
      let [next] = file.waiting;
      while (next !== undefined && !file.isDelayed && isCompatible(file.holders, next)) {
        if (file.holders.length === 0) file.generation = this.revision;
        file.holders.push(next);
        file.waiting.shift();
        [next] = file.waiting;
      }
    }
  }

  private reap(): void {
    for (const [path, { isEphemeral, isDelayed }] of this.files) {
      const isOpen = this.handles.some((each) => each.isValid && each.path === path);
      if (isEphemeral && !isDelayed && !isOpen) this.files.delete(path);
    }
  }
}

function isCompatible(holders: readonly ModelHandle[], next: ModelHandle): boolean {
  return holders.every(({ mode }) => mode === "shared" && next.mode === "shared");
}
