/** A shop as a replicated data type: a cart and a counter of visits. */

import {
  counter,
  type DeltaSync,
  type Editor,
  type HandleOf,
  map,
  set,
  type SyncVocabulary,
  type Type,
} from "@quorate/crdt";

export interface Shop {
  readonly cart: ReadonlySet<string>;
  readonly visits: number;
}

export interface ShopHandle {
  readonly cart: HandleOf<typeof set.string>;
  readonly visits: HandleOf<typeof counter>;
}

export const shop: Type<Shop, ShopHandle> = map({ cart: set.string, visits: counter });

export type ShopCommand = { readonly type: "add" | "remove"; readonly item: string } | { readonly type: "visit" };

export type ShopVocabulary = SyncVocabulary<ShopCommand, Shop>;
export type ShopReplica = DeltaSync<Shop, ShopHandle, ShopCommand>;

export const editor: Editor<ShopHandle, ShopCommand> = Object.freeze({
  apply({ cart, visits }: ShopHandle, command: ShopCommand): void {
    if (command.type === "visit") visits.increment();
    else if (command.type === "add") cart.add(command.item);
    else cart.remove(command.item);
  },
});

export function commandText(command: ShopCommand): string {
  return command.type === "visit" ? "visit" : `${command.type} ${command.item}`;
}

/** Formats a shop's state, such as `2 visits, [bread, milk]`. */
export function shopText({ cart, visits }: Shop): string {
  return `${visits} visits, [${[...cart].toSorted().join(", ")}]`;
}
