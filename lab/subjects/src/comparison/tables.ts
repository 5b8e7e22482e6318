/**
 * Builds the tables that compare all protocols. Each comes below a sentence that states the conditions of the
 * measurement.
 */

import { markdownTable } from "../markdown.ts";
import { CLOCKS } from "./clocks.ts";
import { GOSSIP_MS } from "./gossip.ts";
import { growthOf } from "./growth.ts";
import { type Cost, type Measured, NODES, SEEDS } from "./measured.ts";
import { GEOGRAPHY, REGIONS } from "./regions.ts";

const NOT_MEASURED = "–";

export function costsText(protocols: readonly Measured[]): string {
  const rows = protocols.map(({ name, operation, cost }) => {
    const { messages, writes, delays } = cost(NODES);
    return [name, operation, trips(cost(NODES)), ...[messages, writes, delays.writes].map(number)];
  });
  const heading = ["protocol", "operation", "round trips", "messages", "writes", "in sequence"];
  const caption = `One operation among ${NODES} nodes. A round of SWIM is ${GOSSIP_MS} ms.`;
  return `${caption}\n\n${markdownTable(heading, rows)}`;
}

export function crashesText(protocols: readonly Measured[]): string {
  const rows = protocols.map((protocol) => {
    const { name, toleratedCrashes, published } = protocol;
    return [name, `${toleratedCrashes(NODES)}`, downtime(protocol), published];
  });
  const heading = ["protocol", "crashes", "downtime after a crash", "literature: tolerates"];
  const caption = `${NODES} nodes on a local network. The downtime is the median of ${SEEDS} runs.`;
  return `${caption}\n\n${markdownTable(heading, rows)}`;
}

/** Builds the table of latencies across regions. Protocols with identical values for an operation share a row. */
export function regionsText(protocols: readonly Measured[]): string {
  const names = new Map<string, readonly string[]>();
  for (const protocol of protocols) {
    for (const { operation, latency } of [protocol, ...protocol.reads]) {
      const { nearbyMs, distantMs, everywhereMs } = latency(NODES);
      const cells = [operation, ...[nearbyMs, distantMs, everywhereMs].map(milliseconds)].join("|");
      names.set(cells, [...(names.get(cells) ?? []), protocol.name]);
    }
  }
  const rows = Array.from(names, ([cells, same]) => [same.join(", ")].concat(cells.split("|")));
  const heading = ["protocol", "operation", "nearby client", "distant client", "time to reach all nodes"];
  return `${geographyText()}\n${markdownTable(heading, rows)}`;
}

export function geographyText(): string {
  const [home, second, away] = REGIONS;
  const trip = (from: number, to: number) => milliseconds(GEOGRAPHY.roundTripMs[from]![to]);
  return (
    `Latencies are for ${NODES} nodes that are spread over three regions. A round trip from ${home} takes ${trip(0, 1)} to ${second} and ` +
    `${trip(0, 2)} to ${away}; it takes ${trip(1, 2)} between these two, and ${trip(0, 0)} within a region. ` +
    `A disk write takes ${milliseconds(GEOGRAPHY.writeMs)}. ` +
    `The leader or coordinator is in ${home}. The **nearby** client is in the same region, and the **distant** client is in ${away}.\n`
  );
}

export function messagesText(protocols: readonly Measured[], sizes: readonly number[]): string {
  const rows = protocols.map(({ name, nodesMax, cost }) => {
    const known = [...new Set([NODES, ...sizes])].filter((nodes) => nodes <= nodesMax);
    const growth = growthOf(known.toSorted((a, b) => a - b).map((n) => [n, cost(n).messages]));
    const cells = sizes.map((nodes) => {
      if (nodes <= nodesMax) return number(cost(nodes).messages);
      return growth?.at === undefined ? NOT_MEASURED : `(${number(growth.at(nodes))})`;
    });
    return [name].concat(cells, growth?.text ?? NOT_MEASURED);
  });
  const caption =
    "Messages of one operation among n nodes. A number in parentheses is computed by the formula that fits all measured ones.";
  return `${caption}\n\n${markdownTable(["protocol", ...headingOf(sizes), "growth"], rows)}`;
}

export function bytesText(protocols: readonly Measured[], sizes: readonly number[]): string {
  const rows = protocols
    .filter(({ cost }) => cost(NODES).messageBytes !== undefined)
    .map(({ name, nodesMax, cost }) =>
      [name].concat(sizes.map((n) => number(n <= nodesMax ? cost(n).messageBytes : undefined))),
    );
  const caption = "Mean length of a message in bytes, without data of clients.";
  return `${caption}\n\n${markdownTable(["protocol", ...headingOf(sizes)], rows)}`;
}

export function clocksText(sizes: readonly number[]): string {
  const rows = CLOCKS.map(({ name, stampBytes }) => [name].concat(sizes.map(stampBytes).map(number)));
  const caption = "Length of a stamp in bytes, when all nodes have had events.";
  return `${caption}\n\n${markdownTable(["clock", ...headingOf(sizes)], rows)}`;
}

export function downtime({ downtimeMs }: Measured): string {
  const ms = downtimeMs(NODES);
  return ms === Infinity ? "until its restart" : `${(ms / 1000).toFixed(1)} s`;
}

export function milliseconds(ms: number | undefined): string {
  return ms === undefined ? NOT_MEASURED : `${number(ms)} ms`;
}

function headingOf(sizes: readonly number[]): readonly string[] {
  return sizes.map((nodes) => `${number(nodes)} nodes`);
}

function trips({ delays, rounds }: Cost): string {
  if (rounds === undefined) return `${delays.messages / 2}`;
  return `${rounds} ${rounds === 1 ? "round" : "rounds"}`;
}

function number(value: number | undefined): string {
  return value === undefined ? NOT_MEASURED : Math.round(value).toLocaleString("en");
}
