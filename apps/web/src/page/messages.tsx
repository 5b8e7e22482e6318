/** The list of the latest messages, and the card that shows one of them and lets the reader drop it. */

import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

import type { Flight } from "../play/recording.ts";
import type { Session } from "../play/session.ts";

/** The list shows this many messages, of those sent within the last `RECENT_MS`. */
const SHOWN = 6;
const RECENT_MS = 2_000;

interface LatestMessagesProps {
  readonly session: Session;
  /** If a node is selected, only its messages are listed. */
  readonly selected: string | undefined;
  readonly onOpen: (flight: Flight) => void;
}

export function LatestMessages({ session, selected, onOpen }: LatestMessagesProps): ComponentChildren {
  const { frame, display } = session;
  const flights = frame
    .flights(frame.atMs - RECENT_MS)
    .filter(({ from, to }) => selected === undefined || from === selected || to === selected)
    .slice(-SHOWN)
    .toReversed();
  return (
    <section class="card latest" aria-label="Latest messages">
      <h2>{`${selected === undefined ? "Latest" : `${selected}'s latest`} messages: click one to open or drop it`}</h2>
      <ol>
        {flights.map((flight, i) => (
          <li key={i}>
            <button
              type="button"
              class={flight.arrivesMs === undefined ? "lost" : undefined}
              // Open the message as soon as the pointer goes down. The list keeps changing during playback, so another
              // message may be under the pointer by the time of the click.
              onPointerDown={() => onOpen(flight)}
              onClick={() => onOpen(flight)}
            >
              <span>{`${flight.from} → ${flight.to}`}</span> {display.explain(flight.message)[0]}
              {flight.arrivesMs === undefined && " (lost)"}
            </button>
          </li>
        ))}
      </ol>
    </section>
  );
}

interface OpenMessageProps {
  readonly session: Session;
  readonly flight: Flight;
  readonly onDrop: () => void;
  readonly onClose: () => void;
}

export function OpenMessage({ session, flight, onDrop, onClose }: OpenMessageProps): ComponentChildren {
  const { display, nowMs } = session;
  const { from, to, sentMs, arrivesMs, message } = flight;
  const [label, purpose] = display.explain(message);
  const card = useRef<HTMLElement>(null);
  useLayoutEffect(() => card.current?.focus(), [flight]);
  const hasArrived = arrivesMs !== undefined && arrivesMs <= nowMs;
  const fate = arrivesMs === undefined ? "is lost" : `${hasArrived ? "arrived" : "will arrive"} at ${arrivesMs} ms`;
  return (
    <section class="card opened" role="dialog" aria-label="Message" tabIndex={-1} ref={card}>
      <p class="asked">{`${from} → ${to}: ${label}`}</p>
      <p>{purpose}</p>
      {display.keep === undefined && <code tabIndex={0}>{display.subject.format.message(message)}</code>}
      <p class="hint">{`It was sent at ${sentMs} ms, and ${fate}.`}</p>
      <p class="buttons">
        {arrivesMs !== undefined && (
          <button type="button" class="primary" id="drop" onClick={onDrop}>
            {hasArrived ? "Go back and drop it" : "Drop it"}
          </button>
        )}
        <button type="button" id="close" title="Key: Escape" onClick={onClose}>
          Close
        </button>
      </p>
    </section>
  );
}
