/** Output of `quorate up`: lines for people, or JSON lines for programs. */

import { unreachable } from "@quorate/kernel";
import type { Addresses } from "@quorate/server";
import { version } from "@quorate/server/settings";

import { table } from "../terminal/table.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { counted, duration, timeOfDay } from "../terminal/units.ts";

interface ServingNode {
  readonly name: string;
  readonly pid: number;
  readonly addresses: Addresses;
}

export type UpEvent =
  /** All nodes serve and each service has elected a leader. */
  | {
      readonly event: "ready";
      readonly nodes: readonly ServingNode[];
      /** Leader of each group. */
      readonly leaders: ReadonlyMap<string, string>;
    }
  | {
      readonly event: "exited";
      readonly name: string;
      readonly pid: number;
      readonly status: number | null;
      readonly signal: string | null;
      readonly reason: string | undefined;
      /** Delay until the node is restarted, or undefined if it will not be. */
      readonly restartInMs: number | undefined;
    }
  | { readonly event: "restarted"; readonly name: string; readonly pid: number }
  | { readonly event: "leader"; readonly group: string; readonly leader: string; readonly term: number }
  /** Startup is taking long, and the named nodes are not ready yet. */
  | { readonly event: "waiting"; readonly names: readonly string[]; readonly logs: readonly string[] }
  | { readonly event: "stopping" }
  | { readonly event: "stopped" };

export type EventPrinter = (event: UpEvent) => void;

export function jsonPrinter(terminal: Terminal): EventPrinter {
  return (event) => {
    if (event.event === "ready") {
      const nodes = event.nodes.map(({ name, pid, addresses }) => ({ name, pid, ...addresses }));
      terminal.write(`${JSON.stringify({ event: "ready", nodes })}\n`);
    } else {
      terminal.write(`${JSON.stringify({ time: new Date().toISOString(), ...event })}\n`);
    }
  };
}

/** Facts that the startup summary needs but the events do not carry. */
export interface Setup {
  readonly dataDir: string;
  /** The CA certificate file that clients must trust, or undefined without TLS. */
  readonly authority: string | undefined;
}

export function textPrinter(terminal: Terminal, setup: Setup): EventPrinter {
  const { paint } = terminal;
  return (event) => {
    if (event.event === "ready") {
      terminal.write(summary(event.nodes, event.leaders, setup, paint));
      return;
    }
    const time = paint("dim", timeOfDay(new Date()));
    terminal.write(`${time}  ${describe(event, paint)}\n`);
  };
}

function summary(
  nodes: readonly ServingNode[],
  leaders: ReadonlyMap<string, string>,
  { dataDir, authority }: Setup,
  paint: Terminal["paint"],
): string {
  const scheme = authority === undefined ? "http" : "https";
  const first = nodes[0]!.addresses;
  const services = Object.keys(first).filter((name) => name !== "http" && !name.endsWith("peer"));
  const role = leaders.size === 0 ? [] : ["LEADER OF"];
  const columns = ["NODE", "PID", "HTTP", ...services.map((name) => name.toUpperCase()), ...role];
  const rows = nodes.map(({ name, pid, addresses }) => {
    // Each service elects its own leader, so several nodes can lead at once.
    const led = [...leaders].flatMap(([group, leader]) => (leader === name ? [group] : []));
    return [
      name,
      String(pid),
      `${scheme}://${addresses["http"] ?? ""}`,
      ...services.map((service) => addresses[service] ?? ""),
      ...role.map(() => {
        return led.length > 0 ? ({ text: led.join(", "), colour: "green" } as const) : "-";
      }),
    ];
  });
  const heading = `Quorate ${version()}: ${counted(nodes.length, "node")}, data in ${dataDir}`;
  const listed = table(
    columns.map((title) => ({ title, align: title === "PID" ? "right" : "left" })),
    rows,
    paint,
  );
  return `${paint("bold", heading)}\n\n${listed}\n${nextSteps(nodes, scheme, authority)}\n`;
}

function nextSteps(nodes: readonly ServingNode[], scheme: string, authority: string | undefined): string {
  const { http = "", etcd, ethereum } = nodes[0]!.addresses;
  const trust = authority === undefined ? "" : ` --cacert ${authority}`;
  const lines = [`Status page     ${scheme}://${http}/`, `The lab         ${scheme}://${http}/lab/`];
  if (etcd !== undefined) {
    const endpoints = nodes.map(({ addresses }) => addresses["etcd"] ?? "");
    const prefix = authority === undefined ? "" : "https://";
    const list = endpoints.map((endpoint) => prefix + endpoint).join(",");
    const where = etcd.endsWith(":7502") ? "" : ` --endpoints ${list}`;
    lines.push(`Write a key     npx quorate kv put greeting hello${where}${trust}`);
    lines.push(`or with etcdctl etcdctl --endpoints ${list}${trust} put greeting hello`);
  }
  if (ethereum !== undefined) lines.push(`Ethereum node   ${scheme}://${ethereum}`);
  return `${lines.join("\n")}\nPress Ctrl-C to stop.\n`;
}

function describe(event: Exclude<UpEvent, { event: "ready" }>, paint: Terminal["paint"]): string {
  switch (event.event) {
    case "exited": {
      const { name, status, signal, reason, restartInMs } = event;
      const how = signal === null ? `exited with status ${status ?? "?"}` : `was killed by ${signal}`;
      const why = reason === undefined ? "" : `: ${reason}`;
      const next = restartInMs === undefined ? "not restarted" : `restart in ${duration(restartInMs)}`;
      return `${paint("red", `${name} ${how}`)}${why}; ${next}`;
    }
    case "restarted":
      return `${paint("green", `${event.name} serves again`)}, pid ${event.pid}`;
    case "leader":
      return `${paint("cyan", `${event.leader} leads ${event.group}`)}, term ${event.term}`;
    case "waiting":
      return `still waiting for ${event.names.join(", ")}; see ${event.logs.join(", ")}`;
    case "stopping":
      return "stopping; press Ctrl-C again to kill the nodes";
    case "stopped":
      return "stopped";
    default:
      return unreachable(event);
  }
}
