/**
 * The page of the custody example. Companies hand items over, and a light client verifies each item's history, even if
 * a node lies.
 */

import { type ComponentChildren, render } from "preact";

import { hashOfTransfer, type HistoryProof, type Transfer } from "./custody.ts";
import { signerNamed } from "./identity.ts";
import { LightClient } from "./light-client.ts";
import { Network } from "./network.ts";

const COMPANIES = ["Farm", "Port", "Roaster", "Shop"];
const NAMES = new Map(COMPANIES.map((name) => [signerNamed(name).address, name]));

/** The ways in which the node that supplies the proof can behave, with their labels in the menu. */
const LIES = {
  none: "gives the right proof",
  hide: "hides the last transfer",
  change: "changes the last receiver",
} as const;
type Lie = keyof typeof LIES;

const TICK_MS = 250;

class Page {
  private readonly root: HTMLElement;
  private readonly network = new Network();
  private readonly client = new LightClient();
  private selected = "Coffee 1";
  private lie: Lie = "none";
  private items = 0;

  constructor(root: HTMLElement) {
    this.root = root;
  }

  start(): void {
    this.create();
    setInterval(() => {
      this.network.runFor(TICK_MS);
      this.draw();
    }, TICK_MS);
  }

  private create(): void {
    this.hand(`Coffee ${++this.items}`, "Farm", "Farm");
  }

  /** The holder signs a transfer, and sends it to the validators. */
  private hand(item: string, from: string, to: string): void {
    const holder = signerNamed(from);
    const previous = this.network.custody.items.get(item) ?? 0;
    const unsigned = { item, from: holder.address, to: signerNamed(to).address, previous };
    const signature = holder.sign(hashOfTransfer(unsigned));
    this.network.submit({ ...unsigned, signature });
  }

  private draw(): void {
    const { network, client } = this;
    const fault = client.follow(network.blocks.slice(client.height));
    const items = [...network.custody.items.keys()];
    render(
      <main class="custody">
        <h1>Custody of items</h1>
        <p>
          Four validators agree on each transfer. Block {client.height} is the last one that the light client in this
          page has verified{fault === undefined ? "." : `: ${fault}.`}
        </p>
        <section class="card">
          <h2>Items</h2>
          <table>
            <tbody>{items.map((item) => this.row(item))}</tbody>
          </table>
          <button id="create" onClick={() => this.create()}>
            New item
          </button>
        </section>
        {items.includes(this.selected) && this.history()}
      </main>,
      this.root,
    );
  }

  private row(item: string): ComponentChildren {
    const holder = nameOf(this.network.custody.holderOf(item)!);
    const others = COMPANIES.filter((name) => name !== holder);
    return (
      <tr key={item}>
        <th>
          <button aria-pressed={item === this.selected} onClick={() => (this.selected = item)}>
            {item}
          </button>
        </th>
        <td>held by {holder}</td>
        {others.map((name) => (
          <td key={name}>
            <button onClick={() => this.hand(item, holder, name)}>to {name}</button>
          </td>
        ))}
      </tr>
    );
  }

  private history(): ComponentChildren {
    const item = this.selected;
    const proof = told(this.network.custody.prove(item), this.lie);
    const fault = this.client.faultOf(item, proof);
    const lies = Object.entries(LIES) as readonly [Lie, string][];
    return (
      <section class="card">
        <h2>History of {item}</h2>
        <p>
          The node{" "}
          <select id="lie" value={this.lie} onChange={(event) => (this.lie = event.currentTarget.value as Lie)}>
            {lies.map(([lie, text]) => (
              <option key={lie} value={lie}>
                {text}
              </option>
            ))}
          </select>
        </p>
        <p id="verdict" class={fault === undefined ? "good" : "bad"}>
          {fault === undefined ? "The light client has verified it." : `Rejected: ${fault}.`}
        </p>
        <ol>
          {proof.transfers.map(({ value, index }) => (
            <li key={index}>{describe(value)}</li>
          ))}
        </ol>
      </section>
    );
  }
}

function describe({ from, to, previous }: Transfer): string {
  return previous === 0 ? `made by ${nameOf(to)}` : `from ${nameOf(from)} to ${nameOf(to)}`;
}

function nameOf(address: string): string {
  return NAMES.get(address) ?? address;
}

/** Returns the proof after a node has tampered with it as `lie` says. */
function told(proof: HistoryProof, lie: Lie): HistoryProof {
  const { last, transfers } = proof;
  const [newest, ...others] = transfers;
  if (lie === "none" || newest === undefined) return proof;
  if (lie === "change") {
    const to = signerNamed("Shop").address;
    const other = [...NAMES.keys()].find((each) => each !== newest.value.to)!;
    const value = { ...newest.value, to: newest.value.to === to ? other : to };
    return { last, transfers: [{ ...newest, value }, ...others] };
  }
  const place = newest.value.previous;
  return { last: { ...last, value: { ...last.value, place } }, transfers: others };
}

const page = new Page(document.querySelector<HTMLElement>("#custody")!);
page.start();
