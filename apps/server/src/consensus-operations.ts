/**
 * Operators' requests that concern one consensus group:
 * - `/consensus/move` switches the group to another consensus protocol.
 * - `/consensus/refresh` discards the group's state on this node and fetches it again.
 * - `/consensus/defrag` shrinks the file that holds the group's values on this node.
 */

import { isEngineName } from "@quorate/consensus";
import { HostError, type Node } from "@quorate/host";
import { done, type Operation, operation, refused } from "@quorate/service";
import { StorageError } from "@quorate/storage";
import * as v from "valibot";

import { servicesNamed } from "./catalogue.ts";

const MOVE_MS = 10_000;
const DEFRAG_MS = 3_600_000;

export function consensusOperations(node: Pick<Node, "groups">): readonly Operation[] {
  const unknown = (name: string) => {
    const names = node.groups.map((each) => each.name).join(", ");
    return refused(404, "unknownGroup", `there is no group "${name}", only ${names}`);
  };
  return [
    operation("/consensus/move", v.strictObject({ group: v.string(), to: v.string() }), async ({ group: name, to }) => {
      const group = node.groups.find((each) => each.name === name);
      const engines = servicesNamed([name])[0]?.engines ?? [];
      if (group === undefined) return unknown(name);
      if (!isEngineName(to) || !engines.includes(to)) {
        const reason = `${name} cannot use "${to}", only ${engines.join(" or ")}`;
        return refused(400, "unknownEngine", reason);
      }
      const moved = group.generation.engine !== to;
      const { engine, number } = moved ? await group.move(to, MOVE_MS) : group.generation;
      return done({ group: name, engine, generation: number, moved });
    }),
    operation("/consensus/refresh", v.strictObject({ group: v.string() }), async ({ group: name }) => {
      const group = node.groups.find((each) => each.name === name);
      if (group === undefined) return unknown(name);
      try {
        await group.refresh("an operator has discarded the state");
      } catch (error) {
        if (!(error instanceof HostError) || error.data.code !== "configuration") throw error;
        return refused(409, "noSource", error.message);
      }
      return done({ group: name });
    }),
    operation("/consensus/defrag", v.strictObject({ group: v.string() }), async ({ group: name }) => {
      const group = node.groups.find((each) => each.name === name);
      if (group === undefined) return unknown(name);
      try {
        await group.defragment(DEFRAG_MS);
      } catch (error) {
        if (!(error instanceof StorageError)) throw error;
        return refused(409, "storage", error.message);
      }
      return done({ group: name });
    }),
  ];
}
