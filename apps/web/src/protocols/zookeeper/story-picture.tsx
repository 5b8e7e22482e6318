/** Draws ZooKeeper's story: the tree of znodes, and the workers whose sessions own and watch them. */

import { Bot, Check, Eye, Folder, HeartPulse, Hourglass, Lock, Server, X } from "lucide";

import type { Point } from "../../stage/shapes.tsx";
import {
  type Figure,
  fitted,
  Icon,
  moved,
  ownerTone,
  Panel,
  scenery,
  type Sketch,
  Stroke,
  type Tone,
  Words,
} from "../../stories/figure.tsx";
import { lineUp } from "../../stories/line-up.tsx";
import { sign } from "../../stories/sketches.tsx";
import { lastUp, type Moment, valueOf } from "../../stories/story.ts";
import { type Client, clientsOf } from "./client-history.ts";
import type { ServerView, Znode } from "./view.ts";

const FOLDERS = ["/members", "/lock"];
const FOLDER = { width: 104, height: 30 };

/** Returns a znode's last name, with a sequence number such as `A-0000000001` shortened to `A-1`. */
export function shortName(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1).replace(/-0+(?=\d)/, "-");
}

export function childrenOf(znodes: readonly Znode[], folder: string): readonly Znode[] {
  return znodes.filter(({ path }) => path.startsWith(`${folder}/`));
}

/** Draws one server as a frame around its tree, above the row of workers. */
export function drawTree(moment: Moment<ServerView>): readonly Figure[] {
  const { frame, beat, cards, isAbout } = moment;
  const { znodes, watches } = frame.node("n1").view!;
  const clients = clientsOf(frame);
  const workers = lineUp(
    { ...moment, cards: new Map([...cards].filter(([id]) => id !== "n1")) },
    {
      belongings: (id, _card, room) =>
        belongingsOf(
          moment,
          clients.find(({ name }) => name === id)!,
          room,
        ),
    },
  );
  const width = Math.min(moment.width, 720);
  const tree = treeOf(moment, znodes, width);
  const eye = isAbout("watch") ? 104 : 28;
  const shownWatches = beat.hidden.has("watches") ? [] : watches;
  const height = Math.max(...tree.map((each) => each.y + each.height / 2)) + (shownWatches.length > 0 ? eye + 30 : 14);
  const bottom = Math.min(0, ...workers.map((each) => each.y - each.height / 2)) - (beat.trips.length > 0 ? 84 : 40);
  const placed = tree.map((each) => moved(each, 0, bottom - height));
  const sessions = clients.flatMap(({ name, session, isExpired, isPaused }, i) => {
    const worker = workers.find(({ key }) => key === name);
    if (worker === undefined || session === 0 || isExpired) return [];
    const { x } = worker;
    const cable = <Stroke path={`M${x} ${bottom}V0`} tone={ownerTone(i)} width={5} isDashed={isPaused} />;
    const isBusy = beat.trips.some(({ from, to }) => from === name || to === name);
    const watched = shownWatches
      .filter((watch) => watch.session === session)
      .flatMap(({ path }) => placed.filter(({ key }) => key === path));
    const line = scenery(`${name} session`, { x, y: bottom }, { x, y: 0 }, <g opacity={isBusy ? 0.25 : 1}>{cable}</g>);
    return watched.flatMap((znode) => watchOf(name, { x, y: bottom }, znode, eye, ownerTone(i))).concat(line);
  });
  const art = <Panel width={width} height={height} radius={16} tone="quiet" />;
  const server = { key: "n1", name: "frame", x: 0, y: bottom - height / 2, width, height, art, isScenery: true };
  return [server, ...sessions, ...placed, ...workers];
}

