/**
 * Has systemd restart the host if this process stops running its event loop. The supervisor watches the workers, but nothing else
 * watches the supervisor, or a host with a single process.
 *
 * The process turns the watchdog on itself. With `WatchdogSec=` in the unit, systemd would kill an earlier release after a rollback.
 */
import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';

const TIMEOUT_MS = 60_000;
const PING_MS = TIMEOUT_MS / 4;

/**
 * Node cannot send datagrams on Unix sockets. One shell sends all messages, because each fork of this process would block it. The
 * shell ignores SIGHUP, which `systemctl kill` sends to every process of the service.
 */
const NOTIFIER = 'trap "" HUP; while read -r message; do systemd-notify "$message"; done';

/**
 * Does nothing unless systemd has started this process or its launcher. A process that has merely inherited `NOTIFY_SOCKET` would
 * otherwise get someone else's service killed by exiting.
 */
export function feedWatchdog(environment: NodeJS.ProcessEnv): void {
  const isService = [process.pid, process.ppid].includes(Number(environment['SYSTEMD_EXEC_PID']));
  if (!isService || environment['NOTIFY_SOCKET'] === undefined) return;
  const notifier = spawn('/bin/sh', ['-c', NOTIFIER], { env: environment, stdio: ['pipe', 'ignore', 'ignore'] });
  const input = notifier.stdin as Socket;
  // If the notifier ends, systemd restarts the host.
  for (const handle of [notifier, input]) handle.on('error', () => {}).unref();
  input.write(`WATCHDOG_USEC=${1_000 * TIMEOUT_MS}\n`);
  // The clock's timers would keep an application that has closed itself from exiting.
  setInterval(() => input.write('WATCHDOG=1\n'), PING_MS).unref();
}
