/** Random calls of ZooKeeper clients: ordinary ones, and invalid and unusual ones that libraries do not send. */

import type { Dice } from "./dice.ts";

/** Names of the operations with their numbers on the wire. */
export const OPS = {
  create: 1,
  delete: 2,
  exists: 3,
  getData: 4,
  setData: 5,
  getAcl: 6,
  setAcl: 7,
  getChildren: 8,
  sync: 9,
  getChildren2: 12,
  check: 13,
  multi: 14,
  create2: 15,
  checkWatches: 17,
  removeWatches: 18,
  createContainer: 19,
  createTtl: 21,
  multiRead: 22,
  unknown: 77,
  setWatches: 101,
  getEphemerals: 103,
  getAllChildrenNumber: 104,
  setWatches2: 105,
  addWatch: 106,
  whoAmI: 107,
};

/** Placeholder for the znode under which a test case works. */
export const ROOT = "~";
/** The second session's credentials, followed by the ACL identity that they give it. */
export const LOGIN = "ann:secret";
const USER = "digest:ann:7RJfAeIvrl4zdj6sS2fXrQHDvHM=";

/** A field of a record. An entry of `acl` is `PERMISSIONS SCHEME:ID`; null stands for no data. */
export type Field =
  | string
  | number
  | boolean
  | null
  | { readonly acl: readonly string[] }
  | { readonly long: number }
  | { readonly paths: readonly string[] };
export type Single = readonly [Exclude<keyof typeof OPS, "multi" | "multiRead">, ...Field[]];
export type Call = Single | readonly ["multi" | "multiRead", readonly Single[]] | readonly ["close"];

/** The feature on which a test case focuses. Mixing all of them in one case would make nearly every call fail. */
export type Theme = "ordinary" | "paths" | "access" | "modes" | "watches" | "quotas";

const OPEN = { acl: ["31 world:anyone"] };
const QUOTA = `/zookeeper/quota${ROOT}`;
const HOUR_MS = 3_600_000;

const MALFORMED = ["/a/", "/a//b", "/a/.", "/a/..", "/a/./b", "//", "/", "/x/y/", "/x/\0", "/a\0"];
const UNUSUAL = ["/a/.b", "/a/...", "/ ", "/ä", "/\u0001", "/\u007f", "/\uf8ff", "/\uffff", "/😀"];
/** Paths outside the case's own root. Other cases share them, so they are only used in calls that change nothing. */
const OUTSIDE = ["", " ", "a", "a/b", "/", "//a", "/zookeeper", "/zookeeper/config"];
const IDS = ["world:anyone", "auth:", "auth:ann", USER, "digest:bob:x", "ip:127.0.0.0/8", "ip:10.0.0.1", "ip:::1/64"];
const INVALID_IDS = ["world:all", "other:x", ":", "digest:ann", "digest:a:b:c", "super:", "ip:1.2.3", "ip:1.2.3.4/33"];

export class Calls {
  private readonly dice: Dice;
  private readonly theme: Theme;

  constructor(dice: Dice, theme: Theme) {
    this.dice = dice;
    this.theme = theme;
  }

  /** The calls with which a case begins. */
  first(): readonly Call[] {
    if (this.theme !== "quotas") return [];
    const [bytes, count] = [this.dice.pick(-1, 0, 2, 3), this.dice.pick(-1, 1, 2)];
    const limits = `count=-1,bytes=1=;byteHardLimit=${bytes};countHardLimit=${count}`;
    return [
      ["create", `${ROOT}/a`, "yyyy", OPEN, 0],
      ["create", QUOTA, "", OPEN, 0],
      ["create", `${QUOTA}/a`, "", OPEN, 0],
      ["create", `${QUOTA}/a/zookeeper_limits`, limits, OPEN, 0],
      ["create", `${QUOTA}/a/zookeeper_stats`, "count=0,bytes=0", OPEN, 0],
    ];
  }

  next(): Call {
    const { dice } = this;
    if (dice.below(40) === 0) return ["close"];
    if (dice.below(6) === 0) return this.ofTheme();
    const part = (): Single => (dice.below(4) === 0 ? ["check", this.path(), this.version()] : this.write(true));
    // Test cases about quotas use no multi. ZooKeeper checks each part of a multi against the usage from before the
    // multi, so it ignores what the earlier parts have added.
    const multi: Call = this.theme === "quotas" ? this.write() : ["multi", dice.list(0, 3, part)];
    const [write, read] = [this.write(), this.read()];
    return dice.pick<Call[]>(write, write, write, read, read, this.rare(), multi);
  }

