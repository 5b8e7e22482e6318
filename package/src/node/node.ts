/** A node that runs within a service, so that the copies of the service are the cluster. */

import { createHash } from "node:crypto";

import { type Group, HostError } from "@quorate/host";
import { nodeSettings, RunningNode, saveKept } from "@quorate/server";

import { type CallOutcome, connect, type Quorate, QuorateError } from "../index.ts";
import { type Answer, JsonMachine, type Machine } from "./json-machine.ts";

export interface NodeOptions {
  /** The name of this copy, one of those in `cluster`. */
  readonly name: string;
  /** Directory for the data, of this node only. */
  readonly dataDir: string;
  /** The copies that found the cluster, the same on each: `{ n1: "10.0.0.1:7001", … }`. Default: this node alone. */
  readonly cluster?: Readonly<Record<string, string>>;
  /** Services for clients, as in `quorate serve --services`. Default `etcd`, which {@link Node.connect} uses. */
  readonly services?: readonly string[];
  /** Further flags of `quorate serve` in camel case: `{ host: "0.0.0.0", certFile: … }`. */
  readonly flags?: Readonly<Record<string, unknown>>;
  /** The node has stopped because of this error. Default: an uncaught exception, which ends the process. */
  readonly onFatal?: (error: unknown) => void;
}

/** A state machine that all nodes replicate. */
export interface Replicated<State, Command, Result> {
  /**
   * Applies a command on all nodes, after all earlier ones, and resolves to its result.
   * @throws QuorateError; its `outcome` says whether the command may have been applied
   */
  readonly execute: (command: Command) => Promise<Result>;
  /** The state with the effects of all commands with a known result. Do not change it. */
  readonly read: () => Promise<State>;
}

/** Ids of groups for machines of applications; lower ones belong to services. */
const FIRST_ID = 100;
const IDS = 900;

export class Node {
  private readonly node: RunningNode;
  private addresses: Readonly<Record<string, string>> = {};

  /** @throws Error that names the wrong option */
  constructor({ name, dataDir, cluster, services = ["etcd"], flags, onFatal }: NodeOptions) {
    const members = Object.entries(cluster ?? {}).map((member) => member.join("="));
    const settings = nodeSettings({
      flags: {
        name,
        dataDir,
        services: services.join(","),
        logLevel: "warn",
        // Alone, a node needs no known ports.
        ...(cluster === undefined ? { portBase: 0 } : { cluster: members.join(",") }),
        ...flags,
      },
    });
    this.node = new RunningNode({
      settings,
      onListening: () => saveKept(settings.dataDir, settings.kept),
      onFatal: onFatal ?? ((error) => queueMicrotask(() => raise(error))),
    });
  }

  /**
   * Replicates a state machine under a name. Call it before {@link start}, on all nodes alike.
   * @throws HostError if the name collides with that of another machine
   */
  replicate<State, Command, Result>(
    name: string,
    machine: Machine<State, Command, Result>,
  ): Replicated<State, Command, Result> {
    const replica = new JsonMachine(machine);
    const group = this.node.replicate({ id: idOf(name), name, machine: replica });
    return {
      execute: (command) => execute<Result>(group, command),
      read: async () => {
        await outcomeOf(group.read("linearizable"));
        return replica.state;
      },
    };
  }

  /** Resolves when the node serves. A new cluster serves when most of its nodes have started. */
  async start(): Promise<void> {
    this.addresses = await this.node.start();
  }

  /** `host:port` of a port of this node, by its name: `etcd`, `http`, `peer`. */
  address(port: string): string {
    const address = this.addresses[port];
    if (address === undefined)
      throw new RangeError(`the node has no port ${port}, or has not started`);
    return address;
  }

  /** A client of this node, for keys, locks and leaders. */
  connect(): Quorate {
    return connect(this.address("etcd"));
  }

  /** Transfers leadership to another node within `graceMs`, and stops. */
  stop(graceMs: number = 1000): Promise<void> {
    return this.node.stop(graceMs);
  }
}

async function execute<Result>(group: Group<string>, command: unknown): Promise<Result> {
  const bytes = Buffer.from(JSON.stringify(command));
  // All results of the state machine have this type.
  const answer = JSON.parse(await outcomeOf(group.execute(bytes))) as Answer<Result>;
  if ("error" in answer) throw new QuorateError("refused", answer.error);
  return answer.result as Result;
}

/** @throws QuorateError instead of a HostError */
export async function outcomeOf<T>(call: Promise<T>): Promise<T> {
  try {
    return await call;
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    const { data } = error;
    const isDefinite = data.code === "overloaded" || (data.code === "rejected" && data.definite);
    const outcome: CallOutcome = isDefinite ? "never" : "unknown";
    // The new error adds this sentence again.
    const reason = error.message.replace(/; whether .* is unknown$/, "");
    throw new QuorateError("unavailable", reason, outcome);
  }
}

/** The same on every node and in every release. */
function idOf(name: string): number {
  return FIRST_ID + (createHash("sha256").update(name).digest().readUInt32BE() % IDS);
}

function raise(error: unknown): never {
  throw error;
}
