/**
 * The ZooKeeper picture: the servers, one server's znode tree, and the sessions with their ephemeral znodes and
 * watches.
 */

import type { NodeId } from "@quorate/kernel";
import type { ComponentChildren } from "preact";

import type { Frame, FrameNode } from "../../play/frame.ts";
import { NodeButton } from "../../stage/node-button.tsx";
import type { StageProps } from "../display.ts";
import { clientsOf } from "./client-history.ts";
import { ClientCard, SessionCard } from "./sessions.tsx";
import { Tree } from "./tree.tsx";
import { hex, type ServerView, shownServer } from "./view.ts";

/**
 * The height in pixels of everything around the tree: the servers, the session cards without their buttons, and the
 * legend. It must match the style sheet.
 */
const AROUND = 140;
const BUTTONS = 36;
const MIN_TREE = 120;
const MIN_CARD = 110;

export function ZooKeeperPicture(props: StageProps): ComponentChildren {
  const { width, height, selected, onAsk } = props;
  const frame = props.frame as Frame<ServerView>; // Safe: the page passes only this display's frames.
  const server = shownServer(frame, selected);
  const { znodes = [], sessions = [] } = server?.view ?? {};
  const watches = frame.nodes.flatMap(({ view }) => view?.watches ?? []);
  const clients = clientsOf(frame);
  const hasClients = clients.length > 0;
  const columns = hasClients
    ? clients.map(({ session }) => session)
    : busiest({ znodes, sessions, watches }, Math.floor(width / MIN_CARD));
  const around = AROUND + (hasClients && onAsk ? BUTTONS : 0);
  const more = hasClients ? 0 : sessions.length - columns.length;
  return (
    <div class="zookeeper">
      <div class="servers" role="group" aria-label="Servers">
        {frame.nodes.map((node) => (
          <ServerChip key={node.id} {...props} node={node} />
        ))}
      </div>
      <Tree
        label={server === undefined ? "No server runs" : `Tree at ${server.id}`}
        znodes={znodes}
        watches={watches.filter(({ path }) => !hasClients || znodes.some((each) => each.path === path))}
        sessions={columns}
        depth={hasClients ? 2 : 1}
        width={width}
        height={Math.max(MIN_TREE, height - around)}
      />
      <ol class="sessions" aria-label="Sessions">
        {columns.map((session, column) => {
          const client = clients[column];
          if (client === undefined) {
            return <SessionCard key={session} session={session} column={column} view={{ znodes, watches }} />;
          }
          return (
            <ClientCard
              key={client.name}
              client={client}
              column={column}
              nowMs={frame.atMs}
              timeoutMs={sessions.find(({ id }) => id === session)?.timeoutMs}
              // The simulator can only deliver a client's command through a node that is up, so use the server whose
              // tree is on screen.
              onCommand={onAsk && server && ((command) => onAsk(server.id, [client.name, command]))}
            />
          );
        })}
      </ol>
      <p class="key signs">
        <span class="persistent">persistent</span>
        <span class="ephemeral">ephemeral</span>
        <span class="watch">watch</span>
        {more > 0 && `+${more} sessions`}
      </p>
    </div>
  );
}

/**
 * Picks at most `most` sessions to show, sorted by id. Sessions without znodes or watches are the first to be left out.
 */
function busiest(view: Omit<ServerView, "role" | "zxid">, most: number): readonly number[] {
  const ids = view.sessions.map(({ id }) => id);
  const busy = [...view.znodes.map(({ owner }) => owner), ...view.watches.map(({ session }) => session)];
  const ranked = new Set([...busy.filter((id) => ids.includes(id)), ...ids.toReversed()]);
  return [...ranked].slice(0, most).toSorted((a, b) => a - b);
}

function ServerChip(props: StageProps & { readonly node: FrameNode<ServerView> }): ComponentChildren {
  const { frame, node, selected, onSelect } = props;
  const { id, view, isPaused, isStalled } = node;
  const role = isPaused ? "paused" : (view?.role ?? "down");
  const isNarrow = props.width / frame.nodes.length < MIN_CARD;
  const cuts = cutsText(frame, id);
  const faults = `${isStalled ? "stalled " : ""}${cuts}`;
  return (
    <NodeButton class={`server ${role}`} id={id} selected={selected} onSelect={onSelect}>
      <span>
        <b>{id}</b> {isNarrow ? cuts.slice(0, 1) : role}
      </span>
      <small>{isNarrow ? role : faults || (view && `zxid ${hex(view.zxid)}`)}</small>
    </NodeButton>
  );
}

/**
 * Describes a server's cut links. Links to an isolated server are left out, because that server is itself labelled
 * "isolated".
 */
function cutsText(frame: Frame, id: NodeId): string {
  const ids = frame.nodes.map((node) => node.id);
  const unreached = (from: NodeId): readonly NodeId[] => {
    return ids.filter((to) => to !== from && !frame.isLinked(from, to));
  };
  const isIsolated = (node: NodeId): boolean => ids.length > 1 && unreached(node).length === ids.length - 1;
  const names = isIsolated(id) ? ["isolated"] : unreached(id).filter((other) => !isIsolated(other));
  return names.length === 0 ? "" : `✕ ${names.join(" ")}`;
}
