/** The Play view, in which one cluster runs. This file holds the view's state and handles the reader's input. */

import type { NodeId } from "@quorate/kernel";
import { type Action, RunError, type Settings } from "@quorate/lab";
import { render } from "preact";

import type { Flight } from "../play/recording.ts";
import { newRun, Session } from "../play/session.ts";
import { loadDisplay } from "../protocols/catalogue.ts";
import type { ActionButton, Display, Operation } from "../protocols/display.ts";
import { faultButtonsOf, buttonsOf, targetOf } from "./action-panel.tsx";
import { routeAt } from "./address.ts";
import { Header } from "./header.tsx";
import { saveAddress, type Saving } from "./location.ts";
import { PlayPage } from "./play-page.tsx";
import { Player } from "./player.ts";
import { Problem } from "./problem.tsx";

const FIRST_PROTOCOL = "raft";
const SEEDS = 1_000;

export class Lab {
  private readonly root: HTMLElement;
  private readonly player: Player = new Player(() => {
    this.save(this.player.isPlaying ? "follow" : "replace");
  });
  private session: Session | undefined;
  private selected: NodeId | undefined;
  /** The message that the reader has opened. It is closed by anything that changes the moment on screen. */
  private opened: Flight | undefined;

  constructor(root: HTMLElement) {
    this.root = root;
  }

  /**
   * Opens a URL. `#` and `#PROTOCOL` start a new run. Anything else is an encoded run, which is shown at the moment
   * that it names.
   */
  async open(hash: string): Promise<void> {
    const named = await loadDisplay(hash.slice(1) || FIRST_PROTOCOL);
    if (named !== undefined) return this.begin(named, {}, "replace");
    try {
      const { display, run } = await routeAt(hash);
      this.load(new Session(display, run));
      this.draw();
    } catch (error) {
      if (!(error instanceof RunError)) throw error;
      this.session = undefined;
      render(<Problem text={error.message} start="#" />, this.root);
    }
  }

  /** Stops playback when the reader navigates to another URL. */
  close(): void {
    this.player.stop();
  }

  /** Starts a new run with a random seed. */
  private begin(display: Display, settings: Settings, how: Saving): void {
    const seed = 1 + Math.floor(Math.random() * SEEDS);
    const session = new Session(display, newRun(display, seed, settings));
    display.opening?.(session);
    this.selected = undefined;
    this.load(session);
    this.player.autoplay();
    this.save(how);
  }

  private load(session: Session): void {
    this.session = session;
    this.opened = undefined;
    this.player.load(session, session.display.speed);
    // Clear the selection if that node does not exist here, because the previous run may have had more nodes.
    if (!session.recording.nodes.some((node) => node === this.selected)) this.selected = undefined;
  }

  private save(how: Saving): void {
    this.opened = undefined;
    saveAddress(this.session!.line, how);
    this.draw();
  }

  private act(...actions: readonly Action[]): void {
    if (actions.length === 0) return;
    this.session!.act(...actions);
    this.save("push");
  }

  private perform(button: ActionButton): void {
    if (button.actions.length === 0) return;
    this.session!.perform(button);
    this.save("push");
  }

  private operate(operation: Operation, node: NodeId): void {
    if (operation.stopsAt !== undefined) this.player.stop();
    this.session!.operate(operation, node);
    this.save("push");
  }

  /**
   * Sends a client request that the reader made directly in the cluster's picture, for example by typing. It adds no
   * entry to the browser's history, because each key press may be a request.
   */
  private ask(node: NodeId, words: readonly string[]): void {
    this.session!.ask(node, words);
    this.save("follow");
  }

  private select(node: NodeId): void {
    this.selected = this.selected === node ? undefined : node;
    this.draw();
  }

  /** Opens a message, or closes the open one. Playback stops, so that the reader can still drop the message. */
  private inspect(flight: Flight | undefined): void {
    this.player.stop();
    saveAddress(this.session!.line, "replace");
    this.opened = flight;
    this.draw();
  }

  private drop(flight: Flight): void {
    this.session!.drop(flight);
    this.save("push");
  }

  /** Handles a key press, and returns whether the key is one of this view's shortcuts. */
  press(key: string): boolean {
    const { session, selected } = this;
    if (session === undefined) return false;
    if (this.player.press(key)) return true;
    const { display, frame } = session;
    const node = /^[1-9]$/.test(key) ? frame.nodes[Number(key) - 1] : undefined;
    const target = targetOf(frame, display, selected);
    const operation = display.operations.find((each) => each.key === key);
    const button = [
      ...buttonsOf(frame, display, selected),
      ...(selected === undefined ? [] : faultButtonsOf(frame, selected)),
    ].find((each) => each.key === key);
    if (key === "Escape" && this.opened !== undefined) this.inspect(undefined);
    else if (node !== undefined) this.select(node.id);
    else if (operation !== undefined && target !== undefined) this.operate(operation, target);
    else if (button !== undefined) this.perform(button);
    else return false;
    return true;
  }

  private draw(): void {
    const session = this.session!;
    render(
      <>
        <Header session={session} onBegin={(settings) => this.begin(session.display, settings, "push")} />
        <PlayPage
          session={session}
          player={this.player}
          selected={this.selected}
          onSelect={(node) => this.select(node)}
          onAct={(...actions) => this.act(...actions)}
          onButton={(button) => this.perform(button)}
          onOperate={(operation, node) => this.operate(operation, node)}
          opened={this.opened}
          onOpen={(flight) => this.inspect(flight)}
          onDrop={(flight) => this.drop(flight)}
          onAsk={(node, words) => this.ask(node, words)}
        />
      </>,
      this.root,
    );
  }
}
