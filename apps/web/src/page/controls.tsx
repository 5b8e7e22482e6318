/** The playback controls: play, pause, speed, and a slider over the whole run. */

import type { ComponentChildren } from "preact";

import type { Player } from "./player.ts";

/** The playback speeds in the menu, in virtual milliseconds per real millisecond. */
const SPEEDS: readonly number[] = [0.01, 0.03, 0.1, 0.3, 1, 3];

export function Controls({ player }: { readonly player: Player }): ComponentChildren {
  const { timeline, isPlaying, speed } = player;
  const [nowMs, furthestMs] = [Math.floor(timeline.nowMs), Math.floor(timeline.furthestMs)];
  const speeds = [...new Set([...SPEEDS, speed])].toSorted((a, b) => a - b);
  return (
    <section class="card time controls" aria-label="Time">
      <button type="button" class="primary" id="play" onClick={() => player.toggle()}>
        {isPlaying ? "Pause" : "Play"}
      </button>
      <button type="button" id="step" onClick={() => player.step()} title="Key: . (full stop)">
        Next event
      </button>
      <select
        id="speed"
        aria-label="Speed"
        value={String(speed)}
        onChange={({ currentTarget }) => player.setSpeed(Number(currentTarget.value))}
      >
        {speeds.map((each) => (
          <option key={each} value={String(each)}>
            {`Speed ${each}×`}
          </option>
        ))}
      </select>
      <div class="scrubber">
        <Slider player={player} />
        <span id="clock">
          {`${nowMs} ms`}
          {furthestMs > nowMs && <small>{` of ${furthestMs}`}</small>}
        </span>
      </div>
    </section>
  );
}

function Slider({ player }: { readonly player: Player }): ComponentChildren {
  const { nowMs, furthestMs, endMs, majorTimes } = player.timeline;
  const maxMs = Math.min(endMs, Math.max(1_000, furthestMs));
  const marks = majorTimes.filter((ms) => ms <= furthestMs).map((ms) => Math.round((ms / Math.max(1, maxMs)) * 996));
  return (
    <div class="timeline">
      <svg viewBox="0 0 1000 8" preserveAspectRatio="none" aria-hidden="true">
        <path d={Array.from(new Set(marks), (x) => `M${x} 0h3v8h-3z`).join("")} />
      </svg>
      <input
        id="time"
        type="range"
        min="0"
        max={String(Math.ceil(maxMs))}
        value={String(Math.floor(nowMs))}
        aria-label="Virtual time in milliseconds"
        onInput={({ currentTarget }) => player.seek(Number(currentTarget.value))}
      />
    </div>
  );
}
