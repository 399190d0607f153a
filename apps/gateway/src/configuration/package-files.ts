/** Finds the build's files, whether this code runs as the gateway program or as a library of the installed package. */
import { existsSync } from 'node:fs';
import path from 'node:path';

/** Returns the directory with build.json, such as dist/, or null when a test runs the sources. */
export function buildDirectory(): string | null {
  const parents = ['../..', '../../..'].map((up) => path.join(import.meta.dirname, up));
  return parents.find((parent) => existsSync(path.join(parent, 'build.json'))) ?? null;
}
