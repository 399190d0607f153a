/** Fetches Cassandra with Maven, once for each user and version, into the directory in which the package also keeps its Node. */
import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';
import { CommandError } from '@app/terminal';
import type { Environment } from './environment.js';
import { hasMaven } from './java.js';

export const CASSANDRA_VERSION = '5.0.9';
/** About as many as there are, for the progress. */
const JAR_COUNT = 100;
const PROGRESS_MS = 5_000;
const LAST_LINES = 3;

const PROJECT = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>triptych</groupId><artifactId>local-cassandra</artifactId><version>1</version><packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>org.apache.cassandra</groupId><artifactId>cassandra-all</artifactId><version>${CASSANDRA_VERSION}</version></dependency>
  </dependencies>
</project>
`;

/** @throws CommandError for a user without a home directory, unless a variable names the cache */
export function jarsDirectory({ TRIPTYCH_CACHE, XDG_CACHE_HOME }: Environment): string {
  const caches = (): string =>
    XDG_CACHE_HOME && path.isAbsolute(XDG_CACHE_HOME) ? XDG_CACHE_HOME : path.join(homeDirectory(), '.cache');
  return path.join(
    TRIPTYCH_CACHE ? path.resolve(TRIPTYCH_CACHE) : path.join(caches(), 'triptych'),
    `cassandra-${CASSANDRA_VERSION}`,
  );
}

/** `homedir` throws if HOME is unset and the uid has no passwd entry. */
function homeDirectory(): string {
  try {
    return homedir();
  } catch {
    throw new CommandError('this user has no home directory: choose a cache directory with TRIPTYCH_CACHE');
  }
}

/** The directory with the jars: 83 MB, fetched if they are not there. @throws CommandError without Maven, or if it fails */
export async function fetchedJars(environment: Environment, say: (line: string) => void): Promise<string> {
  const directory = jarsDirectory(environment);
  if (existsSync(directory)) return directory;
  if (!hasMaven()) throw new CommandError('Maven fetches Cassandra, and mvn cannot be run: install Maven 3');
  mkdirSync(path.dirname(directory), { recursive: true });
  const work = mkdtempSync(`${directory}.`);
  const jars = path.join(work, 'jars');
  try {
    writeFileSync(path.join(work, 'pom.xml'), PROJECT);
    say(`Fetching Apache Cassandra ${CASSANDRA_VERSION} with Maven: 83 MB, only this time ...`);
    const countJars = (): number => (existsSync(jars) ? readdirSync(jars).length : 0);
    const progress = setInterval(() => say(`fetching Cassandra: ${countJars()} of about ${JAR_COUNT} files`), PROGRESS_MS);
    await runMaven([
      '-B',
      '-q',
      '-f',
      path.join(work, 'pom.xml'),
      'dependency:copy-dependencies',
      `-DoutputDirectory=${jars}`,
    ]).finally(() => clearInterval(progress));
    // Another process may have been faster.
    if (!existsSync(directory)) renameSync(jars, directory);
    return directory;
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

function runMaven(words: readonly string[]): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn('mvn', words, { stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    const keep = (part: Buffer): void => void (output += part.toString());
    child.stdout.on('data', keep);
    child.stderr.on('data', keep);
    child.on('error', reject);
    child.on('close', (code) => {
      if (code === 0) return resolve();
      const said = output
        .split('\n')
        .filter((line) => line.includes('ERROR'))
        .slice(0, LAST_LINES)
        .join('\n');
      reject(new CommandError(`Maven could not fetch Cassandra (exit code ${code}):\n${said}`));
    });
  });
}
