/**
 * Runs a program as a child process that ends with this one. Signals are forwarded to the child, and its exit code is returned.
 */
import { spawn } from 'node:child_process';
import { constants } from 'node:os';

/**
 * @param {string} node the Node executable
 * @param {string[]} args the file and its arguments
 * @param {boolean} watchesUs whether the program exits when its IPC channel closes. If so, it ends even when this process
 *   receives SIGKILL.
 */
export function runProgram(node, args, environment, watchesUs = false) {
  const child = spawn(node, args, { env: environment, stdio: ['inherit', 'inherit', 'inherit', ...(watchesUs ? ['ipc'] : [])] });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.on(signal, () => {
      // Ctrl-C in a terminal reaches the whole process group, including the program.
      if (signal === 'SIGINT' && process.stdin.isTTY) return;
      child.kill(signal);
    });
  }
  // npm forwards only SIGTERM and SIGINT. Watch the parent pid, so that the program also ends if npm dies in another way.
  const npm = process.env.npm_execpath === undefined ? null : process.ppid;
  const watch = setInterval(() => {
    if (npm === null || process.ppid === npm) return;
    clearInterval(watch);
    child.kill('SIGTERM');
  }, 1000);
  child.on('close', (code, signal) => {
    clearInterval(watch);
    if (signal === null) {
      process.exitCode = code;
      return;
    }
    // PID 1 in a container cannot kill itself with a signal, so it needs an exit code.
    process.exitCode = 128 + constants.signals[signal];
    process.removeAllListeners(signal);
    process.kill(process.pid, signal);
  });
}
