/**
 * A simulated instance without a disk. It runs the real store and gateway, but its log is only a delay, because an
 * instance that is alone in its cluster cannot fail to reach a majority.
 */

import { encode, type Random } from "@quorate/kernel";
import type { Clock } from "@quorate/service";
import { rethrow } from "@quorate/simulation";

import { DocumentGateway, type GatewayOptions } from "../../gateway/gateway.ts";
import { commandCodec } from "../../state/commands.ts";
import { DocumentStore } from "../../state/document-store.ts";
import type { Run } from "./application.ts";

export interface InstanceOptions extends Pick<GatewayOptions, "load" | "change" | "hookMs"> {
  readonly random: Random;
  /** Called with each edit and deletion that the instance has applied, except for what it has loaded. */
  readonly onEdit: (name: string, update: Uint8Array) => void;
  /** Called when the instance stores a document again, because it has found the row incomplete. */
  readonly onResend: (name: string) => void;
}

/** The longest time that the log takes for a command or a read. */
const LOG_MS = 10;

export class Instance {
  readonly store: DocumentStore = new DocumentStore();
  readonly gateway: DocumentGateway;
  /** The documents that count as open in an editor. They are refreshed, and are not dropped. */
  readonly open: Set<string> = new Set();

  constructor(run: Run, { random, onEdit, onResend, ...hooks }: InstanceOptions) {
    const { store } = this;
    const clock = clockOf(run);
    // The cast is safe, because the gateway's commands and reads are redirected below, and it needs nothing else here.
    const group = { listen: () => () => {}, status: () => ({ leader: "itself" }), nowMs: 0, fault: "" } as never;
    const gateway = new DocumentGateway({
      ...hooks,
      group,
      documents: store,
      clock,
      authorize: (_credentials, reply) => reply({ type: "denied", reason: "no client connects" }),
      quotaBytes: Infinity,
      rate: 500,
      randomId: () => random.below(2 ** 30),
      changeMs: 150,
      changeCalls: 8,
      refreshMs: 400,
      unloadMs: 400,
      onHookFailure: () => {},
      atEnd: (task) => void clock.soon(task),
      nodes: () => 1,
      tell: () => {},
      onOutcome: () => {},
      onError: rethrow,
    });
    this.gateway = gateway;
    gateway.rooms.isOpen = (name) => this.open.has(name);
    gateway.calls.catchUp = (reply) => void clock.after(random.below(LOG_MS), () => reply(true));
    let version = 0;
    gateway.calls.execute = (command, reply) => {
      if (command.type === "awaited" && command.command.type === "resend") onResend(command.command.name);
      clock.after(random.below(LOG_MS), () => {
        version = store.changes.version;
        const result = store.apply(encode(commandCodec, command), { timeMs: Math.floor(run.now) });
        reply({ type: "done", result });
      });
    };
    const { onUpdate } = store;
    store.onUpdate = (name, update) => {
      // A load is the only update that does not count as a change.
      if (store.changes.version > version) onEdit(name, update);
      version = store.changes.version;
      onUpdate(name, update);
    };
    gateway.feed.lead(true);
    gateway["dropping"].lead(true);
  }
}

function clockOf(run: Run): Clock {
  return {
    now: () => run.now,
    wallMs: () => run.now,
    after: (ms, task) => run.after(ms, task),
    soon: (task) => run.after(0, task),
    every(ms, tick) {
      const again = (): void => {
        cancel = run.after(ms, again);
        tick();
      };
      let cancel = run.after(ms, again);
      return () => cancel();
    },
  };
}
