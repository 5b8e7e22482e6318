/**
 * Planted bugs for the lock service. Each is a production class with one rule of protocols/chubby/PROTOCOL.md left
 * out.
 */

import {
  CachedFiles,
  Cell,
  CellServer,
  FileCache,
  Lease,
  Master,
  Session,
  type SessionState,
  type Step,
} from "@quorate/chubby-protocol";

import { type Planted, planted } from "../log/planted.ts";

/** The classes from which a simulated lock service is built. A planted bug replaces one of them. */
export interface CellClasses {
  readonly Cell: typeof Cell;
  readonly CellServer: typeof CellServer;
  readonly Session: typeof Session;
}

export const PRODUCTION: CellClasses = Object.freeze({ Cell, CellServer, Session });

/** Returns a server class that uses `Mutant` in place of the production `Master`. */
function serverWith(Mutant: typeof Master): Partial<CellClasses> {
  return {
    CellServer: class extends CellServer {
      protected override create(step: Step, epoch: number): Master {
        return new Mutant(step, epoch, this.lastId, this.settings);
      }
    },
  };
}

class GrantsUnconfirmed extends Master {
  protected override confirmLeases(step: Step, sessions: readonly string[]): void {
    for (const session of sessions) this.renew(step, session, step.now, true);
  }
}

class ExpiresEarly extends Master {
  protected override inherit(step: Step): void {
    super.inherit(step);
    for (const session of this.inherited) this.leases.set(session, new Lease(step.now));
  }
}

class ForgetsCaches extends Master {
  protected override inherit(step: Step): void {
    super.inherit(step);
    this.inherited.clear();
  }
}

class ChangesAtOnce extends Master {
  protected override changedBy(): readonly string[] {
    return [];
  }
}

class AlwaysCacheable extends CachedFiles {
  override isChanging(): boolean {
    return false;
  }
}

class CachesDuringChanges extends Master {
  protected override readonly cached: CachedFiles = new AlwaysCacheable();
}

class ObeysAnyMaster extends Cell {
  protected override isCurrentMaster(): boolean {
    return true;
  }
}

class DeletesLockedFiles extends Cell {
  protected override isLocked(): boolean {
    return false;
  }
}

class CountsFromAnswer extends Session {
  override renewed(
    now: number,
    _sentAt: number,
    answer: Parameters<Session["renewed"]>[2],
  ): ReturnType<Session["renewed"]> {
    return super.renewed(now, now, answer);
  }
}

class IgnoresDrift extends Session {
  protected override endOf(sentAt: number, leaseMs: number): number {
    return sentAt + leaseMs;
  }
}

class TrustsItsSession extends Session {
  override state(now: number): SessionState {
    const state = super.state(now);
    return state === "jeopardy" ? "valid" : state;
  }
}

class KeepsCacheAtFailover extends Session {
  override follow(epoch: number): void {
    const kept = new Map(this.cache.files);
    super.follow(epoch);
    for (const [path, file] of kept) this.cache.files.set(path, file);
  }
}

class KeepsLateAnswers extends FileCache {
  override drop(path: string): void {
    this.files.delete(path);
  }
}

class WithLateAnswers extends Session {
  constructor(...[begun, sentAt, settings]: ConstructorParameters<typeof Session>) {
    super(begun, sentAt, settings, new KeepsLateAnswers());
  }
}

const MASTERS = ["partitions", "cut-new-leaders", "swarm", "pause-lease-holder"];
const BOUNDED = { drifting: 0 };

function bug(
  name: string,
  sentence: string,
  breaks: readonly string[],
  scenarios: readonly string[],
  classes: Partial<CellClasses>,
): Planted<void, Partial<CellClasses>> {
  return planted(name, sentence, breaks, scenarios, () => classes, BOUNDED);
}

export const cellBugs: readonly Planted<void, Partial<CellClasses>>[] = [
  bug(
    "grants-alone",
    "a lease is granted only after the log has confirmed the master (locks-M1)",
    ["locks-S1", "locks-C1", "locks-L1"],
    MASTERS,
    serverWith(GrantsUnconfirmed),
  ),
  bug(
    "expires-early",
    "a new master counts the leases of earlier ones from when it took over (locks-M2)",
    ["locks-S1", "locks-C1", "locks-L1"],
    ["disturbed-elections", "partitions"],
    serverWith(ExpiresEarly),
  ),
  bug(
    "changes-at-once",
    "before a file changes, clients drop it from their caches (locks-M3)",
    ["locks-C1"],
    ["calm"],
    serverWith(ChangesAtOnce),
  ),
  bug(
    "caches-during-changes",
    "a file is not cached while it changes (locks-M4)",
    ["locks-C1"],
    ["swarm", "calm"],
    serverWith(CachesDuringChanges),
  ),
  bug(
    "forgets-caches",
    "to a new master, clients that have not followed it may cache any file (locks-M5)",
    ["locks-C1"],
    MASTERS,
    serverWith(ForgetsCaches),
  ),
  bug(
    "obeys-earlier-masters",
    "a cell ignores the commands of earlier masters (locks-M6)",
    ["locks-C1", "locks-S1", "locks-L1"],
    MASTERS,
    { Cell: ObeysAnyMaster },
  ),
  bug("deletes-locked-files", "a file is not deleted while its lock is held (locks-M7)", ["locks-L1"], ["calm"], {
    Cell: DeletesLockedFiles,
  }),
  bug(
    "counts-from-answer",
    "a client counts its lease from when it sent the KeepAlive (locks-K1)",
    ["locks-S1", "locks-C1", "locks-L1"],
    ["partitions", "pause-lease-holder"],
    { Session: CountsFromAnswer },
  ),
  bug(
    "ignores-drift",
    "a client allows for a clock that is slower than the master's (locks-K2)",
    ["locks-S1", "locks-C1", "locks-L1"],
    ["partitions", "pause-lease-holder"],
    { Session: IgnoresDrift },
  ),
  bug(
    "trusts-its-session",
    "after the end of its lease, a client uses neither its cache nor its locks (locks-K3)",
    ["locks-S1", "locks-C1", "locks-L1"],
    ["partitions", "pause-lease-holder"],
    { Session: TrustsItsSession },
  ),
  bug(
    "keeps-late-answers",
    "an answer that a notice has overtaken is not cached (locks-K4)",
    ["locks-C1"],
    ["swarm", "calm"],
    { Session: WithLateAnswers },
  ),
  bug(
    "keeps-cache-at-failover",
    "a client that follows a new master empties its cache (locks-K5)",
    ["locks-C1"],
    MASTERS,
    { Session: KeepsCacheAtFailover },
  ),
];
