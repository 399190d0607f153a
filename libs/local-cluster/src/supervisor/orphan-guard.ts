/**
 * Makes sure that no child outlives its supervisor, even after a SIGKILL.
 *
 * A healthy child exits by itself when its IPC channel disconnects. One that is paused or stuck does not. So a small shell, in a session
 * of its own, receives the living pids on every change, waits until its input ends, however the supervisor dies, and kills what is left.
 *
 * PR_SET_PDEATHSIG would need no process, but a tool besides Node, and Linux. A listed pid could belong to another process only if the
 * system reused it between the end of a child and the next line; that risk is accepted.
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

  /** Replaces the list of children that must not outlive this process. */
  watch(pids: readonly number[]): void {
    this.#pids = pids;
    this.#shell?.stdin?.write(`${pids.join(' ')}\n`);
  }

  /** For an orderly stop: the shell kills what is still on its list, and exits. */
  close(): void {
    this.#closed = true;
    clearTimeout(this.#restart);
    this.#shell?.stdin?.end();
  }

  #spawn(): void {
    const shell = spawn('/bin/sh', ['-c', SCRIPT, 'triptych-guard'], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] });
    // If the guard dies, `exit` reports it, and the next one gets the list again.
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
