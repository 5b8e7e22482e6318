/**
 * Options for tests that need something which not every system has. Pass one to `test`, which is then skipped on those
 * systems with a reason: `test("…", NEEDS_SIGNALS, …)`.
 */

export interface Needs {
  readonly skip: string | false;
}

export const IS_WINDOWS: boolean = process.platform === "win32";

export const NEEDS_SIGNALS: Needs = {
  skip: IS_WINDOWS && "Windows can only kill another process, not send it a signal",
};
export const NEEDS_SHELL: Needs = { skip: IS_WINDOWS && "Windows has no POSIX shell" };
export const NEEDS_SOCKET_FILES: Needs = { skip: IS_WINDOWS && "Windows uses named pipes, which are not files" };
export const NEEDS_OWN_ADDRESS: Needs = {
  skip: process.platform === "darwin" && "macOS has no loopback address but 127.0.0.1",
};
export const NEEDS_WINDOWS: Needs = { skip: !IS_WINDOWS && "only Windows behaves like this" };

/**
 * Escapes a path for a Java properties file such as `zoo.cfg`, in which a single backslash begins an escape sequence.
 */
export function inProperties(file: string): string {
  return file.replaceAll("\\", "\\\\");
}
