/** Finds the tools that a local Cassandra needs: Java 17 and Maven. */
import { spawnSync } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import path from 'node:path';
import type { Environment } from '@app/environment';

const JAVA_VERSION = '17';

export type FoundJava = { readonly java: string } | { readonly java: null; readonly why: string };

/** Finds Java in JAVA_HOME, or else in PATH, and checks that it is the version that Cassandra 5 needs. */
export function findJava({ JAVA_HOME, PATH = '' }: Environment): FoundJava {
  const candidates = JAVA_HOME
    ? [path.join(JAVA_HOME, 'bin/java')]
    : PATH.split(path.delimiter).map((folder) => path.join(folder, 'java'));
  const java = candidates.find(isExecutable);
  const missing = (detail: string): FoundJava => ({ java: null, why: `Cassandra needs Java ${JAVA_VERSION}, but ${detail}` });
  if (java === undefined) return missing(`there is no Java in ${JAVA_HOME ? 'JAVA_HOME' : 'PATH'}: install it, or set JAVA_HOME`);
  const version = /version "(\d+)/.exec(spawnSync(java, ['-version'], { encoding: 'utf8' }).stderr)?.[1] ?? 'unknown';
  return version === JAVA_VERSION ? { java } : missing(`${java} is version ${version}: set JAVA_HOME to the right version`);
}

export const hasMaven = (): boolean => spawnSync('mvn', ['-v']).status === 0;

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return path.isAbsolute(file);
  } catch {
    return false;
  }
}
