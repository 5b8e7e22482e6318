/** A shop as a replicated data type: a cart and a counter of visits. */

import { growCounter, type HandleOf, map, set, type Type } from "@quorate/crdt";

export interface Shop {
  readonly cart: ReadonlySet<string>;
  readonly visits: number;
}

export interface ShopHandle {
  readonly cart: HandleOf<typeof set.string>;
  readonly visits: HandleOf<typeof growCounter>;
}

export const shop: Type<Shop, ShopHandle> = map({ cart: set.string, visits: growCounter });

export type ShopCommand = { readonly type: "add" | "remove"; readonly item: string } | { readonly type: "visit" };

export function applyCommand({ cart, visits }: ShopHandle, command: ShopCommand): void {
  if (command.type === "visit") visits.increment();
  else if (command.type === "add") cart.add(command.item);
  else cart.remove(command.item);
}

export function commandText(command: ShopCommand): string {
  return command.type === "visit" ? "visit" : `${command.type} ${command.item}`;
}

/** Formats a shop's state, such as `2 visits, [bread, milk]`. */
export function shopText({ cart, visits }: Shop): string {
  return `${visits} visits, [${[...cart].toSorted().join(", ")}]`;
}
