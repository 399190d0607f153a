import { commandTo } from '@app/terminal';

/** The oldest Node version that can run a cluster. The `triptych` launcher installs a newer one. */
const OLDEST_NODE_MAJOR = 26;

/**
 * Returns an error message, or null if the version is recent enough.
 * @param version `process.versions.node`
 */
export function nodeVersionProblem(version: string): string | null {
  if (Number.parseInt(version, 10) >= OLDEST_NODE_MAJOR) return null;
  return `a cluster needs Node ${OLDEST_NODE_MAJOR} or newer, but this is Node ${version}: use ${commandTo('start')}, which installs a suitable version`;
}
