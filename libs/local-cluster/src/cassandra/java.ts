/** Finds the tools that a local Cassandra needs: Java 17 and Maven. */
import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import path from 'node:path';
import type { Environment } from '@app/environment';

/** The latest version that Cassandra 5 supports. It installs a security manager, which Java 24 and later do not allow. */
const JAVA_VERSION = '17';
/** Where Linux and macOS install their versions of Java side by side. */
const INSTALLED = ['/usr/lib/jvm/*/bin/java', '/Library/Java/JavaVirtualMachines/*/Contents/Home/bin/java'];

export type FoundJava = { readonly java: string } | { readonly java: null; readonly why: string };

/** Finds the first Java that can run Cassandra: in JAVA_HOME, in PATH, or among the `installed` glob patterns. */
export function findJava({ JAVA_HOME, PATH = '' }: Environment, installed: readonly string[] = INSTALLED): FoundJava {
  const folders = [...(JAVA_HOME ? [path.resolve(JAVA_HOME, 'bin')] : []), ...PATH.split(path.delimiter).filter(path.isAbsolute)];
  const candidates = [...folders.map((folder) => path.join(folder, 'java')), ...globSync(installed).sort()];
  const java = candidates.find((candidate) => versionOf(candidate) === JAVA_VERSION);
  if (java !== undefined) return { java };
  const remedy = `install it beside your default Java (on Debian, openjdk-${JAVA_VERSION}-jre-headless), or set JAVA_HOME to it`;
  return { java: null, why: `Cassandra needs Java ${JAVA_VERSION}, which was not found: ${remedy}` };
}

export const hasMaven = (): boolean => spawnSync('mvn', ['-v']).status === 0;

/** Returns the major version, or undefined if the program cannot be run. */
const versionOf = (java: string): string | undefined =>
  /version "(\d+)/.exec(spawnSync(java, ['-version'], { encoding: 'utf8' }).stderr ?? '')?.[1];
