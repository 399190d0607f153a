/** Runs Schemathesis, which generates requests from an OpenAPI description and checks the responses against it. */
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

/** .ci/run installs this version. Another one would generate other requests from the same seed. */
const VERSION = '4.32.5';

const installed = spawnSync('schemathesis', ['--version'], { encoding: 'utf8' });
/** Why Schemathesis cannot run here, or null. */
export const NO_SCHEMATHESIS: string | null =
  installed.status === 0 && installed.stdout.trim().endsWith(` ${VERSION}`) ? null : `run pip install schemathesis==${VERSION}`;

/** Tests the gateway at `url`, and resolves with the exit code and the report. */
export function runSchemathesis(url: string, args: readonly string[]): Promise<{ code: unknown; report: string }> {
  // Schemathesis keeps examples in its working directory, which would change the next run.
  const cwd = mkdtempSync(path.join(tmpdir(), 'triptych-schemathesis-'));
  const options = { cwd, env: { ...process.env, NO_COLOR: '1', NO_PROXY: '127.0.0.1' }, maxBuffer: Infinity };
  return new Promise((resolve) =>
    execFile('schemathesis', ['run', `${url}/docs/json`, ...args], options, (error, stdout, stderr) => {
      rmSync(cwd, { recursive: true, force: true });
      resolve({ code: error === null ? 0 : error.code, report: stdout + stderr });
    }),
  );
}
