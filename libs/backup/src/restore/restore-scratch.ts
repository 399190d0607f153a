import { existsSync, readdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { whenStopped } from '../stopping.js';

/** The work folder of a restore. While it exists in a data directory, no node starts there. */
export const RESTORING = 'restoring';

/**
 * Empties the work folder if a signal stops the restore. The folder itself remains, so that no node starts on incomplete data.
 */
export function withRestoreScratch(dataDirectory: string, restore: () => Promise<void>): Promise<void> {
  const folder = path.join(dataDirectory, RESTORING);
  const empty = (): void => {
    for (const name of existsSync(folder) ? readdirSync(folder) : [])
      rmSync(path.join(folder, name), { recursive: true, force: true, maxRetries: 3 });
  };
  return whenStopped(empty, restore);
}
