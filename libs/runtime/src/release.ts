/** Which release a build is: scripts/build.mjs writes it into build.json, beside the folder `apps` with the programs. */
import { readFileSync } from 'node:fs';
import path from 'node:path';

const NAME = /^\w[\w.+-]{0,99}$/;

/** Null if the directory has no build.json, as when a test runs the sources. @param directory of the build, for example dist/ */
export function releaseIn(directory: string): string | null {
  try {
    const { release } = JSON.parse(readFileSync(path.join(directory, 'build.json'), 'utf8')) as { release?: unknown };
    return typeof release === 'string' && NAME.test(release) ? release : null;
  } catch {
    return null;
  }
}
