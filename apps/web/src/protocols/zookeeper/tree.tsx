/**
 * Draws the znode tree from the root downwards, as in figure 1 of the ZooKeeper paper. Lines connect znodes to the
 * sessions that own or watch them.
 */

import type { ComponentChildren } from "preact";

import type { Point } from "../../stage/shapes.tsx";
import { tintOf } from "../log/tint.ts";
import { hex, type Watch, type Znode } from "./view.ts";

interface TreeProps {
  readonly label: string;
  readonly znodes: readonly Znode[];
  readonly watches: readonly Watch[];
  /** The ids of the sessions whose cards stand in equally wide columns below the tree. */
  readonly sessions: readonly number[];
  /** The number of levels below the root. */
  readonly depth: number;
  readonly width: number;
  readonly height: number;
}

interface Placed extends Point {
  readonly path: string;
  /** The znode at this path, or undefined if the path is watched but does not exist. */
  readonly znode: Znode | undefined;
  readonly text: string;
  readonly width: number;
}

const ROOT: Znode = { path: "/", owner: 0, version: 0 };
const HALF = 13;
const CHARACTER = 7.3;

export function Tree(props: TreeProps): ComponentChildren {
  const { label, watches, sessions, width, height } = props;
  const placed = place(props);
  const at = (path: string): Placed => placed.find((each) => each.path === path)!;
  const tint = (session: number): string => tintOf(sessions.indexOf(session) + 1);
  /** Returns the SVG path from the top of a session's card up to the bottom of a znode. */
  const line = (session: number, to: Point, shift: number): string => {
    const x = ((sessions.indexOf(session) + 0.5) * width) / sessions.length + shift;
    const [toX, toY] = [to.x + shift, to.y + HALF];
    const middle = (toY + height) / 2;
    return `M${x} ${height}C${x} ${middle} ${toX} ${middle} ${toX} ${toY}`;
  };
  const shownWatches = watches.filter(({ session }) => sessions.includes(session));
  return (
    <svg viewBox={`0 0 ${width} ${height}`} role="img" aria-label={`${label}: ${description(props)}`}>
      <text class="caption" y={HALF + 5}>
        {label}
      </text>
      {placed.slice(1).map(({ path, x, y, znode }) => {
        const parent = at(parentOf(path));
        return znode && <path key={path} class="edge" d={`M${parent.x} ${parent.y + HALF}L${x} ${y - HALF}`} />;
      })}
      {placed.map((each) => {
        const owner = each.znode?.owner ?? 0;
        if (owner === 0 || !sessions.includes(owner)) return null;
        return <path key={`owner ${each.path}`} class={`owns ${tint(owner)}`} d={line(owner, each, 0)} />;
      })}
      {shownWatches.map(({ session, path }, i) => {
        const to = at(path);
        return (
          <g key={i} class={`watch ${tint(session)}`}>
            <path d={line(session, to, 14)} />
            <path class="head" d={`M${to.x + 14} ${to.y + HALF}l5 10h-10z`} />
          </g>
        );
      })}
      {placed.map(({ path, x, y, znode, text, width: wide }) => {
        const kind = znode && (znode.owner === 0 ? "persistent" : `ephemeral ${tint(znode.owner)}`);
        return (
          <g key={`znode ${path}`} class={`znode ${kind ?? "absent"}`} data-path={path}>
            <title>{path}</title>
            <rect x={x - wide / 2} y={y - HALF} width={wide} height={2 * HALF} rx={znode?.owner ? HALF : 4} />
            <text x={x} y={y + 4.5}>
              {text}
            </text>
          </g>
        );
      })}
    </svg>
  );
}

/**
 * Positions the znodes, starting with the root. Each leaf gets an equally wide column, and a parent is centred above
 * its children.
 */
function place({ znodes, watches, depth, width, height }: TreeProps): readonly Placed[] {
  const byPath = new Map([ROOT, ...znodes].map((znode) => [znode.path, znode]));
  const paths = [...new Set([...byPath.keys(), ...watches.map(({ path }) => path).toSorted()])].slice(1);
  const childrenOf = (path: string): string[] => paths.filter((each) => parentOf(each) === path);
  const leaves = (path: string): number => {
    return childrenOf(path).reduce((sum, child) => sum + leaves(child), 0) || 1;
  };
  const column = Math.min(150, width / leaves("/"));
  const levelHeight = (height - 2 * HALF) / (depth + 1);
  const below = (path: string, left: number, level: number): Placed[] => {
    const znode = byPath.get(path);
    const room = leaves(path) * column;
    const text = nameOf(path, znode, room);
    const y = HALF + 1 + level * levelHeight;
    const own = { path, znode, text, x: left + room / 2, y, width: Math.max(36, text.length * CHARACTER + 14) };
    let next = left;
    const children = childrenOf(path).flatMap((child) => {
      const start = next;
      next += leaves(child) * column;
      return below(child, start, level + 1);
    });
    return [own, ...children];
  };
  return below("/", (width - leaves("/") * column) / 2, 0);
}

/** Returns a znode's label. If space is short, the leading zeros of a sequence number are left out. */
function nameOf(path: string, znode: Znode | undefined, room: number): string {
  const name = path.slice(path.lastIndexOf("/") + 1) || "/";
  if (znode === undefined) return `no ${name}`;
  if (znode.version > 0) return `${name} v${znode.version}`;
  return name.length * CHARACTER + 18 < room ? name : name.replace(/0+(?=\d)/, "…");
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/")) || "/";
}

function description({ znodes, watches }: TreeProps): string {
  return [
    ...znodes.map(({ path, owner }) => (owner === 0 ? path : `${path}, ephemeral, of ${hex(owner)}`)),
    ...watches.map(({ session, path }) => `${hex(session)} watches ${path}`),
  ].join("; ");
}
