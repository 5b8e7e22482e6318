/**
 * Bugs that tests plant to check that the simulator finds them. Most are bugs that the service once had, and one is a
 * common mistake of its users. Each is planted by replacing methods of production objects.
 */

import type { Bug, GatewayHost } from "@quorate/simulation";

import type { Connection } from "../gateway/connection.ts";
import type { Gateway } from "../gateway/gateway.ts";
import type { ZooKeeperStore } from "../state/store.ts";
import type { LockClient } from "./lock-client.ts";

interface PlantedBug extends Bug {
  /** Called before the gateway is created. */
  readonly inHost?: (host: GatewayHost<ZooKeeperStore>) => void;
  readonly inGateway?: (gateway: Gateway) => void;
  readonly inConnection?: (connection: Connection, gateway: Gateway) => void;
  readonly inClient?: (client: LockClient) => void;
}

export const BUGS: readonly PlantedBug[] = [
  {
    name: "answers-after-batch",
    sentence: "a read is served before the next write of its session is applied (replica-S13)",
    breaks: ["fifo-order"],
    scenarios: ["calm"],
    inHost({ group }) {
      const submit = group.submit.bind(group);
      const answers: (() => void)[] = [];
      group.submit = (command, onResponse) => submit(command, (response) => answers.push(() => onResponse(response)));
      group.listen(() => {
        for (const answer of answers.splice(0)) answer();
      });
    },
  },
  {
    name: "write-overtakes-sync",
    sentence: "a write waits for the reads behind an earlier sync of its session",
    breaks: ["fifo-order"],
    scenarios: ["swarm"],
    inConnection(connection) {
      const order = connection["order"];
      order.barrier = (request) => void order["pending"].push(request);
    },
  },
  {
    name: "snapshot-keeps-connections",
    sentence: "a snapshot fires no watches, so it closes all connections at once",
    breaks: ["no-lost-watch", "event-before-data", "ephemerals"],
    settings: { checkpointBytes: 2000, tickMs: 5000, requestMs: 10_000, clients: 8 },
    scenarios: ["partitions"],
    inHost({ group }) {
      const listen = group.listen.bind(group);
      group.listen = (listener) => listen((output) => output.type === "restored" || listener(output));
    },
  },
  {
    name: "timeout-keeps-later-writes",
    sentence: "no write is executed after an earlier one of its connection was given up",
    breaks: ["fifo-order"],
    settings: { requestMs: 300, sessionMs: 3000, tickMs: 5000, clients: 4 },
    scenarios: ["cut-new-leaders", "swarm"],
    inHost({ group }) {
      const withdraw = group.withdraw.bind(group);
      group.withdraw = (command) => withdraw(command);
    },
    inGateway({ tree }) {
      tree["calls"].expireAll = () => {};
    },
  },
  {
    name: "read-only-server-is-behind",
    sentence: "a server without a leader refuses a client that has seen a later zxid",
    breaks: ["monotonic-reads", "no-false-event"],
    settings: { tickMs: 500 },
    scenarios: ["swarm"],
    inConnection(connection, { tree }) {
      const connect = connection.connect.bind(connection);
      // Zero bytes 4 to 12 of the handshake, which hold the client's last zxid.
      connection.connect = (packet, done) => connect(tree.isCutOff ? packet.slice().fill(0, 4, 12) : packet, done);
    },
  },
  {
    name: "event-means-lock",
    sentence: "a client lists the children again after its watch has fired (Hunt et al. 2010, §2.4)",
    breaks: ["lock"],
    settings: { recipes: 1, clients: 4 },
    scenarios: ["calm"],
    inClient(client) {
      client.listeners.push(({ type }) => {
        if (type === "notified") client["acquire"]();
      });
    },
  },
];
