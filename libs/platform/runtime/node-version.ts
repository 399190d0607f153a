import { commandTo } from '@app/terminal';

/** The oldest Node version that can run a cluster. The `triptych` launcher installs a newer one. */
const OLDEST_NODE_MAJOR = 24;

/**
 * Returns an error message, or null if the version is recent enough.
 * @param version `process.versions.node`
 */
export function nodeVersionProblem(version: string): string | null {
  if (Number.parseInt(version, 10) >= OLDEST_NODE_MAJOR) return null;
  return `a cluster needs Node ${OLDEST_NODE_MAJOR} or newer, but this is Node ${version}: use ${commandTo('start')}, which installs a suitable version`;
}

/**
 * Guards a feature of the libraries that uses zstd or SQLite. The rest of the libraries run on Node 20.
 * @throws Error if Node is too old
 */
export function requireRecentNode(feature: string): void {
  const version = process.versions.node;
  if (Number.parseInt(version, 10) >= OLDEST_NODE_MAJOR) return;
  throw new Error(
    `${feature} needs Node ${OLDEST_NODE_MAJOR} or newer, and this is Node ${version}. ` +
      `To use a suitable version, run your program with: npx triptych node FILE`,
  );
}