function belongingsOf(moment: Moment<ServerView>, client: Client, room: number): readonly (Sketch | false)[] {
  const { frame, isAbout } = moment;
  if (isAbout("session")) {
    const fact = { name: "session", label: "session", value: "open", icon: HeartPulse, tone: "good" } as const;
    return [client.session !== 0 && sign(moment, fact, room)];
  }
  if (!isAbout("number") || client.lock !== "held") return [];
  // A worker still knows the number of a znode that has vanished, so look for it in the earlier trees too.
  const locks = frame.statesOf("n1", 0).flatMap(({ value }) => childrenOf(value.view?.znodes ?? [], "/lock"));
  const numberOf = ({ path }: Znode): number => Number(shortName(path).split("-")[1]);
  const own = numberOf(locks.findLast(({ owner }) => owner === client.session)!);
  const isHighest = own === Math.max(...locks.map(numberOf));
  const verdict = isHighest
    ? ({ label: "accept", icon: Check, tone: "good" } as const)
    : ({ label: "refuse", icon: X, tone: "bad" } as const);
  return [sign(moment, { name: "number", value: `write #${own}`, ...verdict }, room)];
}

/** Lays out the server's name, the root, the folders and their znodes, from y = 0 downwards. */
function treeOf(moment: Moment<ServerView>, znodes: readonly Znode[], width: number): readonly Figure[] {
  const { frame, beat, isWide, isAbout } = moment;
  const title = titleOf(isAbout("server"));
  const root = { key: "/", ...folder("/", 56), x: 0, y: isAbout("server") ? title.height + 44 : 30 };
  const place = isAbout("server") ? { x: 0, y: title.height / 2 + 14 } : { x: (title.width - width) / 2 + 10, y: 24 };
  const shown = FOLDERS.filter((name) => !beat.hidden.has(name) && znodes.some(({ path }) => path === name));
  const branches = shown.map((name) => {
    const leaf = (isAbout(name) ? 72 : FOLDERS.some(isAbout) ? 32 : 42) * (isWide && isAbout(name) ? 1.4 : 1);
    const children = childrenOf(znodes, name);
    const pitch = leaf + (isWide ? 24 : 4);
    return { name, leaf, children, pitch, room: Math.max(FOLDER.width + 4, children.length * pitch) };
  });
  const spare = (width - branches.reduce((sum, { room }) => sum + room, 0)) / (branches.length + 1);
  let left = spare - width / 2;
  const below = branches.flatMap(({ name, leaf, children, pitch, room }) => {
    const parent = { key: name, ...folder(name, FOLDER.width), x: left + room / 2, y: root.y + 58 };
    left += room + spare;
    const leaves = children.map((znode, i): Figure => {
      const owner = clientsOf(frame).findIndex(({ session }) => session === znode.owner);
      const icon = name === "/members" ? Bot : i === 0 ? Lock : Hourglass;
      const sketch = file(name, shortName(znode.path), icon, leaf, ownerTone(owner));
      return {
        key: znode.path,
        ...sketch,
        x: parent.x + (i - (children.length - 1) / 2) * pitch,
        y: parent.y + 46 + sketch.height / 2,
      };
    });
    return leaves.flatMap((each) => [edge(parent, each), each]).concat(edge(root, parent), parent);
  });
  return [{ key: "server", ...title, ...place }, root, ...below];
}

function titleOf(isLarge: boolean): Sketch {
  const art = isLarge ? (
    <>
      <Icon icon={Server} y={-16} size={124} />
      <Words text="ZooKeeper" y={64} size={24} isBold />
    </>
  ) : (
    <>
      <Icon icon={Server} x={-48} size={20} />
      <Words text="ZooKeeper" x={-34} size={14} anchor="start" isBold />
    </>
  );
  return { name: "server", ...(isLarge ? { width: 160, height: 160 } : { width: 120, height: 22 }), art };
}

function folder(name: string, width: number): Sketch {
  const art = (
    <>
      <Panel width={width} height={FOLDER.height} radius={7} />
      <Icon icon={Folder} x={14 - width / 2} size={17} />
      <Words text={name} x={11} />
    </>
  );
  return { name: "folder", width, height: FOLDER.height, art };
}

