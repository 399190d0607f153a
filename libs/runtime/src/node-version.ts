import { commandTo } from '@app/terminal';

/** The oldest Node that can run a cluster; `npm start` installs a newer one. */
const OLDEST_NODE_MAJOR = 24;

/** Null if this Node is new enough. @param version `process.versions.node` */
export function nodeVersionProblem(version: string): string | null {
  if (Number.parseInt(version, 10) >= OLDEST_NODE_MAJOR) return null;
  return `a cluster needs Node ${OLDEST_NODE_MAJOR} or newer, and this is Node ${version}: use ${commandTo('start')}, which has its own`;
}
