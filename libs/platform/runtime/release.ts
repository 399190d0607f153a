/** Reads the release name of a build from build.json, which scripts/build.mjs writes next to the `apps` folder. */
import { readFileSync } from 'node:fs';
import path from 'node:path';

const NAME = /^\w[\w.+-]{0,99}$/;

/**
 * Returns null if there is no valid build.json, for example when a test runs from source.
 * @param directory the build directory, such as dist/
 */
export function releaseIn(directory: string): string | null {
  try {
    const { release } = JSON.parse(readFileSync(path.join(directory, 'build.json'), 'utf8')) as { release?: unknown };
    return typeof release === 'string' && NAME.test(release) ? release : null;
  } catch {
    return null;
  }
}
