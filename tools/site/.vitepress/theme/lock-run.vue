<!-- The home page's moving picture. It plays the events that home.mjs has recorded: three instances want one lock. -->
<script setup>
import { computed, onMounted, onUnmounted, ref } from "vue";

const { events } = defineProps({ events: { type: Array, required: true } });

/** How long a scene stays, and how long one stays that takes more reading. */
const SCENE_MS = 1_300;
const LONG_SCENE_MS = 3_200;
const STATES = { asks: "waits", holds: "has the lock", prints: "has the lock", releases: "done", crashes: "crashed" };

const names = [...new Set(events.map(({ instance }) => instance))].toSorted();
const invoiceCount = events.filter(({ type }) => type === "prints").length;
const xOf = (name) => 70 + 130 * names.indexOf(name);
/** The picture stops at each of these events. Requests for the lock are shown together with whatever follows them. */
const stops = [...events.keys()].filter((i) => events[i].type !== "asks" || i === names.length - 1);

// Without motion, the picture stays at the second invoice, where one instance works and another waits.
const at = ref(stops.indexOf(events.indexOf(events.filter(({ type }) => type === "prints")[1])));
const isPlaying = ref(false);
let timer;

const scene = computed(() => {
  const past = events.slice(0, stops[at.value] + 1);
  const turn = past.findLast(({ type }) => type === "holds" || type === "releases");
  return {
    holder: turn?.type === "holds" ? turn.instance : undefined,
    states: names.map((name) => STATES[past.findLast(({ instance }) => instance === name).type]),
    invoices: past.filter(({ type }) => type === "prints"),
    ...captionOf(
      past.at(-1),
      past.findLast(({ type }, i) => type !== "asks" && i < past.length - 1),
    ),
  };
});

function captionOf({ type, instance, text, atMs }, before) {
  if (type === "asks")
    return { caption: `Three instances run this code, and all want the lock "${text}".`, isLong: true };
  if (type === "crashes") return { caption: `${instance} crashes while it holds the lock.`, isLong: true };
  if (type === "prints") return { caption: `Only ${instance} is in the function, and it writes ${text}.` };
  if (type === "releases") return { caption: `The function returns, so ${instance} releases the lock.` };
  if (before?.type !== "crashes") return { caption: `${instance} gets the lock.` };
  const seconds = Math.round((atMs - before.atMs) / 1000);
  return {
    caption: `After ${seconds} seconds ${before.instance}'s lock expires, and ${instance} takes over.`,
    isLong: true,
  };
}

function play(isOn) {
  isPlaying.value = isOn;
  clearTimeout(timer);
  if (!isOn) return;
  const isLong = scene.value.isLong || at.value === stops.length - 1;
  timer = setTimeout(advance, isLong ? LONG_SCENE_MS : SCENE_MS);
}

function advance() {
  at.value = (at.value + 1) % stops.length;
  play(true);
}

onMounted(() => {
  if (matchMedia("(prefers-reduced-motion: reduce)").matches) return;
  at.value = 0;
  play(true);
});
onUnmounted(() => play(false));
</script>

