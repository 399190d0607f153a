/** Downloads Cassandra with Maven into the user's Triptych cache directory, once for each version. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';
import { CommandError, type Output } from '@app/terminal';
import type { Environment } from '@app/environment';
import { hasMaven } from './java.js';

const CASSANDRA_VERSION = '5.0.9';
/** Approximate; used only to show progress. */
const JAR_COUNT = 100;
const ERROR_LINES_MAX = 3;

const projectOf = (version: string): string => `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>triptych</groupId><artifactId>local-cassandra</artifactId><version>1</version><packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>org.apache.cassandra</groupId><artifactId>cassandra-all</artifactId><version>${version}</version></dependency>
  </dependencies>
</project>
`;

/** @throws CommandError if the user has no home directory and no variable names a cache directory */
export function jarsDirectory({ TRIPTYCH_CACHE, XDG_CACHE_HOME }: Environment, version: string = CASSANDRA_VERSION): string {
  const caches = (): string =>
    XDG_CACHE_HOME && path.isAbsolute(XDG_CACHE_HOME) ? XDG_CACHE_HOME : path.join(homeDirectory(), '.cache');
  return path.join(TRIPTYCH_CACHE ? path.resolve(TRIPTYCH_CACHE) : path.join(caches(), 'triptych'), `cassandra-${version}`);
}

/** `homedir` throws if HOME is unset and the uid has no passwd entry. */
function homeDirectory(): string {
  try {
    return homedir();
  } catch {
    throw new CommandError('this user has no home directory: choose a cache directory with TRIPTYCH_CACHE');
  }
}

/**
 * Returns the directory of the jars, after downloading them (83 MB) if necessary.
 * @throws CommandError if Maven is missing or fails
 */
export async function fetchJars(environment: Environment, output: Output, version: string = CASSANDRA_VERSION): Promise<string> {
  const directory = jarsDirectory(environment, version);
  if (existsSync(directory)) return directory;
  if (!hasMaven()) throw new CommandError('Maven is needed to download Cassandra, but mvn cannot be run: install Maven 3.10');
  mkdirSync(path.dirname(directory), { recursive: true });
  const work = mkdtempSync(`${directory}.`);
  const jars = path.join(work, 'jars');
  output.print(`Fetching Apache Cassandra ${version} with Maven (83 MB, once) ...`);
  const progress = output.progress({ label: 'fetching Cassandra', unit: 'files', total: JAR_COUNT });
  // Maven reports no usable progress, so count the files that it has copied.
  const poll = setInterval(() => progress.update({ done: existsSync(jars) ? readdirSync(jars).length : 0 }), 1_000);
  try {
    writeFileSync(path.join(work, 'pom.xml'), projectOf(version));
    await runMaven(['-B', '-q', '-f', path.join(work, 'pom.xml'), 'dependency:copy-dependencies', `-DoutputDirectory=${jars}`]);
    // Another process may have finished the same download first.
    if (!existsSync(directory)) renameSync(jars, directory);
    return directory;
  } finally {
    clearInterval(poll);
    progress.end();
    rmSync(work, { recursive: true, force: true });
  }
}

function runMaven(args: readonly string[]): Promise<void> {
  return new Promise((resolve, reject) => {
    execFile('mvn', args, { maxBuffer: Infinity }, (error, stdout, stderr) => {
      if (error === null) return resolve();
      const lines = `${stdout}\n${stderr}`.match(/.*ERROR.*/g)?.slice(0, ERROR_LINES_MAX) ?? [];
      reject(new CommandError(`Maven could not fetch Cassandra (exit code ${error.code}):\n${lines.join('\n')}`));
    }).stdin?.end();
  });
}
