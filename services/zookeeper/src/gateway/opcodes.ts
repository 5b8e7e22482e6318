/** Opcodes of the requests that are not tree writes, and the xids that have a special meaning. */

export const Read = {
  exists: 3,
  getData: 4,
  getAcl: 6,
  getChildren: 8,
  sync: 9,
  ping: 11,
  getChildren2: 12,
  checkWatches: 17,
  removeWatches: 18,
  multiRead: 22,
  auth: 100,
  setWatches: 101,
  sasl: 102,
  getEphemerals: 103,
  getAllChildrenNumber: 104,
  setWatches2: 105,
  addWatch: 106,
  whoAmI: 107,
} as const;

export const OPEN = -10;
export const CLOSE = -11;
export const RECONFIG = 16;

export const NOTIFICATION_XID = -1;
export const PING_XID = -2;
export const AUTH_XID = -4;
