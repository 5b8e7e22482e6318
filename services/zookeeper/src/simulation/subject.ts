/** `quorate simulate zookeeper`: the production store and gateway, with clients that check what they receive. */

import { Buffer } from "node:buffer";

import {
  type GatewayHost,
  type Link,
  type LinkHandler,
  rethrow,
  RunError,
  serviceSubject,
  type ServiceWorkload,
  type Subject,
} from "@quorate/simulation";

import { Gateway } from "../gateway/gateway.ts";
import { serverSettings } from "../gateway/server-settings.ts";
import type { ZooKeeperStore } from "../state/store.ts";
import { BUGS } from "./bugs.ts";
import { Client } from "./client.ts";
import { History, observedStore, type Run } from "./history.ts";
import { type Clients, recipeClients } from "./recipes.ts";
import { attached } from "./servers.ts";

export const subject: Subject = serviceSubject<ZooKeeperStore, Uint8Array, Uint8Array>({
  name: "zookeeper",
  version: 2,
  summary: "ZooKeeper's tree, sessions and watches, with clients that pipeline and reconnect",
  engine: "zab",
  parameters: {
    clients: { summary: "number of sessions at a time", fallback: 3, min: 1, max: 20, swarm: [2, 4] },
    recipes: {
      summary: "1: clients join a group and take turns at a lock, instead of sending any requests",
      fallback: 0,
      min: 0,
      max: 1,
    },
    sessionMs: { summary: "timeout of sessions", fallback: 2000, min: 1000, max: 10_000, swarm: [1000, 3000] },
    tickMs: {
      summary: "time without a leader after which a server is read-only",
      fallback: 2000,
      min: 100,
      max: 5000,
      swarm: [500, 5000],
    },
    requestMs: {
      summary: "time after which a server gives a request up",
      fallback: 10_000,
      min: 300,
      max: 10_000,
      swarm: [300, 10_000],
    },
  },
  guarantees: [
    {
      name: "linearizable-writes",
      sentence: "a write is executed at most once, before its reply, in the same order on all replicas",
    },
    {
      name: "fifo-order",
      sentence: "the requests of a session take effect and are answered in the order in which they were sent",
    },
    {
      name: "monotonic-reads",
      sentence: "a read returns the tree at a zxid that is not below any that its session has seen",
    },
    { name: "sync", sentence: "a read after a sync sees all writes that were committed before the sync" },
    { name: "event-before-data", sentence: "a watch fires before any reply that could show the change" },
    { name: "no-lost-watch", sentence: "a watch fires for the next change, also after a move to another server" },
    { name: "no-false-event", sentence: "a watch fires at most once, and only for a change" },
    {
      name: "ephemerals",
      sentence: "ephemeral nodes and connections end with their session, which is not reported as expired before",
    },
    { name: "lock", sentence: "at most one client with a session holds the lock of the recipe" },
  ],
  marks: [
    { name: "pipelined", text: "a read is answered while a later write of its session is pending" },
    { name: "event", text: "a watch fires" },
    { name: "resumed", text: "a session continues on another connection" },
    { name: "moved", text: "a write of an earlier connection is rejected" },
    { name: "read-only", text: "a client reads at a server without a leader" },
    { name: "expired", text: "a session expires" },
  ],
  bugs: BUGS,
  open,
});

function open(run: Run): ServiceWorkload<ZooKeeperStore, Uint8Array, Uint8Array> {
  const clients = run.settings["recipes"] === 1 ? recipeClients(run) : randomClients(run);
  let isHealed = false;
  return {
    ...clients,
    machine(node) {
      const store = clients.machine(node);
      attached.set(store, { watches: undefined, clients: clients.lockClients });
      return store;
    },
    gateway: (host) => startGateway(run, host, () => isHealed),
    missing(core) {
      isHealed = true;
      return clients.missing?.(core);
    },
  };
}

function randomClients(run: Run): Clients {
  const history = new History(run);
  let xid = 0;
  const newClient = (): Client => new Client(run, history, () => ++xid);
  const clients = Array.from({ length: run.settings["clients"]! }, newClient);
  /** The latest zxid when the faults ended. */
  let healedZxid: number | undefined;
  return {
    lockClients: [],
    machine: () => observedStore(history),
    operate(_op, random, node, words) {
      if (words !== undefined) throw new RunError(`"${words.join(".")}" needs recipes=1`);
      for (const [index, { isGone }] of clients.entries()) if (isGone) clients[index] = newClient();
      if (healedZxid === undefined) return clients[random.below(clients.length)]!.act(random, node);
      for (const client of clients) client.settle(random, node);
    },
    missing() {
      const zxid = (healedZxid ??= history.zxid);
      if (clients.some(({ syncedZxid }) => syncedZxid < zxid)) return "a client has not caught up";
      const abandoned = [...history.sessions.keys()].find((id) => {
        return id <= zxid && !history.hasEnded(id) && !clients.some(({ session }) => session === id);
      });
      return abandoned === undefined ? undefined : `session ${abandoned} has not expired`;
    },
  };
}

function startGateway(
  run: Run,
  host: GatewayHost<ZooKeeperStore>,
  isHealed: () => boolean,
): (link: Link<Uint8Array>) => LinkHandler<Uint8Array> {
  const { node, group, machine, clock, random } = host;
  const bug = BUGS.find(({ name }) => name === run.bug);
  bug?.inHost?.(host);
  const gateway = new Gateway(group, machine, {
    ...serverSettings(node),
    clock,
    tickMs: run.settings["tickMs"]!,
    syncLimit: 2,
    minSessionMs: 0,
    requestMs: run.settings["requestMs"]!,
    // After the faults no request times out, since a slow cluster may need longer than `requestMs`.
    requestClock: { every: (ms, tick) => clock.every(ms, () => isHealed() || tick()) },
    randomBytes: (count) => Buffer.from(Array.from({ length: count }, () => random.below(256))),
    warnings: { warn: (_from, _text, error) => rethrow(error) },
  });
  attached.get(machine)!.watches = gateway.tree.watches;
  bug?.inGateway?.(gateway);
  gateway.start();
  return (link) => {
    // As at the real client port, a closing connection accepts no more packets, and ends once its pending replies are
    // sent.
    let [received, handled, isClosing] = [0, 0, false];
    const endIfDone = (): void => {
      if (!isClosing || handled < received) return;
      link.close();
      clock.soon(() => gateway.onClose(connection));
    };
    const close = (): void => {
      isClosing = true;
      endIfDone();
    };
    const done = (): void => {
      handled++;
      endIfDone();
    };
    const send = (packet: Uint8Array): boolean => {
      link.send(new Uint8Array(packet));
      return true;
    };
    const connection = gateway.accept({ from: "client", send, offer: send, close, destroy: close }, []);
    bug?.inConnection?.(connection, gateway);
    return {
      onMessage(packet) {
        if (isClosing) return;
        if (received++ === 0) connection.connect(packet, done);
        else connection.request(packet, done);
      },
      onClose: () => gateway.onClose(connection),
    };
  };
}