<template>
  <figure class="lock-run">
    <svg
      viewBox="0 0 400 290"
      role="img"
      :aria-label="names.map((name, i) => `Instance ${name}: ${scene.states[i]}.`).join(' ')"
    >
      <g
        v-for="(name, i) in names"
        :key="name"
        class="instance"
        :data-state="scene.states[i]"
        :transform="`translate(${xOf(name)} 148)`"
      >
        <path
          v-if="scene.states[i] === 'waits'"
          class="wish"
          :d="`M0-40Q0-76 ${xOf(scene.holder ?? names[1]) - xOf(name)} -76`"
        />
        <rect x="-58" y="-36" width="116" height="72" rx="12" />
        <text y="-5" class="name">Instance {{ name }}</text>
        <text y="20" class="state">{{ scene.states[i] }}</text>
      </g>
      <g
        class="padlock"
        :class="{ held: scene.holder }"
        :style="{ transform: `translate(${xOf(scene.holder ?? names[1])}px, ${scene.holder ? 82 : 68}px)` }"
      >
        <path d="M-21 -20v-13a21 21 0 0 1 42 0v13" />
        <rect x="-44" y="-24" width="88" height="54" rx="9" />
        <text y="8">{{ events[0].text }}</text>
      </g>
      <rect v-for="i in invoiceCount" :key="i" class="slot" :x="76 * i - 62" y="206" width="68" height="76" rx="4" />
      <g v-for="({ instance, text }, i) in scene.invoices" :key="i" :transform="`translate(${48 + 76 * i} 244)`">
        <g class="invoice" :style="{ '--from': `${xOf(instance) - 48 - 76 * i}px` }">
          <path d="M-34-38h54l14 14v62h-68z" />
          <text y="-14">{{ text.split(" ")[0] }}</text>
          <text y="12" class="number">{{ text.split(" ")[1] }}</text>
          <text y="30">by {{ instance }}</text>
        </g>
      </g>
    </svg>
    <figcaption>
      <span class="caption">{{ scene.caption }}</span>
      <button type="button" @click="isPlaying ? play(false) : advance()">{{ isPlaying ? "Pause" : "Play" }}</button>
      <small>A recording of this code on a simulated cluster, slowed down.</small>
    </figcaption>
  </figure>
</template>

<style scoped>
.lock-run {
  display: grid;
  align-content: space-between;
  margin: 0;
  padding: 6px 4px 10px;
  border: 1px solid var(--vp-c-divider);
  border-radius: 8px;
}

svg {
  width: 100%;
  max-height: 350px;
  fill: var(--vp-c-text-1);
  font-size: 15px;
  text-anchor: middle;
}

rect,
path {
  fill: color-mix(in srgb, var(--tone) 11%, var(--vp-c-bg));
  stroke: var(--tone);
  stroke-width: 2;
  stroke-linecap: round;
  stroke-linejoin: round;
}

g {
  --tone: var(--vp-c-text-2);
}

[data-state="has the lock"],
.padlock.held {
  --tone: var(--vp-c-brand-1);
}

[data-state="waits"] {
  --tone: var(--warn);
}

[data-state="crashed"] {
  --tone: var(--bad);
}

[data-state="crashed"] rect,
.wish {
  stroke-dasharray: 4 6;
}

[data-state="crashed"] .name {
  text-decoration: line-through;
}

.wish {
  fill: none;
}

/* The place of an invoice that is still to come. */
.slot {
  fill: none;
  stroke: var(--vp-c-divider);
  stroke-dasharray: 4 6;
}

.name {
  font-size: 16px;
  font-weight: 600;
}

.state {
  fill: var(--tone);
}

.padlock rect {
  fill: var(--tone);
}

.padlock text {
  fill: var(--vp-c-bg);
  font-size: 16px;
  font-weight: 600;
}

.padlock path {
  fill: none;
  stroke-width: 8;
}

/* The shackle of a free lock is open. */
.padlock:not(.held) path {
  stroke-dasharray: 66 100;
  translate: 0 -6px;
}

.invoice {
  --tone: var(--good);
}

.invoice .number {
  font-size: 26px;
  font-weight: 700;
}

figcaption {
  display: grid;
  grid-template-columns: 1fr auto;
  align-items: center;
  gap: 2px 12px;
  padding-inline: 8px;
  line-height: 1.35;
}

/* The caption has a fixed height, so that the page below it does not move. */
.caption {
  min-height: 4.05em;
  align-content: center;
}

button {
  width: 5em;
  padding: 4px 0;
  border: 1px solid var(--vp-c-divider);
  border-radius: 7px;
  font-size: 14px;
}

small {
  grid-column: 1 / -1;
  color: var(--vp-c-text-2);
  font-size: 13px;
}

@media (min-width: 640px) {
  .caption {
    min-height: 2.7em;
  }
}

@media (prefers-reduced-motion: no-preference) {
  .padlock {
    transition: transform 0.6s ease-in-out;
  }

  .invoice {
    animation: issue 0.7s ease-out;
  }
}

@keyframes issue {
  from {
    opacity: 0;
    translate: var(--from) -70px;
  }
}
</style>
