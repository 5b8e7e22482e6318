/**
 * The cards below the znode tree. A card shows either one of the lock's clients with its buttons, or a plain session.
 */

import type { Command } from "@quorate/zookeeper/simulation";
import type { ComponentChildren } from "preact";

import { tintOf } from "../log/tint.ts";
import type { Client } from "./client-history.ts";
import { hex, type ServerView } from "./view.ts";

interface ClientProps {
  readonly client: Client;
  readonly column: number;
  readonly nowMs: number;
  readonly timeoutMs: number | undefined;
  /** Handles the card's buttons. If it is undefined, the card has no buttons. */
  readonly onCommand: ((command: Command) => void) | undefined;
}

export function ClientCard(props: ClientProps): ComponentChildren {
  const { client, column, nowMs, timeoutMs, onCommand } = props;
  const { name, lock, isPaused, pausedMs, isExpired } = client;
  const silence = pausedMs === undefined || timeoutMs === undefined ? 0 : (nowMs - pausedMs) / timeoutMs;
  const commands: readonly Command[] = [lock === "unwanted" ? "lock" : "unlock", isPaused ? "resume" : "pause"];
  return (
    <li class={`${tintOf(column + 1)} ${lock}${isExpired ? " expired" : ""}`} data-client={name}>
      <b>
        {`Client ${name}`}
        {client.session !== 0 && <small>{` session ${hex(client.session)}`}</small>}
      </b>
      <span class="status">{lockText(client)}</span>
      <span>{sessionText(client, nowMs)}</span>
      {silence > 0 && <i class="silence" style={{ width: `${Math.min(1, silence) * 100}%` }} />}
      {onCommand && (
        <span class="commands" role="group" aria-label={`Client ${name}`}>
          {commands.map((command, i) => (
            <button
              key={i}
              type="button"
              id={`${command}-${name}`}
              disabled={i === 0 && isPaused}
              onClick={() => onCommand(command)}
            >
              {command[0]!.toUpperCase() + command.slice(1)}
            </button>
          ))}
        </span>
      )}
    </li>
  );
}

function lockText({ lock, isExpired }: Client): string {
  if (lock === "held") return isExpired ? "acts as holder" : "holds the lock";
  return lock === "wanted" ? "waits for the lock" : "idle";
}

function sessionText({ session, server, pausedMs, isExpired }: Client, nowMs: number): string {
  if (isExpired) return "session expired";
  if (pausedMs !== undefined) return `paused for ${((nowMs - pausedMs) / 1000).toFixed(1)} s`;
  if (server !== undefined) return `connected to ${server}`;
  return session === 0 ? "no session yet" : "disconnected";
}

interface SessionProps {
  readonly session: number;
  readonly column: number;
  readonly view: Pick<ServerView, "znodes" | "watches">;
}

export function SessionCard({ session, column, view }: SessionProps): ComponentChildren {
  const owned = view.znodes.filter(({ owner }) => owner === session).map(({ path }) => path);
  const watched = view.watches.filter((each) => each.session === session).map(({ path }) => path);
  return (
    <li class={tintOf(column + 1)}>
      <b>{hex(session)}</b>
      <span>{`owns ${owned.join(" ") || "nothing"}`}</span>
      <span>{`watches ${watched.join(" ") || "nothing"}`}</span>
    </li>
  );
}
