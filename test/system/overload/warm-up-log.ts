import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { LocalCluster } from '../../support/local-cluster.js';

/** Slightly below the shortest limit, that of a store node, because a timer can start before the logged duration does. */
const OUT_OF_TIME_MS = 4_900;

type WarmUpOutcome = 'served' | 'out of time' | 'failed';

/** Returns how the warm-up ended at each start of a process. It needs the log level `info`. */
export function warmUpsOf({ dataDirectory }: LocalCluster, name: string): WarmUpOutcome[] {
  return readFileSync(path.join(dataDirectory, name, 'log'), 'utf8')
    .split('\n')
    .flatMap((line): WarmUpOutcome[] => {
      if (line.includes('could not warm up')) return ['failed'];
      if (line.includes('skipped the warm-up')) return ['out of time'];
      if (!line.includes('"warmed up"')) return [];
      const { adds, lists, durationMs = 0 } = JSON.parse(line) as { adds: number; lists: number; durationMs?: number };
      if (adds > 0 && lists > 0) return ['served'];
      return [durationMs >= OUT_OF_TIME_MS ? 'out of time' : 'failed'];
    });
}
