/**
 * Draws the story of vector clocks: a space-time diagram of the events so far, and a close-up of the values or the
 * stamps that the step is about.
 */

import { type Copy, type Event, isSame, type Write } from "@quorate/subjects/vector-clocks";
import { Clock, Mail, Server, X } from "lucide";

import { shaft } from "../../stories/arrows.tsx";
import {
  between,
  type Figure,
  Head,
  Icon,
  moved,
  ownerTone,
  Panel,
  scenery,
  type Sketch,
  Stroke,
  Words,
} from "../../stories/figure.tsx";
import { brace } from "../../stories/line-up.tsx";
import { dishIn, plate, sign } from "../../stories/sketches.tsx";
import type { Moment } from "../../stories/story.ts";
import { TRAVEL_MS } from "../../stories/trips.ts";
import { History, type Point } from "./history.ts";
import { type Column, table } from "./story-table.tsx";

/** How the servers settle conflicts in a scene. */
type Rule = "timestamps" | "vectors";

/** The width of the diagram. On a narrow screen the close-up is below it, and on a wide one beside it. */
const DIAGRAM = 360;

export function draw(moment: Moment<Copy>, rule: Rule): readonly Figure[] {
  const { width, isAbout } = moment;
  const isBeside = width >= 2 * DIAGRAM;
  const room = isBeside ? width - DIAGRAM - 24 : Math.min(width, 440);
  const hasValues = isAbout("lunch") || isAbout("timestamp");
  const closeUp = hasValues ? values(moment, rule, room) : [{ key: "stamps", x: 0, y: 0, ...stamps(moment, room) }];
  const drawn = diagram(moment, rule, isBeside ? DIAGRAM : width, isBeside ? 170 : 96);
  const [x, y] = isBeside ? [(width - room) / 2, 0] : [0, drawn.height / 2 + 146];
  return [moved(drawn, (drawn.width - width) / 2, 0), ...closeUp.map((figure) => moved(figure, x, y))];
}

function eventsOf({ frame }: Moment<Copy>): readonly Event[] {
  return History.of(frame).flatMap(({ event }) => event ?? []);
}

function countsOf({ frame }: Moment, event: Event | undefined): readonly number[] {
  return frame.nodes.map(({ id }) => event?.stamp.get(id) ?? 0);
}

/** Draws a line for each server, with its events from left to right, and the messages between the lines. */
function diagram(moment: Moment<Copy>, rule: Rule, width: number, distance: number): Figure {
  const { frame, beat, clockMs } = moment;
  // The places come from the whole run, so that an event stays where it is when later ones are added.
  const all = History.of(frame.at(Infinity));
  const count = History.of(frame).length;
  const [left, right] = [38 - width / 2, width / 2 - 4];
  const lanes = frame.nodes.map(({ id }) => id).filter((id) => moment.cards.has(id));
  const yOf = (id: string): number => (lanes.indexOf(id) - (lanes.length - 1) / 2) * distance;
  const column = (right - 8 - left) / all.length;
  const at = ({ index, node }: Point) => ({ x: left + (index + 0.5) * column, y: yOf(node) });
  const nowMs = Math.min(clockMs, Math.max(beat.toMs, ...beat.trips.map(({ arrivesMs }) => arrivesMs)));
  const messages = all.slice(0, count).map((point) => {
    const { event, flight } = point;
    if (event?.type !== "send" || flight === undefined || nowMs <= flight.sentMs) return undefined;
    const part = Math.min(1, (nowMs - flight.sentMs) / (flight.durationMs ?? TRAVEL_MS));
    const receipt = all.find(({ cause }) => cause === point);
    const goal = receipt ? at(receipt) : { x: at(point).x + column, y: yOf(event.to) };
    const tip = between(at(point), goal, part * (receipt ? 0.92 : 0.6));
    return <g key={point.index}>{shaft([at(point), tip], receipt === undefined, part)}</g>;
  });
  const reach = yOf(lanes.at(-1)!);
  const art = (
    <>
      {lanes.map((id, i) => (
        <g key={id} transform={`translate(0 ${yOf(id)})`}>
          <Stroke path={`M${left} 0H${right}`} tone={ownerTone(i)} width={2.5} />
          <Head from={{ x: left, y: 0 }} to={{ x: right, y: 0 }} tone={ownerTone(i)} />
          <Icon icon={Server} x={left - 20} size={28} tone={ownerTone(i)} />
          <Words text={id} x={left - 20} y={25} size={15} tone={ownerTone(i)} isBold />
        </g>
      ))}
      <Words text="time" x={right} y={reach + (lanes.length > 1 ? 56 : 20)} anchor="end" tone="quiet" />
      {messages}
      {all.slice(0, count).map((point) => (
        <g key={point.index} transform={`translate(${at(point).x} ${at(point).y})`}>
          {mark(moment, rule, point.event!, lanes.indexOf(point.node))}
        </g>
      ))}
    </>
  );
  return scenery("diagram", { x: -width / 2, y: -reach - 66 }, { x: width / 2, y: reach + 66 }, art);
}