  private ofTheme(): Call {
    const { dice } = this;
    const paths = () => ({ paths: dice.list(0, 2, () => this.path()) });
    const since = { long: dice.pick(0, 2 ** 52) };
    const outside = dice.pick(...OUTSIDE);
    const byTheme: Readonly<Record<Theme, readonly Call[]>> = {
      ordinary: [["multiRead", dice.list(0, 3, () => this.read("getData", "getChildren"))]],
      paths: [
        ["create", outside, "", this.acl(), 0],
        ["create2", "/", "", OPEN, 3],
        ["delete", outside, 7],
        ["setData", outside, "", 7],
        ["setAcl", outside, this.acl(), 7],
        ["multi", [["check", outside, this.version()]]],
        [dice.pick("exists", "getData"), outside, false],
        [dice.pick("getAcl", "sync", "getEphemerals"), outside],
      ],
      access: [["setAcl", this.path(), this.acl(), this.version()], ["whoAmI"]],
      modes: [
        [dice.pick("unknown", "check"), this.path(), -1],
        // Truncated requests, whose last fields are missing.
        [dice.pick("create", "delete", "setData", "setAcl", "getData", "addWatch"), this.path()],
        [dice.pick("sync", "getAcl", "setWatches")],
        [dice.pick("multi", "multiRead"), dice.list(1, 2, () => dice.pick(this.write(true), this.read("getData")))],
        ["multi", [["setAcl", this.path(), OPEN, -1]]],
      ],
      watches: [
        ["setWatches", since, paths(), paths(), paths()],
        ["setWatches2", since, paths(), paths(), paths(), paths(), paths()],
        [dice.pick("addWatch", "checkWatches", "removeWatches"), this.path(), dice.below(8) - 1],
      ],
      quotas: [["getData", `${QUOTA}/a/zookeeper_stats`, dice.pick(true, false)]],
    };
    return dice.pick(...byTheme[this.theme]);
  }

  private rare(): Call {
    const { dice } = this;
    return dice.pick<Call[]>(
      [dice.pick("getAcl", "sync", "getEphemerals", "getAllChildrenNumber"), this.path()],
      [dice.pick("checkWatches", "removeWatches"), this.path(), 1 + dice.below(5)],
      ["addWatch", this.path(), dice.below(2)],
      ["setAcl", this.path(), this.acl(), this.version()],
    );
  }

  private read(...names: readonly Single[0][]): Single {
    const { dice } = this;
    const any = dice.pick("exists", "getData", "getChildren", "getChildren2");
    return [names.length === 0 ? any : dice.pick(...names), this.path(), dice.pick(true, false)];
  }

  private write(isPart = false): Single {
    const { dice } = this;
    const data = dice.pick("", "x", "yy", null);
    const create = this.create(data, isPart);
    return dice.pick<Single[]>(
      create,
      create,
      ["setData", this.path(), data, this.version()],
      ["delete", this.path(), this.version()],
    );
  }

  private create(data: string | null, isPart: boolean): Single {
    const { dice } = this;
    const fields = [this.path(), data, this.acl()];
    const plain = dice.pick("create", "create2");
    const usual: Single = [plain, ...fields, dice.pick(0, 0, 0, 0, 1, 2, 3)];
    if (this.theme !== "modes") return usual;
    const flags = dice.below(9) - 1;
    // Try a negative TTL only in a multi or with the TTL modes (5 and 6). In the other modes, ZooKeeper rejects a TTL
    // of zero or more, but does not reject a negative one.
    const invalid = isPart || flags === 5 || flags === 6 ? [0, -1, 2 ** 40] : [0];
    return dice.pick<Single[]>(
      usual,
      [plain, ...fields, flags],
      ["createContainer", ...fields, dice.pick(4, 4, 0, 2, 5, 7)],
      ["createTtl", ...fields, flags, { long: dice.pick(HOUR_MS, HOUR_MS, ...invalid) }],
    );
  }

  private acl(): Field {
    const { dice, theme } = this;
    const odds = { ordinary: 8, paths: 8, access: 2, modes: 8, watches: 0, quotas: 0 }[theme];
    if (odds === 0 || dice.below(odds) > 0) return OPEN;
    const entry = (): string => {
      const id = dice.below(8) === 0 ? dice.pick(...INVALID_IDS) : dice.pick(...IDS);
      return `${dice.pick(31, 31, dice.below(32), dice.below(32), 63, -1)} ${id}`;
    };
    return { acl: dice.list(dice.pick(0, 1, 1, 1), 3, entry) };
  }

  private path(): string {
    const { dice } = this;
    const isOdd = dice.below(this.theme === "paths" ? 3 : 30) === 0;
    if (isOdd) return ROOT + dice.pick(...MALFORMED, ...UNUSUAL);
    return ROOT + dice.pick("/a", "/a", "/a", "/b", "/a/b", "/a/c", "/a/b/c");
  }

  private version(): number {
    return this.dice.pick(-1, -1, -1, 0, 0, 1, -2);
  }
}
