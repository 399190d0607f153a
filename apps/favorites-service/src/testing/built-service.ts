/** Runs the built favorites-service in a process that a test may kill. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { requireCurrentBuild } from '../../../../test/support/current-build.js';

await requireCurrentBuild('cluster');

const PROGRAM = fileURLToPath(new URL('../../../../dist/apps/favorites-service/main.js', import.meta.url));

export interface RunningService {
  readonly child: ChildProcess;
  /** Resolves with the ports that the process reports. Rejects with its output if it exits first. */
  readonly listening: Promise<{ wire: number; admin: number }>;
  /** Resolves when the process has exited and its output has been read. */
  readonly ended: Promise<{ code: number | null; signal: string | null; err: string }>;
  /** Returns the parsed log lines so far. */
  readonly logged: () => Record<string, unknown>[];
}

/**
 * @param output the file descriptor that receives the log. By default, the log is captured and `logged` returns it.
 * @param limit an option of prlimit, such as `--as=1000000`
 */
export function runService(environment: NodeJS.ProcessEnv, output: number | 'pipe' = 'pipe', limit?: string): RunningService {
  const limited = limit !== undefined && { execPath: 'prlimit', execArgv: [limit, process.execPath] };
  const child = fork(PROGRAM, [], {
    ...limited,
    env: { PATH: process.env['PATH'], NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'], ...environment },
    stdio: ['ignore', output, 'pipe', 'ipc'],
  });
  const said = { out: '', err: '' };
  child.stdout?.on('data', (chunk: Buffer) => (said.out += String(chunk)));
  child.stderr!.on('data', (chunk: Buffer) => (said.err += String(chunk)));
  // Wait for `exit` and the end of the output instead of `close`, which never fires once the parent has disconnected.
  const ended = Promise.all([once(child, 'exit'), child.stdout && once(child.stdout, 'end'), once(child.stderr!, 'end')]).then(
    ([[code, signal]]) => ({ code: code as number | null, signal: signal as string | null, err: said.err }),
  );
  const listening = new Promise<{ wire: number; admin: number }>((resolve, reject) => {
    child.on('message', (message) => resolve((message as { ports: { wire: number; admin: number } }).ports));
    void ended.then(() => reject(new Error(`exited before listening: ${said.out}${said.err}`)));
  });
  // Avoid an unhandled rejection, because tests of a failed start usually await only `ended`.
  listening.catch(() => {});
  const logged = () =>
    said.out
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => JSON.parse(line) as Record<string, unknown>);
  return { child, listening, ended, logged };
}
