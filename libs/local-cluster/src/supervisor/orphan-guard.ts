/**
 * Ensures that no process outlives the supervisor, even if the supervisor is killed with SIGKILL.
 *
 * A healthy process exits when its IPC channel disconnects, but memcached and paused or hung processes do not. The guard is a
 * shell that runs in its own session. On every change, the supervisor writes the pids of the live processes to the guard's input.
 * When that input closes, the guard kills the processes in the last list that it received.
 *
 * PR_SET_PDEATHSIG would avoid the extra process, but needs Linux and a native tool. The guard could kill an unrelated process
 * only if a pid were reused between a process's exit and the next update. This risk is accepted.
 */
import { spawn, type ChildProcess } from 'node:child_process';

const SCRIPT = 'while read -r line; do pids=$line; done; [ -z "$pids" ] || kill -KILL $pids 2>/dev/null';
const RESTART_DELAY_MS = 1_000;

export class OrphanGuard {
  #shell: ChildProcess | null = null;
  #pids: readonly number[] = [];
  #closed = false;
  #restart: NodeJS.Timeout | undefined;

  constructor() {
    this.#spawn();
  }

  /** Replaces the list of processes that must not outlive this one. */
  watch(pids: readonly number[]): void {
    this.#pids = pids;
    this.#shell?.stdin?.write(`${pids.join(' ')}\n`);
  }

  /** Makes the guard kill any processes that are still on its list, and exit. */
  close(): void {
    this.#closed = true;
    clearTimeout(this.#restart);
    this.#shell?.stdin?.end();
  }

  #spawn(): void {
    const shell = spawn('/bin/sh', ['-c', SCRIPT, 'triptych-guard'], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] });
    // If the guard dies, the `exit` handler starts another one and sends it the list.
    shell.stdin.on('error', () => {});
    const gone = () => {
      if (this.#closed || this.#shell !== shell) return;
      this.#shell = null;
      this.#restart = setTimeout(() => this.#spawn(), RESTART_DELAY_MS);
    };
    shell.on('error', gone);
    shell.on('exit', gone);
    this.#shell = shell;
    this.watch(this.#pids);
  }
}
