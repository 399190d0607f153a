import { ensureBuilt } from '../../scripts/build.mjs';

/** Brings a group of programs in dist/ up to date, so that a spec that is run alone never tests outdated code. */
export const requireCurrentBuild = (group: 'cluster' | 'sim' | 'client'): Promise<void> => ensureBuilt([group]);
