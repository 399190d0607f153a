/** Java libraries for the tests of clients in other languages. */
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';

export const OKHTTP = 'com.squareup.okhttp3:okhttp-jvm:5.5.1';

/** Why Java programs cannot be built here, or null. */
export const NO_JAVA: string | null =
  spawnSync('javac', ['--release', '25', '-version']).status === 0 && spawnSync('mvn', ['-version']).status === 0
    ? null
    : 'it needs JDK 25 and Maven';

/** Downloads libraries, each given as `group:artifact:version`, with their dependencies. */
export async function classpathOf(libraries: readonly string[]): Promise<string> {
  const named = (library: string): string =>
    library.replace(/(.*):(.*):(.*)/, '<groupId>$1</groupId><artifactId>$2</artifactId><version>$3</version>');
  const dependencies = libraries.map((library) => `<dependency>${named(library)}</dependency>`).join('');
  const cwd = mkdtempSync(path.join(tmpdir(), 'triptych-maven-'));
  try {
    writeFileSync(
      path.join(cwd, 'pom.xml'),
      `<project><modelVersion>4.0.0</modelVersion>${named('test:test:1')}<dependencies>${dependencies}</dependencies></project>`,
    );
    const env = { ...process.env, MAVEN_OPTS: `${process.env['MAVEN_OPTS'] ?? ''} -XX:TieredStopAtLevel=1` };
    await promisify(execFile)('mvn', ['-B', '-q', 'dependency:build-classpath', '-Dmdep.outputFile=classpath'], {
      cwd,
      env,
    }).catch((error: Error & { stdout: string }) => Promise.reject(new Error(error.message + error.stdout)));
    return readFileSync(path.join(cwd, 'classpath'), 'utf8');
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
