/** Turns the messages of one session into lines for the timeline: each statement with its parameters and its result. */

import { shown } from "../traffic-log.ts";
import { fieldOf, stringsOf, typeOf, valuesOf } from "./wire.ts";

/**
 * A longer statement loses its middle, where ORMs list columns, and keeps its end, where the conditions and locks are.
 */
const SHOWN_CHARACTERS = 240;
const SHOWN_ROWS = 2;
const SHOWN_VALUES = 8;

export class StatementLog {
  private readonly note: (text: string) => void;
  /** The statement that the client has sent last. */
  private latest = "";
  /**
   * The statements that have not ended, oldest first. `S` stands for a Sync, `Q` for a Query and `E` for an Execute.
   */
  private readonly pending: { readonly type: string; readonly text: string }[] = [];
  /** The SQL of each prepared statement, by its name. */
  private readonly prepared = new Map<string, string>();
  private rows: string[] = [];
  private results: string[] = [];

  constructor(note: (text: string) => void) {
    this.note = note;
  }

  onRequest(message: Buffer): void {
    const type = typeOf(message);
    if ("QPB".includes(type)) {
      // A Query begins with its SQL, a Parse with a name and its SQL, and a Bind has that name in second place.
      const [first = "", second = ""] = stringsOf(message);
      if (type === "P") this.prepared.set(first, second);
      this.latest = shortened(type === "Q" ? first : (this.prepared.get(type === "P" ? first : second) ?? ""));
    }
    if ("QES".includes(type)) this.pending.push({ type, text: this.latest });
    if (type !== "B") return;
    // A Bind holds two names, the formats of its parameters, and then their values.
    const formatsAt = message.indexOf(0, message.indexOf(0, 5) + 1) + 1;
    const values = valuesOf(message, formatsAt + 2 + 2 * message.readUInt16BE(formatsAt));
    if (values.length > 0) this.latest += ` [${listed(values)}]`;
  }

  onAnswer(message: Buffer): void {
    const { pending, rows } = this;
    const type = typeOf(message);
    if (type === "A") this.note(`is notified: ${stringsOf(message, 9).join(" ").trim()}`);
    else if (type === "D" && rows.length <= SHOWN_ROWS)
      rows.push(rows.length < SHOWN_ROWS ? `(${listed(valuesOf(message))})` : "…");
    else if (type === "E") this.results.push(`ERROR ${fieldOf(message, "C")}: ${fieldOf(message, "M")}`);
    else if ("CIs".includes(type)) {
      const tag = stringsOf(message)[0]!.replace(/^INSERT 0/, "INSERT");
      this.results.push(rows.splice(0).join(" ") || (tag === "SELECT 0" ? "no rows" : tag));
      if (pending[0]?.type === "E") this.finish(1);
    } else if (type === "Z") this.finish(pending.findIndex((each) => each.type !== "E") + 1);
  }

  onWait(holder: string): void {
    this.note(`${this.pending[0]?.text ?? this.latest} → waits for a lock of ${holder}`);
  }

  /** Writes the line of the oldest statement, and forgets `count` statements, because an error skips those after it. */
  private finish(count: number): void {
    const [{ text = "" } = {}, result] = [this.pending.splice(0, count)[0], this.results.join("; ")];
    if (result !== "") this.note(result === text.toUpperCase() ? text : `${text} → ${result}`);
    [this.rows, this.results] = [[], []];
  }
}

function shortened(sql: string): string {
  const text = sql.replaceAll(/\s+/g, " ").trim();
  return text.length <= SHOWN_CHARACTERS ? text : `${text.slice(0, 60)} … ${text.slice(60 - SHOWN_CHARACTERS)}`;
}

function listed(values: readonly (Buffer | undefined)[]): string {
  const texts = values.slice(0, SHOWN_VALUES).map((value) => (value === undefined ? "NULL" : shown(value)));
  return [...texts, ...(values.length > SHOWN_VALUES ? ["…"] : [])].join(", ");
}