/** Draws a znode as a sheet of paper with a folded corner. */
function file(name: string, text: string, icon: typeof Lock, width: number, tone: Tone): Sketch {
  const [height, fold] = [Math.max(46, 1.25 * width), 0.24 * width];
  const outline = `M${-width / 2} ${-height / 2}h${width - fold}l${fold} ${fold}V${height / 2}h${-width}z`;
  const art = (
    <>
      <path class="tile" data-tone={tone} d={outline} />
      <Icon icon={icon} y={-0.16 * height} size={0.5 * width} tone={tone} />
      <Words text={text} y={0.27 * height} size={fitted(text, width - 8, 0.34 * width)} isBold />
    </>
  );
  return { name, width, height, art };
}

function edge(parent: Figure, child: Figure): Figure {
  const from = { x: parent.x, y: parent.y + parent.height / 2 };
  const to = { x: child.x, y: child.y - child.height / 2 };
  return scenery(`edge ${child.key}`, from, to, <Stroke path={curveOf(from, to)} tone="plain" />);
}

function curveOf(from: Point, to: Point): string {
  const y = (from.y + to.y) / 2;
  return `M${from.x} ${from.y}C${from.x} ${y} ${to.x} ${y} ${to.x} ${to.y}`;
}

/** Draws a watch as an eye below its znode, on a line from the watcher's session. */
function watchOf(name: string, from: Point, znode: Figure, size: number, tone: Tone): readonly Figure[] {
  const eye = { x: znode.x, y: znode.y + znode.height / 2 + 3 + size / 2 };
  const to = { x: eye.x, y: eye.y + 0.3 * size };
  const art = <Icon icon={Eye} size={size} tone={tone} isFilled />;
  return [
    scenery(`${name} watch line`, from, to, <Stroke path={curveOf(from, to)} tone={tone} isDashed />),
    { key: `${name} watch`, name: "watch", ...eye, width: size, height: size, art },
  ];
}

/** Draws several servers, each with its own copy of the tree. */
export function drawEnsemble(moment: Moment<ServerView>): readonly Figure[] {
  const { frame, cards, isAbout } = moment;
  return lineUp(moment, {
    over: (id) => valueOf(cards.get(id)!, "connected to"),
    belongings(id, _card, room) {
      if (!frame.nodes.some((node) => node.id === id)) return [];
      return [copyOf(lastUp(frame, id).node(id).view!.znodes, isAbout("tree") ? Math.min(room, 190) : undefined)];
    },
  });
}

/** Draws a whole tree in one column. Without a `room` it is a miniature, which has no names. */
function copyOf(znodes: readonly Znode[], room: number | undefined): Sketch {
  const [width, height, icon] = room === undefined ? [64, 64, 15] : [room, 184, 24];
  const [root, middle] = [icon / 2 + 2 - height / 2, room === undefined ? -2 : -28];
  const branches = FOLDERS.filter((name) => znodes.some(({ path }) => path === name)).map((name, i) => {
    const x = (i - 0.47) * 0.5 * width;
    const [child] = childrenOf(znodes, name);
    const leaf =
      child && file(name, shortName(child.path), name === "/lock" ? Lock : Bot, Math.min(52, 0.4 * width), "first");
    const top = middle + (room === undefined ? icon / 2 : 34);
    const y = room === undefined ? 24 : height / 2 - (leaf?.height ?? 0) / 2 - 2;
    return (
      <g key={name}>
        <Stroke path={curveOf({ x: 0, y: root + icon / 2 }, { x, y: middle - icon / 2 })} tone="plain" width={1.5} />
        <Icon icon={Folder} x={x} y={middle} size={icon} />
        {room !== undefined && <Words text={name.slice(1)} x={x} y={middle + 22} />}
        {leaf && <Stroke path={`M${x} ${top}V${y}`} tone="plain" width={1.5} />}
        {leaf && (
          <g transform={`translate(${x} ${y})`}>
            {room === undefined ? <Panel width={13} height={15} radius={2} tone="first" /> : leaf.art}
          </g>
        )}
      </g>
    );
  });
  const art = (
    <>
      <Icon icon={Folder} y={root} size={icon} />
      {branches}
    </>
  );
  return { name: "tree", width, height, art };
}
