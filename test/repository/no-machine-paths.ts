/**
 * Finds machine-specific paths and package registry hosts, which no tracked file may contain because they differ between users.
 * For the same reason, the lock file records package names, versions and checksums, but no URLs.
 */
import type { SourceFile } from './source-tree.js';

const FORBIDDEN: readonly (readonly [what: string, pattern: RegExp])[] = [
  ["a person's folder", /(?<![\w.~-])\/(home|Users)\/\w+/],
  ['a folder of one machine', /(?<![\w.~@/-])\/(root|work|mnt|media|opt|srv|tmp|var\/folders)\/[\w.-]+/],
  ['a folder of one machine', /\b[A-Z]:\\\\?(Users|work|Temp)\b/],
  [
    'a package registry',
    /\bregistry\.(?!d\.ts\b)[a-z0-9-]+\.[a-z]{2,}|\b(npmmirror|jfrog|artifactory|verdaccio|nexus)\b[\w.-]*\.[a-z]{2,}/i,
  ],
  ['where a package was fetched', /"resolved":\s*"/],
];

/** Returns one line for each occurrence in `file`. */
export function machinePathsIn(file: SourceFile): string[] {
  return file.text.split('\n').flatMap((line, index) =>
    FORBIDDEN.flatMap(([what, pattern]) => {
      const found = pattern.exec(line);
      return found === null ? [] : [`${file.path}:${index + 1}: ${what}: ${found[0]}`];
    }),
  );
}