/** Draws an event. Its stamp and its author go on the outer side of its line, where no message passes. */
function mark(moment: Moment<Copy>, rule: Rule, event: Event, lane: number): Sketch["art"] {
  const { beat, isAbout } = moment;
  const [side, tone] = [lane === 0 ? -1 : 1, ownerTone(lane)];
  const dish = event.type === "write" ? event.value : undefined;
  const requests = beat.scene.steps.flatMap((step) => step.do ?? []).filter((each) => typeof each !== "string");
  const author = requests.find(({ what }) => dish !== undefined && what.includes(dish))?.client;
  const hasTime = rule === "timestamps" && dish !== undefined && !beat.hidden.has("written at");
  const isSubject = dish !== undefined && isAbout(dish);
  return (
    <g class="appears">
      <Panel width={dish ? 34 : 11} radius={17} tone={tone} look={dish && !isSubject ? undefined : "solid"} />
      {dish && <Icon icon={dishIn(dish)!} size={21} tone={isSubject ? "inverse" : tone} />}
      {hasTime && <Words text={`${event.wallMs} ms`} y={31 * side} />}
      {rule === "vectors" &&
        countsOf(moment, event).map((count, i) => (
          <g key={i} transform={`translate(${15 * i - 7.5} ${32 * side})`}>
            <Panel width={14} height={20} radius={3} tone={ownerTone(i)} />
            <Words text={count} isBold />
          </g>
        ))}
      {author && <Words text={author} y={(hasTime || rule === "vectors" ? 54 : 32) * side} size={14} isBold />}
    </g>
  );
}

/** Draws what each server keeps, and the writes that no server has kept if the step is about those. */
function values(moment: Moment<Copy>, rule: Rule, room: number): readonly Figure[] {
  const { frame, cards, beat, isAbout } = moment;
  const events = eventsOf(moment);
  const groups = frame.nodes
    .filter(({ id }) => cards.has(id))
    .map(({ id, view }, i) => {
      const writes: readonly (Write | undefined)[] = rule === "vectors" ? view!.siblings.values : [view!.latest];
      return { label: `${id} keeps${writes.length > 1 ? " both" : ""}`, tone: ownerTone(i), writes };
    });
  const lost = events.flatMap((event) => {
    const isKept = groups.some(({ writes }) => writes.some((write) => write && isSame(write, event)));
    return event.type === "write" && !isKept ? [event] : [];
  });
  if (isAbout("lost") && lost.length > 0) groups.push({ label: "lost", tone: "bad", writes: lost });
  const count = groups.flatMap(({ writes }) => writes).length;
  const pitch = room / count;
  const diameter = Math.min(210, pitch - 10);
  const sketchOf = (write: Write | undefined, tone: (typeof groups)[number]["tone"]): Sketch => {
    const time = write && !beat.hidden.has("written at") ? `${write.wallMs} ms` : undefined;
    if (isAbout("timestamp") && write) {
      return sign(moment, { name: "timestamp", label: `${write.value} at`, value: time!, icon: Clock, tone }, diameter);
    }
    const stamp = countsOf(moment, write && events.find((event) => isSame(event, write)));
    const note = rule === "vectors" ? `[${stamp.join(", ")}]` : (time ?? "lunch");
    const badge = tone === "bad" ? X : undefined;
    return plate({ name: "lunch", dish: write?.value, note, tone, badge }, isAbout("lunch") ? diameter : 96);
  };
  let left = -room / 2;
  return groups.flatMap(({ label, tone, writes }) => {
    const start = left;
    left += writes.length * pitch;
    const plates = writes.map((write, i): Figure => ({
      key: `${label} ${i}`,
      x: start + (i + 0.5) * pitch,
      y: -16,
      ...sketchOf(write, tone),
    }));
    const inset = (pitch - diameter) / 2;
    return plates.concat(brace(start + inset, left - inset, diameter / 2, label, tone));
  });
}

