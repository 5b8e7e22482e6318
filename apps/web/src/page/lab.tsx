/** The state of the whole page, and its events. */

import type { NodeId } from "@quorate/kernel";
import { type Action, RunError } from "@quorate/lab";
import { render } from "preact";

import { repairsOf } from "../play/repairs.ts";
import { newRun, Session } from "../play/session.ts";
import { loadDisplay } from "../protocols/catalogue.ts";
import type { Display, Operation } from "../protocols/display.ts";
import { actsOf, targetOf } from "./acts.tsx";
import { placeAt } from "./address.ts";
import { Animation } from "./animation.ts";
import { Header } from "./header.tsx";
import { PlayPage } from "./play-page.tsx";

const DEFAULT_SPEED = 0.1;
const SEEDS = 1_000;
/** While time passes, the address follows at this interval. Browsers limit the number of its changes. */
const SAVE_MS = 1_000;

export class Lab {
  private readonly root: HTMLElement;
  private session: Session | undefined;
  private problem = "";
  private isPlaying = false;
  private readonly animation: Animation = new Animation((ms) => this.advance(ms));
  private speed = DEFAULT_SPEED;
  private selected: NodeId | undefined;
  private isCopied = false;
  private savedMs = 0;

  constructor(root: HTMLElement) {
    this.root = root;
  }

  /** Shows what the address says. */
  async open(hash: string): Promise<void> {
    this.stop();
    this.problem = "";
    try {
      const place = await placeAt(hash);
      if (place === undefined)
        return this.begin((await loadDisplay("raft"))!, undefined, "replace");
      this.session = new Session(place.display, place.run);
      // The run before may have had more nodes.
      if (!this.session.recording.nodes.some((node) => node === this.selected)) {
        this.selected = undefined;
      }
    } catch (error) {
      if (!(error instanceof RunError || error instanceof URIError)) throw error;
      this.problem = error.message;
    }
    this.draw();
  }

  /** Another part of the page is shown. */
  close(): void {
    this.stop();
  }

  /** Starts a new run with a random seed. */
  private begin(
    display: Display,
    nodes: number | undefined,
    how: "push" | "replace" = "push",
  ): void {
    const seed = 1 + Math.floor(Math.random() * SEEDS);
    this.session = new Session(
      display,
      newRun(display, seed, nodes === undefined ? {} : { nodes }),
    );
    this.selected = undefined;
    this.isCopied = false;
    this.stop();
    this.save(how);
  }

  private save(how: "push" | "replace"): void {
    this.isCopied = false;
    this.savedMs = performance.now();
    const address = `#${this.session!.line}`;
    if (how === "push") history.pushState(null, "", address);
    else history.replaceState(null, "", address);
    this.draw();
  }

  // Time.

  private play(): void {
    this.isPlaying = true;
    this.animation.start();
    this.draw();
  }

  private stop(): void {
    this.isPlaying = false;
    this.animation.stop();
  }

  private pause(): void {
    this.stop();
    this.save("replace");
  }

  private advance(passedMs: number): void {
    const session = this.session!;
    session.seek(session.nowMs + passedMs * this.speed);
    if (session.nowMs >= session.endMs) this.pause();
    else if (performance.now() > this.savedMs + SAVE_MS) this.save("replace");
    else this.draw();
  }

  private seek(ms: number): void {
    this.stop();
    this.session!.seek(ms);
    this.save("replace");
  }

  private step(): void {
    this.stop();
    this.session!.step();
    this.save("replace");
  }

  // Actions.

  private act(...actions: readonly Action[]): void {
    if (actions.length === 0) return;
    this.session!.act(...actions);
    this.save("push");
  }

  private operate(operation: Operation, node: NodeId): void {
    if (operation.stopsAt !== undefined) this.stop();
    this.session!.operate(operation, node);
    this.save("push");
  }

  /** A stage may ask at each key press, so the browser's history gets no entry. */
  private ask(node: NodeId, words: readonly string[]): void {
    this.session!.ask(node, words);
    this.save("replace");
  }

  private select(node: NodeId): void {
    this.selected = this.selected === node ? undefined : node;
    this.draw();
  }

  /** Returns whether the key has a meaning. */
  press(key: string): boolean {
    const { session, selected } = this;
    if (session === undefined) return false;
    const { display, frame, nowMs } = session;
    const target = targetOf(frame, display, selected);
    const operation = display.operations.find((each) => each.key === key);
    if (key === " ") this.toggle();
    else if (key === ".") this.step();
    else if (key === "ArrowLeft") this.seek(nowMs - 20);
    else if (key === "ArrowRight") this.seek(nowMs + 20);
    else if (key === "h") this.act(...repairsOf(frame));
    else if (/^[1-9]$/.test(key) && Number(key) <= frame.nodes.length) {
      this.select(frame.nodes[Number(key) - 1]!.id);
    } else if (operation !== undefined && target !== undefined) this.operate(operation, target);
    else if (selected !== undefined) {
      const act = actsOf(frame, selected).find((each) => each.key === key);
      if (act === undefined) return false;
      this.act(...act.actions);
    } else return false;
    return true;
  }

  private toggle(): void {
    if (this.isPlaying) this.pause();
    else this.play();
  }

  private async share(): Promise<void> {
    this.save("replace");
    await navigator.clipboard.writeText(location.href);
    this.isCopied = true;
    this.draw();
  }

  private async changeProtocol(name: string): Promise<void> {
    this.begin((await loadDisplay(name))!, undefined);
  }

  private draw(): void {
    const { session, problem, isPlaying, speed, selected } = this;
    if (problem !== "" || session === undefined) {
      render(<Problem text={problem} />, this.root);
      return;
    }
    const { display, run } = session;
    const nodes = run.settings["nodes"]!;
    render(
      <>
        <Header
          protocol={display.subject.name}
          nodes={nodes}
          sizes={display.sizes}
          line={session.line}
          isCopied={this.isCopied}
          onProtocol={(name) => void this.changeProtocol(name)}
          onNodes={(count) => this.begin(display, count)}
          onShare={() => void this.share()}
          onRestart={() => this.begin(display, nodes)}
        />
        <PlayPage
          session={session}
          isPlaying={isPlaying}
          speed={speed}
          selected={selected}
          onPlay={() => this.toggle()}
          onSpeed={(wanted) => {
            this.speed = wanted;
            this.draw();
          }}
          onSeek={(ms) => this.seek(ms)}
          onStep={() => this.step()}
          onSelect={(node) => this.select(node)}
          onAct={(...actions) => this.act(...actions)}
          onOperate={(operation, node) => this.operate(operation, node)}
          onAsk={(node, words) => this.ask(node, words)}
        />
      </>,
      this.root,
    );
  }
}

function Problem({ text }: { readonly text: string }) {
  return (
    <main class="problem">
      <h1>This address shows no run</h1>
      <p>{text}</p>
      <p>
        <a href="#">Start a new run</a>
      </p>
    </main>
  );
}
