/** Runs Schemathesis, which generates requests from an OpenAPI description and checks the responses against it. */
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

/** .ci/run installs this version. Another version would generate other requests from the same seed. */
const VERSION = '4.32.5';

/** A request can provoke a 503 or a 504, for example with `Deadline-Ms: 1`. Any other 5xx is a failure. */
const CONFIGURATION = `[checks]
not_a_server_error.expected-statuses = ["2xx", "3xx", "4xx", "503", "504"]
`;

const installed = spawnSync('schemathesis', ['--version'], { encoding: 'utf8' });
/** Why Schemathesis cannot run here, or null. */
export const NO_SCHEMATHESIS: string | null =
  installed.status === 0 && installed.stdout.trim().endsWith(` ${VERSION}`) ? null : `run pip install schemathesis==${VERSION}`;

export interface SchemathesisRun {
  readonly exitCode: unknown;
  readonly report: string;
  readonly exchanges: readonly { readonly method: string; readonly path: string; readonly status: number }[];
}

interface Har {
  readonly log: { readonly entries: readonly { request: { method: string; url: string }; response: { status: number } }[] };
}

export async function runSchemathesis(url: string, description: object, args: readonly string[]): Promise<SchemathesisRun> {
  // Schemathesis keeps examples in its working directory, which would change the next run.
  const cwd = mkdtempSync(path.join(tmpdir(), 'triptych-schemathesis-'));
  try {
    writeFileSync(path.join(cwd, 'api.json'), JSON.stringify(description));
    writeFileSync(path.join(cwd, 'schemathesis.toml'), CONFIGURATION);
    const options = { cwd, env: { ...process.env, NO_COLOR: '1', NO_PROXY: '127.0.0.1' }, maxBuffer: Infinity };
    const all = ['run', 'api.json', '--url', url, '--report-har-path', 'exchanges.har', ...args];
    const [exitCode, report] = await new Promise<[unknown, string]>((resolve) =>
      execFile('schemathesis', all, options, (error, stdout, stderr) =>
        resolve([error?.code ?? error?.signal ?? 0, stdout + stderr]),
      ),
    );
    if (exitCode !== 0) return { exitCode, report, exchanges: [] };
    const { log } = JSON.parse(readFileSync(path.join(cwd, 'exchanges.har'), 'utf8')) as Har;
    const exchanges = log.entries.map(({ request, response: { status } }) => ({
      method: request.method,
      path: new URL(request.url).pathname,
      status,
    }));
    return { exitCode, report, exchanges };
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
