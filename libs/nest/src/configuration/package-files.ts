/** Finds the build's files, whether this code runs as the gateway program or as a library of the installed package. */
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import path from 'node:path';

/** Returns the directory with build.json, such as dist/, or null when a test runs the sources. */
export function buildDirectory(): string | null {
  const parents = ['../..', '../../..'].map((up) => path.join(import.meta.dirname, up));
  return parents.find((parent) => existsSync(path.join(parent, 'build.json'))) ?? null;
}

/**
 * Returns `NAME@VERSION` from the package.json above a program. Returns null if the program is one of Triptych's own, or if it has
 * no such file.
 */
export function applicationOf(program: string | undefined = process.argv[1], build = buildDirectory()): string | null {
  if (program === undefined) return null;
  // `node dist/main` omits the extension, so the program itself may not exist.
  const start = existsSync(program) ? path.dirname(realpathSync(program)) : path.dirname(path.resolve(program));
  if (build === null || start.startsWith(realpathSync(build) + path.sep)) return null;
  for (let directory = start; directory !== path.dirname(directory); directory = path.dirname(directory)) {
    const { name, version } = manifestIn(directory);
    if (name !== undefined) return version === undefined ? name : `${name}@${version}`;
  }
  return null;
}

function manifestIn(directory: string): { readonly name?: string; readonly version?: string } {
  try {
    return Object(JSON.parse(readFileSync(path.join(directory, 'package.json'), 'utf8')));
  } catch {
    return {};
  }
}