/**
 * Draws the vectors that the step is about side by side: the servers' clocks, a merge, or the stamps of some writes.
 */
function stamps(moment: Moment<Copy>, room: number): Sketch {
  const { frame, beat, isAbout } = moment;
  const events = eventsOf(moment);
  const rows = frame.nodes.map(({ id }) => id);
  const receipt = History.of(frame.at(beat.toMs)).findLast(({ cause }) => cause !== undefined);
  if (isAbout("merge") && receipt !== undefined) {
    const before = events.findLast(({ node, number }) => node === receipt.node && number < receipt.event!.number);
    const [sent, own] = [countsOf(moment, receipt.cause!.event), countsOf(moment, before)];
    const columns: Column[] = [
      { title: "message", icon: Mail, counts: sent, strong: sent.map((count, i) => count > own[i]!) },
      { title: `${receipt.node} had`, icon: Server, counts: own, strong: own.map((count, i) => count > sent[i]!) },
      { title: "larger", counts: sent.map((count, i) => Math.max(count, own[i]!)), signs: ["→", "→"] },
      {
        title: `${receipt.node} has`,
        icon: Server,
        counts: countsOf(moment, receipt.event),
        signs: rows.map((id) => (id === receipt.node ? "+1" : "=")),
      },
    ];
    return table("merge", rows, columns, room);
  }
  if (isAbout("clocks")) {
    const columns = rows.map((id) => {
      return {
        title: `${id}'s clock`,
        icon: Server,
        counts: countsOf(
          moment,
          events.findLast(({ node }) => node === id),
        ),
      };
    });
    return table("clocks", rows, columns, room);
  }
  const writes = beat.step.about.split(" ").flatMap((dish) => {
    return events.flatMap((event) => (event.type === "write" && event.value === dish ? [event] : []));
  });
  const counts = writes.map((write) => countsOf(moment, write));
  const isCompared = isAbout("compared") && writes.length > 1;
  const columns = writes.map(({ value }, at): Column => {
    const column = { title: writes.length > 2 ? value : `${value}'s stamp`, icon: dishIn(value)!, counts: counts[at]! };
    if (!isCompared) return column;
    const strong = counts[at]!.map((count, i) => counts.every((other) => other[i]! <= count));
    const signs = counts[at - 1]?.map((count, i) => "<=>"[1 + Math.sign(count - counts[at]![i]!)]!);
    return { ...column, strong, ...(signs && { signs }) };
  });
  return table("stamps", rows, columns, room, isCompared ? verdictOf(writes) : undefined);
}

function verdictOf(writes: readonly (Event & { readonly value: string })[]): string {
  const latest = writes.find(({ stamp }) => writes.every((other) => stamp.includes(other.stamp)));
  if (latest === undefined) return "concurrent";
  const earlier = writes.filter((write) => write !== latest).map(({ value }) => value);
  return earlier.length > 1 ? `${latest.value} replaces both` : `${earlier[0]} happened before ${latest.value}`;
}
